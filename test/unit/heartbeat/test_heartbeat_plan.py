"""The direct cables: what is repaired, what is left alone, and that every interruption can be taken up again."""

from __future__ import annotations

import copy
import json
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml
from inline_snapshot import snapshot

from hadb_core.errors import Invalid, Refused
from hadb_core.heartbeat import heartbeat_ifupdown as ifupdown
from hadb_core.heartbeat.heartbeat_managers import MANAGERS
from hadb_core.heartbeat.heartbeat_plan import plan, read_links
from hadb_core.heartbeat.heartbeat_wanted import Interface, wanted
from hadb_core.plan import Step
from refusal import refused
from support import load

FIXTURES = Path(__file__).parent / "fixtures"
NODES = {"db1": ["172.16.1.1", "172.16.2.1"], "db2": ["172.16.1.2", "172.16.2.2"]}
LINKS = {"mode": "links", "interfaces": ["vec1", "vec2"], "prefix_length": 24}
BOND = {**LINKS, "mode": "bond", "bond": {"name": "bond1", "mode": "active-backup", "arp_interval": 200}}


def as_links() -> tuple[Interface, ...]:
    return wanted("db1", NODES, LINKS)


def as_bond(**bond: Any) -> tuple[Interface, ...]:
    return wanted("db1", NODES, {**BOND, "bond": {**BOND["bond"], **bond}})


def link(
    *addresses: str, up: bool = True, master: str | None = None, kind: str | None = None, **options: str
) -> dict[str, Any]:
    return {"up": up, "master": master, "addresses": list(addresses), "kind": kind, "options": options}


class Node:
    """A machine with ifupdown, as far as the plan can see it."""

    def __init__(self) -> None:
        self.file: str | None = None
        self.links = {
            "lo": link("127.0.0.1/8"),
            "vec0": link("10.20.0.11/24"),
            "vec1": link(up=False),
            "vec2": link(up=False),
        }
        self.declared: dict[str, str] = {"lo": "/etc/network/interfaces"}
        self.default_routes = ["vec0"]
        self.corosync_running = False

    def facts(self) -> dict[str, Any]:
        return {
            **copy.deepcopy(vars(self)),
            "manager": "ifupdown",
            "files": {ifupdown.PATH: self.file} if self.file else {},
        }

    def do(self, step: Step) -> None:
        getattr(self, step.do)(**step.args)

    def write_file(self, path: str, text: str) -> None:
        assert path == ifupdown.PATH
        self.file = text

    def stanza(self, interface: str) -> Interface:
        return {one.name: one for one in ifupdown.parse(self.file or "")}[interface]

    def up(self, interface: str) -> None:
        stanza = self.stanza(interface)
        if stanza.ports:
            self.links[interface] = link(kind="bond", **dict(stanza.options))
        self.links[interface]["addresses"] = [stanza.address]
        self.links[interface]["up"] = True
        for port in stanza.ports:
            self.links[port].update(master=interface, up=True)

    def down(self, interface: str) -> None:
        for port in self.stanza(interface).ports:
            self.links[port].update(master=None, up=False)
        if self.stanza(interface).ports:
            del self.links[interface]
        else:
            self.links[interface].update(addresses=[], up=False)

    def link_up(self, interface: str) -> None:
        self.links[interface]["up"] = True

    def enslave(self, bond: str, interface: str) -> None:
        self.links[interface].update(master=bond, up=True)

    def bond_options(self, bond: str, options: dict[str, str]) -> None:
        self.links[bond]["options"].update(options)


def converge(node: Node, want: tuple[Interface, ...]) -> list[str]:
    steps = plan(node.facts(), want).steps
    for step in steps:
        node.do(step)
    assert not plan(node.facts(), want), "a second run would change something"
    return [step.do for step in steps]


@pytest.mark.parametrize("want", [as_links(), as_bond()])
def test_a_blank_node_is_configured_once(want: tuple[Interface, ...]) -> None:
    node = Node()
    assert converge(node, want)[0] == "write_file"
    assert converge(node, want) == []
    assert node.links["vec0"] == Node().links["vec0"]


@pytest.mark.parametrize(("before", "after"), [(as_links(), as_bond()), (as_bond(), as_links())])
def test_links_become_a_bond_and_back(before: tuple[Interface, ...], after: tuple[Interface, ...]) -> None:
    node = Node()
    converge(node, before)
    assert "down" in converge(node, after)


@pytest.mark.parametrize(
    ("before", "after"), [((), as_links()), ((), as_bond()), (as_links(), as_bond()), (as_bond(), as_links())]
)
def test_every_interruption_can_be_taken_up_again(
    before: tuple[Interface, ...], after: tuple[Interface, ...]
) -> None:
    start = Node()
    if before:
        converge(start, before)
    for done in range(len(plan(start.facts(), after).steps)):
        node = copy.deepcopy(start)
        for step in plan(node.facts(), after).steps[:done]:
            node.do(step)
        converge(node, after)


def test_an_address_that_a_hand_removed_comes_back_also_while_corosync_runs() -> None:
    node = Node()
    converge(node, as_links())
    node.corosync_running = True
    node.links["vec1"]["addresses"] = []
    changes = plan(node.facts(), as_links()).changes()
    assert changes == {"interface vec1": {"old": "no address", "new": "172.16.1.1/24"}}
    assert converge(node, as_links()) == ["up"]


def test_an_interface_that_is_off_is_switched_on() -> None:
    node = Node()
    converge(node, as_links())
    node.links["vec2"]["up"] = False
    assert converge(node, as_links()) == ["link_up"]


def test_a_port_that_left_the_bond_is_put_back() -> None:
    node = Node()
    converge(node, as_bond())
    node.links["vec2"]["master"] = None
    assert converge(node, as_bond()) == ["enslave"]


def test_a_bond_option_that_drifted_is_set_again() -> None:
    node = Node()
    converge(node, as_bond())
    node.links["bond1"]["options"]["arp_interval"] = "0"
    assert converge(node, as_bond()) == ["bond_options"]


def test_the_arp_interval_changes_under_a_running_corosync_and_the_mode_does_not() -> None:
    node = Node()
    converge(node, as_bond())
    node.corosync_running = True
    assert converge(node, as_bond(arp_interval=100)) == ["write_file", "bond_options"]
    assert node.links["bond1"]["options"]["arp_interval"] == "100"
    with pytest.raises(Refused, match="would lose bond1"):
        plan(node.facts(), as_bond(mode="balance-rr"))


def test_a_rival_file_does_not_make_a_new_arp_interval_stop_the_run() -> None:
    node = Node()
    converge(node, as_bond())
    node.corosync_running = True
    node.declared["vec1"] = "/etc/network/interfaces"
    assert "vec1 is configured in" in plan(node.facts(), as_bond(arp_interval=100)).remarks[0]


def test_an_address_is_not_changed_under_a_running_corosync() -> None:
    node = Node()
    converge(node, as_links())
    node.corosync_running = True
    other = wanted("db1", {**NODES, "db1": ["172.16.9.1", "172.16.2.1"]}, LINKS)
    with refused(
        Refused,
        "Corosync is running and would lose vec1 (172.16.1.1/24). What to do: run `crm cluster stop` on this node, apply again, then `crm cluster start`",
    ):
        plan(node.facts(), other)
    node.corosync_running = False
    assert converge(node, other)[0] == "down"


def test_a_bond_in_another_mode_is_refused() -> None:
    node = Node()
    converge(node, as_bond())
    node.links["bond1"]["options"]["mode"] = "balance-rr"
    with refused(
        Refused,
        "bond1 is a bond with mode 'balance-rr' instead of 'active-backup', which cannot be changed while it is up. What to do: run `crm cluster stop` and `ifdown --force bond1` on this node, apply again, then `crm cluster start`",
    ):
        plan(node.facts(), as_bond())


def test_a_lacp_rate_that_drifted_is_refused_because_the_kernel_would_refuse_it() -> None:
    node = Node()
    converge(node, as_bond(mode="802.3ad"))
    node.links["bond1"]["options"]["lacp_rate"] = "0"
    with pytest.raises(Refused, match="lacp_rate"):
        plan(node.facts(), as_bond(mode="802.3ad"))


def foreign_address(node: Node) -> None:
    node.links["vec1"]["addresses"] = ["192.168.7.1/24"]


def default_route(node: Node) -> None:
    node.default_routes.append("vec1")


def other_file(node: Node) -> None:
    node.declared["vec1"] = "/etc/network/interfaces.d/storage"


def missing(node: Node) -> None:
    del node.links["vec1"]


def other_master(node: Node) -> None:
    node.links["vec1"]["master"] = "br0"


@pytest.mark.parametrize("want", [as_links(), as_bond()])
@pytest.mark.parametrize("use", [foreign_address, default_route, other_file, missing, other_master])
def test_an_interface_that_is_used_for_something_else_is_never_touched(
    use: Any, want: tuple[Interface, ...]
) -> None:
    node = Node()
    use(node)
    with pytest.raises(Refused, match="vec1"):
        plan(node.facts(), want)


def test_a_bonds_name_that_something_else_has_is_refused() -> None:
    node = Node()
    node.links["bond1"] = link()
    with refused(
        Refused,
        "bond1 exists and is not a bond. What to do: choose another name in hadb:heartbeat:bond:name",
    ):
        plan(node.facts(), as_bond())


@pytest.mark.parametrize(
    ("node", "settings", "fault"),
    [
        ("db3", LINKS, snapshot("hadb:nodes: 'db3' is not one of the nodes (db1, db2)")),
        (
            "db1",
            {**LINKS, "interfaces": ["vec1"]},
            snapshot("hadb:heartbeat:interfaces: 1 interfaces, but hadb:nodes:db1:links has 2 addresses"),
        ),
        (
            "db1",
            {**LINKS, "interfaces": []},
            snapshot("""\
hadb:heartbeat:interfaces: 0 interfaces, but hadb:nodes:db1:links has 2 addresses
hadb:heartbeat:interfaces: must name the interfaces that the cables are in\
"""),
        ),
    ],
)
def test_input_that_cannot_be_right_is_refused(node: str, settings: dict[str, Any], fault: str) -> None:
    with refused(Invalid, fault):
        wanted(node, NODES, settings)


def test_a_bond_over_ipv6_is_refused_because_arp_could_not_watch_it() -> None:
    with pytest.raises(Invalid, match="ARP"):
        wanted("db1", {"db1": ["fd00::1"], "db2": ["fd00::2"]}, BOND)


def test_a_bond_watches_its_peer_by_arp() -> None:
    assert dict(as_bond()[0].options) == {
        "mode": "active-backup",
        "arp_interval": "200",
        "arp_ip_target": "172.16.1.2",
    }


def test_the_seeds_mode_4_watches_the_carrier_and_lacp() -> None:
    assert dict(as_bond(mode="802.3ad")[0].options) == {"mode": "802.3ad", "miimon": "100", "lacp_rate": "1"}


@pytest.mark.parametrize(
    "want", [as_links(), as_bond(), as_bond(mode="802.3ad"), (Interface("vec1", "fd00:1::1/64"),)]
)
def test_the_file_reads_back_as_it_was_meant(want: tuple[Interface, ...]) -> None:
    assert ifupdown.parse(ifupdown.render(want)) == want


def test_ipv6_has_its_own_family_in_the_file() -> None:
    assert "iface vec1 inet6 static" in ifupdown.render((Interface("vec1", "fd00:1::1/64"),))


@pytest.mark.parametrize(
    ("text", "reads"),
    [
        ("source /etc/network/interfaces.d/*\n", True),
        ("auto lo\nsource-directory /etc/network/interfaces.d\n", True),
        ("source interfaces.d/*\n", True),
        ("source-directory interfaces.d/\n", True),
        ("source /etc/network/interfaces.d/hadb-*\n", True),
        ("source /etc/network/interfaces.d/*.cfg\n", False),
        ("source-directory /etc/network/other.d\n", False),
        ("auto lo\niface lo inet loopback\n", False),
        ("# source /etc/network/interfaces.d/*\n", False),
    ],
)
def test_debians_line_for_drop_ins_is_known(text: str, reads: bool) -> None:
    assert ifupdown.reads_drop_ins(text) is reads


def test_interfaces_of_other_files_are_found() -> None:
    assert ifupdown.declared("auto vec0\niface vec0 inet static\n  address 1\niface vec0 inet6 auto\n") == {
        "vec0"
    }


def test_real_interfaces_are_read() -> None:
    links = read_links(json.loads((FIXTURES / "links.json").read_text()))
    assert links["vec1"] == link("172.16.1.1/24", kind="veth")
    assert links["vec2"]["addresses"] == ["fd00:1::1/64"]
    assert links["vec3"]["up"] is False


@pytest.mark.parametrize(("fixture", "want"), [("bond", as_bond()), ("lacp", as_bond(mode="802.3ad"))])
def test_a_real_bond_has_the_options_that_were_asked_for(fixture: str, want: tuple[Interface, ...]) -> None:
    links = [entry for entry in json.loads((FIXTURES / f"{fixture}.json").read_text()) if entry]
    found = read_links(links)["bond1"]
    assert found["kind"] == "bond"
    assert {key: found["options"][key] for key, _ in want[0].options} == dict(want[0].options)


def state(node: Node, *, test: bool = False) -> dict[str, Any]:
    def without_host(method: Callable[..., Any]) -> Callable[..., Any]:
        return lambda _host, **arguments: method(**arguments)

    module = load("_states/heartbeat.py", opts={"test": test})
    verbs = ("facts", "write_file", "up", "down", "link_up", "enslave", "bond_options")
    module.heartbeat = SimpleNamespace(**{verb: without_host(getattr(node, verb)) for verb in verbs})
    return module.configured("cables", "db1", NODES, LINKS)


def test_the_state_predicts_exactly_what_it_does() -> None:
    node = Node()
    predicted = state(node, test=True)
    assert (predicted["result"], node.file) == (None, None)
    done = state(node)
    assert (done["result"], done["changes"]) == (True, predicted["changes"])
    assert state(node)["changes"] == {}


ONE, TWO = Interface("vec1", "172.16.1.1/24"), Interface("vec2", "172.16.2.1/24")
BOND_TOLD = Interface(
    "bond1", "172.16.1.1/24", ("vec1", "vec2"), (("mode", "active-backup"), ("miimon", "100"))
)
BY_HAND = "configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface"


def link_told(*addresses: str, **changed: Any) -> dict[str, Any]:
    return {"up": True, "master": None, "addresses": [*addresses], "kind": None, "options": {}} | changed


def facts(*ours: Interface, running: bool = False, **links: Any) -> dict[str, Any]:
    return {
        "manager": "ifupdown",
        "files": {ifupdown.PATH: ifupdown.render(ours)} if ours else {},
        "links": {"lo": link_told("127.0.0.1/8"), "vec0": link_told("10.20.0.11/24"), "vec1": link_told(), "vec2": link_told()} | links,
        "default_routes": ["vec0"], "declared": {"vec0": "/etc/network/interfaces"}, "corosync_running": running,
    }  # fmt: skip


def refusal(found: dict[str, Any], *want: Interface) -> str:
    with pytest.raises(Refused) as error:
        plan(found, want)
    return str(error.value)


@pytest.mark.parametrize(
    ("links", "want", "words"),
    [
        ({}, Interface("vec9", "172.16.9.1/24"),
         snapshot('interface vec9 does not exist (there are vec0, vec1, vec2). What to do: correct `hadb:heartbeat:interfaces`, or check the NIC')),
        ({}, Interface("vec0", "172.16.9.1/24"),
         snapshot('vec0 is configured in /etc/network/interfaces. What to do: remove it there, or configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface')),
        ({"bond1": link_told()}, BOND_TOLD,
         snapshot("bond1 exists and is not a bond. What to do: choose another name in hadb:heartbeat:bond:name")),
        ({"vec1": link_told("192.168.7.1/24", "192.168.8.1/24")}, ONE,
         snapshot("vec1 has the address 192.168.7.1/24, 192.168.8.1/24, which is not hadb's. What to do: configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface")),
        ({"vec1": link_told(master="br0")}, ONE, snapshot('vec1 is part of br0. What to do: configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface')),
    ],
)  # fmt: skip
def test_why_an_interface_is_not_touched_is_told(links: dict[str, Any], want: Interface, words: str) -> None:
    assert refusal(facts(**links), want) == words


def test_the_default_route_is_told() -> None:
    found = facts() | {"default_routes": ["vec1"]}
    assert refusal(found, ONE) == (
        snapshot(
            "the default route goes over vec1; hadb needs interfaces of its own for the heartbeat. What to do: configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface"
        )
    )


def test_every_address_that_a_running_corosync_would_lose_is_told() -> None:
    found = facts(ONE, TWO, running=True, vec1=link_told(ONE.address), vec2=link_told(TWO.address))
    assert refusal(found, BOND_TOLD) == (
        snapshot(
            "Corosync is running and would lose vec1 (172.16.1.1/24), vec2 (172.16.2.1/24). What to do: run `crm cluster stop` on this node, apply again, then `crm cluster start`"
        )
    )


def test_a_bond_is_live_by_its_ports_even_without_its_address() -> None:
    found = facts(BOND_TOLD, running=True, bond1=link_told(kind="bond"))
    assert refusal(found, ONE).startswith("Corosync is running and would lose bond1 (172.16.1.1/24). ")


def test_each_fixed_option_of_a_bond_that_is_otherwise_is_told() -> None:
    want = Interface("bond1", "172.16.1.1/24", ("vec1",), (("mode", "802.3ad"), ("lacp_rate", "1")))
    bond = link_told(want.address, kind="bond", options={"mode": "balance-rr"})
    assert refusal(facts(want, bond1=bond, vec1=link_told(master="bond1")), want) == (
        snapshot(
            "bond1 is a bond with mode 'balance-rr' instead of '802.3ad' and lacp_rate None instead of '1', which cannot be changed while it is up. What to do: run `crm cluster stop` and `ifdown --force bond1` on this node, apply again, then `crm cluster start`"
        )
    )


def test_two_links_on_a_blank_node_are_written_and_raised() -> None:
    text = ifupdown.render((ONE, TWO))
    assert plan(facts(vec1=link_told()) | {"files": {}}, (ONE, TWO)).steps == (
        Step("write_file", ifupdown.PATH, None, {"vec1": "172.16.1.1/24", "vec2": "172.16.2.1/24"},
             {"path": ifupdown.PATH, "text": text}),
        Step("up", "interface vec1", "no address", "172.16.1.1/24", {"interface": "vec1"}),
        Step("up", "interface vec2", "no address", "172.16.2.1/24", {"interface": "vec2"}),
    )  # fmt: skip


def test_links_that_become_a_bond_are_taken_down_first() -> None:
    found = facts(ONE, TWO, vec1=link_told(ONE.address), vec2=link_told(TWO.address))
    assert plan(found, (BOND_TOLD,)).steps == (
        Step("down", "interface vec1", "172.16.1.1/24", None, {"interface": "vec1"}),
        Step("down", "interface vec2", "172.16.2.1/24", None, {"interface": "vec2"}),
        Step("write_file", ifupdown.PATH, {"vec1": "172.16.1.1/24", "vec2": "172.16.2.1/24"},
             {"bond1": "172.16.1.1/24 over vec1 and vec2"}, {"path": ifupdown.PATH, "text": ifupdown.render((BOND_TOLD,))}),
        Step("up", "interface bond1", None, "172.16.1.1/24 over vec1 and vec2", {"interface": "bond1"}),
    )  # fmt: skip


def test_a_link_whose_address_changes_is_taken_down_and_raised_again() -> None:
    other = Interface("vec1", "172.16.9.1/24")
    steps = plan(facts(ONE, vec1=link_told(ONE.address)), (other,)).steps
    assert [(step.do, step.old, step.new) for step in steps] == [
        ("down", "172.16.1.1/24", None),
        ("write_file", {"vec1": "172.16.1.1/24"}, {"vec1": "172.16.9.1/24"}),
        ("up", None, "172.16.9.1/24"),
    ]


def test_the_addresses_of_ours_that_are_on_the_wrong_link_are_shown_before_the_new_one() -> None:
    third = Interface("vec3", "172.16.3.1/24")
    found = facts(
        ONE,
        TWO,
        third,
        vec1=link_told(TWO.address, third.address),
        vec2=link_told(TWO.address),
        vec3=link_told(third.address),
    )
    assert plan(found, (ONE, TWO, third)).steps == (
        Step("up", "interface vec1", "172.16.2.1/24, 172.16.3.1/24", "172.16.1.1/24", {"interface": "vec1"}),
    )


def test_what_drifted_on_a_bond_is_put_right_piece_by_piece() -> None:
    bond = link_told("172.16.1.1/24", kind="bond", up=False, options={"mode": "active-backup", "miimon": "0"})
    found = facts(BOND_TOLD, bond1=bond, vec1=link_told(master="bond1"))
    assert plan(found, (BOND_TOLD,)).steps == (
        Step("link_up", "interface bond1", "down", "up", {"interface": "bond1"}),
        Step("enslave", "interface bond1 port vec2", None, "bond1", {"bond": "bond1", "interface": "vec2"}),
        Step("bond_options", "interface bond1 options", {"miimon": "0"}, {"miimon": "100"},
             {"bond": "bond1", "options": {"miimon": "100"}}),
    )  # fmt: skip


def test_an_option_that_is_wanted_empty_and_not_there_is_no_drift() -> None:
    want = Interface("bond1", "172.16.1.1/24", ("vec1",), (("mode", "802.3ad"), ("primary", "")))
    bond = link_told(want.address, kind="bond", options={"mode": "802.3ad"})
    assert not plan(facts(want, bond1=bond, vec1=link_told(master="bond1")), (want,))


def test_a_port_that_another_bond_of_ours_has_is_moved_and_its_old_master_shown() -> None:
    want = Interface("bond2", "172.16.1.1/24", ("vec1",))
    found = facts(BOND_TOLD, bond2=link_told(want.address, kind="bond"), vec1=link_told(master="bond1"))
    (step,) = (step for step in plan(found, (want,)).steps if step.do == "enslave")
    assert (step.old, step.new) == ("bond1", "bond2")


def test_a_link_is_read_whole() -> None:
    data = {
        "mode": "802.3ad",
        "ad_lacp_rate": "fast",
        "arp_ip_target": ["172.16.1.2", "172.16.1.3"],
        "miimon": 100,
    }
    assert read_links([
        {
            "ifname": "bond1", "flags": ["UP"], "master": "br0", "linkinfo": {"info_kind": "bond", "info_data": data},
            "addr_info": [
                {"local": "172.16.1.1", "prefixlen": 24, "scope": "global"}, {"local": "fe80::1", "prefixlen": 64, "scope": "link"},
                {"prefixlen": 24},
            ],
        },
        {"ifname": "vlan1", "linkinfo": {"info_kind": "vlan", "info_data": {"id": 7}}},
        {"ifname": "bond2", "linkinfo": {"info_kind": "bond"}},
        {"ifname": "lo"},
    ]) == {
        "bond1": {
            "up": True, "master": "br0", "addresses": ["172.16.1.1/24"], "kind": "bond",
            "options": {
                "mode": "802.3ad", "ad_lacp_rate": "fast", "lacp_rate": "1", "arp_ip_target": "172.16.1.2,172.16.1.3",
                "miimon": "100",
            },
        },
        "vlan1": link_told(up=False, kind="vlan"),
        "bond2": link_told(up=False, kind="bond"),
        "lo": link_told(up=False),
    }  # fmt: skip


def test_the_whole_drop_in_file_and_what_is_read_back_from_it() -> None:
    bond = Interface(
        "bond1",
        "fd00:1::1/64",
        ("vec2", "vec3"),
        (("lacp_rate", "1"), ("arp_ip_target", "10.0.0.1,10.0.0.2")),
    )
    text = ifupdown.render((ONE, bond))
    assert text == snapshot("""\
# Managed by Salt (hadb, state heartbeat.configured). Changes made here are overwritten.

auto vec1
iface vec1 inet static
    address 172.16.1.1/24

auto bond1
iface bond1 inet6 static
    address fd00:1::1/64
    bond-slaves vec2 vec3
    bond-lacp-rate 1
    bond-arp-ip-target 10.0.0.1 10.0.0.2
""")
    assert ifupdown.parse(text) == (ONE, bond)


def test_a_drop_in_that_was_edited_by_hand_is_read_as_it_stands() -> None:
    assert ifupdown.parse("auto vec1\niface vec1 inet manual\n\nauto vec2\niface vec2 inet static\n address 10.0.0.1 /24\n") == (
        Interface("vec1", ""), Interface("vec2", "10.0.0.1 /24"))  # fmt: skip


NODES_TOLD = {
    "db2": ("172.16.1.2", "fd00:2::2"),
    "db1": ("172.16.1.1", "fd00:2::1"),
    "db3": ("172.16.1.3", "fd00:2::3"),
}
SETTINGS = {"mode": "bond", "interfaces": ["vec1", "vec2"], "prefix_length": 24,
            "bond": {"name": "bond1", "mode": "active-backup", "arp_interval": 200}}  # fmt: skip


def test_a_bond_has_the_first_address_and_watches_all_other_nodes() -> None:
    assert wanted("db1", NODES_TOLD, SETTINGS) == (Interface("bond1", "172.16.1.1/24", ("vec1", "vec2"), (
        ("mode", "active-backup"), ("arp_interval", "200"), ("arp_ip_target", "172.16.1.2,172.16.1.3"),
    )),)  # fmt: skip


@pytest.mark.parametrize(
    ("node", "nodes", "changed", "faults"),
    [
        ("db9", NODES_TOLD, {}, ["hadb:nodes: 'db9' is not one of the nodes (db1, db2, db3)"]),
        ("db1", {"db1": ["fd00::1"]}, {"interfaces": []}, [
            "hadb:heartbeat:mode: a bond watches its path by ARP, which needs IPv4 addresses in hadb:nodes:*:links",
            "hadb:heartbeat:interfaces: must name the interfaces that the cables are in"]),
        ("db1", NODES_TOLD, {"mode": "links", "interfaces": ["vec1"]}, [
            "hadb:heartbeat:interfaces: 1 interfaces, but hadb:nodes:db1:links has 2 addresses"]),
    ],
)  # fmt: skip
def test_every_fault_of_the_settings_is_told(
    node: str, nodes: Any, changed: dict[str, Any], faults: list[str]
) -> None:
    with pytest.raises(Invalid) as error:
        wanted(node, nodes, SETTINGS | changed)
    assert error.value.faults == tuple(faults)


@pytest.mark.parametrize("manager", ["Netplan", "systemd-networkd"])
def test_the_files_of_networkd_are_read_back_and_those_of_an_old_bond_go(manager: str) -> None:
    known = Node().facts() | {"manager": manager}
    written = {
        step.args["path"]: step.args["text"]
        for step in plan(known, as_bond()).steps
        if step.do == "write_file"
    }
    assert {MANAGERS[manager].parse(text) for text in written.values()} == {as_bond()}
    known |= {"files": written}
    assert [step.do for step in plan(known, as_bond()).steps] == ["up"]
    written |= {
        step.args["path"]: step.args["text"]
        for step in plan(known, as_links()).steps
        if step.do == "write_file"
    }
    assert not any("bond" in text.lower() for text in written.values())


def test_netplan_gets_a_bond_in_its_own_words() -> None:
    (text,) = MANAGERS["Netplan"].render(as_bond()).values()
    bond = yaml.safe_load(text)["network"]["bonds"]["bond1"]
    assert bond["parameters"] == {
        "mode": "active-backup",
        "arp-interval": 200,
        "arp-ip-targets": ["172.16.1.2"],
    }
    assert (bond["interfaces"], bond["addresses"], bond["ignore-carrier"]) == (
        ["vec1", "vec2"],
        ["172.16.1.1/24"],
        True,
    )


def test_a_file_that_comes_to_a_running_cluster_is_a_remark_and_the_other_cable_is_repaired():
    node = Node()
    converge(node, as_links())
    node.corosync_running, node.applied = True, {"vec1": "/etc/systemd/network/00-lan.network"}
    node.links["vec1"]["addresses"] = node.links["vec2"]["addresses"] = []
    found = plan(node.facts(), as_links())
    assert [step.args for step in found.steps] == [{"interface": "vec2"}]
    assert "00-lan.network" in found.remarks[0]
