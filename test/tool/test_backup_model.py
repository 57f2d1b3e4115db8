"""Random histories on a real server: a restore gives the model's rows, or is rightly refused and changes nothing.

HADB_SEEDS=0-99 plays more of them, HADB_SUITE=sid on another server, HADB_RELEASE=1c51678 on a release's code.
"""

from __future__ import annotations

import datetime
import os
import random
import re
import shutil
import signal
import time
from collections import Counter
from typing import NamedTuple

import pytest
from backup_site import Site, tick
from database_chroot import Failed

FIRST, LAST = map(int, os.environ.get("HADB_SEEDS", "0-2").split("-"))
STEPS = 22


class State(NamedTuple):
    """The database at a moment. ``way`` is all that led there: (step, timeline, binlog)."""

    rows: frozenset[int]
    way: tuple[tuple[int, str, str], ...]


class Model:
    """Knows what clients saw at each moment, and which files it has harmed itself; it reads no binlog."""

    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.dice = site, random.Random(seed)
        self.now, self.step = State(frozenset(), ()), 0
        self.moments: dict[int, State] = {}
        self.backups: dict[str, tuple[float, State]] = {}
        self.damaged: set = set()
        self.unarchived: set[tuple[str, str]] = set()
        self.kept_from, self.archiving, self.seen = 0.0, True, Counter()

    def play(self) -> None:
        weights = {"write": 8, "moment": 4, "backup": 2, "kill": 1, "tear": 1, "rotate": 2, "purge": 2}
        weights |= {"archiver": 2, "damage": 1.5, "restore": 4}
        drawn = self.dice.choices(list(weights), list(weights.values()), k=STEPS)
        for name in ("write", "backup", "moment", *drawn, "write", "restore"):
            print(name, sorted(self.now.rows))
            getattr(self, name)()
            self.note()

    def note(self) -> None:
        self.step += 1
        where = self.site.timeline(), self.site.log()
        self.now = self.now._replace(way=(*self.now.way, (self.step, *where)))
        self.unarchived.add(where)

    def write(self) -> None:
        gone = set(self.dice.sample(sorted(self.now.rows), self.dice.randint(0, len(self.now.rows) // 2)))
        self.site.query(
            f"SET binlog_format = {self.dice.choice(['ROW', 'MIXED'])}",
            "BEGIN",
            f"INSERT INTO shop.sold (id) VALUES ({self.step})",
            *(f"DELETE FROM shop.sold WHERE id = {row}" for row in gone),
            "COMMIT",
            self.dice.choice(["DO 1", f"CREATE TABLE shop.t{self.step} AS SELECT id FROM shop.sold"]),
        )
        self.now = self.now._replace(rows=self.now.rows - gone | {self.step})

    def moment(self) -> None:
        self.moments[tick()] = self.now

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

    def restore(self) -> None:
        self.catch_up()
        target = self.dice.choice(["now", "now", "backup", *[self.dice.choice(list(self.moments))] * 4])
        name = self.dice.choice(list(self.backups)) if target == "backup" else ""
        wanted = self.backups[name][1] if name else self.moments.get(target, self.now)
        before, logs = self.identity(), self.on_volume()
        print(" ", target, name)
        try:
            done = self.site.restore("" if name else target, name=name)
        except Failed as refusal:
            print(" ", refusal)
            assert self.has_reason(name, target, wanted), refusal
            assert self.identity() == before, "it refused, and changed something"
            self.seen["refused"] += 1
            if offered := re.search(r"until='([^']+)'", str(refusal)):
                self.accept(int(datetime.datetime.fromisoformat(offered[1]).timestamp()))
            return
        assert self.site.rows() == sorted(wanted.rows)
        shutil.rmtree(self.site.outside(done["old"]))
        self.now, self.unarchived = wanted, self.unarchived - logs
        self.seen["restored"] += 1

    def accept(self, moment: int) -> None:
        """The last moment that a refusal names can be reached, unless the backup is damaged too."""
        try:
            self.site.restore(moment, test=True)
        except Failed as refusal:
            assert any(isinstance(one, str) for one in self.damaged), refusal

    def identity(self) -> tuple:
        return self.site.rows(), self.site.log(), sorted((self.site.work / "dbmnt").iterdir())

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
