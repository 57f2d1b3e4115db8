"""The monitor's own move of the database: it leaves no preference, and says when it has failed."""

from types import SimpleNamespace

import pytest
from command_queue import MON, QUERY

from hadb_core.errors import HadbError
from hadb_core.monitor import actions

WAIT, CLEAR = ["crm_resource", "--wait"], ["crm_resource", "--clear", "--resource", "db", "--node", "db2"]
DB1 = SimpleNamespace(name="db1", other="db2")


@pytest.fixture
def moving(commands, real, monkeypatch):
    """A move to db2 that Pacemaker has not finished at the first look."""
    monkeypatch.setattr(actions, "directly", commands.run_all)
    return (
        commands.expect(QUERY, out=real("cib-running"))
        .expect(["crm_resource", "--move"])
        .expect(WAIT, code=124)
    )


def test_a_move_is_waited_for(moving, real):
    moving.expect(MON, out=real("crm_mon-running")).expect(WAIT).expect(CLEAR)
    actions.move(DB1)
    assert not moving.expected


def test_a_move_whose_target_is_lost_has_failed(moving, real):
    moving.expect(MON, out=real("crm_mon-fenced")).expect(CLEAR)
    with pytest.raises(HadbError, match="to db2 failed: db2 left the cluster during the move"):
        actions.move(DB1)


def test_a_move_that_does_not_end_in_time_has_failed(moving, real, monkeypatch):
    monkeypatch.setattr(actions, "_MOVE", 0)
    moving.expect(MON, out=real("crm_mon-running")).expect(CLEAR)
    with pytest.raises(HadbError, match="to db2 failed: Pacemaker was still at work after 0 s"):
        actions.move(DB1)
