from __future__ import annotations

import os

import pytest
from topologies import RUN, default, record

from hadblab import container, kernel, network, uml

TOPOLOGY = default()
MADE = container.kernel_of(RUN, record(), TOPOLOGY.master)


def test_container_runs_in_a_network_namespace_of_its_own_that_the_lab_makes():
    assert MADE.namespace == "/run/netns/hadb-lab.salt"
    assert MADE.argv[:3] == ("nsenter", f"--net={MADE.namespace}", "--")
    assert ["ip", "netns", "add", "hadb-lab.salt"] in network.create(RUN.namespace, TOPOLOGY)


def test_image_is_not_what_a_container_writes_to():
    at = MADE.argv.index("/m.img")
    assert MADE.argv[at - 1] == MADE.directory and f"--directory={MADE.directory}/root" in MADE.argv


@pytest.mark.parametrize("made", [MADE, uml.kernel_of(RUN, record(), TOPOLOGY, TOPOLOGY.nodes["db1"])], ids=["container", "kernel"])
def test_the_last_two_words_tell_a_process_from_every_other_node_and_lab(made: kernel.Kernel):
    last = " ".join(made.argv[-2:])
    assert f"={made.name} " in last and str(RUN.root) in last


def test_processes_of_a_container_are_found_by_its_network_namespace():
    no_session = -1
    assert os.getpid() in kernel.members(no_session, "/proc/self/ns/net")
    assert kernel.members(no_session, "/run/netns/no-such-namespace") == kernel.members(no_session) == []
