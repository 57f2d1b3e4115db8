"""``hadb.facts``: what a node knows; what cannot be read never passes for absent."""

from __future__ import annotations

import copy
import dataclasses
import json
import re
from unittest.mock import MagicMock

import facts
import pytest
from inline_snapshot import snapshot
from shapes import mismatches

import documents
import hadb_minion
from hadb_core import VERSION, waiting
from hadb_core.checks import fresh
from hadb_core.effects import db_drain, db_logins
from hadb_core.errors import CommandFailed, Refused
from hadb_core.host import Host
from hadb_core.monitor import packets
from hadb_core.ops import bmc, cib, corosync, heartbeat, network, readiness, system_facts, volume
from hadb_core.ops import facts as facts_ops
from hadb_core.pillar.document import redacted
from refusal import refused
from support import load, own_clock

PILLAR = documents.load("test/lab/pillar.sls")
BLANK = {"running": False, "resources": {}}
ALWAYS = {"digest": facts.system("db1")["digest"], "release": VERSION}
LINKS = [
    {
        "ifname": "lo",
        "flags": ["LOOPBACK", "UP", "LOWER_UP"],
        "addr_info": [{"local": "127.0.0.1", "prefixlen": 8, "scope": "host"}],
    },
    {
        "ifname": "vec0",
        "flags": ["BROADCAST", "MULTICAST", "UP", "LOWER_UP"],
        "address": "52:54:00:00:00:11",
        "addr_info": [{"local": "10.20.0.11", "prefixlen": 24, "scope": "global"}],
    },
]


class Node:
    """db1 of the lab; ``answers`` is what commands print by their first words, ``ran`` what was run."""

    def __init__(self):
        self.ran = []
        self.pillar = copy.deepcopy(PILLAR)
        self.answers = {
            "ip -json address": json.dumps(LINKS),
            "ip -json neighbour": "[]",
        }
        self.host = Host(
            run_all=self.run_all,
            find=lambda program: program,
            salt_version="3008.3",
            pillar=self.pillar,
            document=lambda: redacted(documents.completed(self.pillar)),
        )

    def run_all(self, argv, **_):
        self.ran.append(argv)
        out = next((out for words, out in self.answers.items() if " ".join(argv).startswith(words)), "")
        return {"retcode": 0, "stdout": out, "stderr": ""}

    def facts(self, *topics, **how):
        return facts_ops.facts(self.host, topics, **how)


@pytest.fixture
def node(monkeypatch):
    monkeypatch.setattr("socket.gethostname", lambda: "db1")
    # Nothing is sent to the lab's addresses.
    monkeypatch.setattr(network, "_udp_socket", MagicMock())
    monkeypatch.setattr(cib, "status", lambda _host: BLANK)
    monkeypatch.setattr(heartbeat, "check", lambda *_: [])
    return Node()


def test_the_facts_of_the_system(node):
    known = node.facts("system")
    system = known["system"]
    assert system["interfaces"] == {"lo": [], "vec0": ["10.20.0.11/24"]}
    assert (system["hostname"], system["core"], system["hardware"]) == ("db1", VERSION, ["52:54:00:00:00:11"])
    assert set(system["neighbours"].values()) == {None}
    assert mismatches(known, facts_ops.Facts) == []
    assert mismatches(facts.system("db1"), system_facts.System) == [], "other tests make up what is read"


def test_each_topic_has_a_type_and_is_documented_and_answers_under_its_own_name(node):
    topics = set(facts_ops._READERS)
    assert set(facts_ops.Facts.__annotations__) == {*topics, *ALWAYS, "minion", "turn"}
    listed = load("_modules/hadb.py").facts.__doc__.partition("A list out of")[2].partition(".")[0]
    assert set(re.findall(r"``(\w+)``", listed)) == topics
    for topic, reader in facts_ops._READERS.items():
        assert topic in reader.__code__.co_consts


def test_the_ids_of_this_machine_are_compared_in_both_directions():
    user = {"name": "root", "group": "root", "uid": 0, "gid": 0}
    assert system_facts._ids(user) == {
        "user": {"number_of_name": 0, "name_of_number": "root"},
        "group": {"number_of_name": 0, "name_of_number": "root"},
    }
    nobody = {"name": "no-such-user", "group": "no-such-group", "uid": 4_000_000_000, "gid": 4_000_000_000}
    assert system_facts._ids(nobody) == {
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
    node.answers["ip -json neighbour"] = json.dumps(entries)
    assert network.mac_addresses(node.host, ["10.20.0.50"]) == {"10.20.0.50": found}


@pytest.mark.parametrize(("holds", "found"), [("10.20.0.50", "aa:bb"), ("10.20.0.11", None)])
def test_the_node_with_a_vip_hears_a_rival_that_no_neighbours_entry_names(node, monkeypatch, holds, found):
    monkeypatch.setattr(packets, "_arp", lambda *_: iter([("10.20.0.50", "aa:bb")]))
    links = [{"ifname": "vec0", "addr_info": [{"local": holds}]}]
    assert network.other_holders(node.host, ["10.20.0.50"], links) == {"10.20.0.50": found}


def test_the_node_with_a_vip_forgets_a_rival_that_has_gone(node, monkeypatch):
    stale = {"dst": "10.20.0.50", "lladdr": "aa:bb", "state": ["STALE"]}
    node.answers["ip -json neighbour"] = json.dumps([stale])
    monkeypatch.setattr(packets, "_arp", lambda *_: iter([]))
    links = [{"ifname": "vec0", "addr_info": [{"local": "10.20.0.50"}]}]
    assert network.other_holders(node.host, ["10.20.0.50"], links) == {"10.20.0.50": None}
    assert network.other_holders(node.host, ["10.20.0.50"], []) == {"10.20.0.50": "aa:bb"}


def test_the_kernel_gets_time_to_ask_and_no_more(node, monkeypatch):
    node.answers["ip -json neighbour"] = json.dumps([{"dst": "::50", "state": ["INCOMPLETE"]}])
    pauses = []
    own_clock(monkeypatch, waiting, monotonic=lambda: sum(pauses), sleep=pauses.append)
    assert network.mac_addresses(node.host, ["::50"]) == {"::50": None}
    assert 3 < sum(pauses) < 5 and len(node.ran) == len(pauses) + 1


@pytest.mark.parametrize(
    ("is_active", "told"),
    [(True, {"is_drained": False, "against_a_move": []}), (False, {"takeover": "?", "unfit": []})],
)
def test_before_a_switchover_the_passive_node_makes_the_costly_checks(node, monkeypatch, is_active, told):
    monkeypatch.setattr(readiness, "takeover", lambda _host: "?")
    monkeypatch.setattr("hadb_core.checks.node.Node.has_volume", lambda _: is_active)
    monkeypatch.setattr(fresh, "findings", lambda *_: [])
    monkeypatch.setattr(db_drain, "long_running", lambda *_: [{"id": 7}])
    assert node.facts("switchover")["switchover"] == told


def test_a_topic_that_cannot_be_read_is_an_error_and_the_others_are_told(node, monkeypatch):
    def fails(_host):
        raise CommandFailed(["wipefs"], 1, "", "I/O error")

    monkeypatch.setattr(volume, "luns", fails)
    monkeypatch.setattr(volume, "volume", lambda _host, vg, lv: {"exists": False, "vg": vg, "lv": lv})
    monkeypatch.setattr(corosync, "membership", lambda _host: {"running": False})
    known = node.facts("luns", "cluster", "corosync", "volume")
    assert "I/O error" in known["luns"]["error"]
    assert (known["cluster"], known["corosync"]) == (BLANK, {"running": False})
    assert known["volume"]["vg"] == "db-vg"


@pytest.mark.parametrize("installed", [True, False])
def test_the_other_node_s_bmc_is_asked(node, monkeypatch, installed):
    asked = []

    def access(_host, address):
        asked.append(address)
        return {"power": "on", "faults": []}

    monkeypatch.setattr(bmc, "access", access)
    monkeypatch.setattr(bmc, "cipher_zero_refused", lambda _host, _address: True)
    node.host = dataclasses.replace(node.host, find=lambda name: name if installed else None)
    known = node.facts("bmc", "cipher_zero")
    if installed:
        assert known == {"bmc": {"power": "on", "faults": []}, "cipher_zero": {"refused": True}, **ALWAYS}
        assert asked == [PILLAR["hadb"]["nodes"]["db2"]["bmc"]["address"]]
    else:
        assert known == {"bmc": {"not_installed": True}, "cipher_zero": {"not_installed": True}, **ALWAYS}


def test_every_account_that_may_come_from_anywhere_is_tried_at_every_vip(node, monkeypatch):
    def errors(_run_all, address, _port, passwords, by_client, _needs_tls):
        assert passwords == {"nova": "lab-only-nova", "glance": "lab-only-glance"} and by_client == {"glance"}
        return {name: "denied" if (name, address) == ("glance", "10.20.0.51") else "" for name in passwords}

    monkeypatch.setattr(db_logins, "errors", errors)
    accounts = node.pillar["hadb"]["database"]["accounts"]
    accounts["local"] = {"password": "x" * 8, "hosts": ["localhost"]}
    accounts["glance"]["plugin"] = "ed25519"
    tried = node.facts("clients")["clients"]
    assert len(tried) == 4
    assert [one for one in tried if not one["ok"]] == [
        {"account": "glance", "address": "10.20.0.51", "ok": False, "error": "denied"}
    ]


def test_reservations_are_asked_for_only_where_there_shall_be_any(node, monkeypatch):
    wwid = PILLAR["hadb"]["storage"]["luns"][0]["wwid"]
    asked = []

    def reservations(_host, one):
        asked.append(one)
        return {"keys": ["0x1"], "held": None}

    monkeypatch.setattr(
        volume, "paths", lambda _, wwids: [{"wwid": one, "paths": ["sda", "sdb"]} for one in wwids]
    )
    monkeypatch.setattr(volume, "reservations", reservations)
    assert node.facts("reservations")["reservations"] == {} and asked == []
    node.pillar["hadb"]["fencing"]["reservations"] = True
    assert node.facts("reservations")["reservations"] == {wwid: {"keys": ["0x1"], "held": None, "paths": 2}}
    assert asked == [wwid]


def test_a_topic_that_crashes_is_an_error_and_an_unknown_one_fails_so_that_the_master_syncs(
    node, monkeypatch
):
    def crashes(_host):
        raise TypeError("no xml")

    monkeypatch.setattr(readiness, "takeover", crashes)
    known = node.facts("cluster", "takeover")
    assert known == {"cluster": BLANK, "takeover": {"error": "TypeError: no xml"}, **ALWAYS}
    with refused(
        Refused,
        snapshot("hadb on this minion does not know the topics weather. What to do: `salt-run hadb.check`"),
    ):
        node.facts("cluster", "weather")


def test_a_pillar_for_one_job_counts_for_that_job_alone(node):
    assert node.facts(pillar={"hadb": {"pacemaker": {"stickiness": 7}}})["digest"] != ALWAYS["digest"]
    assert node.facts() == ALWAYS


@pytest.mark.parametrize(
    ("file", "top", "environments"),
    [
        ("/var/cache/salt/minion/extmods/modules/hadb.py", {"prod": ["hadb"]}, ["prod"]),
        ("/var/cache/salt/minion/extmods/modules/hadb.py", ["The top file has a fault"], []),
        ("/opt/site-packages/saltext/hadb/modules/hadb.py", {"prod": ["hadb"]}, []),
    ],
)
def test_the_environments_from_which_a_highstate_syncs_the_modules(file, top, environments):
    context = {}

    def show_top(**_):
        context["retcode"] = 1
        return top

    dunders = {"__file__": file, "__salt__": {"state.show_top": show_top}, "__context__": context}
    host = hadb_minion.host({**dunders, "__opts__": {}, "__pillar__": {}, "__grains__": {}})
    assert (host.top_environments(), context) == (environments, {})
