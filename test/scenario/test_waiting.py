"""Clients that wait on a healthy server, in containers, under a real Nova whose services send their heartbeats.

The quiet cloud runs for five minutes; with HADB_CLOUD=table, for an hour.
"""

from __future__ import annotations

import contextlib
import os
import re
import shlex
import socket
import time
from pathlib import Path

import pymysql
import pytest

from scenario import containers, results
from scenario.client import network
from scenario.cloud import events, plane, users
from scenario.session import build, down
from scenario.wait import until

pytestmark = pytest.mark.faults

_NAMED = 60  # s in which the status has to name the culprit
_OVER = 120
_CONNECTIONS = 200
_QUIET = 3600 if os.environ.get("HADB_CLOUD") == "table" else 300
_MIGRATION = (
    "ALTER TABLE instances ADD COLUMN added VARCHAR(36)",
    "CREATE INDEX added_idx ON instances (added)",
    "UPDATE instances SET added = uuid WHERE deleted != 0",
    "ALTER TABLE services FORCE",
    "ALTER TABLE instance_system_metadata FORCE, ALGORITHM = COPY",
    "ALTER TABLE instances DROP COLUMN added",
)
_THROTTLE = Path("/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device")


@pytest.fixture(scope="module")
def cloud():
    folder = results.BUILD / "waiting"
    more = {"hadb:backup": {"directory": "/backup"}, "hadb:database:settings:max_connections": _CONNECTIONS}
    lab = containers.described(folder, more)
    try:
        containers.start(lab)
        build(lab)
        with plane.running(lab, folder / "cloud", print) as running:
            assert "error" not in (made := lab.runner("backup")), made
            yield running
    finally:
        down(lab)


def _cut(connection):
    if connection.open:
        with contextlib.suppress(OSError):
            connection._sock.shutdown(socket.SHUT_RDWR)


class OnCall:
    """What an operator sees of a cluster that was OK, and clients of Nova's account."""

    def __init__(self, lab, stack):
        self.lab, self.active, self._stack = lab, events.ready(lab), stack
        self.threads = stack.enter_context(network.threads(lab, 4))

    def client(self, *statements):
        connection = self.threads.submit(network.login, self.lab, autocommit=True).result()
        # Not by `close`, which would wait for a statement that waits.
        self._stack.callback(_cut, connection)
        for statement in statements:
            connection.cursor().execute(statement)
        return connection

    def status(self):
        return self.lab.ask(self.active, "hadb-status", check=False).stdout

    def told(self, code):
        """Return the status, and what the master says with its remedy, once the status has a code."""
        began = time.monotonic()
        until(lambda: f"#{code})" in self.status(), _NAMED, self.status, 1)
        print(f"{code} after {time.monotonic() - began:.0f} s: {self.status()}")
        (found,) = (one for one in self.lab.runner("status")["findings"] if one["code"] == code)
        print(self.lab.verb("salt-run", "--out=hadb", "hadb.activity").stdout)
        return found

    def follow(self, found):
        """Run the remedy's command as it is printed, and see the finding go and stay in the history."""
        command = re.search("`((?:KILL|kill) .*?)`", found["remedy"])[1]
        self.lab.ask(self.active, f"mysql -e {shlex.quote(command)}" if command[0] == "K" else command)
        until(lambda: self.status().startswith("OK"), _OVER, self.status, 1)
        # On a slow disk, commits may also have stalled for a moment, which is an entry of its own.
        newest = self.lab.runner("history")["history"][::-1]
        number = next(number for number, one in enumerate(newest, 1) if "clients waited" in one)
        why = self.lab.runner("why", str(number))
        print(why)
        assert re.search(rf" clients waited \d+ s on {self.active}: ", why["cause"]), why
        assert why["cause"] == newest[number - 1] and found["found"][:20] in why["cause"]
        return why


@pytest.fixture
def on_call(cloud):
    with contextlib.ExitStack() as stack:
        yield OnCall(cloud.lab, stack)


def test_a_forgotten_transaction_that_holds_up_heartbeats(on_call):
    on_call.client("BEGIN", "SELECT * FROM instances")
    holder = on_call.client(
        "BEGIN", "UPDATE services SET disabled_reason = 'private' WHERE topic = 'compute'"
    )
    found, named = on_call.told("rows-blocked"), f"session {holder.thread_id()} of nova@"
    assert found["found"].count(named) == 1 and "holds rows of nova.services" in found["found"]
    why = on_call.follow(found)
    assert named in why["cause"] and "UPDATE services SET report_count=?" in " ".join(why["journals"])


def test_an_alter_that_waits_while_the_heartbeats_commit(on_call):
    holder, migration = on_call.client("BEGIN", "SELECT * FROM instances"), on_call.client()
    sent = [on_call.threads.submit(migration.cursor().execute, "ALTER TABLE instances COMMENT 'private'")]
    until(lambda: on_call.lab.runner("activity")["sessions"]["waiting"], _NAMED, "the ALTER does not wait", 1)
    sent += [on_call.threads.submit(on_call.client().cursor().execute, "SELECT COUNT(*) FROM instances")]
    found = on_call.told("writes-blocked")
    assert f"session {holder.thread_id()} of nova@" in found["found"]
    assert f"behind the ALTER of session {migration.thread_id()}" in found["found"]
    assert "private" not in str(on_call.follow(found))
    for one in sent:
        one.result(_OVER)


def test_a_client_that_leaks_connections(on_call):
    with pytest.raises(pymysql.OperationalError, match="1040"):
        for _ in range(_CONNECTIONS):
            on_call.client()
    found = on_call.told("connections-full")
    assert re.search(rf"all {_CONNECTIONS} connections are in use: \d{{3}} of nova@", found["found"])
    on_call.follow(found)
    on_call.client()


@pytest.mark.skipif(not _THROTTLE.exists(), reason="this machine cannot limit a device for all its processes")
def test_a_disk_that_another_writer_saturates(on_call):
    lab, active = on_call.lab, on_call.active
    device = lab.ask(active, f"findmnt --noheadings --raw --output MAJ:MIN {lab.mount}").stdout.strip()
    _THROTTLE.write_text(f"{device} {8 << 20}")
    try:
        write = f"open(os.open('{lab.mount}', os.O_TMPFILE | os.O_WRONLY | os.O_DIRECT), 'wb', 0)"
        again = "while True: os.pwrite(file.fileno(), block, 0)"
        hog = f"import mmap, os\nfile, block = {write}, mmap.mmap(-1, 8 << 20)\n{again}"
        lab.ask(active, f"systemd-run --unit=hog --collect python3 -c {shlex.quote(hog)}")
        pid = lab.ask(active, "systemctl show --value --property=MainPID hog").stdout.strip()
        found = on_call.told("disk-slow")
        assert f"python3 (process {pid}) writes most" in found["found"]
        assert lab.runner("activity")["commit_seconds"] > 0.5
        on_call.follow(found)
    finally:
        _THROTTLE.write_text(f"{device} 0")
        lab.ask(active, "systemctl stop hog", check=False)


def test_a_busy_cloud_with_backups_and_migrations_raises_no_finding(cloud, on_call):
    lab, since, began = on_call.lab, int(time.time()), time.monotonic()
    history = lab.runner("history")

    def migrate():
        on_call.client(*_MIGRATION).close()
        cloud.type("nova-manage db sync; nova-manage db online_data_migrations")
        # Nova fails on a server whose deletion is still under way.
        before = time.strftime("%FT%T", time.gmtime(time.time() - 60))
        cloud.type(f"nova-manage db archive_deleted_rows --until-complete --before {before} || [ $? = 1 ]")

    def stays_well(until_share):
        while time.monotonic() - began < _QUIET * until_share:
            assert (said := on_call.status()).startswith("OK"), said
            time.sleep(10)

    def back_up_beside_migrations():
        beside = on_call.threads.submit(lab.runner, "backup")
        while not beside.done():
            migrate()
        assert "error" not in beside.result(), beside.result()

    changes = (
        f"journalctl --since=@{since} --identifier=pacemaker-attrd --grep='Setting hadb-(service|backup)'"
    )
    with users.working(lab, 2) as load:
        for work, until_share in (
            (migrate, 0.05),
            (back_up_beside_migrations, 0.5),
            (back_up_beside_migrations, 1),
        ):
            work()
            print(f"{time.monotonic() - began:.0f} s: {work.__name__}, failed: {load.failed}", flush=True)
            stays_well(until_share)
            assert lab.ask(on_call.active, f"{changes} --quiet", check=False).stdout == ""
            assert (lab.runner("history"), load.failed) == (history, [])
    print(f"{time.monotonic() - began:.0f} s, {len(load.boots)} boots, {len(load.answers)} requests")
