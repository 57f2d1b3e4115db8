"""A working copy of a backup, checked and brought forward by binlogs, while the live database is left alone."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO

from hadb_core import files, untrusted
from hadb_core.backup import binlog, manifest, progress, share, trial
from hadb_core.backup.continuity import Segment
from hadb_core.backup.timelines import Backup
from hadb_core.database import db_binlog, db_config, db_facts, db_pending, db_server
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.process import RunAll, feeding

GROW = (
    "remove old data (*.before-*), `salt-run state.orchestrate hadb.orch.grow`, or restore single databases"
)
_CHUNK = 8 << 20


def refuse_unfit(backup: Backup, installed: str) -> None:
    """Raise Refused where the server that says ``installed`` of its version cannot open a backup."""
    made = backup.about["server"]
    if db_facts.flavour(made) != db_facts.flavour(installed) or db_facts.series(made) > db_facts.series(
        installed
    ):
        raise Refused(
            f"backup {backup.name} is of server {made}, and this node has {installed}",
            "install that series on both nodes, or name an older backup",
        )


def redo_size(config: str, datadir: Path) -> int:
    """Return the bytes of the server's redo log. Raises Refused where the data directory is not all of it."""
    said: Mapping[str, str] = db_config.of_server(files.text(config))
    for name in trial.PLACES:
        if (datadir / said.get(name, "")).resolve() != datadir.resolve():
            raise Refused(
                f"{name} is {said[name]}, and a restore replaces only {datadir}",
                f"take hadb:database:settings:{name} out for the restore, or restore single databases",
            )
    return int(
        db_pending.plain(said.get("innodb_redo_log_capacity") or said.get("innodb_log_file_size", "100M"))
    )


@contextlib.contextmanager
def opened(
    run_all: RunAll, backup: Path, copy: Path, config: str, tell: progress.Tell, *, full_size: bool = False
) -> Iterator[None]:
    """Copy a backup into an empty directory, check the copy, and run the trial server from it.

    Raises ``manifest.Damaged`` where the backup is.
    """
    meter = progress.Meter(tell, "Copying", sum(files.sizes(backup)))
    for source in sorted(backup.rglob("*")):
        if source.is_dir():
            (copy / source.relative_to(backup)).mkdir(mode=0o700)
        else:
            _copy(source, copy / source.relative_to(backup), meter)
    tell("Verifying the copy and starting a server from it")
    has_checksums = manifest.verify(copy)
    (copy / manifest.NAME).unlink()
    with trial.serving(run_all, copy, config, full_size=full_size):
        if not has_checksums:
            trial.check(run_all)
        yield


def replay(segments: Sequence[Segment], copy: Path, tell: progress.Tell) -> None:
    """Let the trial server do what binlogs say, in one session; give up before its filesystem is full."""
    if not segments:
        return
    meter = progress.Meter(tell, "Replaying binlogs", sum(one.end - one.start for one in segments))
    # That they follow each other is proven already, and the tool takes a GTID that a crash freed for disorder.
    options = ["--no-defaults", "--verify-binlog-checksum", "--loose-skip-gtid-strict-mode", "-"]
    with _session(trial.SOCKET) as session:
        for path, start, end in segments:
            with (
                untrusted.opened(path) as log,
                feeding([db_client.which(db_binlog.PROGRAMS), *options], session) as tool,
            ):
                tool.write(binlog.head_of(log))
                for offset in range(log.seek(max(start, log.tell())), end, _CHUNK):
                    if files.room(copy) < share.RESERVE:
                        break
                    meter.add(tool.write(log.read(min(_CHUNK, end - offset))))
                done = log.tell() == end
            share.refuse_full(copy.parent, 0, GROW)
            if not done:
                raise HadbError(f"{path} has changed while it was replayed")


@contextlib.contextmanager
def _session(socket: str) -> Iterator[IO[bytes]]:
    # A server may have written larger rows than a client sends as long as nothing is said.
    client = [*db_server.local_client(db_client.program(), socket), "--max-allowed-packet=1G"]
    try:
        with feeding(client) as session:
            yield session
    except CommandFailed as error:
        if list(error.argv) != client:
            raise
        raise HadbError(db_server.said(error.err)) from None


def _copy(source: Path, target: Path, meter: progress.Meter) -> None:
    with source.open("rb") as reader, target.open("wb") as writer:
        os.fchmod(writer.fileno(), 0o660)
        while count := os.sendfile(writer.fileno(), reader.fileno(), None, _CHUNK):
            meter.add(count)
