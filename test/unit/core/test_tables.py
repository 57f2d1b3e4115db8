"""What a person sees of status, history and backups on a terminal, and who does not get that."""

import sys

import pytest
from inline_snapshot import snapshot

import hadb_salt
from hadb_core.orch import tables
from hadb_core.past import incidents
from hadb_core.past.outages import Outage

WELL = {
    "cluster": "OK: database on db1, db2 can take over",
    "nodes": {"db1": "Pacemaker runs", "db2": "Pacemaker runs"},
    "database": "db1",
    "vips": {"10.20.0.50": "db1", "10.20.0.51": "db1"},
    "fencing": {"fence-db1": "db2", "fence-db2": "db1"},
    "fencing_proven": {},
    "drill": [],
    "waits_for": [],
    "failures": [],
    "holds": [],
}


def test_a_healthy_pair_is_a_line_and_two_rows():
    assert tables.status(WELL) == snapshot("""\
OK: database on db1, db2 can take over

NODE  ROLE     VIPS                    FENCE DEVICES  STATE
db1   active   10.20.0.50, 10.20.0.51  fence-db2      Pacemaker runs
db2   passive  -                       fence-db1      Pacemaker runs\
""")


def test_nothing_of_a_broken_pair_is_left_out_and_no_node_is_called_active():
    lost = "unknown: last seen on db1, which is lost and not fenced yet"
    told = {
        "waits_for": ["db1 has to be fenced"],
        "failures": ["start on db2"],
        "holds": ["db2 is in standby"],
    }
    shown = tables.status(
        WELL | told | {"database": lost, "vips": {"10.20.0.50": lost}, "fencing_proven": {"db1": "never"}}
    )
    for text in (f"10.20.0.50: {lost}", "db1: never", *(line for lines in told.values() for line in lines)):
        assert f"\n  {text}" in shown
    assert "active" not in shown and "passive" not in shown


def test_history_has_the_downtime_in_a_column():
    outages = [Outage(0, 7.5, "db1", "db2", (), "at least"), Outage(9, None, "", "db2", ())]
    row = incidents.row(incidents.Incident(0, "db1 had no power", outages, ["db1"], []))
    assert row[1:] == ("db1 -> db2, back on db2", "at least 7.5 s, unknown", "db1", "db1 had no power")
    assert tables.history([], 30, {"db2": "no answer"}) == (
        "No outage or fencing in the last 30 days\n\nNot read:\n  db2: no answer"
    )


def test_history_keeps_to_the_terminals_width():
    cause = "db1 lived, but was lost to the cluster: its heartbeat links or its Corosync had failed"
    rows = [("2026-12-20 14:05:00", "db1 -> db2", "at least 17.5 s", "db1", cause)]
    assert tables.history(rows, 30, {}, 80) == snapshot("""\
WHEN                 DATABASE    DOWNTIME         FENCED
2026-12-20 14:05:00  db1 -> db2  at least 17.5 s  db1
    db1 lived, but was lost to the cluster: its heartbeat links or its Corosync
    had failed\
""")
    assert tables.history(rows, 30, {}, 110) == snapshot("""\
WHEN                 DATABASE    DOWNTIME         FENCED  CAUSE
2026-12-20 14:05:00  db1 -> db2  at least 17.5 s  db1     db1 lived, but was lost to the cluster: its
                                                          heartbeat links or its Corosync had failed\
""")


def test_backups_are_listed_oldest_first():
    rows = {"2026-02": ["154 MiB", "11.8", "node db2"], "2026-01": ["54 MiB", "11.8", "node db1"]}
    assert tables.backups({"restorable": ["from A to B"], "skipped": {"x": "damaged"}}, rows) == snapshot("""\
BACKUP   SIZE     SERVER  ORIGIN
2026-01  54 MiB   11.8    node db1
2026-02  154 MiB  11.8    node db2

Point-in-time recovery:
  from A to B

Skipped:
  x: damaged\
""")


@pytest.mark.parametrize(
    ("opts", "terminal", "drawn"),
    [
        ({"fun": "hadb.status"}, True, True),
        ({"fun": "hadb.status"}, False, False),
        ({"fun": "hadb.status", "output": "json"}, True, False),
        ({"fun": "hadb.status", "output_file": "/tmp/status"}, True, False),
        ({"fun": "state.orchestrate"}, True, False),
        ({"fun": "hadb.status", "output": "hadb"}, False, True),
        ({"fun": "state.orchestrate", "output": "hadb"}, True, False),
    ],
)
def test_only_who_types_the_command_on_a_terminal_or_asks_for_it_gets_the_table(
    monkeypatch, opts, terminal, drawn
):
    monkeypatch.setattr(sys.stdout, "isatty", lambda: terminal)
    assert (hadb_salt.shown(opts, "hadb.status", WELL, lambda: "table") != WELL) is drawn
