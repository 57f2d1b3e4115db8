"""Whether the other node would run the database if the active one were lost: what Pacemaker says, and the reasons it does not give."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Callable
from pathlib import Path
from types import ModuleType

import pytest
from command_queue import QUERY, Commands
from inline_snapshot import snapshot

from hadb_core import notices
from hadb_core.checks.obstacles import failure_timeout, left_behind, obstacles
from hadb_core.errors import HadbError
from hadb_core.pacemaker.cib_simulation import Action
from hadb_core.pacemaker.cib_status import status

Real = Callable[[str], str]
SIMULATE = ["crm_simulate", "--simulate"]
FITNESS = ["attrd_updater", "--query", "--name", "hadb-fitness", "--node", "db2"]
PEER_STALL = [*FITNESS[:3], "hadb-peer-stall", "--node", "localhost"]


def test_pacemaker_is_asked_what_becomes_of_the_loss(
    module: ModuleType, commands: Commands, real: Real
) -> None:
    commands.expect_status(real).expect(QUERY, out=real("cib-running")).expect(
        SIMULATE, out=real("crm_simulate-takeover")
    )
    commands.expect(FITNESS, code=6)
    assert module.takeover() == {
        "ready": True,
        "active": "db1",
        "node": "db2",
        "left": [],
        "obstacles": [],
        "findings": [],
    }
    asked = ET.fromstring(commands.inputs[-2] or "")
    lost = asked.find("status/node_state[@uname='db1']")
    assert lost is not None and lost.get("crmd") == "offline"


def test_a_node_that_says_it_sees_no_lun_is_not_ready(
    module: ModuleType, commands: Commands, real: Real
) -> None:
    commands.expect_status(real).expect(QUERY, out=real("cib-running")).expect(
        SIMULATE, out=real("crm_simulate-takeover")
    )
    commands.expect(
        FITNESS, out='name="hadb-fitness" host="db2" value="[lun-unseen] LUN 36 is not there; look"'
    )
    answer = module.takeover()
    assert not answer["ready"] and [one["found"] for one in answer["obstacles"]] == ["LUN 36 is not there"]


@pytest.mark.parametrize(
    ("node", "said", "code", "severity"),
    [
        ("db1", "[commits-stalled] commits stand still; look", "commits-stalled", "down"),
        ("db1", "", "monitor-stopped", "warning"),
        ("db2", "", "monitor-stopped", "warning"),
        ("db2", "[vip-unreachable] db2 cannot connect; look", "vip-unreachable", "warning"),
    ],
)
def test_what_either_nodes_monitor_tells_counts_and_so_does_its_silence(
    module, commands, real, monkeypatch, tmp_path, node, said, code, severity
) -> None:
    (tmp_path / "settings").write_text('{"backup": {}}')
    monkeypatch.setattr(notices, "OF_SERVICE", str(tmp_path / "settings"))
    commands.expect_status(real).expect(QUERY, out=real("cib-running"))
    commands.expect(SIMULATE, out=real("crm_simulate-takeover")).expect(FITNESS, out='value="fit"')
    for name, value in {"db2": "ok", "db1": "ok", node: said}.items():
        commands.expect([*FITNESS[:3], "hadb-service", "--node", name], out=f'value="{value}"')
    commands.expect(PEER_STALL, out='value="ok"')
    foreseen = module.takeover()
    finding, *others = foreseen["findings"]
    # Neither node has published its health in the captured CIB, which a mere warning does not hide.
    assert [one["code"] for one in others] == (["monitor-stopped"] * 2 if code == "vip-unreachable" else [])
    assert (foreseen["ready"], finding["node"], finding["code"], finding["severity"]) == (
        True,
        node,
        code,
        severity,
    )


def test_a_stall_counts_that_the_active_node_could_only_tell_its_peer(
    module, commands, real, monkeypatch, tmp_path
) -> None:
    (tmp_path / "settings").write_text('{"backup": {}}')
    monkeypatch.setattr(notices, "OF_SERVICE", str(tmp_path / "settings"))
    commands.expect_status(real).expect(QUERY, out=real("cib-running")).expect(QUERY, out=real("cib-running"))
    commands.expect(SIMULATE, out=real("crm_simulate-takeover")).expect(FITNESS, out='value="fit"')
    for name in ("db2", "db1"):
        commands.expect([*FITNESS[:3], "hadb-service", "--node", name], out='value="ok"')
    commands.expect(PEER_STALL, out='value="[storage-stalled] db1 cannot read its LUNs; look"')
    assert module.headline().startswith(
        "DOWN: database on db1, but clients are not served: db1 cannot read its LUNs; look"
    )


def test_a_node_says_in_one_line_how_things_are(module: ModuleType, commands: Commands, real: Real) -> None:
    commands.expect_status(real).expect(QUERY, out=real("cib-running")).expect(QUERY, out=real("cib-running"))
    commands.expect(SIMULATE, out=real("crm_simulate-takeover")).expect(FITNESS, code=6)
    assert module.headline() == "OK: database on db1, db2 can take over"
    commands.expect(QUERY, code=102)
    assert module.headline().startswith(
        "UNKNOWN: cannot tell where the database is; Pacemaker does not run on "
    )


def test_without_a_cluster_nothing_is_said(module: ModuleType, commands: Commands) -> None:
    commands.expect(QUERY, code=102)
    with pytest.raises(
        HadbError, match="cannot tell whether a failover is possible: Pacemaker does not run here"
    ):
        module.takeover()


def test_what_stops_or_starts_elsewhere_is_left_behind() -> None:
    planned = [
        Action("move", "a", "db1", "", "db2"),
        Action("start", "b", "db2", ""),
        Action("stop", "c", "db2", ""),
        Action("start", "d", "db1", ""),
    ]
    assert left_behind(planned, ["a", "b", "c", "d", "e"], "db2") == ["c", "d", "e"]


def test_everything_that_is_held_is_told_with_its_command(held: ET.Element, real: Real) -> None:
    found = obstacles(held, status(real("crm_mon-held")), ["db-lvm", "vip-glance"], "db", "db2")
    assert [(one.code, one.found, one.remedy) for one in found] == snapshot(
        [
            ("standby", "the node is in standby", "`crm node online db2`"),
            ("held", "db is banned from db2 (cli-ban-db-on-db2)", "`crm resource clear db`"),
        ]
    )


def test_a_node_that_is_away_needs_no_other_reason(held: ET.Element, real: Real) -> None:
    state = status(real("crm_mon-held"))
    state["nodes"]["db2"] |= {"online": False}
    found = [one.found for one in obstacles(held, state, ["db-lvm"], "db", "db2")]
    assert found == ["the node is not in the cluster"]


def test_a_node_whose_pacemaker_is_stopped_is_told_although_it_counts_as_online(held: ET.Element) -> None:
    state = status((Path(__file__).parent / "fixtures/crm_mon-halted-3.0.0.xml").read_text())
    assert state["nodes"]["db1"]["online"] and state["nodes"]["db1"]["pending"]
    (found,) = obstacles(held, state, ["db-lvm"], "db", "db1")
    assert "its Pacemaker does not run" in found.found and "`systemctl start pacemaker`" in found.remedy


def test_a_node_that_once_had_no_agent_needs_a_cleanup(running: ET.Element) -> None:
    state = status((Path(__file__).parent / "fixtures/crm_mon-not_installed-3.0.0.xml").read_text())
    (found,) = obstacles(running, state, ["db-server", "vip-nova"], "db", "db2")
    assert (
        "(Not installed)" in found.found and "`salt-call --local pacemaker.cleanup db-server`" in found.remedy
    )


def failed(root: ET.Element, node: str, counts: dict[str, str]) -> None:
    """Let resources have failed on a node, as Pacemaker counts it."""
    known = root.find(f"status/node_state[@uname='{node}']/transient_attributes/instance_attributes")
    assert known is not None
    for name, value in counts.items():
        ET.SubElement(known, "nvpair", name=f"fail-count-{name}", value=value)


def test_what_has_failed_as_often_as_it_may_is_told_with_the_last_reason(
    held: ET.Element, real: Real
) -> None:
    # Three times are allowed there, all actions of a resource together; the addresses may fail for ever.
    failed(held, "db2", {"db-server#start_0": "1", "db-server#monitor_5000": "2", "db-fs#monitor_5000": "2"})
    failed(held, "db2", {"vip-nova#monitor_5000": "999", "db-lvm#start_0": "INFINITY"})
    failed(held, "db1", {"db-fs#start_0": "INFINITY"})
    state = status(real("crm_mon-refused"))
    state["failures"].append(state["failures"][-1] | {"reason": "the disk is full"})
    state["failures"].append(state["failures"][0] | {"reason": "of the other node"})
    left = ["db-lvm", "db-fs", "db-server", "vip-nova"]
    assert [(one.code, one.found, one.remedy) for one in obstacles(held, state, left, "", "db2")][
        -2:
    ] == snapshot(
        [
            (
                "resource-failed",
                "db-lvm has failed there",
                "fix that, then `salt-call --local pacemaker.cleanup db-lvm`",
            ),
            (
                "resource-failed",
                "db-server has failed there (the disk is full)",
                "fix that, then `salt-call --local pacemaker.cleanup db-server`",
            ),
        ]
    )
    assert "db-server" not in str(obstacles(held, state, ["db-lvm"], "", "db2"))


@pytest.mark.parametrize(
    ("value", "seconds"), [("600s", 600), ("10min", 600), ("PT10M", 600), ("0", 0), ("", 0)]
)
def test_the_time_after_which_a_failure_is_forgotten_is_read_in_every_unit(
    held: ET.Element, value: str, seconds: int
) -> None:
    (pair,) = held.iterfind("configuration/rsc_defaults//nvpair[@name='failure-timeout']")
    pair.set("value", value)
    assert failure_timeout(held) == seconds


def test_without_such_a_time_a_failure_is_not_forgotten() -> None:
    assert failure_timeout(ET.fromstring("<cib/>")) == 0


def test_a_reason_that_is_not_known_is_still_an_obstacle(running: ET.Element, real: Real) -> None:
    (found,) = obstacles(running, status(real("crm_mon-running")), ["db-fs"], "db", "db2")
    assert found.found == "Pacemaker would not start db-fs there" and "crm_simulate -sL" in found.remedy
    assert obstacles(running, status(real("crm_mon-running")), [], "db", "db2") == []
