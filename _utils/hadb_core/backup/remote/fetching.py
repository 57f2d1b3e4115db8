"""Bringing a snapshot back into the backup directory: the newest backup and its binlogs first."""

from __future__ import annotations

import json
import socket as network
from collections.abc import Sequence
from pathlib import Path

from hadb_core import files
from hadb_core.backup.remote import contents
from hadb_core.backup.remote.restic import Repository, Snapshot
from hadb_core.backup.store import binlog, manifest, progress, room, share, timelines
from hadb_core.errors import HadbError, Refused, reason
from hadb_core.findings import first_few
from hadb_core.process import directly, run

# Not that of backups and restores: a restore can begin while older backups are still on their way.
LOCK = "/run/hadb-fetch.lock"
_BATCH = 200  # binlogs that one run of restic brings


class Fetch:
    """What a snapshot has and a backup directory lacks. Only what has wholly arrived gets its name there."""

    def __init__(self, repository: Repository, snapshot: Snapshot, directory: Path) -> None:
        self._repository, self._snapshot, self._directory = repository, snapshot, directory
        self._disk = room.Disk(directory)
        self._draft = directory / f"{share.PARTIAL}fetch-{repository.cluster}-{network.gethostname()}"
        try:
            listed = map(
                json.loads, repository.run("ls", "--no-lock", "--json", snapshot.id).out.splitlines()
            )
        except HadbError as error:
            raise Refused(
                str(error),
                "fix that, or name an earlier snapshot; `salt-run hadb.offsite test=True` lists them",
            ) from None
        self._sizes = {
            Path(one["path"]).relative_to("/"): one.get("size", 0)
            for one in listed
            if one.get("type") == "file"
        }
        self._backups = sorted(
            {path.parts[0] for path in self._sizes if timelines.STAMP.fullmatch(path.parts[0])}, reverse=True
        )
        # Since 0.17 restic removes the attributes that a snapshot lacks, and NFSv4 refuses that for its ACL.
        can_exclude = "--exclude-xattr" in repository.run("restore", "--help").out
        self._options = ["--exclude-xattr=*"] if can_exclude else []

    def size(self) -> int:
        """Return the bytes that are lacking."""
        backups = [Path(name) for name in self._backups if not (self._directory / name).exists()]
        return self._size_of([*backups, *self._lacking_logs()])

    def shortage(self) -> list[str]:
        """Return a warning where not all fits."""
        try:
            self._disk.require(self.size() - room.length(self._draft))
        except room.Full as full:
            return [f"not every backup fits: {full}"]
        return []

    def carry_out(self, tell: progress.Tell) -> list[str]:
        """Return the backups that were fetched. Raises Refused with what is there where anything is left out."""
        self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        tell(f"Fetching {self.size() >> 20} MiB of snapshot {self._snapshot.id} to {self._directory}")
        # First, because they tell a restore which binlogs have not arrived.
        self._bring_records()
        fetched, faults = [], []
        for name in self._backups:
            try:
                if not (self._directory / name).exists():
                    self._bring_backup(name)
                    fetched.append(name)
                self._bring_logs(self._logs_after(name))
                tell(f"Backup {name} and its binlogs can be restored")
            except (HadbError, OSError) as error:
                what = "the binlogs after" if (self._directory / name).exists() else "backup"
                faults.append(f"{what} {name}: {reason(error)}")
                # Beside a damaged backup an older one may be whole.
                if isinstance(error, room.Full | OSError):
                    break
        if faults:
            there = [name for name in self._backups if (self._directory / name).exists()]
            raise Refused(
                f"not fetched: {first_few(faults)}. Backups that have arrived: {', '.join(there) or 'none'}",
                "fix that and fetch again; `salt-run hadb.backup test=True` lists what can be restored",
            )
        return sorted(fetched)

    def newest_backup(self, tell: progress.Tell) -> None:
        """Bring only that, without binlogs."""
        for name in self._backups[:1]:
            if not (self._directory / name).exists():
                self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
                tell(f"Fetching backup {name} of snapshot {self._snapshot.id} to {self._directory}")
                self._bring_backup(name)

    def _bring_records(self) -> None:
        records = [path for path in self._sizes if path.match(f"{contents.RECORDS}*/timeline-*.json")]
        with files.scratch(self._draft):
            self._restore(records)
            for path in records:
                timeline = path.stem.removeprefix("timeline-")
                known = share.recorded(self._directory, timeline).through
                if share.recorded(self._draft / path.parent, timeline).through >= known:
                    (self._draft / path).rename(self._directory / path.name)

    def _bring_backup(self, name: str) -> None:
        with files.scratch(self._draft):
            self._restore([Path(name)])
            manifest.verify(self._draft / name)
            (self._draft / name).rename(self._directory / name)

    def _bring_logs(self, logs: Sequence[Path]) -> None:
        """Bring binlogs in their order. Halving a batch that fails keeps all before the one that cannot be had."""
        if len(logs) <= _BATCH:
            try:
                return self._bring_batch(logs)
            except HadbError:
                if len(logs) <= 1:
                    raise
        self._bring_logs(logs[: len(logs) // 2])
        return self._bring_logs(logs[len(logs) // 2 :])

    def _bring_batch(self, logs: Sequence[Path]) -> None:
        with files.scratch(self._draft):
            self._restore(logs, "--verify")
            for path in filter(self._is_lacking, logs):
                (self._directory / path.parent).mkdir(mode=0o700, exist_ok=True)
                (self._draft / path).rename(self._directory / path)

    def _restore(self, paths: Sequence[Path], *options: str) -> None:
        # Without any, restic would take all.
        if not paths:
            return
        self._disk.require(self._size_of(paths))
        words = [
            f"--target={self._draft}",
            *self._options,
            *options,
            *(f"--include=/{path}" for path in paths),
        ]
        self._repository.run("restore", "--no-lock", self._snapshot.id, *words, filling=[self._disk])
        run(directly, ["sync", "--file-system", str(self._draft)], timeout=None)

    def _logs_after(self, name: str) -> list[Path]:
        """Return the lacking binlogs that follow a backup; with the oldest one or an unreadable one, all."""
        if name == self._backups[-1]:
            return self._lacking_logs()
        try:
            backup = manifest.read(self._directory / name)
        except (OSError, ValueError, KeyError):
            return self._lacking_logs()
        start = (timelines.by_name(backup.timeline).began, backup.position.number if backup.position else 0)
        return [path for path in self._lacking_logs() if _order(path) >= start]

    def _lacking_logs(self) -> list[Path]:
        logs = (path for path in self._sizes if timelines.NAME.fullmatch(str(path.parent)))
        return sorted(filter(self._is_lacking, logs), key=_order)

    def _is_lacking(self, log: Path) -> bool:
        # Each byte of a binlog has its fixed place, so of two copies the longer has all.
        there = self._directory / log
        return not there.exists() or there.stat().st_size < self._sizes[log]

    def _size_of(self, paths: Sequence[Path]) -> int:
        wanted = set(paths)
        return sum(size for path, size in self._sizes.items() if wanted & {path, *path.parents})


def _order(log: Path) -> tuple[float, int]:
    return timelines.by_name(log.parent.name).began, binlog.number(log.name)
