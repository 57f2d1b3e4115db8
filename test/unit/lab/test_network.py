from __future__ import annotations

import pytest
from topologies import default

from hadblab import links, network, router
from hadblab.errors import LabError
from hadblab.network import Part
from hadblab.topology import UnknownNameError


def lines(commands: list[list[str]]) -> list[str]:
    return [" ".join(command) for command in commands]


def test_everything_is_made_inside_the_namespace():
    commands = network.create("ns", default())
    assert commands[0] == ["ip", "netns", "add", "ns"]
    others = lines([command for command in commands[1:] if command[1:3] != ["-n", "ns"]])
    assert all(line.startswith(("ip netns add ns.", "ip netns exec ns.")) for line in others)


def test_no_way_leads_out():
    made = lines(network.create("ns", default()))
    assert not [line for line in made if "route" in line or "nat" in line]
    # A container's cards end in a namespace that has nothing else.
    assert [line.split()[-2:] for line in made if "veth" in line] == [["netns", "ns.salt"]]


def test_the_router_joins_only_namespaces_of_the_lab():
    made = lines(list(router.create("ns", default())))
    assert {line.split()[-1] for line in made if "veth" in line} == {"ns.router", "ns.clients"}
    assert all(line.startswith(("ip -n ns", "ip netns add ns.", "ip netns exec ns.")) for line in made)


def ends(link: str, node: str | None, part: Part = network.EVERYTHING) -> list[str]:
    return [found.name for found in network.ends(default(), link, node, part)]


def test_cut_of_one_path_leaves_the_other_nodes_alone():
    assert ends("san1", "db1") == ["db1"]


def test_cut_of_a_whole_network_takes_every_end():
    assert ends("san1", None) == ["san", "db1", "db2"]
    assert ends("bmc", None) == ["db1", "db2"]


@pytest.mark.parametrize("node", [None, "db1", "db2"])
def test_cable_is_cut_at_both_ends_whoever_is_named(node: str | None):
    assert ends("hb1", node) == ["db1", "db2"]


@pytest.mark.parametrize("loss", [1, 20, 50, 99])
def test_of_random_bytes_as_many_are_lost_as_asked_and_each_packet_by_one_rule(loss: int):
    rules = [(int(value), int(mask, 16)) for _, value, mask, *_ in map(str.split, network.some(loss))]
    met = [sum(byte & mask == value for value, mask in rules) for byte in range(256)]
    assert max(met) == 1 and abs(100 * sum(met) / 256 - loss) < 0.25


def cut(link: str, part: Part) -> list[str]:
    topology = default()
    return lines(network.cut("ns", topology, link, topology.nodes["db1"], part))


def ways(commands: list[str]) -> list[str]:
    return sorted({line.split()[7] for line in commands})


@pytest.mark.parametrize("part", [Part(one_way=True), Part(loss=20, one_way=True), Part(longer=1000, one_way=True)])
def test_one_way_only_what_the_node_sends_is_lost(part: Part):
    assert ways(cut("hb1", part)) == ["ingress"]
    assert ends("hb1", "db2", part) == ["db2"]


@pytest.mark.parametrize(("link", "node", "part"), [
    ("bmc", "db1", Part(loss=20)), ("bmc", "db1", Part(one_way=True)), ("hb1", None, Part(one_way=True))])  # fmt: skip
def test_what_makes_no_sense_is_refused(link: str, node: str | None, part: Part):
    with pytest.raises(LabError):
        links.check(link, node, part)
    links.check(link, "db1", network.EVERYTHING)


@pytest.mark.parametrize(("link", "node"), [("hb9", None), ("san1", "nobody"), ("hb1", "san"), ("bmc", "san")])
def test_refuses_links_that_do_not_exist(link: str, node: str | None):
    with pytest.raises(UnknownNameError):
        network.ends(default(), link, node)
