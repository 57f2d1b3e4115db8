"""A copy of the running instance, by its own server's means: mariadb-backup, or MySQL's plugin ``clone``.

mariadb-backup holds the server's locks and the volume's files, so it never touches the share: it streams to a
second process that does. Where the share hangs it can always be killed, and its locks go with it.
"""

from __future__ import annotations

import contextlib
import fcntl
import io
import os
import select
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any

from hadb_core import files
from hadb_core.backup import progress, room, trial
from hadb_core.database import db_backup_guard, db_server, db_sql
from hadb_core.database.db_backup_guard import STALLED
from hadb_core.database.db_processes import BACKUP_LOCK, TABLE_LOCK, Process
from hadb_core.effects import db_client
from hadb_core.errors import HadbError, NotReady, Unreadable
from hadb_core.process import RunAll, directly, run

_SLOWEST = 10 << 20  # bytes a second while clients are busy
_PATIENCE = 1800  # s; a larger database is copied faster than that
_LOOK = 0.5  # s
_PIPE = 1 << 20
_SUCCESS = "completed OK!"  # what the tool says at its end, beside exit code 0
# Where it says up to where a copy has everything; the first name is that of MariaDB 10.
_POSITION = ("xtrabackup_binlog_info", "mariadb_backup_binlog_info")
# A line for each waiting statement, then one line of numbers. As bytes, because a statement may hold binary data.
_SAMPLE = (
    "SELECT DISTINCT STATE, LEFT(COALESCE(INFO_BINARY, ''), 500) FROM information_schema.PROCESSLIST"
    f" WHERE STATE IN ('{BACKUP_LOCK}', '{TABLE_LOCK}');\n"
    "SELECT MAX(IF(VARIABLE_NAME = 'QUESTIONS', VARIABLE_VALUE, NULL)),"
    " MAX(IF(VARIABLE_NAME = 'INNODB_LSN_CURRENT', VARIABLE_VALUE, NULL)),"
    " @@GLOBAL.innodb_log_file_size, @@GLOBAL.lock_wait_timeout FROM information_schema.GLOBAL_STATUS;\n"
).encode()
_CLONE = (
    "SELECT JSON_OBJECT('plugins', COUNT(*)) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone';\n"
)
_CLONING = (
    "SELECT JSON_OBJECT('id', ID) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'CLONE LOCAL %';\n"
)
_INSTALL = "INSTALL PLUGIN clone SONAME 'mysql_clone.so';\n"
# Known once a server has started from the copy.
_CLONED = (
    "SELECT JSON_OBJECT('file', BINLOG_FILE, 'position', BINLOG_POSITION)"
    " FROM performance_schema.clone_status;\n"
)


def stream(config: str, socket: str, target: room.Disk, size: int, tell: progress.Tell) -> None:
    """Copy a MariaDB instance of about ``size`` bytes into a new directory, slowly while clients are busy."""
    try:
        _stream(
            config, socket, target, max(_SLOWEST, size / _PATIENCE), progress.Meter(tell, "Copying", size)
        )
    except HadbError as error:
        if "Was only able to copy log" not in str(error):
            raise
        tell("The server has overwritten its redo log meanwhile: copying again, at full speed")
        shutil.rmtree(target.path)
        _stream(config, socket, target, float("inf"), progress.Meter(tell, "Copying", size))


def clone(run_all: RunAll, socket: str, disk: room.Disk) -> None:
    """Let MySQL write its copy. It insists on making the directory, so it gets one of its own to make it in."""
    target, there = disk.path, Path(db_client.datadir(run_all, socket)).stat()
    # The server has to pass; each backup in there stays closed to it.
    target.parent.chmod(target.parent.stat().st_mode | 0o001)
    if not db_client.query(run_all, _CLONE, socket)[0]["plugins"]:
        db_client.execute(run_all, _INSTALL, socket)
    with files.scratch(f"{target}.server") as nest:
        os.chown(nest, there.st_uid, there.st_gid)
        copy = nest / "copy"
        with room.watched([disk], lambda: _stop_clone(socket)):
            db_client.execute(
                run_all, f"CLONE LOCAL DATA DIRECTORY = {db_sql.text(str(copy))};\n", socket, timeout=None
            )
        # Taken back first, so that the server's account cannot put a link in the copy's place any more.
        os.chown(nest, 0, 0)
        nest.chmod(0o700)
        if copy.is_symlink():
            raise HadbError(f"the server has left a link in the place of its copy, {copy}")
        run(run_all, ["chown", "--recursive", "root:root", str(copy)], timeout=None)
        copy.chmod(0o700)
        copy.rename(target)


def _stop_clone(socket: str) -> None:
    for session in db_client.query(directly, _CLONING, socket):
        db_client.execute(directly, f"KILL QUERY {session['id']};\n", socket)


def prepare(target: room.Disk) -> None:
    """Make MariaDB's copy consistent."""
    said = run(room.guarded(target), [_tool(), "--prepare", f"--target-dir={target.path}"]).err
    if _SUCCESS not in said:
        raise Unreadable(_tool(), f"it did not say {_SUCCESS!r}", said.strip()[-200:])


def position(run_all: RunAll, flavour: str, copy: Path) -> dict[str, Any]:
    """Return from where on the binlog has what a copy lacks, while the trial server runs from that.

    Nothing where the server wrote no binlog.
    """
    if flavour == "mysql":
        (found,) = db_client.query(run_all, _CLONED, trial.SOCKET)
        return found if found["file"] else {}
    words = binlog_info(copy).split()
    return {"file": words[0], "position": int(words[1])} if len(words) > 1 else {}


def binlog_info(copy: Path) -> str:
    """Return the binlog's name, offset and GTIDs at which mariadb-backup has made a copy."""
    return next(filter(None, (files.read(copy / name) for name in _POSITION)), "")


class _Guard(threading.Thread):
    """Watches the server's sessions, and kills the tool when they wait for it too long; ``why`` then says so."""

    def __init__(self, client: subprocess.Popen[bytes], tool: subprocess.Popen[bytes], pace: float) -> None:
        super().__init__(daemon=True)
        self.go_slow = False
        self.why = ""
        self.copied = 0
        self._client = client
        self._tool = tool
        self._rules = db_backup_guard.Guard(pace)

    def run(self) -> None:
        assert isinstance(self._client.stdout, io.RawIOBase)
        answers = io.BufferedReader(self._client.stdout)
        while not self.why and self._tool.poll() is None:
            try:
                self.go_slow, why = self._rules.look(self._sample(answers))
            except (OSError, ValueError):
                why = "the server has ended, or does not answer"
            # The pump may have given its own reason meanwhile.
            self.why = self.why or why
            if not self.why:
                time.sleep(_LOOK)
        self._tool.kill()

    def _sample(self, answers: IO[bytes]) -> db_backup_guard.Sample:
        assert self._client.stdin
        self._client.stdin.write(_SAMPLE)
        waiting = []
        while (line := answers.readline().decode(errors="replace")).startswith((BACKUP_LOCK, TABLE_LOCK)):
            state, _, statement = line.partition("\t")
            waiting.append(Process(state, statement))
        questions, logged, redo_size, lock_wait_timeout = map(int, line.split())
        return db_backup_guard.Sample(
            time.monotonic(), questions, logged, redo_size, lock_wait_timeout, self.copied, waiting
        )


def _stream(config: str, socket: str, target: room.Disk, pace: float, meter: progress.Meter) -> None:
    options = [
        f"--defaults-file={config}",
        "--backup",
        "--user=root",
        f"--socket={socket}",
        "--stream=xbstream",
    ]
    watcher = [*db_server.local_client(db_client.program(), socket, raw=False), "--unbuffered"]
    target.path.mkdir(mode=0o700)
    with (
        tempfile.TemporaryFile() as said,
        tempfile.TemporaryFile() as complaint,
        files.scratch(trial.DIRECTORY) as scratch,
        _process([db_client.which(("mbstream",)), "-x", "-C", str(target.path)], complaint) as writer,
        _process(watcher, said) as client,
        _process([_tool(), *options, f"--target-dir={scratch}"], said) as tool,
        room.watched([target], tool.kill),
    ):
        assert tool.stdout and writer.stdin
        guard = _Guard(client, tool, pace)
        guard.start()
        with contextlib.suppress(BrokenPipeError):
            _pump(tool.stdout.fileno(), writer.stdin.fileno(), guard, pace, meter)
            if tool.wait() or _SUCCESS not in _end(said):
                raise HadbError(f"mariadb-backup was given up: {guard.why}" if guard.why else _end(said))
        writer.stdin.close()
        if writer.wait():
            raise HadbError(f"cannot write to {target.path.parent}: {_end(complaint)}")


def _pump(source: int, sink: int, guard: _Guard, pace: float, meter: progress.Meter) -> None:
    for pipe in (source, sink):
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, _PIPE)
    taken = time.monotonic()
    while not guard.why:
        if select.select([], [sink], [], _LOOK)[1]:
            if not (count := os.splice(source, sink, _PIPE)):
                return
            meter.add(count)
            guard.copied += count
            if guard.go_slow:
                time.sleep(count / pace)
            taken = time.monotonic()
        elif time.monotonic() - taken > STALLED:
            guard.why = f"the share has accepted no data for {STALLED} s"
    raise HadbError(f"mariadb-backup was given up: {guard.why}")


@contextlib.contextmanager
def _process(argv: list[str], errors: IO[bytes]) -> Iterator[subprocess.Popen[bytes]]:
    """Run a program that ends with this block, and with this process. One that a share holds is not awaited."""
    bound = ["setpriv", "--pdeathsig", "KILL", *argv]
    process = subprocess.Popen(bound, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
    try:
        yield process
    finally:
        process.kill()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(1)


def _end(said: IO[bytes]) -> str:
    size = os.fstat(said.fileno()).st_size
    return os.pread(said.fileno(), 2000, max(0, size - 2000)).decode(errors="replace").strip()


def _tool() -> str:
    program = db_client.which(("mariadb-backup", "mariabackup"))
    if not program:
        raise NotReady("mariadb-backup is not installed on this node", "`state.apply hadb.package`")
    return program
