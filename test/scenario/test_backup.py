"""Backups on a real NFS export, by the commands and the timer that a site has, through failovers and losses."""

from __future__ import annotations

import contextlib
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from plain_server import Replica, blocks

from hadblab import ssh
from scenario import file_server
from scenario.client.api_users import Users
from scenario.client.writer import Writer
from scenario.faults import faults_secured
from scenario.faults.faults import PIDS
from scenario.faults.faults_monitor import without_salt
from scenario.formula import pillars
from scenario.formula.pillars import saying
from scenario.lab import Lab
from scenario.session import Session, build
from scenario.stage import home_of, in_glance
from scenario.wait import until

pytestmark = pytest.mark.faults

_PILLAR = {"hadb:backup": {"directory": "/backup", "keep": 2}}
_NOVA = ("nova", "nova_api", "nova_cell0")
_SECONDS = 150
_LOADING = "until [ -e /dbmnt/mysql/@007ehadb_restore_1/fill.frm ]; do sleep 0.05; done"
# What the node sends to the file server goes nowhere.
_HANG = f"ip neighbour replace {file_server.ADDRESS} dev vec0 lladdr 02:00:00:00:00:00 nud permanent"


@pytest.fixture
def site(extended) -> Lab:
    """The cluster with backups on NFS, and a table that begins with the rows 1 and 2."""
    lab: Lab = extended("backup", _add_backups)
    _wait_status(lab, "OK: ")
    return lab


def _add_backups(lab: Lab) -> None:
    file_server.mount(lab)
    pillars.send(lab, _PILLAR)
    lab.repair()
    # The binlog begins with a start of the server.
    lab.runner("pending", "apply=True")
    in_glance(lab, "CREATE OR REPLACE TABLE images (id INT PRIMARY KEY); INSERT INTO images VALUES (1), (2)")
    _wait_status(lab, "there is no backup of this database")
    for node in lab.nodes:
        lab.ask(
            node, "systemctl is-active hadb-backup.timer && systemctl start hadb-backup", timeout=_SECONDS
        )


def test_two_restores_in_a_row_with_failovers_between(site: Lab) -> None:
    assert "glance with 1 tables" in site.runner("restore", "until=now")["error"]
    in_glance(site, "INSERT INTO images VALUES (3)")
    site.verb("power", home_of(site), "reset")
    before = in_glance(site, "SELECT NOW(); DELETE FROM images")
    _restore(site, f"until={before}")
    assert _rows(site) == "1,2,3"
    in_glance(site, "INSERT INTO images VALUES (4)")
    assert "outage" in site.runner("switchover")
    in_glance(site, "INSERT INTO images VALUES (5)")
    assert _restore(site, "until=now").endswith("the last commit")
    assert _rows(site) == "1,2,3,4,5"
    listed = site.runner("backup", "test=True")
    assert (len(listed["backups"]), len(listed["restorable"])) == (1, 1), listed
    _wait_status(site, "OK: ")


def test_restored_data_that_does_not_start_is_undone_by_one_command(site: Lab) -> None:
    rows, home = _rows(site), home_of(site)
    spoil = "until [ -e /dbmnt/mysql.hadb-partial/*_upgrade_info ]; do sleep 0.1; done; : >/dbmnt/mysql.hadb-partial/ibdata1"
    site.ask(home, f"systemd-run --quiet --collect sh -c '{spoil}'")
    error = site.runner("restore", _newest(site), "replace=True")["error"]
    if "The old data is serving again" not in error:
        assert "`salt-run hadb.restore undo=True`" in error
        _restore(site, "undo=True")
    assert _rows(site) == rows


def test_a_share_that_hangs_in_a_backup_stops_neither_commits_nor_a_switchover(site: Lab, tmp_path) -> None:
    home, began = home_of(site), time.monotonic()
    in_glance(site, "CREATE TABLE fill SELECT seq, REPEAT('x', 1000) AS text FROM seq_1_to_60000")
    writer = Writer(site, "hung share", tmp_path)
    writer.start()
    try:
        copying = "until [ -s /backup/partial-*/glance/fill.ibd ]; do sleep 0.1; done"
        site.ask(home, f"systemctl start --no-block hadb-backup; {copying}; {_HANG}", timeout=_SECONDS)
        _wait_status(site, "nothing is archived to /backup since")
        waited = writer.read().longest_gap(time.monotonic()).seconds
        assert waited < 10
        # A switchover refuses while a backup runs.
        until(
            lambda: site.ask(home, "systemctl show -P MainPID hadb-backup").stdout.strip() == "0",
            _SECONDS,
            "the backup has not given up on its share",
        )
        moved = site.runner("switchover")
        assert "outage" in moved, moved
    finally:
        writer.stop()
        site.ask(home, f"ip neighbour delete {file_server.ADDRESS} dev vec0")
    assert [one for one in site.events(began) if one.get("source") == "bmc"] == []
    _wait_status(site, "the last backup failed")
    print(f"longest wait of the writer: {waited:.1f} s")
    in_glance(site, "DROP TABLE fill")
    assert "verified" in site.runner("backup")["result"]
    _wait_status(site, "OK: ")


def test_a_copy_and_a_backup_outlive_the_restart_of_the_minion(site: Lab) -> None:
    home = home_of(site)
    assert "mixed" in site.ask(home, "systemctl show --property=KillMode salt-minion").stdout
    client = site.runner("copy")["use"].split("`")[1]
    # The backup is held still, or it might end before the minion does.
    restart = """until pid=$(cut -d' ' -f2 /run/hadb-backup.lock) && grep -qs 'run-.*scope' /proc/$pid/cgroup
        do sleep 0.2; done; sleep 2; kill -STOP $pid; systemctl restart salt-minion; kill -CONT $pid"""
    try:
        with ThreadPoolExecutor() as beside:
            backup = beside.submit(site.runner, "backup")
            site.ask(home, restart, timeout=_SECONDS)
            assert "verified" in backup.result().get("result", ""), backup.result()
        assert site.ask(home, f"{client} -Ne 'SELECT MIN(id) FROM glance.images'").stdout.strip() == "1"
    finally:
        site.wait_minions()
        site.runner("copy", "remove=True")


def test_backups_are_switched_off_and_on_again(site: Lab) -> None:
    pillars.send(site, {})
    site.repair()
    assert site.ask(home_of(site), "systemctl is-active hadb-log", check=False).stdout.strip() == "inactive"
    assert "outage" in site.runner("pending", "apply=True")
    in_glance(site, "INSERT INTO images VALUES (6)")
    pillars.send(site, _PILLAR)
    site.repair()
    assert "outage" in site.runner("pending", "apply=True")
    assert "no binlogs lead" in site.runner("restore", "until=now", "replace=True")["error"]
    assert "verified" in site.runner("backup")["result"]
    _wait_status(site, "OK: ")


@pytest.mark.smoke
def test_deleted_rows_come_back_from_a_backup_and_its_binlogs(site: Lab) -> None:
    in_glance(site, "INSERT INTO images VALUES (100)")
    rows = _rows(site)
    assert rows.endswith(",100")
    # Binlogs have whole seconds, so the moment must be in a later one than the insert.
    moment = in_glance(site, "DO SLEEP(1); SELECT NOW(); DELETE FROM images")
    assert _rows(site) == "NULL"
    _restore(site, f"until={moment}")
    assert _rows(site) == rows
    _wait_status(site, "OK: ")


class _GlanceWriter(Writer):
    def settings(self) -> dict:
        password = self.lab.pillar["database"]["accounts"]["glance"]["password"]
        return super().settings() | {"user": "glance", "password": password, "database": "glance"}


def test_novas_databases_go_back_to_before_a_drop_while_glance_writes(site: Lab, tmp_path) -> None:
    Users(site, tmp_path / "nova", site.vip["address"]).make_schema()
    assert "verified" in site.runner("backup")["result"]
    home, writer = home_of(site), _GlanceWriter(site, "undo", tmp_path)
    checksums = f"mariadb-dump --skip-dump-date --skip-ssl --databases {' '.join(_NOVA)} | sha256sum"
    writer.start()
    try:
        in_glance(
            site,
            "INSERT INTO nova.instances (uuid) VALUES ('u'); INSERT INTO nova.instance_faults (instance_uuid, code) VALUES ('u', 500)",
        )
        before = site.ask(home, checksums, timeout=_SECONDS).stdout
        in_glance(site, "DROP TABLE nova.instance_faults; DELETE FROM nova_api.cell_mappings")
        found = site.ask(home, blocks("undo-a-mistake.md", "sh")[0], timeout=_SECONDS).stdout
        last_good = re.findall(r"GTID (\S+)", found)[-2]
        done = site.runner("restore", f"database={','.join(_NOVA)}", f"until={last_good}", "replace=True")
        print(done)
        assert f"through commit {last_good}" in done["result"] and "warnings" not in done
        writer.wait_writing(time.monotonic(), _SECONDS)
    finally:
        end = writer.stop()
    assert site.ask(home, checksums, timeout=_SECONDS).stdout == before
    log = writer.read()
    print(f"Glance: {len(log.acked)} rows, longest wait {log.longest_gap(end).seconds:.1f} s")
    assert set(log.acked) <= set(writer.read_back()["ids"])
    # The last one may have been under way when the writer was stopped.
    assert set(log.sent) - set(log.acked) <= {max(log.sent)}

    copy = site.runner("copy", f"until={last_good}")
    print(copy)
    assert "outage" in site.runner("switchover")
    client = re.search("`(.*?)`", copy["use"])[1]
    assert site.ask(home, f"{client} -Ne 'SELECT code FROM nova.instance_faults'").stdout.strip() == "500"
    _wait_status(site, "OK: ")
    assert site.runner("copy", "remove=True")["result"] == f"Removed the copy on {home}"
    _remove_kept(site)
    in_glance(
        site,
        f"DROP TABLE {writer.table}; " + "".join(f"CREATE OR REPLACE DATABASE {name};" for name in _NOVA),
    )
    assert "verified" in site.runner("backup")["result"]


@contextlib.contextmanager
def _glance_to_restore(site: Lab, directory: Path):
    """Give a backup of a Glance with 30 MB, and Nova's writer, which must lose no acknowledged row."""
    in_glance(
        site,
        "CREATE TABLE fill (seq INT PRIMARY KEY) SELECT seq, REPEAT('x', 1000) AS text FROM seq_1_to_30000",
    )
    assert "verified" in site.runner("backup")["result"]
    in_glance(site, "DELETE FROM fill WHERE seq = 1")
    writer = Writer(site, "beside a restore", directory)
    writer.start()
    try:
        yield writer
        writer.wait_writing(time.monotonic(), _SECONDS)
    finally:
        writer.stop()
    assert set(writer.read().acked) <= set(writer.read_back()["ids"])
    assert in_glance(site, "SELECT COUNT(*) FROM fill") == "29999"
    in_glance(site, f"DROP TABLE fill, nova.{writer.table}")


def _wait_cleared(site: Lab) -> None:
    home_of(site)
    site.wait_minions()
    until(lambda: not in_glance(site, "SHOW DATABASES LIKE '%hadb_restore%'"), _SECONDS, "nobody clears up")
    _wait_status(site, "OK: ")


def _remove_kept(site: Lab) -> None:
    for words in re.findall(r"hadb.restore (\S+ remove=True)", str(site.runner("backup", "test=True"))):
        assert "Removed" in site.runner("restore", *words.split())["result"]


def test_a_volume_that_is_too_small_for_a_restore_costs_nova_no_write(site: Lab, tmp_path) -> None:
    home = home_of(site)
    leave = (
        "rm -f /dbmnt/filler; fallocate -l $(($(df -m --output=avail /dbmnt | tail -1) - {}))M /dbmnt/filler"
    )
    with _glance_to_restore(site, tmp_path) as writer, ThreadPoolExecutor() as pool:
        # Binlogs that give way would make room.
        in_glance(site, "FLUSH BINARY LOGS; DO SLEEP(2); PURGE BINARY LOGS BEFORE NOW()")
        filling = pool.submit(site.ask, home, f"{_LOADING}; {leave.format(20)}", timeout=_SECONDS)
        stopped = site.runner("restore", "database=glance", "until=now", "replace=True")["error"]
        print(stopped)
        assert filling.result() and "glance is unchanged" in stopped and "MiB are needed" in stopped
        site.ask(home, "rm /dbmnt/filler")
        _wait_cleared(site)
    log = writer.read()
    print(f"Nova: {len(log.acked)} rows")
    assert set(log.sent) - set(log.acked) <= {max(log.sent)}


def test_a_power_cut_during_a_load_changes_nothing(site: Lab, tmp_path) -> None:
    home, rows = home_of(site), _rows(site)
    with _glance_to_restore(site, tmp_path), ThreadPoolExecutor() as pool:
        restore = pool.submit(site.runner, "restore", "database=glance", "until=now", "replace=True")
        site.ask(home, _LOADING, timeout=_SECONDS)
        site.verb("power", home, "reset")
        print(restore.result()["error"])
        assert home_of(site) != home and _rows(site) == rows
        _wait_cleared(site)


def test_nova_loses_no_row_through_two_restores_an_undo_and_a_power_cut(site: Lab, tmp_path) -> None:
    Users(site, tmp_path / "nova", site.vip["address"]).make_schema()
    # It waits for an answer, as Nova does.
    writer = Writer(site, "through restores", tmp_path, patience=_SECONDS)
    nova = ("restore", "database=nova", "replace=True")
    writer.start()
    try:
        assert "verified" in site.runner("backup")["result"]
        moment = in_glance(site, "DO SLEEP(2); SELECT NOW()")
        print(done := site.runner(*nova, "until=now"))
        assert done["result"].endswith("the last commit")
        writer.wait_writing(time.monotonic(), _SECONDS)
    finally:
        end = writer.stop()
    log = writer.read()
    print(f"{len(log.acked)} rows, longest wait {log.longest_gap(end).seconds:.1f} s")
    assert set(log.sent) - set(log.acked) <= {max(log.sent)}
    print(done := site.runner(*nova, f"until={moment}"))
    assert set(log.acked) - set(writer.read_back()["ids"])
    (undo,) = re.findall(r"hadb.restore (\S+ undo=True)", done["before"])
    print(site.runner("restore", *undo.split())["result"])
    site.verb("power", home_of(site), "reset")
    _wait_cleared(site)
    assert set(log.acked) <= set(writer.read_back()["ids"])
    _remove_kept(site)
    in_glance(site, "".join(f"CREATE OR REPLACE DATABASE {name};" for name in _NOVA))


def test_a_killed_restore_to_now_is_finished_by_the_same_command(site: Lab, tmp_path) -> None:
    home, rows = home_of(site), _rows(site)
    command = ("restore", "database=glance", "until=now", "replace=True")
    with _glance_to_restore(site, tmp_path), ThreadPoolExecutor() as pool:
        killed = pool.submit(site.runner, *command)
        site.ask(home, f"{_LOADING}; kill -9 $(cut -d' ' -f2 /run/hadb-backup.lock)", timeout=_SECONDS)
        print(killed.result()["error"])
        assert "has ended without a result" in killed.result()["error"]
        _wait_cleared(site)
        done = site.runner(*command)
        print(done)
        assert done["result"].endswith("the last commit")
        assert f"after: 2 tables, {29999 + len(rows.split(',')):,} rows" in done["databases"]["glance"]
        _remove_kept(site)
        _wait_status(site, "OK: ")
    assert _rows(site) == rows


@contextlib.contextmanager
def _rewriting(site: Lab, free: int):
    """Leave so many MiB of the volume, and give a script that writes 4 MB of binlog `times` times."""
    home = home_of(site)
    in_glance(
        site, "CREATE TABLE hot (seq INT PRIMARY KEY, text LONGTEXT) SELECT seq, '' AS text FROM seq_1_to_20"
    )
    site.ask(home, f"fallocate -l $(($(df -m --output=avail /dbmnt | tail -1) - {free}))M /dbmnt/filler")
    update = "UPDATE hot SET text = REPEAT(LPAD(&, 4, 0), 25000);"
    try:
        yield lambda times: f"seq {times} | sed 's/.*/{update}/' | mariadb glance"
    finally:
        site.ask(home_of(site), "rm /dbmnt/filler")
        in_glance(site, "DROP TABLE hot")
    _wait_status(site, "OK: ")


def test_binlogs_give_way_to_a_client_that_rewrites_the_same_rows(site: Lab) -> None:
    with _rewriting(site, free=400) as rewrite:
        site.ask(home_of(site), rewrite(150), timeout=4 * _SECONDS)
        print(site.ask(home_of(site), "df -m /dbmnt /backup; journalctl -u hadb-log -g purged").stdout)
        planned = site.runner("restore", "database=glance", "until=now", "test=True")
        assert "the last commit" in planned.get("result", ""), planned


@pytest.mark.parametrize("crashes", [False, True])
def test_the_runbooks_step_gets_a_full_volume_going_again(site: Lab, crashes: bool) -> None:
    (step,) = (one for one in blocks("../runbook.md", "sh") if ".hadb-reserve" in one)
    home = home_of(site)
    until(
        lambda: not site.ask(home, "test -s /dbmnt/.hadb-reserve", check=False).returncode,
        _SECONDS,
        "no reserve",
    )
    site.ask(home, "systemctl stop hadb-log")
    with _rewriting(site, free=140) as rewrite:
        site.ask(home, f"({rewrite(36)}) >/dev/null 2>&1 </dev/null &")
        _wait_status(site, "/dbmnt is full, so writes have stopped")
        print(site.runner("status")["cluster"])
        if crashes:
            # A start removes the temporary tablespace, which must not make room for it.
            site.ask(home, f"ln /dbmnt/mysql/ibtmp1 /dbmnt/ibtmp1; kill -9 {PIDS}")
            _wait_status(site, "DOWN: ")
            until(lambda: "is full" in site.runner("status")["cluster"], _SECONDS, "it does not say why")
            print(site.runner("status")["cluster"])
        holder = next(
            one for one in site.nodes if not site.ask(one, "mountpoint /dbmnt", check=False).returncode
        )
        site.ask(holder, f"{step}\nrm -f /dbmnt/ibtmp1", timeout=_SECONDS)
        in_glance(site, "UPDATE hot SET text = 'goes on' WHERE seq = 1")
        site.ask(home, "systemctl start hadb-log")


def test_a_snapshot_of_a_local_directory_is_fetched_onto_nfs(site: Lab, tmp_path) -> None:
    key = tmp_path / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    backup = _with_vault(site, key)["hadb:backup"]
    backup["offsite"]["repository"] += " of a local disk"
    pillars.send(site, {"hadb:backup": backup | {"directory": "/var/backups/hadb"}})
    site.repair()
    name = site.runner("backup")["result"].split()[1]
    assert "Saved snapshot" in site.runner("offsite", "new_repository=True")["result"]
    pillars.send(site, {"hadb:backup": backup})
    site.repair()
    assert site.runner("offsite", "fetch=True")["backups"] == [name]
    assert name in site.runner("restore", "until=now", "test=True")["result"]
    pillars.send(site, _PILLAR)
    site.repair()


def test_a_replica_follows_a_failover_and_stops_at_a_restore(site: Lab, tmp_path) -> None:
    account = {"password": Replica.PASSWORD, "tls": True, "grants": {"*": "REPLICATION SLAVE"}}
    pillars.send(site, _PILLAR | {faults_secured.KEY: faults_secured.TLS})
    site.repair()
    site.runner("pending", "apply=True")
    pillars.send(
        site, _PILLAR | {faults_secured.KEY: faults_secured.TLS, "hadb:database:accounts:replica": account}
    )
    assert "account replica@%: none -> present" in site.runner("accounts", "apply=True")["changed"]
    name = site.runner("backup")["result"].split()[1]
    replica = Replica("trixie", tmp_path / "replica").prepare(Replica.PAGE, slave_net_timeout=10)
    replica.inside = site.inside([])
    replica.share.mkdir()
    packed = ssh.fetch(site.run, home_of(site), "tar", "-C", "/backup", "--sparse", "-cz", name)
    subprocess.run(["tar", "-C", replica.share, "-xz"], input=packed, check=True)
    rows = "SELECT GROUP_CONCAT(id ORDER BY id) FROM glance.images"
    try:
        replica.seed(name, site.vip["address"], 3306, faults_secured.TLS["ca"])
        fork = in_glance(site, "INSERT INTO images VALUES (300); SELECT @@last_gtid")
        site.verb("power", home_of(site), "reset")
        in_glance(site, "INSERT INTO images VALUES (301)")
        ahead = _rows(site)
        replica.wait_answer(rows, ahead)
        _restore(site, f"until={fork}")
        in_glance(site, "INSERT INTO images VALUES (302); INSERT INTO images VALUES (303)")
        replica.wait_status("Got fatal error 1236")
        assert replica.sql(rows) == ahead
    finally:
        replica.close()
    in_glance(site, "DROP USER replica")
    pillars.send(site, _PILLAR)
    site.repair()
    site.runner("pending", "apply=True")


def test_backup_archive_and_status_need_no_salt(site: Lab) -> None:
    home = home_of(site)
    with without_salt(site):
        before = set(site.ask(home, "ls -I 'rehearsal-*' /backup").stdout.split())
        site.ask(home, "systemctl restart hadb-log && systemctl start hadb-backup", timeout=_SECONDS)
        (made,) = set(site.ask(home, "ls -I 'rehearsal-*' /backup").stdout.split()) - before
        site.ask(home, f"test -s /backup/{made}/ibdata1")
        in_glance(site, "INSERT INTO images VALUES (200)")
        archived = "grep -qs 'VALUES (200)' /backup/log-*/* && hadb-status"
        until(
            lambda: not site.ask(home, archived, check=False).returncode,
            _SECONDS,
            "it is not archived, or not OK",
        )


def test_a_lost_data_directory_comes_back(site: Lab) -> None:
    in_glance(site, "INSERT INTO images VALUES (7)")
    rows, home = _rows(site), home_of(site)
    archived = "grep -qs 'VALUES (7)' /backup/log-*/*"
    until(lambda: not site.ask(home, archived, check=False).returncode, _SECONDS, "it is not archived")
    # At once: a server that is started again while its files go would hold them open, and run.
    site.ask(
        home, f"mv /dbmnt/mysql /dbmnt/gone && mkdir /dbmnt/mysql && kill -9 {PIDS} && rm -r /dbmnt/gone"
    )
    _wait_status(site, "DOWN: ")
    assert _restore(site, "until=now").endswith("where the archive ends")
    assert _rows(site) == rows
    assert site.verified() == {"proven"}


def test_the_pillar_and_the_restic_repository_give_the_database_back(
    site: Lab, session: Session, tmp_path
) -> None:
    key = tmp_path / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    in_glance(site, "INSERT INTO images VALUES (8)")
    rows = _rows(site)
    pillars.send(site, _with_vault(site, key))
    site.repair()
    assert "Saved snapshot" in site.runner("offsite", "new_repository=True")["result"]
    site.ask(
        home_of(site),
        "systemctl is-active hadb-offsite.timer && systemctl start hadb-offsite",
        timeout=_SECONDS,
    )
    _wait_status(site, "OK: ")
    assert site.runner("status")["offsite"].endswith("min old")
    # Only the repository is at another site.
    for node in site.nodes:
        site.verb("power", node, "off")
    repository = ssh.fetch(site.run, site.array, "tar", "-C", "/home/vault", "-c", "restic")
    blank = session.blank()
    session.touched()
    file_server.mount(blank)
    pillar = _with_vault(blank, key)
    ssh.send(blank.run, blank.array, repository, "tar", "-C", "/home/vault", "-x")
    with saying(blank, pillar):
        build(blank)
        assert "Fetched snapshot" in blank.runner("offsite", "fetch=True")["result"]
        assert _restore(blank, "until=now").endswith("where the archive ends")
        assert _rows(blank) == rows


def _with_vault(lab: Lab, key: Path) -> dict:
    """Give the array an SFTP account, and return a pillar that has its repository."""
    host_key = file_server.add_account(lab, key.with_suffix(".pub").read_text())
    offsite = {**file_server.OFFSITE, "ssh_key": key.read_text(), "ssh_host_key": host_key}
    return {"hadb:backup": {**_PILLAR["hadb:backup"], "offsite": offsite}}


def _rows(lab: Lab) -> str:
    return in_glance(lab, "SELECT GROUP_CONCAT(id ORDER BY id) FROM images")


def _newest(lab: Lab) -> str:
    return max(lab.runner("backup", "test=True")["backups"])


def _restore(lab: Lab, *words: str) -> str:
    lab.wait_minions()
    done = lab.runner("restore", "replace=True", *words)
    print(done)
    assert "downtime" in done and "warnings" not in done, done
    return done["result"]


def _wait_status(lab: Lab, words: str) -> None:
    """Wait until the master and both nodes say something."""

    def lines():
        yield from (lab.ask(node, "hadb-status", check=False, timeout=60).stdout for node in lab.nodes)
        yield lab.runner("status")["cluster"]

    until(
        lambda: all(words in line for line in lines()), _SECONDS, lambda: f"not {words}: {list(lines())}", 1
    )
