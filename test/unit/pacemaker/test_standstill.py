"""What the operator is told of a cluster that does not go on; of real ones, see ``capture_cluster.py``."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Callable
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.pacemaker.cib_status import status, stopped
from hadb_core.status.standstill import best, failures, outdated, waits, where

Real = Callable[[str], str]


def told(report: str, failure_timeout: int = 600) -> list[str]:
    return waits({"db2": status(report)}, failure_timeout)


def test_a_whole_cluster_waits_for_nothing(real: Real) -> None:
    assert told(real("crm_mon-running")) == []
    assert where(status(real("crm_mon-running")), "db-server") == "db1"


def test_what_operators_hold_is_no_wait(real: Real) -> None:
    assert told(real("crm_mon-held")) == []
    assert where(status(real("crm_mon-held")), "db-server") == "stopped"


def test_a_start_that_failed_everywhere_is_told_with_the_way_to_try_again(real: Real) -> None:
    (sentence,) = told(real("crm_mon-refused"))
    assert sentence.startswith("db-server could not be started (on db1 at 20")
    assert (
        "; on db2 at 20" in sentence
        and "rror" in sentence
        and "). It is tried again 600 s after that, or at once" in sentence
    )
    assert sentence.endswith("with `salt-call --local pacemaker.cleanup db-server`")
    assert where(status(real("crm_mon-refused")), "db-server") == "stopped"


def test_a_failure_that_is_never_forgotten_is_not_tried_again_by_itself(real: Real) -> None:
    (sentence,) = told(real("crm_mon-refused"), 0)
    assert sentence.endswith(". It is tried again with `salt-call --local pacemaker.cleanup db-server`")


def test_a_start_under_way_is_told(real: Real) -> None:
    assert told(real("crm_mon-starting")) == snapshot(["The start of db-server is under way on db1"])


def test_a_start_that_holds_up_the_fencing_of_its_node_is_told_as_that(real: Real) -> None:
    assert told(real("crm_mon-held_up")) == snapshot(
        [
            "db1 has to be fenced",
            "The start of db-server is under way on db1; it is fenced once that has finished",
        ]
    )


def test_fencing_that_fails_is_told_with_what_a_human_can_do(real: Real) -> None:
    first, second, third = told(real("crm_mon-unfenced"))
    assert first == snapshot("db1 has to be fenced: until then nothing is started that may still run there")
    assert second.startswith("Fencing db1 failed at 20") and "does its BMC answer?" in second
    assert "`salt-call --local pacemaker.cleanup fence-db1` lets Pacemaker try again at once" in second
    assert third == "Only if you have verified that db1 is off: `stonith_admin --confirm=db1`"


def test_what_ran_on_a_lost_node_is_not_known_to_run(real: Real) -> None:
    # crm_mon itself says "Started db1" and "active" of a node that has no power.
    assert where(status(real("crm_mon-unfenced")), "db-lvm") == snapshot(
        "unknown: last seen on db1, which is lost and not fenced yet"
    )


def test_failures_are_sentences(real: Real) -> None:
    (sentence,) = failures(status(real("crm_mon-starting")))
    assert sentence.startswith("db-server_monitor_5000 on db1 at 20") and sentence.lower().endswith(
        ": not running"
    )
    assert failures(None) == []


def changed(report: str, **cluster: Any) -> dict[str, Any]:
    state = status(report)
    return {**state, "cluster": {**state["cluster"], **cluster}}


def test_a_node_without_quorum_says_whom_it_waits_for(real: Real) -> None:
    alone = changed(real("crm_mon-fenced"), with_quorum=False)
    (sentence,) = [one for one in waits({"db1": alone}, 600) if "quorum" in one]
    assert sentence.startswith("There is no quorum without db2: ") and "docs/runbook.md" in sentence


def test_an_election_is_no_loss_of_quorum(real: Real) -> None:
    (sentence,) = waits({"db1": changed(real("crm_mon-running"), dc="", with_quorum=False)}, 600)
    assert sentence.startswith("No node leads the cluster yet")


def test_a_node_that_joins_and_a_blocked_resource_are_told(real: Real) -> None:
    state = status(real("crm_mon-running"))
    state["nodes"]["db2"]["pending"] = True
    state["resources"]["db-fs"]["blocked"] = True
    assert waits({"db1": state}, 600) == snapshot(
        [
            "db2 is joining the cluster, or its Pacemaker does not run: `systemctl start pacemaker` there",
            "db-fs is blocked, Pacemaker cannot recover it: repair what failed, then `salt-call --local pacemaker.cleanup db-fs`",
        ]
    )


@pytest.mark.parametrize("turned", [False, True])
def test_the_node_with_quorum_is_believed(real: Real, turned: bool) -> None:
    cut_off, whole = changed(real("crm_mon-unfenced"), with_quorum=False), status(real("crm_mon-running"))
    views = {"db2": cut_off, "db1": whole}
    assert best(dict(reversed(views.items())) if turned else views) is whole
    assert best({"db1": stopped("no CIB"), "db2": cut_off}) is cut_off
    assert best({"db1": stopped("no CIB")}) is None


def test_nobody_that_could_tell_is_unknown(real: Real) -> None:
    assert where(None, "db-server") == "unknown"
    assert where(status(real("crm_mon-running")), "vip-other") == "unknown"
    assert waits({}, 600) == []


@pytest.mark.parametrize(
    ("held", "words"),
    [
        (
            {
                "text": "Node db1 is in standby",
                "command": "crm node online db1",
                "node": "db1",
                "resource": "",
            },
            "The database is stopped, and node db1 is in standby: `crm node online db1` lets it start there",
        ),
        (
            {
                "text": "db is banned from db1 (cli-ban-db-on-db1)",
                "command": "crm resource clear db",
                "node": "db1",
                "resource": "db",
            },
            "The database is stopped, and db is banned from db1 (cli-ban-db-on-db1): `crm resource clear db` lets it start there",
        ),
    ],
)
def test_a_held_node_that_could_run_the_database_comes_first(
    real: Real, held: dict[str, str], words: str
) -> None:
    state = status(real("crm_mon-refused")) | {"held": [held]}
    first, *rest = waits({"db2": state}, 600)
    assert first == words
    assert any("could not be started" in one for one in rest)


def test_what_is_held_beside_a_running_database_is_no_wait(real: Real) -> None:
    standby = {
        "text": "Node db2 is in standby",
        "command": "crm node online db2",
        "node": "db2",
        "resource": "",
    }
    assert waits({"db2": status(real("crm_mon-running")) | {"held": [standby]}}, 600) == []


def test_a_probe_under_way_is_no_failure(real: Real) -> None:
    report = ET.fromstring(real("crm_mon-running"))
    for probe in report.iterfind("node_history/node/resource_history/operation_history[@task='probe']"):
        probe.attrib.update(call="-1", rc="193", rc_text="No exit status available")
    assert failures(status(ET.tostring(report, encoding="unicode"))) == []


def test_what_hadbs_own_watcher_reports_is_no_simulation(real: Real) -> None:
    report = real("crm_mon-starting").replace('exitreason=""', 'exitreason="Simulated failure"')
    assert "Simulated failure" in report
    (sentence,) = failures(status(report))
    assert sentence.endswith(": the server process has ended")


def test_a_node_whose_pacemaker_is_too_old_is_told_to_upgrade():
    sets = {"db1": "3.16.2", "db2": "3.20.0"}
    assert "upgrade this node" in outdated("db1", sets).remedy
    assert outdated("db2", sets) is None
    assert outdated("db1", {"db1": "3.20.0", "db2": "3.20.1"}) is None
    assert outdated("db1", {"db1": {"error": "no pacemakerd"}, "db2": "3.20.0"}) is None
