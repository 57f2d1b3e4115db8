"""Real servers on a small volume: their logs stay small, and the archiver foresees a full share."""

from __future__ import annotations

import contextlib
import shutil
import time
from collections.abc import Callable, Iterator

import pytest
from backup_site import PATIENCE, SOCKET, Site
from chroots import in_faults
from scenario.wait import until

from hadb_core import space
from hadb_core.effects import sizes

MIB = 1 << 20
VOLUME = 400  # MiB
LIMIT = 2 * MIB
SERVERS = ["trixie", *in_faults("bookworm", "mysql-8.4")]
any_server = pytest.mark.parametrize("suite", SERVERS)

# The monitor's looks: one whenever /run/look appears, which is removed after it.
MONITOR = f"""
import os, time
from hadb_core.effects.db_session import DbSession
from hadb_core.monitor.logs import Logs

session, logs = DbSession("{SOCKET}"), Logs("/etc/hadb/my.cnf")
while True:
    if os.path.exists("/run/look"):
        logs.rotate(session)
        os.unlink("/run/look")
    time.sleep(0.01)
"""


@contextlib.contextmanager
def monitored(site: Site) -> Iterator[Callable[[], None]]:
    def look() -> None:
        (asked := site.work / "run/look").touch()
        until(lambda: not asked.exists(), PATIENCE, "the monitor's look does not end", 0.01)

    with site.running("python3", "-B", "-c", MONITOR):
        yield look


def log_a_mebibyte(site: Site, word: str = "x") -> None:
    site.query("SET long_query_time = 0", *[f"SELECT LENGTH('{word:x<{MIB // 16}}')"] * 16)


@any_server
def test_slow_and_general_log_keep_their_newest_lines_within_the_limit(
    sites: Callable[..., Site], suite: str
) -> None:
    site = sites(suite, disks=(VOLUME,), slow_query_log="ON", general_log="ON")
    names = site.query("SELECT @@slow_query_log_file, @@general_log_file")[0]
    logs = [site.datadir / name.rpartition("/")[2] for name in names]
    free = shutil.disk_usage(site.datadir).free
    with monitored(site) as look:
        for count in range(20):
            log_a_mebibyte(site, f"round {count} ")
            look()
            assert all(log.stat().st_size < LIMIT for log in logs)
        site.query("SET long_query_time = 0", "SELECT 'afterwards'")
        for log in logs:
            assert "afterwards" in log.read_text()
            assert "round 19 " in log.read_text() + log.with_name(f"{log.name}.old").read_text()
        # A file that the server or the monitor holds open would take room without a name.
        until(
            lambda: free - shutil.disk_usage(site.datadir).free < 5 * LIMIT, PATIENCE, "no room is freed", 0.1
        )
    site.insert(1)
    site.backup()
    site.restore()
    assert site.rows() == [1]


@any_server
def test_a_log_that_is_turned_on_while_the_server_runs_is_rotated_too(
    sites: Callable[..., Site], suite: str
) -> None:
    site = sites(suite, disks=(VOLUME,))
    with monitored(site) as look:
        look()
        site.query("SET GLOBAL general_log_file = 'queries', GLOBAL general_log = 1")
        for _ in range(5):
            log_a_mebibyte(site)
            look()
    assert (site.datadir / "queries").stat().st_size < LIMIT <= (site.datadir / "queries.old").stat().st_size


@any_server
def test_logs_in_tables_are_emptied_past_the_binlog_and_a_lock_only_delays_that(
    sites: Callable[..., Site], suite: str
) -> None:
    site = sites(suite, disks=(VOLUME,), slow_query_log="ON", general_log="ON", log_output="TABLE,FILE")
    tables = [site.datadir / f"mysql/{name}_log.CSV" for name in ("slow", "general")]
    binlogs = site.query("SHOW BINARY LOGS")
    for _ in range(3):
        log_a_mebibyte(site)
    assert all(table.stat().st_size > LIMIT for table in tables)
    with monitored(site) as look:
        with site.connect() as holder, holder.cursor() as cursor:
            cursor.execute("FLUSH LOCAL TABLES WITH READ LOCK")
            look()
            assert len(list(site.datadir.glob("*.log.old"))) == 2
        look()
    assert all(table.stat().st_size < MIB for table in tables)
    assert site.query("SHOW BINARY LOGS") == binlogs
    site.query("SELECT 'afterwards'")
    assert site.query("SELECT 1 FROM mysql.general_log WHERE argument LIKE 'SELECT _afterwards_'")


def test_myisams_log_is_emptied(sites: Callable[..., Site]) -> None:
    site = sites(disks=(VOLUME,), log_isam="isam.log")
    site.query("CREATE TABLE shop.old (note TEXT) ENGINE = MyISAM")
    insert = "INSERT INTO shop.old VALUES (REPEAT('x', 60000))"
    with monitored(site) as look:
        for _ in range(2):
            site.query(*[insert] * 50)
            assert LIMIT < (site.datadir / "isam.log").stat().st_size < 2 * LIMIT
            look()
            assert (site.datadir / "isam.log").stat().st_size < MIB


def test_a_log_off_the_volume_is_left_to_the_site_while_there_is_room(sites: Callable[..., Site]) -> None:
    site = sites(disks=(VOLUME, 100))
    disk = site.share.parent
    (log := disk / "general.log").touch()
    shutil.chown(log, site.datadir.stat().st_uid)
    site.query("SET GLOBAL general_log_file = '/run/site/general.log', GLOBAL general_log = 1")
    with monitored(site) as look:
        for _ in range(3):
            log_a_mebibyte(site)
            look()
        assert log.stat().st_size > 3 * MIB
        site.fill(disk, 10 * MIB)
        look()
    site.query("SELECT 'afterwards'")
    assert log.stat().st_size < MIB and "afterwards" in log.read_text()


def test_the_archiver_records_the_share_and_tells_the_cluster_what_fills_it(
    sites: Callable[..., Site],
) -> None:
    site = sites(disks=(VOLUME, 2000))
    site.set_backups(keep=1)
    site.backup()
    site.archive()
    path = site.datadir.with_name(".hadb-share-sizes")
    (first,) = until(lambda: sizes.recorded(path), PATIENCE, "the share is not recorded", 0.1)
    assert first.parts["backups"] > MIB
    site.stop_archiver()

    # Somebody else has put 200 MiB there on each of five days.
    site.fill(site.share.parent, first.free - 1000 * MIB)
    now, record = time.time(), []
    for hour in range(120):
        grown = hour * 200 * MIB // 24
        parts = {**first.parts, "files of others": grown}
        at = now - (120 - hour) * space.HOUR
        record.append(first._replace(at=at, used=first.used + grown, free=first.free - grown, parts=parts))
    sizes.record(path, record)
    said = site.wait_told("[share-growing]")
    assert "grows by 200.0 MiB a day. What grows: files of others" in said

    site.stop_archiver()
    site.make_room()
    site.wait_told('"ok"')
