"""The pillar of a pair that lives says what its cluster, volume and server have, and needs only its passwords."""

from __future__ import annotations

from typing import Any

import pytest
import yaml
from pillars import faults

from documents import ROOT
from hadb_core.pacemaker import cib_merge
from hadb_core.pacemaker.cib_facts import shown_all
from hadb_core.pacemaker.cib_plan import snapshot as objects_of
from hadb_core.pillar import living

WWID = "36001405a1b2c3d4e5f60718293a4b5c6"
# The specification's appendix with today's agents, as Pacemaker 3.0.0 has it.
CIB = (ROOT / "test/unit/pacemaker/fixtures/cib-by-hand-3.0.0.xml").read_text()
COROSYNC = """
totem {
  version: 2
  cluster_name: cloud
  transport: knet
}
nodelist {
  node {
    name: db1
    nodeid: 1
    ring0_addr: 172.16.1.1
    ring1_addr: 10.20.0.11
  }
  node {
    name: db2
    nodeid: 2
    ring0_addr: 172.16.1.2
    ring1_addr: 10.20.0.12
  }
}
"""


def told(**changes: Any) -> dict[str, Any]:
    objects = {name: shown_all(facts) for name, facts in objects_of(cib_merge.parse(CIB)).items()}
    options = {"datadir": "/somewhere", "socket": "/run/mysqld/mysqld.sock", "bind_address": "10.20.0.50", "sync_binlog": "0",
               "lower_case_table_names": "1"}  # fmt: skip
    user = {"name": "mysql", "group": "mysql", "uid": 107, "gid": 115, "home": "/var/lib/mysql"}
    one = {
        "objects": objects,
        "corosync": COROSYNC,
        "luns": {WWID: "db-vg", "3600other": "root"},
        "options": options,
        "user": user,
    }
    return dict.fromkeys(("db1", "db2.example.org"), {**one, **changes})


def seen() -> dict[str, Any]:
    def node(number: int) -> dict[str, Any]:
        interfaces = {"eth0": [f"10.20.0.1{number}/24"], "eth1": [f"172.16.1.{number}/24"]}
        return {
            "hostname": f"db{number}",
            "address": f"10.20.0.1{number}",
            "interfaces": interfaces,
            "bmc": "",
        }

    return {"db1": node(1), "db2.example.org": node(2)}


def test_a_living_pair_needs_only_its_passwords() -> None:
    text = living.commented(yaml.safe_dump(living.pillar(seen(), told()), sort_keys=False))
    assert text.count("password: # TODO") == text.count(": # TODO") == 3
    pillar = yaml.safe_load(text.replace("# TODO", "long-enough"))["hadb"]
    assert faults(pillar) == []
    assert pillar["nodes"]["db2"] == {
        "minion_id": "db2.example.org", "address": "10.20.0.12", "links": ["172.16.1.2", "10.20.0.12"],
        "bmc": {"address": "10.20.0.102", "username": "root", "password": "long-enough"},
    }  # fmt: skip
    assert pillar["heartbeat"] == {"interfaces": ["eth1", "eth0"], "manage": False}
    assert pillar["storage"]["luns"] == [WWID] and pillar["storage"]["vg"] == "db-vg"
    assert pillar["database"]["datadir"] == "/dbmnt/mysql", "the resource's word counts, not the file's"
    assert pillar["database"]["bind_address"] == "10.20.0.50"
    assert pillar["database"]["user"]["uid"] == 107
    assert pillar["database"]["settings"] == {"lower_case_table_names": "1"}, "hadb says or refuses the rest"
    assert pillar["vips"] == {"nova": {"address": "10.20.0.50", "prefix_length": 24, "interface": "vec0"}}


def test_a_server_that_names_its_cards_differently_keeps_their_names() -> None:
    nodes = seen()
    cards = nodes["db2.example.org"]["interfaces"]
    cards["ens2f0"] = cards.pop("eth1")
    pillar = living.pillar(nodes, told())["hadb"]
    assert pillar["nodes"]["db2"]["interfaces"] == {"eth1": "ens2f0"}
    assert "interfaces" not in pillar["nodes"]["db1"]


@pytest.mark.parametrize(
    ("device", "group", "volume"),
    [
        ("/dev/db-vg/db-vol", {}, "db-vg/db-vol"),
        ("/dev/mapper/db--vg-db--vol", {}, "db-vg/db-vol"),
        ("/dev/disk/by-uuid/6c1b", {"agent": "ocf:heartbeat:LVM-activate", "param vgname": "db-vg", "param lvname": "data"}, "db-vg/data"),
        ("-L mysql", {"agent": "ocf:heartbeat:LVM", "param volgrpname": "db-vg"}, "db-vg/TODO"),
        ("UUID=6c1b", {}, "TODO/TODO"),
    ],
)  # fmt: skip
def test_the_volume_is_found_however_it_is_mounted(device: str, group: dict[str, str], volume: str) -> None:
    objects = {
        "primitive p_sql": {"agent": "ocf:heartbeat:mysql"},
        "primitive p_fs": {"agent": "ocf:heartbeat:Filesystem", "param device": device, "param directory": "/var/lib/mysql"},
        **({"primitive p_lvm": group} if group else {}),
    }  # fmt: skip
    storage = living.pillar(seen(), told(objects=objects))["hadb"]["storage"]
    assert f"{storage['vg']}/{storage['lv']}" == volume
    assert storage["luns"] == ([WWID] if storage["vg"] == "db-vg" else [])


def test_a_power_strip_stays_beside_the_bmc_and_a_chassis_in_its_place() -> None:
    strip = {
        "agent": "stonith:fence_apc_snmp", "param ip": "10.20.0.210", "param passwd": "(hidden)",
        "param pcmk_host_map": "db1:3;db2:4", "param pcmk_delay_max": "5",
    }  # fmt: skip
    objects = told()["db1"]["objects"]
    nodes = living.pillar(seen(), told(objects=objects | {"primitive st-strip": strip}))["hadb"]["nodes"]
    assert nodes["db2"]["bmc"]["address"] == "10.20.0.102"
    assert nodes["db2"]["fencing"] == {
        "st-strip": {
            "agent": "fence_apc_snmp",
            "options": {"ip": "10.20.0.210", "plug": "4"},
            "secrets": {"passwd": "TODO"},
        }
    }
    alone = {name: facts for name, facts in objects.items() if "stonith" not in facts.get("agent", "")}
    nodes = living.pillar(seen(), told(objects=alone | {"primitive st-strip": strip}))["hadb"]["nodes"]
    assert "bmc" not in nodes["db1"] and nodes["db1"]["fencing"]["st-strip"]["options"]["plug"] == "3"


@pytest.mark.parametrize(
    "objects", [{}, {"primitive p": {"agent": "ocf:heartbeat:IPaddr2", "param ip": "10.0.0.1"}}]
)
def test_a_pair_without_a_database_is_not_taken_for_one(objects: dict[str, Any]) -> None:
    assert living.pillar(seen(), told(objects=objects)) == {}
