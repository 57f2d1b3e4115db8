"""Random histories on a real server: a restore gives the model's rows, or is rightly refused and changes nothing.

Each history has interrupted restores, and after them what the runbook or the status offers. Sixteen seeds in a row have
each of those steps with each form of `until`.

HADB_SEEDS=0-99 plays more of them, HADB_SUITE=sid on another server, HADB_RELEASE=0859e13 on a release's code.
"""

from __future__ import annotations

import contextlib
import datetime
import functools
import itertools
import os
import random
import re
import shutil
import signal
import time
from collections import Counter
from typing import NamedTuple

import pymysql
import pytest
from backup_site import PLACE, Site, tick, written
from database_chroot import Failed

from hadb_core.effects import unfinished

FIRST, LAST = map(int, os.environ.get("HADB_SEEDS", "0-2").split("-"))
STEPS = 22
WEIGHTS = {
    **{"write": 8, "moment": 4, "backup": 2, "kill": 1, "tear": 1, "rotate": 2, "purge": 2},
    **{"ddl": 2, "half_fail": 2, "large_row": 0.5, "temporary": 1.5, "zone": 1, "clock": 0.7},
    **{"archiver": 2, "damage": 1.5, "restore": 4, "restore_shop": 2},
}  # fmt: skip
FORMS = ("now", "time", "commit", "backup")
AFTER_A_LOAD = list(itertools.product(("repeat", "undo_load", "clear_and_repeat", "repair_by_hand"), FORMS))
AFTER_AN_EXCHANGE = list(itertools.product(("repeat", "start", "undo", "interrupt_undo"), FORMS))
SET_UP = (
    "CREATE TABLE shop.large (a LONGBLOB, b LONGBLOB)",
    "CREATE TABLE shop.dated (made DATETIME, due TIMESTAMP NULL)",
    "CREATE TABLE shop.old (id INT PRIMARY KEY) ENGINE=MyISAM",
    "CREATE DATABASE other",
    "CREATE TABLE other.steps (id INT PRIMARY KEY)",
)
TABLES = (
    "SELECT table_name FROM information_schema.tables WHERE table_schema = 'shop' AND table_name <> 'large'"
)


class State(NamedTuple):
    """The database at a moment. ``way`` is all that led there: (step, timeline, binlog).

    ``shop`` and ``other`` are all that clients saw in these databases, ``commit`` is the last one's name.
    """

    rows: frozenset[int]
    way: tuple[tuple[int, str, str], ...]
    shop: tuple = ()
    other: tuple = ()
    commit: str = ""


class Model:
    """Knows what clients saw at each moment, and which files it has harmed itself; it reads no binlog."""

    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.seed, self.dice = site, seed, random.Random(seed)
        self.now, self.step = State(frozenset(), ()), 0
        self.moments: dict[int, State] = {}
        self.backups: dict[str, tuple[float, State]] = {}
        self.damaged: set = set()
        self.unarchived: set[tuple[str, str]] = set()
        self.kept_from, self.archiving, self.seen = 0.0, True, Counter()
        self.session = None
        # A release is asked only for what it offers, so that it fails for its results.
        self.is_today = site.formula == "/mnt"

    def play(self) -> None:
        self.site.query(*SET_UP)
        drawn = self.dice.choices(list(WEIGHTS), list(WEIGHTS.values()), k=STEPS)
        # Early, because damage may leave nothing to restore.
        drawn.insert(self.dice.randrange(4), "interrupt_load")
        drawn.insert(self.dice.randrange(6), "interrupt_exchange")
        for name in ("write", "backup", "moment", "half_fail", "restore_all", *drawn, "write", "restore"):
            print(name, sorted(self.now.rows))
            getattr(self, name)()
            self.note()

    def note(self) -> None:
        self.step += 1
        where = self.site.timeline(), self.site.log()
        self.now = self.now._replace(way=(*self.now.way, (self.step, *where)), **self.picture())
        self.unarchived.add(where)

    def picture(self) -> dict:
        site, in_utc = self.site, "SET time_zone = '+00:00'"
        tables = [
            (name, Counter(site.query(in_utc, f"SELECT * FROM shop.{name}")))
            for (name,) in sorted(site.query(TABLES))
        ]
        large = site.query("SELECT CRC32(a), CRC32(b) FROM shop.large")
        return {"shop": (tables, large), "other": self.other()}

    def other(self) -> tuple:
        return self.site.query("SELECT id FROM other.steps"), self.site.query(
            "SELECT user FROM mysql.user ORDER BY 1"
        )

    def write(self) -> None:
        gone = set(self.dice.sample(sorted(self.now.rows), self.dice.randint(0, len(self.now.rows) // 2)))
        self.site.query(
            f"SET binlog_format = {self.dice.choice(['ROW', 'MIXED'])}",
            "BEGIN",
            f"INSERT INTO shop.sold (id) VALUES ({self.step})",
            f"INSERT INTO other.steps VALUES ({self.step})",
            *(f"DELETE FROM shop.sold WHERE id = {row}" for row in gone),
            "COMMIT",
            self.dice.choice(["DO 1", f"CREATE TABLE shop.t{self.step} AS SELECT id FROM shop.sold"]),
        )
        self.now = self.now._replace(rows=self.now.rows - gone | {self.step})

    def ddl(self) -> None:
        name = f"shop.d{self.step}"
        self.site.query(
            f"CREATE TABLE {name} (id INT PRIMARY KEY)",
            f"INSERT INTO {name} VALUES (1), (2)",
            f"ALTER TABLE {name} ADD note INT DEFAULT 7, ADD KEY (note)",
            self.dice.choice([f"RENAME TABLE {name} TO {name}r", f"TRUNCATE {name}", f"DROP TABLE {name}"]),
        )

    def half_fail(self) -> None:
        step = self.step
        self.site.fail(
            *self.dice.choice(
                [
                    (f"CREATE TABLE shop.h{step} (id INT)", f"DROP TABLE shop.h{step}, shop.nope"),
                    (f"CREATE USER u{step}", f"DROP USER u{step}, nobody"),
                    (f"CREATE USER u{step}", f"CREATE USER v{step}, u{step}"),
                    ("SET binlog_format = MIXED", f"INSERT INTO shop.old VALUES ({step}), ({step})"),
                ]
            )
        )

    def large_row(self) -> None:
        half = f"REPEAT('{self.step:02}', 5000000)"
        self.site.query("TRUNCATE shop.large", f"INSERT INTO shop.large VALUES ({half}, {half})")

    def temporary(self) -> None:
        """Read a temporary table that may be older than the last backup."""
        with contextlib.suppress(AttributeError, pymysql.OperationalError, pymysql.InterfaceError):
            self.session.query(f"INSERT INTO shop.old SELECT {self.step} + id FROM other.batch")
        self.session = self.site.connect()
        self.session.query("CREATE TEMPORARY TABLE other.batch AS SELECT 1000 AS id")

    def zone(self) -> None:
        """Only this server is in that zone: a restore runs in UTC."""
        self.site.zone = self.dice.choice(["CET-1", "IST-5:30"])
        self.site.restart()
        self.site.zone = ""
        self.site.query("INSERT INTO shop.dated VALUES (NOW(), '2026-01-31 14:05:00')")

    def clock(self) -> None:
        wrong = int(time.time()) + self.dice.choice([3600, 86400, -3600])
        self.site.query(f"SET timestamp = {wrong}", f"INSERT INTO other.steps VALUES ({self.step})")
        self.seen["jumps"] += 1

    def moment(self) -> None:
        # A commit of its own, so that the moment has a name too.
        self.site.query(f"INSERT INTO other.steps VALUES ({self.step})")
        self.note()
        self.moments[tick()] = self.now._replace(commit=self.site.last_commit())

    def backup(self) -> None:
        keep = self.dice.choice([1, 2, 7])
        self.note()
        self.backups[self.site.backup(keep=keep)] = time.time(), self.now
        self.kept_from = max(self.kept_from, list(self.backups.values())[-keep:][0][0])

    def kill(self) -> None:
        self.site.restart(self.dice.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGTERM]))

    def tear(self) -> None:
        self.site.crash_in_commit(self.step)
        # Nobody was told whether it is committed, so what the server shows counts.
        rows = frozenset(self.site.rows())
        assert rows - {self.step} == self.now.rows
        self.seen["torn"] += self.step not in rows
        self.now = self.now._replace(rows=rows)

    def rotate(self) -> None:
        self.site.query("FLUSH BINARY LOGS")

    def purge(self) -> None:
        self.rotate()
        self.catch_up()
        self.site.purge()

    def archiver(self) -> None:
        self.catch_up()
        self.archiving = not self.archiving
        self.site.stop_archiver()
        self.catch_up()

    def catch_up(self) -> None:
        if self.archiving:
            self.site.archive()
            self.unarchived -= self.on_volume()

    def on_volume(self) -> set[tuple[str, str]]:
        return {(self.site.timeline(), path.name) for path in self.site.datadir.glob("binlog.0*")}

    def damage(self) -> None:
        self.catch_up()
        pattern = self.dice.choice(
            ["log-*/binlog.*", "log-*/binlog.*", "2*/shop/sold.ibd", "2*/hadb-backup.json"]
        )
        paths = [path for path in sorted(self.site.share.glob(pattern)) if path.stat().st_size > 2]
        if not paths:
            return
        path, how = self.dice.choice(paths), self.dice.choice(["remove", "cut", "flip"])
        data = bytearray(path.read_bytes())
        at = int(self.dice.random() * (len(data) - 2))
        data[at] ^= 0x40
        print(" ", how, path, at)
        path.unlink() if how == "remove" else path.write_bytes(data[:at] if how == "cut" else data)
        top = path.relative_to(self.site.share).parts[0]
        self.damaged.add((top, path.name) if top.startswith("log-") else top)

    def restore_all(self) -> None:
        self.restore("now")

    def restore(self, target: str = "") -> None:
        self.catch_up()
        logs = self.on_volume()
        if reached := self.attempt(self.site.restore, target):
            done, wanted = reached
            self.expect(wanted)
            shutil.rmtree(self.site.outside(done["old"]))
            self.unarchived -= logs
            self.seen["restored"] += 1

    def restore_shop(self, target: str = "") -> None:
        self.catch_up()
        if reached := self.attempt(
            functools.partial(self.site.restore_databases, "shop"), target if self.is_today else "backup"
        ):
            self.expect_shop(reached[1])
            self.seen["restored one"] += 1

    def expect_shop(self, wanted: State) -> None:
        assert self.picture() == {"shop": wanted.shop, "other": self.now.other}
        assert not self.finding()
        self.now = self.now._replace(rows=wanted.rows)
        self.note_passed_binlogs()

    def note_passed_binlogs(self) -> None:
        """A load may have filled a binlog."""
        passed = sorted(one for one in self.on_volume() if one > self.now.way[-1][1:])
        self.now = self.now._replace(way=(*self.now.way, *((self.step, *one) for one in passed)))
        self.unarchived.update(passed)

    def finding(self) -> str:
        return " ".join(map(str, unfinished.findings(unfinished.read(self.site.datadir))))

    def interrupted(self, at: str, form: str, *order: str) -> tuple[dict, State] | None:
        """Kill a restore. Return its arguments and the state that it was asked for, unless it rightly refuses."""

        def killed(until: int | str, name: str) -> dict:
            how = {"until": written(until), "name": name, "replace": True}
            self.site.interrupt(at, *order, **how)
            return how

        self.write()
        self.note()
        self.catch_up()
        target = self.dice.choice(list(self.moments)) if form in ("time", "commit") else form
        return self.attempt(killed, target, by_commit=form == "commit")

    def interrupt_load(self) -> None:
        step, form = AFTER_A_LOAD[self.seed % len(AFTER_A_LOAD)]
        at = self.dice.choice(["CREATE DATABASE ..!", "LOCK TABLES .old", "LOCK TABLES .sold"])
        if not (reached := self.interrupted(at, form, "dbbackup.restore_database", "shop")):
            return
        intact = self.now
        assert "shop" in self.finding()
        # The other database goes on meanwhile.
        self.site.query(f"INSERT INTO other.steps VALUES ({-self.step})")
        self.now = self.now._replace(other=self.other())
        moment = tick()
        in_between = self.dice.choice([written(moment), self.site.last_commit()])
        self.note_passed_binlogs()
        meanwhile = self.dice.choice(
            ["catch_up", "catch_up", "kill", "back_up_half", "restore_half", "copy_half"]
        )
        print(" ", step, form, "after", meanwhile)
        getattr(self, meanwhile)()
        self.note_passed_binlogs()
        self.catch_up()
        getattr(self, step)(*reached)
        self.seen[f"{step} of a load, {form}"] += 1
        if self.dice.random() < 0.5:
            self.note()
            self.revisit(in_between, moment, intact)

    def back_up_half(self) -> None:
        self.site.backup(keep=1)

    def restore_half(self) -> None:
        logs = self.on_volume()
        if done := self.unless_harmed(lambda: self.site.restore("now")):
            assert done["half_restored"] == ["shop"] and "shop" in self.finding()
            shutil.rmtree(self.site.outside(done["old"]))
            self.unarchived -= logs

    def copy_half(self) -> None:
        if done := self.unless_harmed(lambda: self.site.call("dbbackup.copy", PLACE, until="now")):
            assert done["half_restored"] == ["shop"]
            self.site.call("dbbackup.copy", PLACE, remove=True)

    def unless_harmed(self, act):
        """Return the result of a restore, or nothing where it refuses for what this history has done to it."""
        try:
            return act()
        except Failed as refusal:
            print(" ", refusal)
            is_in_doubt = self.seen["jumps"] and "does not show where" in str(refusal)
            assert is_in_doubt or self.has_reason("", "now", self.now), refusal
            return None

    def repeat(self, how: dict, wanted: State) -> None:
        if self.unless_harmed(lambda: self.site.call("dbbackup.restore_database", PLACE, "shop", **how)):
            self.expect_shop(wanted)
        else:
            self.undo_load()

    def undo_load(self, *_) -> None:
        (dump,) = re.findall(r"`salt-run hadb.restore (\S+) undo=True`", self.finding())
        self.site.call("dbbackup.undo", PLACE, dump=dump)
        self.expect_shop(self.now)

    def clear_and_repeat(self, how: dict, wanted: State) -> None:
        (self.site.datadir / ".hadb-unfinished").unlink()
        if self.unless_harmed(lambda: self.restore_or_follow_the_refusal(**how)):
            self.expect_shop(wanted)
        else:
            self.repair_by_hand()

    def repair_by_hand(self, *_) -> None:
        dump = max(self.site.share.glob("shop-before-*Z.sql"))
        self.site.query("SET GLOBAL max_allowed_packet = 1 << 30")
        self.site.run(["sh", "-c", f"mysql --max-allowed-packet=1G <{PLACE}/{dump.name}"])
        (self.site.datadir / ".hadb-unfinished").unlink(missing_ok=True)
        self.expect_shop(self.now)
        self.backup()
        self.note()
        self.write()
        self.note()
        self.restore_shop("now")

    def restore_or_follow_the_refusal(self, **how) -> dict:
        try:
            return self.site.call("dbbackup.restore_database", PLACE, "shop", **how)
        except Failed as refusal:
            if not (
                offered := re.search(
                    r"hadb.restore database=shop until='?(.+?)'? replace=True`", str(refusal)
                )
            ):
                raise
            self.seen["sent before a load"] += 1
            return self.site.restore_databases("shop", offered[1])

    def revisit(self, until: str, moment: int, intact: State) -> None:
        """A point in the middle of a load gives what was there before it, also when that is long finished."""
        self.catch_up()
        try:
            self.restore_or_follow_the_refusal(until=until, replace=True)
        except Failed as refusal:
            print(" ", refusal)
            assert self.seen["jumps"] or self.has_reason("", moment, intact), refusal
        else:
            self.expect_shop(intact)

    def interrupt_exchange(self) -> None:
        step, form = AFTER_AN_EXCHANGE[(self.seed + 5) % len(AFTER_AN_EXCHANGE)]
        at = self.dice.choice(["stop", "start", "start"])
        if not (reached := self.interrupted(at, form, "dbbackup.restore")):
            return
        (how, wanted), old = reached, self.now
        print(" ", step, form, "at", at)
        if step == "start" or not self.unless_harmed(
            lambda: self.site.call("dbbackup.restore", PLACE, **how)
        ):
            step, wanted = "start", wanted if at == "start" else old
            if "mysqld" not in self.site.servers():
                self.site.start()
            # The old data is removed below, perhaps before the archiver has come to its last binlog.
            self.unarchived.add(old.way[-1][1:])
        self.expect(wanted)
        if step == "interrupt_undo":
            self.site.interrupt("start", "dbbackup.undo")
            if self.dice.random() < 0.5:
                self.site.start()
        if step in ("undo", "interrupt_undo"):
            self.site.call("dbbackup.undo", PLACE)
            self.expect(old)
        for path in self.site.datadir.parent.glob("mysql.before-*"):
            shutil.rmtree(path)
        self.seen[f"{step} of an exchange, {form}"] += 1

    def expect(self, wanted: State) -> None:
        assert self.site.rows() == sorted(wanted.rows)
        assert self.picture() == {"shop": wanted.shop, "other": wanted.other}
        self.now = wanted

    def attempt(self, restore, target: int | str, by_commit: bool | None = None) -> tuple[dict, State] | None:
        """Return the answer of a restore and the state that it was asked for, or nothing where it rightly refuses."""
        target = target or self.dice.choice(
            ["now", "now", "backup", *[self.dice.choice(list(self.moments))] * 4]
        )
        name = self.dice.choice(list(self.backups)) if target == "backup" else ""
        wanted = self.backups[name][1] if name else self.moments.get(target, self.now)
        by_commit = self.dice.random() < 0.3 and self.is_today if by_commit is None else by_commit
        until = wanted.commit if target in self.moments and by_commit else target
        before = self.identity()
        print(" ", target, until, name)
        try:
            return restore("" if name else until, name=name), wanted
        except Failed as refusal:
            print(" ", refusal)
            is_in_doubt = (
                self.seen["jumps"] and until in self.moments and "does not show where" in str(refusal)
            )
            assert is_in_doubt or self.has_reason(name, target, wanted), refusal
            assert self.identity() == before, "it refused, and changed something"
            assert not self.site.datadir.with_suffix(".hadb-partial").exists()
            self.seen["refused"] += 1
            if offered := re.search(r"until='([^']+)'", str(refusal)):
                self.accept(int(datetime.datetime.fromisoformat(offered[1]).timestamp()))
        return None

    def accept(self, moment: int) -> None:
        """The last moment that a refusal names can be reached, unless the backup is damaged too, or dates are wrong."""
        try:
            self.site.restore(moment, test=True)
        except Failed as refusal:
            assert self.seen["jumps"] or any(isinstance(one, str) for one in self.damaged), refusal

    def identity(self) -> tuple:
        return self.site.rows(), self.site.log(), sorted((self.site.work / "dbmnt").glob("mysql.before-*"))

    def has_reason(self, name: str, target: int | str, wanted: State) -> bool:
        if name:
            return name in self.damaged or self.backups[name][0] < self.kept_from
        if target != "now" and target < self.kept_from:
            return True
        lost = (self.damaged | self.unarchived) - self.on_volume()
        # What retention may have left: the newest backup on the way, and all in the kept range.
        bases = [
            (name, made, state)
            for name, (made, state) in self.backups.items()
            if state.way[-1] in wanted.way and (target == "now" or made <= target)
        ]
        return not any(
            name not in self.damaged and not lost & {one[1:] for one in wanted.way[len(state.way) - 1 :]}
            for name, made, state in bases
            if made >= self.kept_from or name == bases[-1][0]
        )


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def test_a_restore_gives_the_right_rows_or_refuses(seed, tmp_path, templates, record_property):
    site = Site(os.environ.get("HADB_SUITE", ("trixie", "bookworm")[seed % 2]), tmp_path)
    try:
        if release := os.environ.get("HADB_RELEASE"):
            site.use_release(release)
        model = Model(site.build(templates(site.suite)), seed)
        model.play()
    finally:
        site.close()
    for name, count in model.seen.items():
        record_property(name, count)
    shutil.rmtree(tmp_path)
