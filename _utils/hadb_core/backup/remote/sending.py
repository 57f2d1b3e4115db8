"""Making snapshots: one for each backup that the repository lacks, and quick ones while a long step runs.

A quick snapshot has the backups that the repository has already, so only new binlogs travel. Each snapshot can be
restored by itself, so a fetch of any release just takes the newest.
"""

from __future__ import annotations

import contextlib
import json
import shutil
import socket as network
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence

from hadb_core import files
from hadb_core.backup.remote import contents, restic
from hadb_core.backup.remote.restic import Repository, Snapshot
from hadb_core.backup.routes import recovery
from hadb_core.backup.store import share
from hadb_core.errors import HadbError, reason

_INCOMPLETE = 3  # restic's exit code: a snapshot was saved, without some files
_ATTEMPTS = 3  # retention removes backups first and binlogs later, and each can spoil one
_LONG = 60  # s; a step that ends sooner is not worth a snapshot of its own


class _Incomplete(HadbError):
    """A snapshot may lack files."""


class Sender:
    """The snapshots of one run.

    snapshots
        Those that the repository has of the cluster.
    report
        Is called with the start of the newest intact snapshot, or with 0 and why a quick one has failed.
    """

    def __init__(
        self,
        repository: Repository,
        able: recovery.Recovery,
        snapshots: Sequence[Snapshot],
        report: Callable[[float, str], None],
    ) -> None:
        self._repository, self._able, self._report = repository, able, report
        self._every = able.site.offsite_every or _LONG
        self._patience = min(self._every, _LONG)
        self._spoiled: list[str] = []
        self._copied = 0.0
        # restic would take the newest for the parent. That may be a quick one, and a whole backup would be read again.
        self._parent = max(
            snapshots,
            key=lambda one: (len(one.backups & able.catalog.backups.keys()), one.time),
            default=Snapshot("", 0, ""),
        )

    def send(self) -> str:
        """Bring the repository up to date, and return the id of its newest snapshot."""
        try:
            while not self._retrying(self._send_next):
                pass
        finally:
            self._forget_spoiled()
        return self._parent.id

    @contextlib.contextmanager
    def sending_binlogs(self) -> Iterator[threading.Event]:
        """Make quick snapshots while a block runs. The event is set once the block has turned out to be long."""
        ended, is_long = threading.Event(), threading.Event()

        def repeat() -> None:
            pause = self._patience
            while not ended.wait(pause):
                is_long.set()
                self._send_binlogs()
                pause = self._every

        thread = threading.Thread(target=repeat, daemon=True)
        thread.start()
        try:
            yield is_long
        finally:
            ended.set()
            thread.join()

    @contextlib.contextmanager
    def sending_binlogs_afterwards(self) -> Iterator[None]:
        """Make a quick snapshot after a block that locks the repository, if that was long."""
        began = time.monotonic()
        yield
        if time.monotonic() - began >= self._patience:
            self._send_binlogs()

    def _send_next(self) -> bool:
        """Make a snapshot with at most one backup that the repository lacks; return whether that was the last."""
        able, held = self._reread(), self._parent.backups
        lacking = [name for name in contents.backups(able) if name not in held]
        if not lacking:
            self._accept(*self._save(able, held))
            return True
        with self.sending_binlogs() as is_long:
            saved = self._save(able, {*held, lacking[0]})
        self._accept(*saved)
        # A snapshot is dated by its start, so the quick ones are newer than the upload until another one follows.
        return len(lacking) == 1 and not is_long.is_set()

    def _send_binlogs(self) -> None:
        def attempt() -> bool:
            # The copies of records that an upload has made must stay until it has read them.
            self._accept(*self._save(self._reread(), self._parent.backups, suffix="-quick"))
            return True

        try:
            self._retrying(attempt)
        except contents.Unrestorable:
            # Binlogs without a backup that leads to them would hide the last snapshot that can be restored.
            pass
        except (HadbError, OSError) as error:
            self._report(0, reason(error))

    def _retrying(self, attempt: Callable[[], bool]) -> bool:
        for _ in range(_ATTEMPTS - 1):
            # restic also calls a snapshot incomplete when it has stored files again after a repair (archiver.go).
            with contextlib.suppress(_Incomplete, restic.Vanished, FileNotFoundError):
                return attempt()
        return attempt()

    def _reread(self) -> recovery.Recovery:
        able = self._able
        return recovery.Recovery(share.catalog(able.catalog.directory), able.site, able.volume, able.instance)

    def _save(
        self, able: recovery.Recovery, backups: Collection[str], suffix: str = ""
    ) -> tuple[Snapshot, str]:
        """Run ``restic backup``. Return the snapshot, and why it may lack files."""
        began, parent = time.time(), self._parent
        directory, filesystem = able.catalog.directory, able.volume.filesystem
        taken = contents.of(able, backups, parent.entries)
        scratch = f"{contents.RECORDS}{filesystem[:8]}-{network.gethostname()}{suffix}"
        entries = taken.backups | taken.logs | {scratch}
        with files.scratch(directory / scratch) as copies:
            for name in taken.records:
                shutil.copy(share.record_of(directory, name), copies)
            done = self._repository.run(
                "backup",
                "--quiet",
                "--json",
                *self._repository.of_volume(filesystem),
                *([f"--parent={parent.id}"] if parent.id else []),
                *restic.only(directory, entries),
                ".",
                within=directory,
                answers=(0, _INCOMPLETE),
                reading=taken.watched,
            )
        saved = Snapshot(json.loads(done.out.splitlines()[-1])["snapshot_id"][:8], began, filesystem, entries)
        if done.code:
            return saved, restic.error_text(done.err) or "restic could not read them"
        # restic does not miss what has gone before it lists a directory.
        paths = (*(directory / name for name in taken.backups), *taken.needed)
        return saved, next((f"{path} was removed meanwhile" for path in paths if not path.exists()), "")

    def _accept(self, saved: Snapshot, fault: str) -> None:
        # Also a spoiled one: the next attempt then reads only what that lacks.
        self._parent = saved
        if fault:
            self._spoiled.append(saved.id)
            raise _Incomplete(f"the snapshot lacks files: {fault}")
        self._copied = max(self._copied, saved.time)
        self._report(self._copied, "")

    def _forget_spoiled(self) -> None:
        if self._spoiled and not self._repository.remote.append_only:
            # Another cluster may hold a lock. They then expire as any snapshot does.
            with contextlib.suppress(HadbError):
                self._repository.run("forget", *self._spoiled)
