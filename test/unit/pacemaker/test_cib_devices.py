"""Fence devices beside the BMCs: what they become in the cluster, and what is wrong with them before."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

import pytest
from cib_document import document
from inline_snapshot import snapshot

from hadb_core.host import Host
from hadb_core.ops import readiness
from hadb_core.pacemaker import cib_agents, cib_devices
from hadb_core.pacemaker.cib_facts import facts
from hadb_core.pacemaker.cib_wanted import Wanted, wanted
from support import ROOT, load

STRIP = {
    "agent": "fence_apc_snmp",
    "options": {"ip": "10.20.0.210", "plug": 3},
    "secrets": {"password": "(hidden)"},
}
METADATA = (ROOT / "test/unit/pacemaker/fixtures/fence_apc_snmp-4.12.1.xml").read_text(encoding="utf-8")
KNOWN = cib_agents.metadata(METADATA)["parameters"]


def site(*names: str, **more: Any) -> dict[str, Any]:
    """Return a document whose nodes have these devices beside their BMCs."""
    return document(nodes={node: {"fencing": dict.fromkeys(names, STRIP)} for node in ("db1", "db2")}, **more)


def alone(*names: str) -> dict[str, Any]:
    """Return one whose nodes have no BMCs."""
    found = site(*names)
    for node in found["nodes"].values():
        del node["bmc"]
    return found


def levels(found: Wanted) -> list[tuple[str | None, ...]]:
    return [tuple(level.get(key) for key in ("target", "index", "devices")) for level in found.levels]


def primitive(found: Wanted, name: str) -> ET.Element:
    return next(item for item in found.resources if item.get("id") == name)


def test_a_power_strip_is_the_second_level_and_both_of_its_outlets_have_to_go_off() -> None:
    assert levels(wanted(site("left", "right"))) == snapshot(
        [
            ("db1", "1", "fence-db1"),
            ("db1", "2", "fence-db1-left,fence-db1-right"),
            ("db2", "1", "fence-db2"),
            ("db2", "2", "fence-db2-left,fence-db2-right"),
        ]
    )
    assert levels(wanted(site("strip", fencing={"reservations": True})))[2] == (
        "db1",
        "3",
        "fence-reservations",
    )


def test_one_device_needs_no_level() -> None:
    assert levels(wanted(document())) == []
    assert levels(wanted(alone("strip"))) == []
    assert levels(wanted(alone("left", "right")))[0] == ("db1", "1", "fence-db1-left,fence-db1-right")


def test_a_secret_stays_in_its_file_and_no_device_runs_on_its_target() -> None:
    found = wanted(site("strip"))
    told = facts(primitive(found, "fence-db2-strip"))
    assert told["agent"] == "stonith:fence_apc_snmp"
    assert (told["param ip"], told["param plug"]) == ("10.20.0.210", "3")
    assert told["param password_script"] == "cat /etc/hadb/bmc/db2-strip-password"
    assert "param password" not in told
    banned = {(item.get("rsc"), item.get("node")) for item in found.constraints if item.tag == "rsc_location"}
    assert ("fence-db2-strip", "db2") in banned


def test_pacemakers_files_of_secrets_are_private_and_only_hadbs_own_are_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cib_devices, "SECRETS", str(tmp_path))
    store, nodes = (
        tmp_path / "store",
        {"nodes": {"db2": {"fencing": {"strip": {"secrets": {"community": "canary"}}}}}},
    )
    (store / "fence-db2-theirs").mkdir(parents=True)
    (store / "fence-db2-theirs/community").touch()
    (tmp_path / "db2-strip-community").touch()

    def state(wanted: dict[str, Any], test: bool = False) -> Any:
        module = load("_states/pacemaker.py", host=Host(pillar={"hadb": nodes}), opts={"test": test})
        return module.secrets_present(str(store), wanted)

    assert state(nodes, test=True)["changes"] == state(nodes)["changes"] != {}
    assert [file.stat().st_mode & 0o777 for file in store.glob("fence-db2-strip/*")] == [0o600, 0o600]
    assert state(nodes)["changes"] == {}
    assert len(state({"nodes": {}})["changes"]) == 2
    assert list(store.glob("*/*")) == [store / "fence-db2-theirs/community"]


def test_two_nodes_that_have_lost_each_other_do_not_switch_each_other_off() -> None:
    for node in ("db1", "db2"):
        bmc, strip = (facts(primitive(wanted(site("strip")), f"fence-{node}{end}")) for end in ("", "-strip"))
        assert (bmc["param hold_next"], bmc["param fail_fast"]) == ("1", "1")
        assert "param pcmk_delay_base" not in strip
    # Without hadb's agent in front Pacemaker itself gives the node with the database the head start.
    without = wanted(alone("strip"))
    assert without.properties["priority-fencing-delay"] == "20s"
    assert "param pcmk_delay_base" not in facts(primitive(without, "fence-db1-strip"))


@pytest.mark.parametrize(
    ("device", "said"),
    [
        (STRIP, []),
        (
            STRIP | {"options": {"adress": "10.20.0.210", "outlet_group": 1}},
            snapshot(
                [
                    "fence_apc_snmp has no parameter adress: remove `P:options:adress`",
                    "fence_apc_snmp has no parameter outlet_group: remove `P:options:outlet_group`",
                ]
            ),
        ),
        (
            STRIP | {"options": {"pluf": 3}},
            snapshot(["fence_apc_snmp has no parameter pluf: rename `P:options:pluf` to `plug`"]),
        ),
        (STRIP | {"secrets": {"community": "(hidden)"}}, []),
        (
            STRIP | {"options": {"community": "(hidden)"}},
            ["P:options:community: has a secret: `salt-run hadb.check` says where it belongs"],
        ),
    ],
)
def test_parameters_are_held_against_the_agents_own(device: dict[str, Any], said: list[str]) -> None:
    assert [f"{one.found}: {one.remedy}" for one in cib_devices.faults("P", device, KNOWN)] == said


def test_a_password_that_the_agent_cannot_read_from_a_file_is_refused() -> None:
    (fault,) = cib_devices.faults("P", STRIP, set(KNOWN) - {"password_script"})
    assert "has no parameter password_script" in fault.found and "options" not in fault.remedy


@pytest.mark.parametrize(
    ("code", "printed", "said"),
    [
        (0, "Status: ON", []),
        (
            2,
            "Status: OFF",
            snapshot(["hadb:nodes:db2:fencing:strip says that its machine is off, but db2 is running: it would fence a different machine"]),
        ),
        (
            1,
            "Unable to connect with tops-3cret",
            snapshot(["hadb:nodes:db2:fencing:strip does not report the power state of db2: Unable to connect with (hidden)"]),
        ),
    ],
)  # fmt: skip
def test_each_device_is_asked_for_the_power_with_its_secrets_by_standard_input(
    code: int, printed: str, said: list[str]
) -> None:
    asked = []

    def run_all(argv: list[str], stdin: str | None = None, **_how: Any) -> dict[str, Any]:
        asked.append((argv, stdin))
        return (
            {"retcode": 0, "stdout": METADATA, "stderr": ""}
            if argv[1:]
            else {"retcode": code, "stdout": "", "stderr": printed}
        )

    device = STRIP | {"secrets": {"password": "tops-3cret"}}
    pillar = {"hadb": {"nodes": {"db2": {"fencing": {"strip": device}}}}}
    host = Host(run_all=run_all, document=lambda: site("strip"), pillar=pillar)
    assert [one["found"] for one in readiness.device_faults(host, "db2")] == said
    assert "tops-3cret" not in str([argv for argv, _ in asked])
    assert asked[1][1].splitlines() == [
        "action=status",
        "nodename=db2",
        "ip=10.20.0.210",
        "plug=3",
        "password=tops-3cret",
    ]


def test_an_agent_that_is_told_no_outlet_gets_the_name_of_the_node() -> None:
    device = {"agent": "fence_vmware_rest", "options": {"ip": "10.20.0.220"}}
    assert "port=db2\n" in cib_devices.question("db2", device, KNOWN, {})
