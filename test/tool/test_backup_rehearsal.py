"""The rehearsal after a backup, with real servers: what counts as a proof, what is a finding, and what clears it."""

from __future__ import annotations

import hashlib
import re
import signal
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from backup_site import NO_DAYS, PATIENCE, PLACE, Site, mariadb, tick
from chroots import EACH_SERVER, in_faults
from database_chroot import Failed
from scenario.formula import released
from scenario.wait import until

from hadb_core import files, notices
from hadb_core.backup.store import rehearsals
from hadb_core.findings import Finding

_BEGINS_REPLAY = r"/^SET GLOBAL \w*_exec_mode/"
_RESERVE = 64 << 20
_JOB = ("env", "PYTHONPATH=/mnt/_utils", "python3", "-B")

any_server = pytest.mark.parametrize("site", [*EACH_SERVER, *in_faults("mysql-8.4")], indirect=True)


def night(site: Site) -> tuple[str, str]:
    """Make a backup while the archiver runs; return its name and what it says of the rehearsal."""
    site.archive()
    made = site.call("dbbackup.make", PLACE)
    assert site.call("dbbackup.last")["error"] == ""
    assert not list(site.share.glob("partial-*")) and site.servers() == ["mysqld"]
    return made["name"], made["rehearsal"]


def recorded(site: Site) -> rehearsals.Rehearsal:
    (path,) = site.share.glob("rehearsal-*.json")
    return rehearsals.last(site.share, path.stem.removeprefix("rehearsal-"))


def checksums(folder: Path) -> dict[Path, str]:
    return {one: hashlib.sha256(one.read_bytes()).hexdigest() for one in folder.rglob("*") if one.is_file()}


def closed_binlog(site: Site, row: int) -> Path:
    """Return the archive's copy of a binlog that has only the commit of one row."""
    site.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS")
    name = site.log()
    site.insert(row)
    site.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS")
    site.archive()
    return site.share / site.timeline() / name


def restart_archiver(site: Site) -> None:
    site.stop_archiver()
    (site.work / "run/told").unlink(missing_ok=True)
    site.start_archiver()


def finding(site: Site) -> Finding:
    restart_archiver(site)
    (found,) = notices.read(notices.value(site.wait_told("[replay-failed]")))
    return found


def exported(site: Site) -> dict[str, float]:
    """Return the gauges that the archiver writes. The chroot has no directory of node-exporter."""
    script = "from hadb_core.backup import service as s; s.daemon.METRICS = s.daemon.Path('/run'); s.main()"
    site.stop_archiver()
    path = site.work / "run/hadb-backup.prom"
    with site.running("python3", "-B", "-c", script):
        until(lambda: "\nhadb_replay_" in (files.read(path) or ""), PATIENCE, "no gauge of the replay", 0.1)
    return {name: float(value) for name, value in re.findall(r"(?m)^(\w+){.*} (.*)", path.read_text())}


def give_up(site: Site) -> None:
    """Run the finding's command."""
    (command,) = re.findall(r"`(rm .*?)`", finding(site).remedy)
    site.run(command.split())
    site.wait_told('"ok"')


@any_server
def test_each_night_replays_its_own_binlogs_and_an_idle_one_proves_nothing(site: Site) -> None:
    first, said = night(site)
    assert said == "nothing replayed: no earlier backup leads to this one"
    site.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS")
    second, said = night(site)
    assert (said, recorded(site)) == (f"nothing replayed: no commit since backup {first}", (0, second, "", 0))
    site.wait_told('"ok"')

    stored, began = checksums(site.share / second), time.time()
    site.query("ALTER TABLE shop.sold ADD price INT")
    site.add_bulk(2)
    third, said = night(site)
    assert said.startswith(f"replayed 1 MiB of archived binlogs on backup {second}, in ")
    assert checksums(site.share / second) == stored
    proven = recorded(site).proven
    assert began < proven < time.time()

    site.insert(3)
    site.archive()
    journal = site.run([*_JOB, "-m", "hadb_core.backup.job"]).stdout
    assert f"\nrehearsal: replayed 0 MiB of archived binlogs on backup {third}, in " in journal
    assert recorded(site).proven > proven
    gauges = exported(site)
    assert gauges["hadb_replay_timestamp_seconds"] == pytest.approx(recorded(site).proven, abs=1)
    assert gauges["hadb_backup_ok"] == 1


@any_server
def test_a_damaged_binlog_is_a_finding_until_the_archive_has_it_again(site: Site) -> None:
    first, _ = night(site)
    log = closed_binlog(site, 3)
    damaged = bytearray(log.read_bytes())
    damaged[-60] ^= 1
    log.write_bytes(damaged)
    # The volume has a sound copy, and the archiver sees nothing wrong with a closed one.
    for _ in range(2):
        assert f"from backup {first} failed" in night(site)[1]
    assert f"{log.name} has a wrong checksum behind offset" in finding(site).found
    assert recorded(site).proven == 0

    log.rename(site.work / log.name)
    restart_archiver(site)
    assert night(site)[1].startswith(f"replayed 0 MiB of archived binlogs on backup {first}")
    site.wait_told('"ok"')


@any_server
def test_a_gap_is_a_finding_until_its_moments_are_given_up(site: Site) -> None:
    night(site)
    log = closed_binlog(site, 3)
    site.purge()
    log.unlink()
    second, _ = night(site)
    assert re.search(r"binlog \d+ of log-.* is missing", finding(site).found)
    give_up(site)
    site.insert(4)
    assert night(site)[1].startswith(f"replayed 0 MiB of archived binlogs on backup {second}")


@any_server
def test_a_commit_that_does_not_replay_is_named_without_its_statement(site: Site) -> None:
    first, _ = night(site)
    site.query("SET sql_log_bin = 0", "INSERT INTO shop.sold (id) VALUES (3)")
    site.query("UPDATE shop.sold SET note = 'confidential' WHERE id = 3")
    commit = site.last_commit()
    _, said = night(site)
    found = finding(site).found
    assert f"the replay fails at commit {commit}" in found and "Can't find record in 'sold'" in found
    assert "confidential" not in said + found
    with pytest.raises(Failed, match=f"the replay fails at commit {commit}"):
        site.call("dbbackup.copy", PLACE, name=first, until="now")


@any_server
def test_a_finding_does_not_show_the_value_of_a_duplicate_key(site: Site) -> None:
    site.query("CREATE TABLE shop.tokens (token CHAR(20) PRIMARY KEY)")
    insert = "INSERT INTO shop.tokens VALUES ('confidential')"
    site.query(insert)
    night(site)
    site.query("SET sql_log_bin = 0", "DELETE FROM shop.tokens")
    site.query(insert)
    _, said = night(site)
    assert "Duplicate entry ? for key" in said and "confidential" not in said + finding(site).found


def test_a_damaged_backup_is_named_and_the_finding_ends_when_that_expires(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    (site.share / first / "shop/sold.ibd").write_bytes(b"")
    night(site)
    assert f"backup {first} failed: shop/sold.ibd has a wrong checksum" in finding(site).found
    site.set_backups(keep_days=NO_DAYS)
    assert site.call("dbbackup.make", PLACE, keep=2)["removed"] == [first]
    site.wait_told('"ok"')


@pytest.mark.parametrize(
    ("backups", "words"), [(1.8, "no further backup"), (4, "MiB for the rehearsal")], ids=["full", "tight"]
)
def test_a_share_without_room_for_the_copy_is_only_reported_as_filling(
    sites: Callable[..., Site], backups: float, words: str
) -> None:
    site = sites(disks=(600, 800), innodb_log_file_size="160M")
    first, _ = night(site)
    site.insert(3)
    size = site.call("dbbackup.available", PLACE)[first]["bytes"]
    site.fill(site.share.parent, _RESERVE + int(size * backups))
    assert re.match(r"given up: .* MiB free", night(site)[1])
    restart_archiver(site)
    told = site.wait_told("[share-filling]")
    assert words in told and "replay-failed" not in told
    site.make_room()
    site.wait_told('"ok"')
    assert night(site)[1].startswith(f"replayed 0 MiB of archived binlogs on backup {first}")


@mariadb
def test_what_no_restore_would_replay_on_the_older_backup_is_not_rehearsed(site: Site) -> None:
    night(site)
    site.insert(4)
    site.query("SET sql_log_bin = 0", "INSERT INTO shop.sold (id) VALUES (3)")
    # After the new backup's moment, when its trial server is first asked.
    site.filter_sql(
        "1e [ -e /run/done ] || /run/real/mariadb -e 'DELETE FROM shop.sold'; touch /run/done", "backup"
    )
    assert night(site)[1].startswith("replayed")
    assert site.rows() == []


@any_server
def test_an_interrupted_rehearsal_fails_no_backup_and_is_made_up(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    site.archive()
    site.filter_sql(f"{_BEGINS_REPLAY}{{e touch /run/cut\nQ}}", "backup")
    killed = site.begin(site.order("dbbackup.make", "_modules", PLACE))
    assert killed.communicate(timeout=PATIENCE) == ("", "")
    site.shadowed.clear()
    assert list(site.share.glob("partial-*")) and len(site.call("dbbackup.available", PLACE)) == 2
    assert site.call("dbbackup.last")["error"] == ""
    restart_archiver(site)
    site.wait_told('"ok"')
    assert night(site)[1].startswith(f"replayed 0 MiB of archived binlogs on backup {first}")


@any_server
def test_the_rehearsal_goes_through_a_restore_and_a_crash(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    before = tick()
    site.query("DROP TABLE shop.sold")
    site.restore(before)
    # Each of these fails on any other route: without the row, or with the DROP.
    site.query("UPDATE shop.sold SET note = 'x' WHERE id = 3")
    site.crash_in_commit(9)
    site.restart(signal.SIGKILL)
    site.query("DELETE FROM shop.sold WHERE id = 3")
    assert f" MiB of archived binlogs on backup {first}" in night(site)[1]
    proven = recorded(site).proven
    site.restore("now")
    assert recorded(site).proven == proven > 0


@any_server
def test_the_rehearsal_goes_through_a_switchover(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    site.stop_archiver()
    site.kill(signal.SIGTERM)
    # The other node has its own name and records, and archives what the first one has not.
    site.inside = ("unshare", "--uts", "sh", "-c", 'hostname other && exec "$@"', "sh")
    (site.work / "lib/backup.json").unlink()
    site.start()
    site.query("DELETE FROM shop.sold WHERE id = 3")
    second, said = night(site)
    assert site.call("dbbackup.available", PLACE)[second]["node"] == "other"
    assert said.startswith(f"replayed 0 MiB of archived binlogs on backup {first}")
    site.wait_told('"ok"')


@any_server
def test_the_rehearsal_goes_through_each_other_kind_of_restore(site: Site) -> None:
    def is_proven_after_a_change_of(row: int) -> bool:
        site.query(f"UPDATE shop.sold SET note = UUID() WHERE id = {row}")
        return night(site)[1].startswith("replayed")

    first, _ = night(site)
    site.query("DELETE FROM shop.sold WHERE id = 1")
    site.restore_databases("shop", name=first)
    assert is_proven_after_a_change_of(1)
    site.insert(3)
    site.restore(name=first)
    assert is_proven_after_a_change_of(2)
    site.call("dbbackup.undo", PLACE)
    assert is_proven_after_a_change_of(3)
    site.wait_told('"ok"')


@mariadb
def test_a_rehearsal_whose_database_has_left_blames_no_binlog(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    site.archive()
    # As after a failover, when the other node's backup has cleared the share of this node's work.
    leave = f"rm -rf /run/mysqld/mysqld.sock {PLACE}/partial-*"
    site.filter_sql(f"/^CHANGE MASTER TO RELAY_LOG_FILE/e {leave}", "backup")
    assert site.call("dbbackup.make", PLACE)["rehearsal"] == "given up: the database has stopped or moved"
    assert recorded(site) == (0, first, "", 0)


@any_server
def test_a_replay_ends_at_its_time_limit_and_proves_only_what_it_has_done(site: Site) -> None:
    def night_within(seconds: int) -> str:
        site.archive()
        script = "from hadb_core.backup import job; job.rehearsal.LONGEST = {}; job.main()"
        return site.run([*_JOB, "-c", script.format(seconds)]).stdout.splitlines()[-1]

    slow_in_replay = ("SET binlog_format = STATEMENT", "INSERT INTO shop.slow VALUES (1)")
    site.query(
        "CREATE TABLE shop.slow (id INT)",
        "CREATE TRIGGER shop.waits BEFORE INSERT ON shop.slow"
        " FOR EACH ROW DO SLEEP(600 * (@@GLOBAL.server_id = 4294967295))",
    )
    night(site)
    site.query(*slow_in_replay)
    assert "nothing replayed within 1 s" in night_within(1)
    assert recorded(site).proven == 0
    closed_binlog(site, 3)
    site.query(*slow_in_replay)
    assert "replayed at its time limit" in night_within(3)
    assert recorded(site).proven > 0 and site.servers() == ["mysqld"]


def test_the_last_release_works_with_a_share_that_has_a_rehearsal(site: Site) -> None:
    first, _ = night(site)
    site.insert(3)
    assert night(site)[1].startswith("replayed")
    site.stop_archiver()
    site.use_release(released.COMMITS[-1])
    assert site.call("dbbackup.catalog", PLACE)["skipped"] == {}
    site.insert(4)
    site.backup()
    site.restore("now", name=first)
    assert site.rows() == [1, 2, 3, 4]
