"""The verbs for backups: which node is asked for what, and what is refused before that."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path

import pytest
from fake_master import FakeMaster, healthy

from hadb_core.backup.store.timelines import format_time
from support import load

NAME = "2026-12-20T023000Z"
NOON = 1797768000
DONE = {"name": NAME, "origin": "node db1", "through": NOON, "latest": False, "warnings": []}


def catalog(end, origin=""):
    return {
        "backups": {NAME: "300 MiB"},
        "skipped": {},
        "origin": origin,
        "windows": {"a": [[NOON - 900, end, ""]]},
    }


@pytest.fixture
def nodes(monkeypatch: pytest.MonkeyPatch) -> FakeMaster:
    whole = {**DONE, "old": "/dbmnt/mysql.before-x", "downtime": 4.2}
    nodes = healthy(
        monkeypatch,
        dbbackup_catalog={"db1": catalog(NOON, "a"), "db2": catalog(NOON - 60)},
        dbbackup_make={"db1": {"name": NAME, "bytes": 300 << 20, "seconds": 12.2, "removed": []}},
        dbbackup_restore={"db1": whole},
        dbbackup_undo={"db1": whole},
        dbbackup_restore_database={"db1": {**DONE, "old": ""}},
        dbbackup_copy={
            node: {**DONE, "place": "/var/lib/hadb/copy", "client": "mariadb -S x", "removed": node == "db2"}
            for node in ("db1", "db2")
        },
        dbbackup_offsite={"db1": {"saved": "5c1f09be", "snapshots": {"5c1f09be": "noon"}}},
        dbbackup_fetch={"db1": {"snapshot": "5c1f09be (noon)", "backups": [NAME]}},
        dbinstance_upgrade={"db1": True},
    )
    nodes.settings["backup"]["directory"] = "/backup"
    monkeypatch.setattr("hadb_watch.shown", lambda *_: nullcontext())
    return nodes


@pytest.fixture
def runner(nodes: FakeMaster, tmp_path: Path):
    return load("_runners/hadb_backup.py", opts={"cachedir": str(tmp_path)})


def test_the_active_node_makes_a_backup_and_tells_what_can_be_restored(nodes: FakeMaster, runner) -> None:
    assert runner.backup() == {
        "result": f"Backup {NAME} verified: 300 MiB in 12 s",
        "backups": {NAME: "300 MiB"},
        "restorable": [f"from {format_time(NOON - 900)} to {format_time(NOON)}"],
    }
    del nodes.answers["dbbackup_catalog"]["db2"]
    assert list(runner.backup(test=True)["skipped"]) == ["db2"]


def test_a_backup_with_a_damaged_table_names_it_and_fails(nodes: FakeMaster, runner) -> None:
    nodes.answers["dbbackup_make"]["db1"]["damaged"] = ["junk.cut: Corrupt"]
    nodes.answers["dbbackup_catalog"]["db1"]["kept"] = ["nova-before-x: 5 MiB"]
    done = runner.backup()
    assert (done["damaged"], done["kept"], done["retcode"]) == (
        ["junk.cut: Corrupt"],
        ["nova-before-x: 5 MiB"],
        1,
    )


def test_a_restore_names_origin_downtime_and_the_old_data(runner) -> None:
    assert runner.restore(database="glance") == {
        "result": f"Restored database glance from backup {NAME} (node db1) on db1",
        "before": "nothing",
    }
    for done in (runner.restore(replace=True), runner.restore(undo=True)):
        assert done["before"].startswith("db1:/dbmnt/mysql.before-x") and done["downtime"] == "4.2 s"


def test_the_end_of_the_archive_is_told_and_a_peer_with_more_of_it_named(nodes: FakeMaster, runner) -> None:
    assert runner.restore(until=format_time(NOON))["result"].endswith(
        f"replaying binlogs up to {format_time(NOON)}"
    )
    assert runner.restore(until="now")["result"].endswith(", where the archive ends")
    nodes.answers["dbbackup_catalog"]["db2"] = catalog(NOON + 30)
    assert "result" in runner.restore(until=format_time(NOON))
    assert "`crm node standby db1` gives db2 the volume" in runner.restore(until="now")["error"]


def test_some_databases_go_to_a_commit_and_their_old_tables_are_the_way_back(
    nodes: FakeMaster, runner
) -> None:
    nodes.answers["dbbackup_restore_database"]["db1"] |= {
        "old": "nova-before-x",
        "old_bytes": 5 << 20,
        "incomplete": True,
    }
    done = runner.restore(database="nova,nova_api", until="0-1-7")
    assert done["result"].startswith("Restored database nova, nova_api from")
    assert done["result"].endswith(
        f"replaying incomplete binlogs through commit 0-1-7 of {format_time(NOON)}"
    )
    assert "`salt-run hadb.restore nova-before-x undo=True`" in done["before"] and "5 MiB" in done["before"]
    nodes.answers["dbbackup_undo"]["db1"] |= {"old_bytes": 0, "bytes": 5 << 20}
    assert runner.restore("nova-before-x", remove=True) == {"result": "Removed nova-before-x on db1: 5 MiB"}
    assert "takes only the name" in runner.restore(remove=True)["error"]
    assert runner.restore("nova-before-x", undo=True)["result"].startswith("Restored the databases of")


def test_a_copy_says_how_to_reach_it_and_is_removed_where_it_is(runner) -> None:
    assert runner.copy(until="now", node="db2")["use"].startswith("`mariadb -S x` as root on db2")
    assert list(runner.copy(test=True)) == ["result"]
    assert runner.copy(remove=True) == {"result": "Removed the copy on db2"}
    assert runner.copy(remove=True, node="db1") == {"result": "No copy on db1"}


def test_the_copy_off_the_site_is_made_listed_and_fetched(nodes: FakeMaster, runner) -> None:
    nodes.settings["backup"]["offsite"] = {}
    assert runner.offsite()["result"] == "Saved snapshot 5c1f09be"
    assert runner.offsite(test=True) == {"snapshots": {"5c1f09be": "noon"}}
    assert runner.offsite(fetch=True)["backups"] == [NAME]
    assert "only for a fetch" in runner.offsite(snapshot="5c1f09be")["error"]
    assert "only for a copy" in runner.offsite(fetch=True, new_repository=True)["error"]


@pytest.mark.parametrize(("jobs", "words"), [({}, "no answer from"), ({"db1": []}, "ended without a result")])
def test_a_job_that_died_is_told_from_a_silent_minion(nodes: FakeMaster, runner, jobs, words) -> None:
    nodes.answers |= {"dbbackup_undo": {}, "saltutil_is_running": jobs}
    assert words in runner.restore(undo=True)["error"]


def test_a_restore_that_leaves_a_database_half_restored_fails(nodes: FakeMaster, runner) -> None:
    nodes.answers["dbbackup_restore"]["db1"]["half_restored"] = ["glance"]
    done = runner.restore()
    assert done["result"].endswith("but glance is half restored") and done["retcode"] == 1


def test_what_cannot_be_done_is_refused_with_the_remedy(nodes: FakeMaster, runner) -> None:
    assert "'yesterday', not a date and time" in runner.restore(until="yesterday")["error"]
    assert "no restic repository" in runner.offsite()["error"]
    assert "takes no backup" in runner.restore(NAME, undo=True)["error"]
    nodes.answers |= {"dbbackup_restore": {}, "test_ping": {}}
    assert "`crm resource start db-server`" in runner.restore()["error"]
    del nodes.settings["backup"]["directory"]
    assert "`hadb:backup:directory: /backup`" in runner.backup()["error"]
