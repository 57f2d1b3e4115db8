from __future__ import annotations

from topologies import RUN, default, record

from hadblab import uml


def argv(name: str) -> list[str]:
    topology = default()
    return list(uml.kernel_of(RUN, record(), topology, topology.nodes[name]).argv)


def test_kernel_runs_inside_the_namespace():
    assert argv("db1")[:3] == ["nsenter", "--net=/run/netns/hadb-lab", "--"]


def test_image_is_never_written():
    assert "ubd0=/var/tmp/hadb-lab/run/lab/nodes/db1/root.cow,/n.img" in argv("db1")
    assert "ubd1r=/var/tmp/hadb-lab/run/lab/nodes/db1/seed.tar" in argv("db1")
