"""``hadb.facts``: what a node knows; what cannot be read never passes for absent."""

from __future__ import annotations

import copy
import json

import facts
import pytest
from fake_node import BLANK, PILLAR, Node
from inline_snapshot import snapshot

from hadb_core import VERSION
from hadb_core.errors import CommandFailed, Refused
from refusal import refused
from support import own_clock

READ_BY = {"digest": facts.system("db1")["digest"]}


@pytest.fixture
def node(monkeypatch):
    return Node(monkeypatch)


def test_the_facts_of_the_system(node):
    system = node.facts.facts(["system"])["system"]
    assert system["interfaces"] == {"lo": [], "vec0": ["10.20.0.11/24"]}
    assert (system["hostname"], system["core"], system["hardware"]) == ("db1", VERSION, ["52:54:00:00:00:11"])
    assert set(system["neighbours"].values()) == {None}
    assert set(system) == set(facts.system("db1")), "what other tests make up is what is read"


def test_the_ids_of_this_machine_are_compared_in_both_directions(node, monkeypatch):
    user = {"name": "root", "group": "root", "uid": 0, "gid": 0}
    assert node.facts._ids(user) == {
        "user": {"number_of_name": 0, "name_of_number": "root"},
        "group": {"number_of_name": 0, "name_of_number": "root"},
    }
    nobody = {"name": "no-such-user", "group": "no-such-group", "uid": 4_000_000_000, "gid": 4_000_000_000}
    assert node.facts._ids(nobody) == {
        "user": {"number_of_name": None, "name_of_number": None},
        "group": {"number_of_name": None, "name_of_number": None},
    }


@pytest.mark.parametrize(
    ("entries", "found"),
    [
        ([{"dst": "10.20.0.50", "lladdr": "aa:bb", "state": ["REACHABLE"]}], "aa:bb"),
        ([{"dst": "10.20.0.50", "lladdr": "aa:bb", "state": ["FAILED"]}], None),
        ([{"dst": "10.20.0.99", "lladdr": "cc:dd"}], None),
        ([], None),
    ],
)
def test_who_has_an_address_is_asked_of_the_kernel(node, entries, found):
    node.answers["ip -json neighbour"] = (0, json.dumps(entries))
    assert node.facts.answering(["10.20.0.50"]) == {"10.20.0.50": found}


@pytest.mark.parametrize(("holds", "found"), [("10.20.0.50", "aa:bb"), ("10.20.0.11", None)])
def test_the_node_with_a_vip_hears_a_rival_that_no_neighbours_entry_names(node, monkeypatch, holds, found):
    monkeypatch.setattr(node.facts.packets, "_arp", lambda *_: iter([("10.20.0.50", "aa:bb")]))
    links = [{"ifname": "vec0", "addr_info": [{"local": holds}]}]
    assert node.facts._at_vips(["10.20.0.50"], links) == {"10.20.0.50": found}


def test_the_node_with_a_vip_forgets_a_rival_that_has_gone(node, monkeypatch):
    node.answers["ip -json neighbour"] = (
        0,
        json.dumps([{"dst": "10.20.0.50", "lladdr": "aa:bb", "state": ["STALE"]}]),
    )
    monkeypatch.setattr(node.facts.packets, "_arp", lambda *_: iter([]))
    links = [{"ifname": "vec0", "addr_info": [{"local": "10.20.0.50"}]}]
    assert node.facts._at_vips(["10.20.0.50"], links) == {"10.20.0.50": None}
    assert node.facts._at_vips(["10.20.0.50"], []) == {"10.20.0.50": "aa:bb"}


def test_the_kernel_gets_time_to_ask_and_no_more(node, monkeypatch):
    node.answers["ip -json neighbour"] = (0, json.dumps([{"dst": "::50", "state": ["INCOMPLETE"]}]))
    clock = iter(range(100))
    own_clock(monkeypatch, node.facts, monotonic=lambda: next(clock))
    assert node.facts.answering(["::50"]) == {"::50": None}
    assert len(node.ran) > 2


@pytest.mark.parametrize(
    ("is_active", "told"),
    [(True, {"is_drained": False, "against_a_move": []}), (False, {"takeover": "?", "unfit": []})],
)
def test_before_a_switchover_the_passive_node_makes_the_costly_checks(monkeypatch, is_active, told):
    one = Node(monkeypatch, **{"pacemaker.takeover": lambda: "?"})
    monkeypatch.setattr("hadb_core.checks.node.Node.has_volume", lambda _: is_active)
    monkeypatch.setattr(one.facts.fresh, "findings", lambda *_: [])
    monkeypatch.setattr(one.facts.db_drain, "long_running", lambda *_: [{"id": 7}])
    assert one.facts.facts(["switchover"])["switchover"] == told


def test_a_topic_that_cannot_be_read_is_an_error_and_the_others_are_told(monkeypatch):
    def fails():
        raise CommandFailed(["wipefs"], 1, "", "I/O error")

    known = Node(monkeypatch, **{"halvm.luns": fails}).facts.facts(["luns", "cluster", "corosync", "volume"])
    assert "I/O error" in known["luns"]["error"]
    assert (known["cluster"], known["corosync"]) == (BLANK, {"running": False})
    assert known["volume"]["vg"] == "db-vg"


@pytest.mark.parametrize("installed", [True, False])
def test_the_other_node_s_bmc_is_asked(monkeypatch, installed):
    asked = []

    def access(address):
        asked.append(address)
        return {"power": "on", "faults": []}

    one = Node(
        monkeypatch, **{"ipmitool.access": access, "ipmitool.cipher_zero_refused": lambda address: True}
    )
    monkeypatch.setattr(one.facts.salt.utils.path, "which", lambda name: name if installed else None)
    known = one.facts.facts(["bmc", "cipher_zero"])
    if installed:
        assert known == {"bmc": {"power": "on", "faults": []}, "cipher_zero": {"refused": True}, **READ_BY}
        assert asked == [PILLAR["hadb"]["nodes"]["db2"]["bmc"]["address"]]
    else:
        assert known == {"bmc": {"not_installed": True}, "cipher_zero": {"not_installed": True}, **READ_BY}


def test_every_account_that_may_come_from_anywhere_is_tried_at_every_vip(monkeypatch):
    calls = []

    def reachable(address, port, account, key):
        calls.append((address, account, key))
        return {"ok": True}

    one = Node(monkeypatch, **{"dbinstance.reachable": reachable})
    one.module.__pillar__ = json.loads(json.dumps(PILLAR))
    one.module.__pillar__["hadb"]["database"]["accounts"]["local"] = {
        "password": "x" * 8,
        "hosts": ["localhost"],
    }
    assert all(check["ok"] for check in one.facts.facts(["clients"])["clients"])
    assert len(calls) == 4 and {account for _, account, _ in calls} == {"nova", "glance"}
    assert calls[0][2] == f"hadb:database:accounts:{calls[0][1]}:password"


def test_reservations_are_asked_for_only_where_there_shall_be_any(monkeypatch):
    wwid = PILLAR["hadb"]["storage"]["luns"][0]["wwid"]
    asked: list[str] = []

    def reservations(one):
        asked.append(one)
        return {"keys": ["0x1"], "held": None}

    functions = {
        "halvm.paths": lambda wwids: [{"wwid": one, "paths": ["sda", "sdb"]} for one in wwids],
        "halvm.reservations": reservations,
    }
    assert Node(monkeypatch, **functions).facts.facts(["reservations"])["reservations"] == {} and asked == []
    wanted = copy.deepcopy(PILLAR)
    wanted["hadb"]["fencing"]["reservations"] = True
    known = Node(monkeypatch, wanted, **functions).facts.facts(["reservations"])
    assert known["reservations"] == {wwid: {"keys": ["0x1"], "held": None, "paths": 2}} and asked == [wwid]


def test_a_topic_that_crashes_is_an_error_and_an_unknown_one_fails_so_that_the_master_syncs(monkeypatch):
    def crashes():
        raise TypeError("no xml")

    one = Node(monkeypatch, **{"pacemaker.takeover": crashes})
    known = one.facts.facts(["cluster", "takeover"])
    assert known == {"cluster": BLANK, "takeover": {"error": "TypeError: no xml"}, **READ_BY}
    with refused(
        Refused,
        snapshot("hadb on this minion does not know the topics weather. What to do: `salt-run hadb.check`"),
    ):
        one.facts.facts(["cluster", "weather"])
