"""What real Corosync daemons answered, read. The fixtures are of two daemons joined by two cables."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.corosync.corosync_conf import parse
from hadb_core.corosync.corosync_runtime import effective, membership, parse_cmap, pending, status
from hadb_core.errors import Unreadable

FIXTURES = Path(__file__).parent / "fixtures"


@pytest.fixture(params=["3.1.7", "3.1.9", "3.1.10"])
def version(request: pytest.FixtureRequest) -> str:
    return request.param


def read(version: str, case: str, *, quorate: bool = True) -> dict[str, Any]:
    maps = (parse_cmap((FIXTURES / version / f"{case}.{name}").read_text()) for name in ("icmap", "stats"))
    return membership(*maps, quorate=quorate)


def test_a_healthy_pair(version: str) -> None:
    assert read(version, "healthy") == {
        "running": True, "node_id": 1, "name": "db1", "members": ["db1", "db2"], "quorate": True, "two_node": True,
        "wait_for_all": True, "waiting_for_all": False,
        "links": [
            {"id": 0, "addr": "172.16.1.1", "peers": {"db2": True}},
            {"id": 1, "addr": "172.16.2.1", "peers": {"db2": True}},
        ],
    }  # fmt: skip


def test_one_cable_cut(version: str) -> None:
    found = read(version, "onelink")
    assert found["members"] == ["db1", "db2"]
    assert [link["peers"]["db2"] for link in found["links"]] == [False, True]


def test_the_peer_is_gone(version: str) -> None:
    found = read(version, "alone")
    assert found["members"] == ["db1"]
    assert [link["peers"]["db2"] for link in found["links"]] == [False, False]


def test_alone_since_the_start_it_waits(version: str) -> None:
    found = read(version, "waiting", quorate=False)
    assert (found["members"], found["quorate"], found["waiting_for_all"]) == (["db1"], False, True)


def test_the_running_configuration_reads_like_a_file(version: str) -> None:
    found = effective(parse_cmap((FIXTURES / version / "healthy.icmap").read_text()))
    assert found["totem.token"] == "3000"
    assert found["nodelist.node[db2].ring1_addr"] == "172.16.2.2"
    assert found["totem.interface[1].mcastport"] == "5406"
    assert not any("bindnetaddr" in path or "local_node_pos" in path for path in found)


def test_a_file_that_differs_from_the_running_one_is_pending(version: str) -> None:
    icmap = parse_cmap((FIXTURES / version / "healthy.icmap").read_text())
    text = (FIXTURES / version / "pair.conf").read_text()
    assert pending(icmap, parse(text)) == []
    text = text.replace("token: 3000", "token: 5000")
    (change,) = pending(icmap, parse(text))
    assert (change.path, change.old, change.new, change.impact) == ("totem.token", "3000", "5000", "reload")


@pytest.mark.parametrize("version", ["3.1.9", "3.1.10"])
def test_other_sections_of_a_file_are_no_changes_that_wait(version: str) -> None:
    icmap = parse_cmap((FIXTURES / version / "sections.icmap").read_text())
    text = (FIXTURES / version / "sections.conf").read_text()
    assert "system {" in text and "uidgid {" in text and "logger_subsys {" in text
    assert pending(icmap, parse(text)) == []
    changed = text.replace("debug: on", "debug: off").replace("sched_rr: no", "sched_rr: yes")
    assert [(change.path, change.impact) for change in pending(icmap, parse(changed))] == [
        ("logging.logger_subsys[QUORUM].debug", "reload"),
        ("system.sched_rr", "restart"),
    ]


def test_two_nodes_wait_for_all_unless_the_file_says_otherwise() -> None:
    maps = [parse_cmap((FIXTURES / f"3.1.9/healthy.{name}").read_text()) for name in ("icmap", "stats")]
    del maps[0]["quorum.wait_for_all"]
    assert membership(*maps, quorate=True)["wait_for_all"] is True
    maps[0]["quorum.wait_for_all"] = 0
    assert membership(*maps, quorate=True)["wait_for_all"] is False


def test_an_operators_order_to_start_alone_is_no_setting_that_waits() -> None:
    told = (FIXTURES / "3.1.9/healthy.icmap").read_text() + "quorum.cancel_wait_for_all (u8) = 1\n"
    icmap = parse_cmap(told)
    assert icmap["quorum.cancel_wait_for_all"] == 1
    assert pending(icmap, parse((FIXTURES / "3.1.9/pair.conf").read_text())) == []


@pytest.mark.parametrize("text", ["", "Failed to initialize the cmap API\n", "totem.token = 3000\n"])
def test_an_answer_that_is_no_map_is_never_an_empty_cluster(text: str) -> None:
    with pytest.raises(Unreadable):
        parse_cmap(text)


def test_a_map_without_quorum_is_never_an_empty_cluster() -> None:
    with pytest.raises(Unreadable, match=r"this_node_id"):
        membership({"totem.token": 1}, {}, quorate=True)


def all_of(version: str, case: str) -> dict[str, Any]:
    icmap, stats, told = (
        (FIXTURES / version / f"{case}.{kind}").read_text() for kind in ("icmap", "stats", "quorum")
    )
    return status(parse_cmap(icmap), parse_cmap(stats), told)


def test_the_status_is_the_membership_with_ring_votes_and_links(version: str) -> None:
    found = all_of(version, "healthy")
    assert found["votes"] == {"expected": 2, "highest_expected": 2, "total": 2, "quorum": 1}
    assert (found["quorate"], found["flags"]) == (True, ["2Node", "Quorate", "WaitForAll"])
    assert found["ring_id"].partition(".")[0] == "1" and found["token_lost"] == 0
    peer = found["links"][1]["peers"]["db2"]
    assert peer["connected"] and peer["mtu"] > 400 and peer["latency"] > 0
    same = read(version, "healthy")
    assert {key: found[key] for key in same if key != "links"} == {
        key: same[key] for key in same if key != "links"
    }


def test_the_status_tells_which_link_is_down(version: str) -> None:
    found = all_of(version, "onelink")
    assert [link["peers"]["db2"]["connected"] for link in found["links"]] == [False, True]


def test_the_status_of_a_node_that_waits_for_the_other(version: str) -> None:
    found = all_of(version, "waiting")
    assert (found["quorate"], found["waiting_for_all"], found["votes"]["total"]) == (False, True, 1)


@pytest.mark.parametrize(
    ("old", "new"),
    [("Ring ID:", "Rong:"), ("Total votes:      2", "Total votes:      many"), ("Flags:", "F")],
)
def test_a_quorum_that_is_not_told_is_not_taken_for_none(version: str, old: str, new: str) -> None:
    icmap, stats = (
        parse_cmap((FIXTURES / version / f"healthy.{name}").read_text()) for name in ("icmap", "stats")
    )
    told = (FIXTURES / version / "healthy.quorum").read_text()
    with pytest.raises(Unreadable, match="corosync-quorumtool"):
        status(icmap, stats, told.replace(old, new))


def test_a_line_that_is_no_number_is_shown(version: str) -> None:
    told = (FIXTURES / version / "healthy.quorum").read_text().replace("votes:      2", "votes:      many")
    with pytest.raises(Unreadable) as error:
        status({}, {}, told)
    assert "many" in error.value.line


# Three nodes, so that an order that two would hide is seen; db3 has no name, node 9 is not in the file.
ICMAP: dict[str, Any] = {
    "nodelist.local_node_pos": 1,
    "nodelist.node.2.nodeid": 3, "nodelist.node.2.ring0_addr": "172.16.1.3",
    "nodelist.node.0.name": "db1", "nodelist.node.0.nodeid": 1, "nodelist.node.0.ring0_addr": "172.16.1.1",
    "nodelist.node.1.name": "db2", "nodelist.node.1.nodeid": 2,
    "nodelist.node.1.ring1_addr": "172.16.2.2", "nodelist.node.1.ring0_addr": "172.16.1.2",
    "runtime.votequorum.this_node_id": 2, "runtime.votequorum.two_node": 1, "quorum.wait_for_all": 1,
    "runtime.votequorum.wait_for_all_status": 1,
    "runtime.members.2.status": "joined", "runtime.members.1.status": "left", "runtime.members.9.status": "joined",
    "quorum.provider": "corosync_votequorum",
    "totem.nodeid": 2, "totem.token": 3000, "totem.interface.1.mcastport": 5406, "totem.interface.1.bindnetaddr": "172.16.2.2",
    "logging.debug": "off", "logging.logger_subsys.TOTEM.debug": "on", "resources.watchdog_timeout": 6,
}  # fmt: skip
STATS: dict[str, Any] = {
    "stats.knet.node1.link0.connected": 1, "stats.knet.node1.link1.connected": 0, "stats.knet.node2.link0.connected": 1,
    "stats.knet.node9.link0.connected": 1, "stats.knet.node1.link7.connected": 1, "stats.knet.node3.link0.connected": 0,
    "stats.knet.node1.link0.mtu": 1397, "stats.knet.node1.link0.latency_ave": 243, "stats.knet.node1.link0.down_count": 2,
    "stats.knet.node3.link0.mtu": 469, "stats.knet.node9.link0.mtu": 470, "stats.srp.operational_token_lost": 4,
}  # fmt: skip
QUORUM = """Quorum information
Ring ID: 2.1c
Quorate: Yes
Expected votes:   3
Highest expected: 4
Total votes:      2
Quorum:           1 Activity blocked
Flags:            2Node Quorate
"""
NEVER = {"connected": False, "mtu": 0, "latency": 0, "down_count": 0}


def test_the_membership_is_told_whole() -> None:
    assert membership(ICMAP, STATS, quorate=False) == {
        "running": True, "node_id": 2, "name": "db2", "members": ["9", "db2"], "quorate": False, "two_node": True,
        "wait_for_all": True, "waiting_for_all": True,
        "links": [
            {"id": 0, "addr": "172.16.1.2", "peers": {"db1": True, "9": True, "3": False}},
            {"id": 1, "addr": "172.16.2.2", "peers": {"db1": False}},
        ],
    }  # fmt: skip


def test_what_is_not_set_is_off() -> None:
    assert membership({"runtime.votequorum.this_node_id": 7, "nodelist.node.0.name": "db1"}, {}, quorate=True) == {
        "running": True, "node_id": 7, "name": "7", "members": [], "quorate": True, "two_node": False,
        "wait_for_all": False, "waiting_for_all": False, "links": [],
    }  # fmt: skip


def test_the_status_is_told_whole() -> None:
    assert status(ICMAP, STATS, QUORUM) == membership(ICMAP, STATS, quorate=True) | {
        "ring_id": "2.1c", "votes": {"expected": 3, "highest_expected": 4, "total": 2, "quorum": 1},
        "flags": ["2Node", "Quorate"], "token_lost": 4,
        "links": [
            {"id": 0, "addr": "172.16.1.2", "peers": {
                "db1": {"connected": True, "mtu": 1397, "latency": 243, "down_count": 2},
                "3": NEVER | {"mtu": 469},
                "9": NEVER | {"connected": True, "mtu": 470},
            }},
            {"id": 1, "addr": "172.16.2.2", "peers": {"db1": NEVER}},
        ],
    }  # fmt: skip


def test_no_count_of_lost_tokens_is_none_lost_and_no_quorum_is_told() -> None:
    found = status(ICMAP, {}, QUORUM.replace("Quorate: Yes", "Quorate: No"))
    assert (found["token_lost"], found["quorate"]) == (0, False)


def test_the_map_is_read_by_its_types() -> None:
    text = "a.b (u8) = 1\nc (i32) = -2\nd (flt) = 0.5\ne (dbl) = 1.5\nf (str) = 10\ng (str) =\nh (str) = a = b (c)\n"
    found = parse_cmap(text)
    assert found == {"a.b": 1, "c": -2, "d": 0.5, "e": 1.5, "f": "10", "g": "", "h": "a = b (c)"}
    assert [type(value) for value in found.values()] == [int, int, float, float, str, str, str]


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", snapshot("cannot read the output of corosync-cmapctl: it printed nothing")),
        ("a (u8) = 1\nno map", snapshot("cannot read the output of corosync-cmapctl: a line is not `KEY (TYPE) = VALUE` (line: 'no map')")),
    ],
)  # fmt: skip
def test_what_is_no_map_is_shown(text: str, words: str) -> None:
    with pytest.raises(Unreadable) as error:
        parse_cmap(text)
    assert str(error.value) == words


def test_a_map_without_this_node_says_so() -> None:
    with pytest.raises(Unreadable) as error:
        membership({}, {}, quorate=True)
    assert str(error.value) == (
        snapshot("cannot read the output of corosync-cmapctl: 'runtime.votequorum.this_node_id' is missing")
    )


@pytest.mark.parametrize(
    ("old", "new", "name", "line"),
    [
        ("Ring ID: ", "Ring-ID: ", "Ring ID", ""),
        ("Quorate: Yes", "Quorate Yes", "Quorate", "Quorate Yes"),
        ("Flags: ", "Flag: ", "Flags", ""),
        ("Expected votes:   3", "Expected votes:   -", "Expected votes", "Expected votes:   -"),
        ("Highest expected: 4", "Highest expected:", "Highest expected", "Highest expected:"),
        ("Total votes:      2", "Total votes:      2b", "Total votes", "Total votes:      2b"),
        ("Quorum:           1 ", "Quorum:           one ", "Quorum", "Quorum information"),
    ],
)
def test_the_fact_that_quorumtool_does_not_tell_is_named(old: str, new: str, name: str, line: str) -> None:
    with pytest.raises(Unreadable) as error:
        status(ICMAP, STATS, QUORUM.replace(old, new))
    told = f" (line: {line!r})" if line else ""
    assert (
        str(error.value)
        == f"cannot read the output of corosync-quorumtool: it does not report {name!r}{told}"
    )
    assert error.value.line == line


def test_the_configuration_in_force_is_what_a_file_can_set_and_nothing_else() -> None:
    assert effective(ICMAP) == {
        "nodelist.node[db1].name": "db1", "nodelist.node[db1].nodeid": "1", "nodelist.node[db1].ring0_addr": "172.16.1.1",
        "nodelist.node[db2].name": "db2", "nodelist.node[db2].nodeid": "2",
        "nodelist.node[db2].ring0_addr": "172.16.1.2", "nodelist.node[db2].ring1_addr": "172.16.2.2",
        "nodelist.node[3].nodeid": "3", "nodelist.node[3].ring0_addr": "172.16.1.3",
        "quorum.wait_for_all": "1", "quorum.provider": "corosync_votequorum",
        "totem.token": "3000", "totem.interface[1].mcastport": "5406", "logging.debug": "off",
        "logging.logger_subsys[TOTEM].debug": "on",
    }  # fmt: skip


def test_a_links_number_is_in_the_file_only_and_never_pending() -> None:
    file = parse("totem {\ntoken: 3000\ninterface {\nlinknumber: 1\nmcastport: 5406\n}\n}\n")
    icmap = {"totem.token": 3000, "totem.interface.1.mcastport": 5406}
    assert pending(icmap, file) == []
    (change,) = pending(icmap | {"totem.netmtu": 1500}, file)
    assert (change.path, change.old, change.new, change.impact) == ("totem.netmtu", "1500", None, "restart")
