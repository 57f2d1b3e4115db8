"""A monitor that fails again and again, where Pacemaker does nothing: its record is in the wrong order."""

from __future__ import annotations

from pathlib import Path

import pytest
from agent_chroot import NOT_RUNNING, SUCCESS, environment, wait_until
from database_agent import Database

pytestmark = pytest.mark.timed

# Captured from Pacemaker 3.0.0: the clock was an hour early when the server started, then right; then the server hung.
CLOCK_PUT_BACK = Path(__file__).parents[1] / "unit/pacemaker/fixtures/lrm-clock_put_back-3.0.0.xml"


@pytest.mark.parametrize(
    ("clock", "reported"), [("put back", "--fail --resource db-server --node db2\n"), ("right", "")]
)
def test_failure_that_pacemaker_takes_for_an_old_one_is_reported(
    db: Database, clock: str, reported: str
) -> None:
    record = CLOCK_PUT_BACK.read_text()
    if clock == "right":
        record = record.replace("1798109420", "1798105820")
    (db.run / "record").write_text(record)
    (db.run / "bin/cibadmin").write_text("#!/bin/sh\nexec cat /run/record\n")
    (db.run / "bin/cibadmin").chmod(0o755)
    asked = environment("server", db.parameters) | {"OCF_RESKEY_CRM_meta_on_node": "db2"}

    def fails() -> None:
        assert db.inside([db.agent, "monitor"], asked).returncode == NOT_RUNNING

    fails()
    # It has until the next monitor to do something.
    assert db.reported() == ""
    fails()
    # The reporter is not waited for, nor is the line about it, which comes first.
    if clock == "right":
        fails()
    else:
        wait_until(db.reported)
    assert db.reported() == reported


def test_monitor_that_succeeds_ends_a_row_of_failures(db: Database) -> None:
    failing = db.run / "hadb/agents/db-server.failing"
    assert db.does("monitor", interval=0) == NOT_RUNNING and not failing.exists()
    assert db.does("monitor") == NOT_RUNNING and failing.exists()
    db.started()
    assert db.does("monitor") == SUCCESS and not failing.exists()
