"""Short days on a real server, with hadb's real jobs and real restic, on a small volume and a small share.

The test plays the clients, systemd's timers, and an operator who does only what the status asks for.
HADB_DAYS=365 plays a year and HADB_SEED=7 another one; `pytest -s` shows a line a day.
"""

from __future__ import annotations

import contextlib
import datetime
import json
import math
import os
import random
import shutil
import subprocess
import time
import zlib
from collections import Counter
from concurrent import futures
from pathlib import Path
from typing import NamedTuple

from backup_site import PATIENCE, PLACE, written
from scenario.wait import until
from year_site import AT, NODES, SNAPSHOT_DAYS, ZONE, YearSite

from hadb_core import files
from hadb_core.backup.store import room

DAYS, SEED = int(os.environ.get("HADB_DAYS", "30")), int(os.environ.get("HADB_SEED", "0"))
MIB, MINUTE, HOUR, DAY, MONTH = 1 << 20, 60, 3600, 86400, 30
# The clocks go forward in the second night, and back in the eighth month.
FIRST_DAY = datetime.date(2025, 3, 28)
VOLUME, SHARE = 256, 800  # MiB at first
BINLOG = 66 * MIB  # max_binlog_size, and the transaction that passes it
RESERVE, ROOM_FOR_RESERVE = ".hadb-reserve", 130 * MIB
SHARE_RESERVE = 64 * MIB
ROW = 8000  # bytes
BATCH = 100  # rows; an update logs each of them twice
# The test writes a day's load in seconds. So much fits between two ticks of the archiver.
BURST = 16  # batches
EACH_MONTH = (
    *("failovers", "backups killed", "changes of keep", "migrations", "backups made up", "restores"),
    *("days without share", "binlogs purged early"),
)
FIRST_MONTH = ("nights skipped", "restores from the repository", "writes stalled", "share unmounted")
FIRST_MONTH += ("share read-only", "remedy: reserve removed")


class Data(NamedTuple):
    """What clients see: the column that the last migration added, and version and checksum by row."""

    column: str
    rows: dict[int, tuple[int, int]]


class Backup(NamedTuple):
    """When a good backup had ended, and how many bytes clients had logged before it began."""

    ended: float
    logged: int


def plan_month(dice: random.Random, month: int) -> list[set[str]]:
    """Return the events of each day of a month."""
    outages = dice.sample(["unmounted", "read-only"], 2)
    long_outage = [{outages[0]} for _ in range(dice.randint(3, 5))]
    # A server that has found the volume full waits a minute of real time before it tries again.
    if month % 6 == 0:
        long_outage[-1].add("flood")
    blocks = [
        # These restart the archiver. They stay together, so that it lives for weeks in between.
        dice.sample([{"failover"}, {"killed backup"}, {"keep"}], 3),
        [*long_outage, set()],
        [{outages[1]}, set()],
        [{"rewrite"}, {"rewrite"}],
        [{"migration"}],
        [{"migration"}],
        [{"restore"}],
        *([[{"fetch"}]] if month % 3 == 0 else []),
    ]
    quiet_start = [set(), set()]
    blocks += [[set()] for _ in range(MONTH - len(quiet_start) - sum(map(len, blocks)))]
    dice.shuffle(blocks)
    return quiet_start + [day for block in blocks for day in block]


def local(date: datetime.date, clock: str) -> float:
    return datetime.datetime.combine(date, datetime.time.fromisoformat(clock), ZONE).timestamp()


def read_data(site: YearSite, server: str) -> Data:
    with site.connect(server) as connection, connection.cursor() as cursor:
        cursor.execute("SHOW COLUMNS FROM shop.stock")
        columns = " ".join(name for name, *_ in cursor.fetchall()[3:])
        cursor.execute("SELECT id, version, CRC32(body) FROM shop.stock")
        return Data(columns, {row: (version, checksum) for row, version, checksum in cursor.fetchall()})


class Year:
    """Plays the days, and knows what clients saw at each moment and what retention has promised."""

    def __init__(self, site: YearSite, template: Path) -> None:
        self.site, self.template, self.dice = site, template, random.Random(SEED)
        self.data, self.logged = Data("added_0", {}), 0
        self.moments: dict[float, Data] = {}
        self.backups: list[Backup] = []
        self.keep, self.promised_from, self.backup_size = 7, 0.0, 0
        self.outage, self.failures_in_a_row = "", 0
        self.warned_for, self.first_memory = 0, 0
        self.archiver_days: Counter[int] = Counter()
        self.counts: Counter[str] = Counter()
        self.seconds: Counter[str] = Counter()

    @contextlib.contextmanager
    def measured(self, what: str):
        began = time.monotonic()
        yield
        self.seconds[what] += time.monotonic() - began

    def play(self) -> None:
        self.turn_backups_on()
        months = range(math.ceil(DAYS / MONTH))
        days = [events for month in months for events in plan_month(self.dice, month)]
        for number, events in enumerate(days[:DAYS]):
            date, began = FIRST_DAY + datetime.timedelta(number), time.monotonic()
            self.day(date, events)
            self.night(date + datetime.timedelta(1), events)
            with self.measured("status"):
                status = self.operate()
                usage = self.check_bounds()
            said = f"{' '.join(sorted(events)) or '-':<16} {usage} {' '.join(status) or 'ok'}"
            print(f"{number + 1:3} {date} {time.monotonic() - began:4.1f} s {said}", flush=True)

    def turn_backups_on(self) -> None:
        site = self.site
        site.query("CREATE TABLE shop.stock (id INT PRIMARY KEY, version INT, body BLOB, added_0 INT)")
        site.create_repository()
        site.start_archiver()
        self.insert(2 * BATCH)
        assert self.finish_backup(site.start_unit("job"), self.logged), site.journal("job")

    # Clients

    def commit(self, statement: str, logged: int) -> None:
        """Run a statement. It may stall only for a full volume, after a warning, and while the share is away."""
        site, warnings = self.site, self.site.volume_status()
        client = futures.ThreadPoolExecutor(1)
        write = client.submit(site.query, statement)
        client.shutdown(wait=False)

        def has_ended_or_is_announced():
            return futures.wait([write], 0.5).done or "volume-full" in site.volume_status()

        until(has_ended_or_is_announced, PATIENCE, lambda: f"a write stalls, with {site.status()}", 0)
        if not write.done():
            assert self.outage, "the volume is full, although its binlogs could be archived"
            assert warnings, "the volume is full without a warning"
            self.counts["writes stalled"] += 1
            self.unblock_writes()
        write.result(PATIENCE)
        self.logged += logged
        site.date_binlogs()

    def insert(self, count: int) -> None:
        first = len(self.data.rows)
        bodies = {row: self.dice.randbytes(ROW // 8) * 8 for row in range(first, first + count)}
        values = ", ".join(f"({row}, 0, x'{body.hex()}')" for row, body in bodies.items())
        self.commit(f"INSERT INTO shop.stock (id, version, body) VALUES {values}", count * ROW)
        self.data.rows.update({row: (0, zlib.crc32(body)) for row, body in bodies.items()})

    def update(self, count: int) -> None:
        first = self.dice.randrange(len(self.data.rows) - count)
        where = f"id >= {first} AND id < {first + count}"
        self.commit(f"UPDATE shop.stock SET version = version + 1 WHERE {where}", 2 * count * ROW)
        for row in range(first, first + count):
            version, checksum = self.data.rows[row]
            self.data.rows[row] = version + 1, checksum

    def migrate(self) -> None:
        new = f"added_{int(self.data.column.removeprefix('added_')) + 1}"
        self.commit(f"ALTER TABLE shop.stock DROP {self.data.column}, ADD {new} INT, FORCE", 0)
        self.data = self.data._replace(column=new)

    def note_moment(self) -> None:
        moment = math.ceil(self.site.now()) + MINUTE
        self.moments[moment] = self.data._replace(rows=dict(self.data.rows))
        self.site.jump(moment + MINUTE)

    def rewrite(self) -> None:
        """Log more than half of what the volume has room for, so that two such days do not fit."""
        site = self.site
        free = files.room(site.volume) + sum(size for _, size in site.query("SHOW BINARY LOGS"))
        goal = self.logged + 0.55 * free
        while self.logged < goal:
            young = {path for path, age in self.binlog_ages().items() if age < 2 * DAY - HOUR}
            for _ in range(BURST):
                self.update(BATCH)
            site.archive()
            self.wait_for_room()
            self.counts["binlogs purged early"] += len(young - set(site.binlogs()))
            self.note_moment()

    def flood(self) -> None:
        """Write until the volume is full. Nothing can be archived, so no binlog may give way."""
        stalled = self.counts["writes stalled"]
        limit = self.logged + shutil.disk_usage(self.site.volume).total
        while self.counts["writes stalled"] == stalled:
            assert self.logged < limit, "binlogs vanish that are not archived"
            self.update(BATCH)
        self.note_moment()

    # Days and nights

    def day(self, date: datetime.date, events: set[str]) -> None:
        site = self.site
        site.jump(local(date, "08:00"))
        with self.measured("outages"):
            self.set_outage(next(iter(events & {"unmounted", "read-only"}), ""))
        with self.measured("clients"):
            for clock in ("18:00", "20:00"):
                site.jump(local(date, clock) + self.dice.randrange(HOUR))
                self.insert(self.dice.randint(1, 5))
                self.update(self.dice.randint(1, 40))
                self.note_moment()
        actions = {"rewrite": self.rewrite, "flood": self.flood, "keep": self.change_keep}
        actions |= {"restore": self.restore_copy, "fetch": self.restore_from_repository}
        for event in sorted(events & actions.keys()):
            with self.measured(event):
                actions[event]()

    def night(self, date: datetime.date, events: set[str]) -> None:
        site, due = self.site, local(date, AT)
        is_skipped = f"{datetime.datetime.fromtimestamp(due, ZONE):%H:%M}" != AT
        if is_skipped:
            # systemd 252 does not fire at a time that the change of the clocks leaves out.
            self.counts["nights skipped"] += 1
        elif "failover" in events:
            # The timer fires on both nodes while neither has the database.
            with self.measured("failovers"):
                site.kill_all()
                site.jump(due + MINUTE)
                self.fail_over()
        else:
            site.jump(due)
            with self.measured("nights"):
                if self.nightly_jobs(events):
                    return
        if not self.outage:
            with self.measured("making up"):
                self.make_up(max(due, site.now()))

    def nightly_jobs(self, events: set[str]) -> bool:
        """Run backup and off-site copy side by side while clients write, and return whether the backup is good."""
        site, logged = self.site, self.logged
        job = site.start_unit("job")
        if "killed backup" in events:
            # No off-site copy is killed: restic lets another host's lock expire by the real clock.
            self.wait_for_copy(job)
            self.fail_over()
            assert job.wait(PATIENCE), "the backup has ended before it was killed"
            self.counts["backups killed"] += 1
            self.failures_in_a_row += 1
            return False
        offsite = site.start_unit("offsite")
        self.update(5)
        if "migration" in events:
            self.wait_for_copy(job)
            for _ in range(3):
                self.migrate()
            self.counts["migrations"] += 1
        is_good = self.finish_backup(job, logged)
        self.finish_offsite(offsite)
        is_short = "MiB free" in site.journal("job")
        assert is_good or self.outage or is_short or "migration" in events, site.journal("job")
        return is_good

    def wait_for_copy(self, job: subprocess.Popen) -> None:
        def has_begun():
            return job.poll() is not None or any(self.site.share.glob(f"partial-*-{self.site.name}/ibdata1"))

        until(has_begun, PATIENCE, "the backup copies nothing", 0.01)

    def finish_backup(self, job: subprocess.Popen, logged: int) -> bool:
        """Wait for a backup's end, and return whether it is good."""
        site, has_failed = self.site, job.wait(PATIENCE)
        # systemd ignores the start of a service that runs.
        site.request.unlink(missing_ok=True)
        assert "Traceback" not in site.journal("job"), site.journal("job")
        if has_failed:
            self.counts["backups failed"] += 1
            self.failures_in_a_row += 1
            print(f"    backup: {site.journal('job').splitlines()[-1]}")
            if "MiB free" in site.journal("job"):
                self.promise(self.keep - 1)
                self.after_shortage()
            return False
        assert "is verified" in site.journal("job"), site.journal("job")
        self.counts["backups"] += 1
        self.failures_in_a_row = 0
        self.backups.append(Backup(site.now(), logged))
        self.backup_size = room.length(max(site.share.glob("2*")))
        self.promise(self.keep)
        return True

    def promise(self, keep: int) -> None:
        """Give up the moments before the oldest backup that is among the newest, or that the kept days need."""
        since = self.site.now() - self.keep * DAY
        needed = [one for one in self.backups if one.ended <= since][-1:] or self.backups
        # Only the clock of the job decides about a backup that was made at the same time of night.
        if any(abs(one.ended - since) < MINUTE for one in self.backups):
            oldest = -len(list(self.site.share.glob("2*")))
            assert self.backups[oldest].ended < since + MINUTE or oldest == -len(self.backups)
            needed = self.backups[oldest:]
        first = min(needed[0].ended, self.backups[-max(1, keep) :][0].ended)
        self.promised_from = max(self.promised_from, first)
        self.moments = {when: data for when, data in self.moments.items() if when >= self.promised_from}

    def finish_offsite(self, offsite: subprocess.Popen) -> None:
        has_failed = offsite.wait(PATIENCE)
        assert not has_failed or self.outage, self.site.journal("offsite")
        assert "Traceback" not in self.site.journal("offsite"), self.site.journal("offsite")
        self.counts["off-site copies"] += not has_failed

    def make_up(self, since: float) -> None:
        """Expect the archiver to ask for the missed backup within the hour, or when its back-off has ended."""
        site = self.site
        back_off = min(8 * HOUR, 15 * MINUTE * 2 ** (self.failures_in_a_row - 1))
        site.jump(since)
        site.archive()
        site.request.unlink(missing_ok=True)
        site.jump(since + max(55 * MINUTE, back_off))
        until(site.request.exists, PATIENCE, lambda: f"a missed backup is not made up: {site.status()}", 0.02)
        offsite = site.start_unit("offsite")
        is_good = self.finish_backup(site.start_unit("job"), self.logged)
        self.finish_offsite(offsite)
        if not is_good:
            assert "MiB free" in site.journal("job"), site.journal("job")
            self.make_up(site.now())
        self.counts["backups made up"] += is_good

    # Events

    def set_outage(self, outage: str) -> None:
        site = self.site
        if self.outage and not outage:
            site.regain_share(self.outage)
            self.outage = ""
            self.make_up(site.now())
        elif outage and not self.outage:
            site.lose_share(outage)
            self.outage = outage
            self.counts[f"share {outage}"] += 1
        self.counts["days without share"] += bool(outage)

    def fail_over(self) -> None:
        self.site.fail_over()
        self.site.date_binlogs()
        assert read_data(self.site, "mysqld") == self.data
        self.counts["failovers"] += 1

    def change_keep(self) -> None:
        self.keep = self.dice.choice([keep for keep in (1, 2, 4, 7, 10) if keep != self.keep])
        self.site.set_backups(keep=self.keep)
        self.site.stop_archiver()
        self.site.start_archiver()
        self.counts["changes of keep"] += 1

    def restore_copy(self) -> None:
        site, moment = self.site, self.dice.choice(list(self.moments))
        site.call("dbbackup.copy", PLACE, until=written(moment))
        (pid_file,) = site.work.glob("run/hadb/*/mysqld.pid")
        server = str(pid_file.parent.relative_to(site.work / "run"))
        assert read_data(site, server) == self.moments[moment], written(moment)
        site.call("dbbackup.copy", PLACE, remove=True)
        self.counts["restores"] += 1

    def restore_from_repository(self) -> None:
        """Restore on a blank cluster, which has nothing but the repository."""
        site, moment = self.site, self.dice.choice(list(self.moments))
        self.update(1)
        site.archive()
        self.finish_offsite(site.start_unit("offsite"))
        blank = YearSite(site.suite, site.work.with_name("blank"))
        try:
            blank.set_up(self.template, site.now(), (2000, 4000))
            shutil.copytree(site.vault, blank.vault)
            blank.call("dbbackup.fetch")
            blank.restore(moment)
            assert read_data(blank, "mysqld") == self.moments[moment], written(moment)
        finally:
            blank.close()
        shutil.rmtree(blank.work)
        self.counts["restores from the repository"] += 1

    # The operator

    def operate(self) -> list[str]:
        """Wait until the status fits what has happened, follow its remedies, and return its codes."""
        site = self.site
        if not self.outage:
            site.archive()
            self.wait_for_room()

        def fits():
            codes = site.status().keys()
            if self.outage:
                return "archive-lag" in codes
            has_room = files.room(site.share) > SHARE_RESERVE + 2 * self.backup_size
            expected = {"share-growing", "share-filling", "disk-filling"}
            return codes <= expected and (has_room or "share-filling" in codes)

        until(fits, PATIENCE, lambda: f"the status is {site.status()}", 0.05)
        status = site.status()
        if not self.outage:
            if "disk-filling" in status:
                self.grow_volume(status["disk-filling"].remedy)
            # An operator needs days to get more space.
            self.warned_for = self.warned_for + 1 if "share-filling" in status else 0
            if self.warned_for > 3:
                self.grow_share()
        return sorted(status)

    def after_shortage(self) -> None:
        """A backup is refused for lack of space only after a warning, and never at the cost of the last one."""
        site = self.site
        assert any(site.share.glob("2*/hadb-backup.json")), "the last good backup is gone"
        # The archiver looks at the share every ten real seconds, and a day's binlogs arrive faster than that.
        is_sudden = self.logged - self.backups[-1].logged > self.backup_size
        assert self.warned_for or is_sudden, f"without a warning: {site.journal('job')}"
        self.counts["backups without room"] += 1
        self.grow_share()

    def grow_share(self) -> None:
        self.site.grow(self.site.file_server, 200)
        self.warned_for = 0
        self.counts["remedy: share grown"] += 1

    def grow_volume(self, remedy: str) -> None:
        assert "hadb.orch.grow" in remedy
        self.site.grow(self.site.volume, 64)
        self.counts["remedy: volume grown"] += 1

    def unblock_writes(self) -> None:
        reserve, remedy = self.site.volume / RESERVE, self.site.volume_status()["volume-full"].remedy
        if f"`rm {reserve}`" in remedy:
            reserve.unlink()
            self.counts["remedy: reserve removed"] += 1
        else:
            self.grow_volume(remedy)

    # Bounds

    def binlog_ages(self) -> dict[Path, float]:
        ages = {}
        for path in self.site.binlogs():
            with contextlib.suppress(FileNotFoundError):
                ages[path] = self.site.now() - path.stat().st_mtime
        return ages

    def wait_for_room(self) -> None:
        """With everything archived, a fifth of the volume is free or only the open binlog is left."""
        site = self.site

        def has_room():
            total, _, free = shutil.disk_usage(site.volume)
            return free >= total // 5 or len(site.binlogs()) == 1

        until(has_room, PATIENCE, lambda: f"binlogs do not give way: {site.binlogs()}", 0.05)

    def check_bounds(self) -> str:
        """Check that nothing piles up, and return the sizes."""
        site = self.site
        memory, open_files = site.archiver_usage()
        self.first_memory = self.first_memory or memory
        self.archiver_days[site.archiver.pid] += 1
        assert memory < self.first_memory + 16 * MIB
        assert open_files < 20
        assert "Traceback" not in site.journal("service"), site.journal("service")
        if not self.outage:
            self.check_volume()
            self.check_share()
            self.check_repository()
        volume, share = (shutil.disk_usage(disk) for disk in (site.volume, site.file_server))
        return (
            f"{site.name} keep {self.keep:2} | MiB: volume {volume.used >> 20}/{volume.total >> 20}, "
            f"share {share.used >> 20}/{share.total >> 20}, repository {room.length(site.vault) >> 20}, "
            f"archiver {memory >> 20} with {open_files} files |"
        )

    def check_volume(self) -> None:
        site = self.site
        on_volume = {RESERVE, ".hadb-offsite", ".hadb-share-sizes", "mysql"}
        assert {path.name for path in site.volume.iterdir()} <= on_volume
        if files.room(site.volume) > ROOM_FOR_RESERVE:
            until((site.volume / RESERVE).exists, PATIENCE, "the reserve is not made again", 0.05)
        until(
            lambda: all(age < 2 * DAY + HOUR for age in list(self.binlog_ages().values())[:-1]),
            PATIENCE,
            lambda: f"old binlogs stay: {self.binlog_ages()}",
            0.05,
        )
        others = [path.name for path in site.datadir.iterdir() if not path.match("binlog.0*")]
        assert len(others) < 30, others

    def check_share(self) -> None:
        share = self.site.share
        kept = [one for one in self.backups if one.ended >= self.promised_from]
        assert len(list(share.glob("2*"))) == len(kept)
        # A node that was lost may have left its draft.
        assert len(list(share.glob("partial-*"))) < len(NODES)
        # The archive may keep what the volume has, and the binlog in which the oldest backup begins.
        on_volume = {path.name for path in self.site.binlogs()}
        archived = sum(path.stat().st_size for path in share.glob("log-*/*") if path.name not in on_volume)
        assert archived < 1.1 * (self.logged - kept[0].logged) + 2 * BINLOG
        others = [path.name for path in share.iterdir() if not path.match("2*")]
        assert len(others) < 10, others

    def check_repository(self) -> None:
        site = self.site
        # Today's snapshots are thinned out tomorrow.
        assert len(list((site.vault / "snapshots").iterdir())) <= SNAPSHOT_DAYS + 6
        if self.counts["backups"] % 10 == 0:
            needed = json.loads(site.restic("stats", "--mode=raw-data", "--json"))["total_size"]
            assert room.length(site.vault) < 1.2 * needed + 2 * MIB

    def summary(self) -> str:
        counts = self.counts | Counter(
            {"days of the oldest archiver": max(self.archiver_days.values(), default=0)}
        )
        spent = ", ".join(f"{what} {seconds:.0f}" for what, seconds in self.seconds.most_common())
        return "\n".join(
            [*(f"{count:5} {what}" for what, count in sorted(counts.items())), f"seconds: {spent}"]
        )


def test_backups_cost_neither_data_nor_uptime_as_days_pass(tmp_path, templates, record_property):
    site = YearSite("trixie", tmp_path / "site")
    year = Year(site, templates(site.suite))
    try:
        site.set_up(year.template, local(FIRST_DAY, "07:00"), (VOLUME, SHARE))
        year.play()
        assert read_data(site, "mysqld") == year.data
    finally:
        site.close()
        print(f"seed {SEED}\n{year.summary()}")
    for name, count in year.counts.items():
        record_property(name, count)
    assert not [name for name in EACH_MONTH if year.counts[name] < DAYS // MONTH]
    assert DAYS < MONTH or not [name for name in FIRST_MONTH if not year.counts[name]]
    shutil.rmtree(tmp_path)
