"""A copy of the running instance, by its own server's means: mariadb-backup, or MySQL's plugin ``clone``.

mariadb-backup holds the server's locks and the volume's files, so it never touches the share: it streams to a
second process that does. Where the share hangs it can always be killed, and its locks go with it.
"""

from __future__ import annotations

import contextlib
import fcntl
import io
import os
import re
import select
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import IO, Any

from hadb_core import files, untrusted
from hadb_core.backup.servers import trial
from hadb_core.backup.store import progress, room
from hadb_core.database import db_backup_guard, db_server, db_sql
from hadb_core.database.db_backup_guard import STALLED
from hadb_core.database.db_processes import BACKUP_LOCK, TABLE_LOCK, Process
from hadb_core.effects import db_client
from hadb_core.errors import HadbError, NotReady, Refused, Unreadable
from hadb_core.findings import first_few
from hadb_core.process import RunAll, directly, run, start

_SLOWEST = 10 << 20  # bytes a second while clients are busy
_PATIENCE = 1800  # s; a larger database is copied faster than that
_LOOK = 0.5  # s
_PIPE = 1 << 20
_SUCCESS = "completed OK!"  # what the tool says at its end, beside exit code 0
UNKNOWN_GTIDS = "unknown"
"""In :func:`binlog_info` in place of the GTIDs. Where that has none, the server had none."""
# Where it says up to where a copy has everything; the first name is that of MariaDB 10.
_POSITION = ("xtrabackup_binlog_info", "mariadb_backup_binlog_info")
# Where it lists the damaged pages that it has copied: a line with a file's name and id, and one with the pages.
_BAD_PAGES = "innodb_corrupted_pages"
_BAD_FILE = re.compile(r"Failed to validate first page of the file (.+/.+), error")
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
_OUTSIDE = (
    "SELECT JSON_OBJECT('file', FILE_NAME) FROM information_schema.FILES"
    " WHERE FILE_NAME LIKE '/%' AND FILE_TYPE = 'TABLESPACE' AND TABLESPACE_NAME <> 'innodb_system';\n"
)
_INSTALL = "INSTALL PLUGIN clone SONAME 'mysql_clone.so';\n"
# Known once a server has started from the copy.
_CLONED = (
    "SELECT JSON_OBJECT('file', BINLOG_FILE, 'position', BINLOG_POSITION)"
    " FROM performance_schema.clone_status;\n"
)


class _Failed(HadbError):
    """mariadb-backup has ended by itself; ``log`` is the end of what it said."""

    def __init__(self, log: str) -> None:
        self.log, lines = log, log.split("\n")
        errors = [line for line in lines if re.search(r"\b(error|failed|assertion)\b", line, re.IGNORECASE)]
        fatal = [line for line in errors if "FATAL" in line] or errors or lines
        super().__init__(f"mariadb-backup has failed: {first_few(fatal[-2:])}")


def stream(
    config: str, socket: str, target: room.Disk, size: int, tell: progress.Tell, without: Collection[str]
) -> dict[str, str]:
    """Copy a MariaDB instance of about ``size`` bytes into a new directory, slowly while clients are busy.

    without
        The tables to leave out, by their files' names: ``shop/sold``.

    Returns what is wrong with the damaged ones, by such names.
    """
    pace, damaged = max(_SLOWEST, size / _PATIENCE), dict[str, str]()
    while True:
        try:
            _stream(config, socket, target, pace, progress.Meter(tell, "Copying", size), {*without, *damaged})
            break
        except _Failed as failure:
            if (bad := _BAD_FILE.search(failure.log)) and bad[1] not in damaged:
                damaged[bad[1]] = "the first page of its file is damaged, so the backup lacks it"
                tell(f"{bad[1]}.ibd is damaged: copying again, without it")
            elif "Was only able to copy log" in failure.log and pace < float("inf"):
                pace = float("inf")
                tell("The server has overwritten its redo log meanwhile: copying again, at full speed")
            else:
                raise
        shutil.rmtree(target.path)
    for line in (files.read(target.path / _BAD_PAGES) or "").split("\n")[:-1:2]:
        damaged[line.rpartition(" ")[0]] = "its file has damaged pages"
    # With this list the tool would refuse to prepare the copy.
    (target.path / _BAD_PAGES).unlink(missing_ok=True)
    return damaged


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


def refuse_outside(run_all: RunAll, socket: str) -> None:
    """Raise Refused where MySQL knows a file by an absolute path. It would write the copy to that very path."""
    if found := [row["file"] for row in db_client.query(run_all, _OUTSIDE, socket)]:
        raise Refused(
            f"MySQL cannot clone a tablespace that was made with a directory of its own: {first_few(found)}",
            "`CREATE TABLESPACE inside`, then `ALTER TABLE ... TABLESPACE = inside` for each of its tables, "
            "and `DROP TABLESPACE` if it has a name",
        )


def skip_fixup(datadir: Path, copy: Path) -> None:
    """Do what a clone's first start would, but for making empty tables: a backquote in a name ends that start."""
    (copy / "#clone/#status_fix").unlink(missing_ok=True)
    for folder in datadir.iterdir():
        if folder.is_dir() and not folder.name.startswith("#"):
            (copy / folder.name).mkdir(mode=0o750, exist_ok=True)
    for log in ("general_log", "slow_log"):
        (copy / f"mysql/{log}.CSM").write_bytes(untrusted.content(datadir / f"mysql/{log}.CSM"))
        (copy / f"mysql/{log}.CSV").touch()


def _stop_clone(socket: str) -> None:
    for session in db_client.query(directly, _CLONING, socket):
        db_client.execute(directly, f"KILL QUERY {session['id']};\n", socket)


def prepare(target: room.Disk) -> None:
    """Make MariaDB's copy consistent."""
    trial.detach(target.path)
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


def move_position(copy: Path, words: Collection[str]) -> None:
    """Have :func:`binlog_info` give these words for a copy of MariaDB."""
    for name in _POSITION:
        if (copy / name).exists():
            files.replace(copy / name, "\t".join(words) + "\n")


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


def _stream(
    config: str, socket: str, target: room.Disk, pace: float, meter: progress.Meter, without: Collection[str]
) -> None:
    # Regular expressions for `shop.sold`, with commas between them; a dot stands for whatever could be misread.
    patterns = ("[.]".join(re.sub(r"[^\w@#]", ".", part) for part in name.split("/")) for name in without)
    options = [
        f"--defaults-file={config}",
        "--backup",
        "--user=root",
        f"--socket={socket}",
        "--stream=xbstream",
        "--log-innodb-page-corruption",
        *(["--tables-exclude=" + ",".join(f"^{one}$" for one in patterns)] if without else []),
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
                if guard.why:
                    raise HadbError(f"mariadb-backup was given up: {guard.why}")
                raise _Failed(_end(said))
        writer.stdin.close()
        # At a file that it cannot create, mbstream complains and exits with 0.
        if writer.wait() or _end(complaint):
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
    process = start(argv, stderr=errors, bufsize=0, ends_with_caller=True)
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
