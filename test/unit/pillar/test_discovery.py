"""A pillar that is written from what two nodes tell is a right one, but for what only a human knows."""

from __future__ import annotations

import copy
from typing import Any

import pytest
import yaml
from pillars import faults

from hadb_core.pillar import discovery

WWID, OTHER, LOCAL = (
    "36001405a1b2c3d4e5f60718293a4b5c6",
    "36001405a1b2c3d4e5f60718293a4b5c7",
    "35000c500a1b2c3d4",
)


def node(number: int) -> dict[str, Any]:
    peer = f"db{3 - number}"
    return {
        "hostname": f"db{number}",
        "address": f"10.20.0.1{number}",
        "interfaces": {
            "lo": [],
            "eth0": [f"10.20.0.1{number}/24"],
            "eth1": ["172.16.1.9/24"],
            "eth2": [],
            "eth3": [],
        },
        # Both hear each other also through the switch.
        "heard": {
            "eth0": [[peer, "eth0"]],
            "eth1": [[peer, "eth1"]],
            "eth2": [[peer, "eth2"]],
            "eth3": [[peer, "eth3"]],
        },
        "luns": [
            {"wwid": WWID, "size": 4 << 40, "holds": []},
            {"wwid": OTHER, "size": 1 << 40, "holds": ["ext4"]},
            {"wwid": f"{LOCAL}{number}", "size": 1 << 38, "holds": []},
        ],
        "portals": ["172.16.1.1"],
        "bmc": f"10.20.0.10{number}",
        "memory": 256 << 30,
        "uids": {"0": "root", "3306": "backup"},
    }


@pytest.fixture
def seen() -> dict[str, Any]:
    return {"db1.example.org": node(1), "db2.example.org": node(2)}


def filled(text: str) -> dict[str, Any]:
    """Return the pillar after a human has written what is marked."""
    for what, value in (("username", "hadb"), ("password", "long-enough")):
        lines = [
            f"{line.partition(':')[0]}: {value}" if f"{what}: # TODO" in line else line
            for line in text.splitlines()
        ]
        text = "\n".join(lines)
    return yaml.safe_load(text)["hadb"]


def test_a_usual_site_needs_only_its_secrets(seen: dict[str, Any]) -> None:
    text = discovery.pillar(seen, "10.20.0.13")
    pillar = filled(text)
    assert faults(pillar) == []
    assert pillar["heartbeat"]["interfaces"] == ["eth2", "eth3"]
    # 172.16.1.0/24 is somebody's already.
    assert pillar["nodes"]["db2"]["links"] == ["172.16.2.2", "172.16.3.2"]
    assert pillar["nodes"]["db1"]["minion_id"] == "db1.example.org"
    assert [lun["wwid"] for lun in pillar["storage"]["luns"]] == [WWID]
    assert f"{OTHER}, 1024 GiB, is not blank: ext4" in text
    assert pillar["database"]["user"]["uid"] == 3307
    assert pillar["database"]["settings"]["innodb_buffer_pool_size"] == "128G"
    assert pillar["database"]["settings"]["innodb_log_file_size"] == "4G"


@pytest.mark.parametrize("with_data_lun", [True, False])
def test_a_lun_that_no_database_fits_on_is_only_a_comment(seen: dict[str, Any], with_data_lun: bool) -> None:
    for one in seen.values():
        one["luns"] = [
            {"wwid": "3600a", "size": 45 << 20, "holds": []},
            *(one["luns"] if with_data_lun else ()),
        ]
    text = discovery.pillar(seen, "10.20.0.13")
    written = yaml.safe_load(text)["hadb"]["storage"]["luns"] or []
    assert [lun["wwid"] for lun in written] == ([WWID] if with_data_lun else [])
    assert "# 3600a, 45 MiB, is too small for a database, which needs 256 MiB" in text


def test_an_address_that_a_node_or_its_bmc_has_is_no_candidate(seen: dict[str, Any]) -> None:
    seen["db1.example.org"]["bmc"] = "10.20.0.13"
    assert discovery.free(seen)[:2] == ["10.20.0.14", "10.20.0.15"]


def test_what_was_not_found_is_named(seen: dict[str, Any]) -> None:
    for one in seen.values():
        one.update(heard={"eth0": one["heard"]["eth0"]}, luns=[], bmc="")
    one.update(address="10.21.0.12", interfaces={"eth0": ["10.21.0.12/24"]})
    text = discovery.pillar(seen, "")
    assert text.count("# TODO") == 2 * 3 + 5
    for part in (
        "no direct cable was found",
        "no blank LUN in common",
        "the system of this node does not know it",
        "a free address",
    ):
        assert part in text
    assert yaml.safe_load(text)


def test_without_a_cable_the_nodes_hear_each_other_in_networks_that_are_not_the_storage_s(
    seen: dict[str, Any],
) -> None:
    for number, one in enumerate(seen.values(), 1):
        one["heard"] = {}
        one["interfaces"] = {"br1": [f"2001:db8::{number}/64"], **one["interfaces"]}
    pillar = filled(discovery.pillar(seen, "10.20.0.13"))
    assert faults(pillar) == []
    assert pillar["heartbeat"] == {"interfaces": ["eth0", "br1"], "manage": False}
    assert pillar["nodes"]["db2"]["links"] == ["10.20.0.12", "2001:db8::2"]
    for one in seen.values():
        del one["interfaces"]["br1"]
    text = discovery.pillar(seen, "10.20.0.13")
    assert faults(filled(text)) == []
    assert "One network: when it fails, one node fences the other" in text


def test_servers_that_name_their_cards_differently_keep_their_names(seen: dict[str, Any]) -> None:
    two = seen["db2.example.org"]
    two["interfaces"]["eno1"] = two["interfaces"].pop("eth0")
    for one in seen.values():
        one["heard"] = {}
    pillar = filled(discovery.pillar(seen, "10.20.0.13"))
    assert faults(pillar) == []
    assert (pillar["heartbeat"]["interfaces"], pillar["vips"]["nova"]["interface"]) == (["eth0"], "eth0")
    assert pillar["nodes"]["db2"]["interfaces"] == {"eth0": "eno1"}


def test_a_cable_with_two_names_is_named_twice_and_one_through_a_switch_left_out(
    seen: dict[str, Any],
) -> None:
    crossed = copy.deepcopy(seen)
    one, two = crossed.values()
    one["heard"]["eth2"], two["heard"]["eth4"] = [["db2", "eth4"]], [["db1", "eth2"]]
    assert discovery.cables(crossed) == [("eth2", "eth4"), ("eth3", "eth3")]
    pillar = filled(discovery.pillar(crossed, "10.20.0.13"))
    assert faults(pillar) == []
    assert pillar["nodes"]["db2"]["interfaces"] == {"eth2": "eth4"}
    one["heard"]["eth3"].append(["web1", "eth0"])
    assert discovery.cables(crossed) == [("eth2", "eth4")]
