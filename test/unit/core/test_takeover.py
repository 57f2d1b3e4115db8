"""Whether the other node could take over: each reason once, a standby on purpose as a warning, the first line of the status."""

from __future__ import annotations

from typing import Any

import pytest
from core_shapes import whole
from facts import cluster
from inline_snapshot import snapshot

from hadb_core.findings import report
from hadb_core.orch.takeover import findings, of_service, warnings
from hadb_core.status.headline import badness, code
from hadb_core.status.headline import line as headline

STANDBY = {
    "code": "standby",
    "found": "the node is in standby",
    "remedy": "`crm node online db2`",
    "warning": False,
}
PATH = {
    "code": "path-lost",
    "found": "LUN 3600 has 1 of 2 paths",
    "remedy": "`multipath -ll`",
    "warning": True,
}
BMC = {"code": "bmc-login", "found": "its BMC has a different password", "remedy": "correct it", "for": "db1"}


def test_nothing_is_said_of_a_healthy_pair():
    assert findings(whole()) == warnings(whole()) == []


def test_each_reason_is_told_once_and_a_standby_is_a_warning():
    facts = whole()
    facts["db1"]["unfit"], facts["db2"]["unfit"] = [BMC], [STANDBY, PATH, BMC, BMC]
    assert report(findings(facts)) == snapshot(
        "db1, bmc-login: its BMC has a different password. What to do: correct it"
    )
    assert report(warnings(facts)) == snapshot("""\
db2, standby: the node is in standby. What to do: `crm node online db2`
db2, path-lost: LUN 3600 has 1 of 2 paths. What to do: `multipath -ll`\
""")


def test_certificates_of_two_authorities_are_told():
    facts = whole()
    facts["db1"]["certificates"], facts["db2"]["certificates"] = (
        {"ssl_cert": "CN=old", "ssl_ca": "1"},
        {"ssl_cert": "CN=new"},
    )
    assert report(warnings(facts)) == snapshot(
        "cluster, takeover: ssl_cert is not from the same authority on both nodes: clients that check it would refuse one of them. What to do: put certificates of one authority on both nodes"
    )
    facts["db2"]["certificates"] = facts["db1"]["certificates"]
    assert warnings(facts) == []


READY = {"ready": True, "node": "db2", "obstacles": [], "findings": []}
HELD = {"ready": False, "node": "db2", "obstacles": [STANDBY]}
LOST = "unknown: last seen on db1, which is lost and not fenced yet"


def without_fencing() -> dict[str, Any]:
    known = cluster()
    known["resources"]["fence-db1"] |= {"active": False, "node": ""}
    return known


def test_a_second_device_is_told_where_the_bmc_is_silent():
    known = without_fencing()
    # The other node's name begins like this one's.
    known["nodes"]["db1-b"] = known["nodes"].pop("db2")
    known["resources"]["fence-db1-b"] = {"active": True, "failed": False}
    assert "cannot fence it: fence-db1 is stopped" in headline(known, "db1", READY, [])
    known["resources"]["fence-db1-strip"] = {"active": True, "failed": False}
    assert "could fence it only by fence-db1-strip: fence-db1 is stopped; fix its BMC" in headline(
        known, "db1", READY, []
    )


@pytest.mark.parametrize(
    ("known", "where", "takeover", "line"),
    [
        (cluster(), "db1", READY, "OK: database on db1, db2 can take over"),
        (
            cluster(),
            "db1",
            HELD,
            "WARNING: database on db1, db2 cannot take over: the node is in standby; `crm node online db2` (docs/runbook.md#standby)",
        ),
        (
            cluster(),
            "db1",
            None,
            "WARNING: database on db1; cannot tell whether the other node can take over: `salt-run hadb.verify`",
        ),
        (
            without_fencing(),
            "db1",
            READY,
            "WARNING: database on db1, db2 cannot fence it: fence-db1 is stopped; fix its BMC, then `salt-call --local pacemaker.cleanup fence-db1` (docs/runbook.md#fence-device)",
        ),
        (
            cluster(),
            "stopped",
            READY,
            "DOWN: the database is stopped; the first cause (docs/runbook.md#the-database-does-not-start)",
        ),
        (
            cluster(),
            LOST,
            READY,
            f"UNKNOWN: the database is {LOST}; the first cause (docs/runbook.md#unclean-offline)",
        ),
        (None, "unknown", None, "UNKNOWN: cannot tell where the database is; the first cause"),
    ],
)
def test_the_first_line_of_the_status(known, where, takeover, line):
    assert headline(known, where, takeover, ["the first cause", "b"]) == line


@pytest.mark.parametrize("takeover", [READY, None])
@pytest.mark.parametrize("role", ["Starting", "Stopping"])
def test_a_server_that_starts_or_stops_serves_nobody(role, takeover):
    known = cluster()
    known["resources"]["db-server"]["role"] = role
    assert headline(known, "db1", takeover, []).startswith(
        f"DOWN: database on db1, but clients are not served: the server is {role.lower()}; "
    )


def test_a_line_without_a_known_cause_says_where_to_look():
    assert headline(None, "unknown", None, []).endswith("; see nodes")
    assert (
        headline(cluster(), "stopped", READY, [])
        == "DOWN: the database is stopped; see nodes (docs/runbook.md#the-database-does-not-start)"
    )
    untold = {"ready": False, "node": "db2", "obstacles": [], "findings": []}
    assert headline(cluster(), "db1", untold, []).endswith("db2 cannot take over: `salt-run hadb.verify`")


def test_a_stopped_device_of_another_kind_is_not_called_a_bmc():
    known = cluster()
    known["resources"]["fence-db1-strip"] = {"active": False, "failed": False}
    line = headline(known, "db1", READY, [])
    assert line.endswith(
        "by fence-db1: fence-db1-strip is stopped; fix it, then `salt-call --local pacemaker.cleanup fence-db1-strip` (docs/runbook.md#fence-device)"
    )


def test_a_pair_without_a_good_backup_is_told_in_the_first_line():
    told = {
        **READY,
        "findings": [
            {"code": "backup-missing", "severity": "warning", "found": "no backup", "remedy": "make one"}
        ],
    }
    assert (
        headline(cluster(), "db1", told, [])
        == "WARNING: database on db1, db2 can take over; no backup: make one (docs/runbook.md#backup-missing)"
    )


def test_a_database_that_runs_and_does_not_serve_is_down_for_status_and_verify():
    stalled = {
        "code": "commits-stalled",
        "severity": "down",
        "node": "db1",
        "found": "commits wait",
        "remedy": "look",
    }
    told = {**READY, "ready": False, "findings": [stalled]}
    assert (
        headline(cluster(), "db1", told, [])
        == "DOWN: database on db1, but clients are not served: commits wait; look (docs/runbook.md#commits-stalled)"
    )
    facts = {node: {"takeover": told} for node in ("db1", "db2")}
    assert report(of_service(facts, "down")) == "db1, commits-stalled: commits wait. What to do: look"
    assert warnings(facts) == []


def test_lines_have_the_exit_codes_of_nagios_and_a_stopped_database_is_the_worst():
    lines = [f"{word}: x" for word in ("OK", "WARNING", "DOWN", "UNKNOWN", "nonsense")]
    assert [code(line) for line in lines] == [0, 1, 2, 3, 3]
    assert sorted(lines[:4], key=badness) == ["OK: x", "WARNING: x", "UNKNOWN: x", "DOWN: x"]


def test_a_node_that_cannot_say_whether_it_is_fit_adds_no_reason():
    facts = whole()
    facts["db1"]["unfit"] = {"error": "Minion did not return"}
    assert findings(facts) == warnings(facts) == []


def test_what_both_the_monitor_and_a_fresh_check_find_is_one_warning_with_its_code():
    newer = {"code": "server-newer", "found": "a newer server", "remedy": "finish"}
    facts = {
        "db1": {"takeover": {"findings": [{**newer, "node": "db2", "severity": "warning"}]}},
        "db2": {"unfit": [{**newer, "warning": True}]},
    }
    assert list(map(str, warnings(facts))) == ["db2, server-newer: a newer server. What to do: finish"]
