"""The site's restic repository: the command line, the credentials, and the snapshots of one cluster."""

from __future__ import annotations

import contextlib
import datetime
import io
import json
import re
import subprocess
import tempfile
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files, process, restic_url, secret_values
from hadb_core.backup.remote.known_repository import Identity
from hadb_core.backup.store import room, timelines
from hadb_core.errors import CommandFailed, HadbError, NotReady, Refused
from hadb_core.process import Result, RunAll, run, without

PATH = "/etc/hadb/offsite.json"
TAG, VOLUME = "hadb", "volume="
_SHORTEST_SECRET = 8  # characters; to hide a value such as `3` would garble a message
_NOT_FOUND = 127  # the exit code of `env` for a program that is not there
CACHE = Path("/var/lib/hadb/restic")
_SECRETS = "/run/hadb"
_SFTP = re.compile(r"sftp:(?://(?P<at>[^/]+?)(?::(?P<port>\d+))?/|(?P<short>[^:]+):).*")
_STACK_FRAME = re.compile(r"^.*\n\t\S+\.(go|s):\d+.*$|^goroutine .*", re.MULTILINE)
_SSH = "ssh -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=30"
# How restic passes on a back end's "not found". It asks "Is there a repository" after any other error too.
_NOT_THERE = re.compile(
    # Since 0.17, of any back end.
    r"^Fatal: repository does not exist"
    # Before that, the words of S3, SFTP and Swift.
    r"|^Fatal: unable to open config file: "
    r"(Stat: The specified (key|bucket) does not exist|Lstat: file does not exist|conn\.Object: Object Not Found)"
    # Since 0.17 a missing bucket is an error to retry.
    r"|^Stat\(<config/\w*>\) returned error, retrying .*: The specified bucket does not exist"
)
# restic says this of the list of snapshots, or of one that it skips, and exits with 0 (cmd/restic/find.go).
_UNREAD = re.compile(r"^(could not load snapshot|Ignoring \")", re.MULTILINE)
_LOCKED = "already locked"


class Remote(NamedTuple):
    """``hadb:backup:offsite`` with its secrets, as :data:`PATH` has it."""

    repository: str
    password: str
    keep_days: int
    environment: dict[str, str]
    ssh_key: str = ""
    ssh_host_key: str = ""
    append_only: bool = False


class Snapshot(NamedTuple):
    """One state of a backup directory in the repository; ``volume`` is whose it is, ``entries`` what it took there."""

    id: str
    time: float
    volume: str
    entries: frozenset[str] = frozenset()

    @property
    def backups(self) -> frozenset[str]:
        """The names of its backups."""
        return frozenset(filter(timelines.STAMP.fullmatch, self.entries))


class Vanished(room.Full):
    """restic was stopped, because a file that its snapshot needs was removed."""


class _Absent(HadbError):
    """The back end has answered that the repository's ``config`` does not exist."""


class _Source(room.Disk):
    """A file that restic reads. ``room.guarded`` watches it as it does a disk, and stops restic without it."""

    def require(self, *_: object, **__: object) -> None:
        if not self.path.exists():
            raise Vanished(f"{self.path} was removed while it was copied", "`salt-run hadb.offsite`")


class Repository:
    """Runs restic for one cluster. Raises HadbError with restic's own words."""

    def __init__(self, remote: Remote, cluster: str, secrets: Path) -> None:
        self.remote, self.cluster = remote, cluster
        files.replace(secrets / "password", remote.password, mode=0o600)
        given = (remote.password, *remote.environment.values())
        self._secrets = [one for one in given if len(one) >= _SHORTEST_SECRET]
        self._options = [
            f"--repo={remote.repository}",
            f"--password-file={secrets / 'password'}",
            f"--cache-dir={CACHE}",
            *_ssh(remote, secrets),
        ]

    def run(
        self,
        *words: str,
        within: Path = Path("/"),
        answers: Collection[int] = (0,),
        filling: Sequence[room.Disk] = (),
        reading: Sequence[Path] = (),
    ) -> Result:
        """Run one of restic's commands in a directory.

        It is stopped when its cache or a disk that it is ``filling`` has no room, and with :class:`Vanished` when a
        file that it is ``reading`` is removed.
        """
        run_all = room.guarded(room.Disk(CACHE), *filling, *map(_Source, reading))
        try:
            return self._run(run_all, words, within, answers)
        except HadbError as error:
            if _LOCKED not in str(error):
                raise
        self.unlock()
        return self._run(run_all, words, within, answers)

    def unlock(self) -> None:
        """Remove the locks of processes that have ended. If that fails and a lock matters, the next command says so."""
        with contextlib.suppress(HadbError):
            self._run(room.guarded(room.Disk(CACHE)), ["unlock"], Path("/"), (0,))

    def _run(self, run_all: RunAll, words: Sequence[str], within: Path, answers: Collection[int]) -> Result:
        argv = ["env", f"--chdir={within}", "restic", *self._options, *words]
        try:
            return run(run_all, argv, answers=answers, env=self.remote.environment, hide=self._secrets)
        except CommandFailed as error:
            if error.code == _NOT_FOUND:
                raise NotReady("restic is not installed on this node", "`salt-run hadb.deploy`") from None
            raise self._failure(words[0], error.err) from None

    def _failure(self, command: str, errors: str) -> HadbError:
        why = without(error_text(errors), self._secrets) or "it printed nothing"
        return HadbError(f"restic {command} fails at {self.remote.repository}: {why}")

    def of_volume(self, filesystem: str) -> tuple[str, str]:
        """Return the options that mark, or select, the snapshots of one volume of the cluster."""
        return f"--host={self.cluster}", f"--tag={TAG},{VOLUME}{filesystem}"

    def identity(self) -> Identity:
        """Return which repository this is, without an id if the back end says that there is none. Changes nothing."""
        try:
            config = self._run(_until_absent, ["cat", "--no-lock", "config"], Path("/"), (0,)).out
        except _Absent:
            return Identity("", self.remote.repository)
        return Identity(json.loads(config)["id"], self.remote.repository)

    def create(self) -> Identity:
        """Initialise it, where :meth:`identity` has just found none.

        Never to find out whether there is one: with S3, restic 0.14 takes any error for "absent", and then replaces the
        ``config`` without which no snapshot can be read.
        """
        if fault := restic_url.fault(self.remote.repository):
            raise HadbError(fault)
        if secret_values.is_example(self.remote.password):
            raise Refused(
                "hadb:backup:offsite:password is the example value, which is public, so no repository is made with it",
                "write a secret of your own, then `salt-run hadb.deploy`",
            )
        self.run("init")
        made = self.identity()
        if not made.id:
            raise HadbError(f"{made.url} has no repository after `restic init`")
        return made

    def snapshots(self) -> list[Snapshot]:
        """Return the cluster's snapshots, the oldest first."""
        listed = self.run("snapshots", "--json", "--no-lock", f"--host={self.cluster}", f"--tag={TAG}")
        found = [
            Snapshot(
                one["short_id"],
                _moment(one["time"]),
                tag.removeprefix(VOLUME),
                _entries(one.get("excludes") or ()),
            )
            for one in json.loads(listed.out) or ()
            for tag in one["tags"]
            if tag.startswith(VOLUME)
        ]
        if not found and _UNREAD.search(listed.err):
            raise self._failure("snapshots", listed.err)
        return sorted(found, key=lambda one: one.time)


def is_configured(repository: str | None) -> bool:
    """Return whether this node has been given a repository."""
    with contextlib.suppress(ValueError, KeyError):
        return bool(json.loads(files.read(PATH) or "")["repository"] == repository)
    return False


@contextlib.contextmanager
def opened(cluster: str) -> Iterator[Repository]:
    """Give the repository that this node is configured for."""
    settings = files.read(PATH)
    if not settings:
        raise NotReady(
            "this node has no restic repository configured",
            "set hadb:backup:offsite, then `salt-run hadb.deploy`",
        )
    files.make_directory(Path(_SECRETS))
    with tempfile.TemporaryDirectory(prefix="restic-", dir=_SECRETS) as secrets:
        yield Repository(Remote(**json.loads(settings)), cluster, Path(secrets))


def only(directory: Path, entries: Collection[str]) -> list[str]:
    """Return the options with which ``restic backup`` takes only these entries of a directory."""
    place = directory.resolve()
    return [f"--exclude={place}/*", *(f"--exclude=!{place}/{name}" for name in sorted(entries))]


def _entries(excludes: Sequence[str]) -> frozenset[str]:
    """Return what :func:`only` was given. A snapshot records its patterns, so this costs no ``restic ls``."""
    return frozenset(Path(pattern).name for pattern in excludes if pattern.startswith("!"))


def error_text(errors: str) -> str:
    """Return restic's first and last complaints, in one line; newer ones answer ``--json`` in JSON."""
    lines = []
    for line in filter(str.strip, _STACK_FRAME.sub("", errors).splitlines()):
        with contextlib.suppress(ValueError, AttributeError, KeyError):
            error = json.loads(line)
            line = error.get("message") or error["error"].get("message") or error["item"]  # noqa: PLW2901
        lines.append(line)
    return " ".join(" ".join([*lines[:1], *lines[1:][-3:]]).split())


def _until_absent(argv: list[str], **how: Any) -> dict[str, Any]:
    """Run restic for ``process.run``. Raises :class:`_Absent` at that answer: 0.18 asks for a bucket for 15 minutes."""
    with process.start(argv, env=how["env"], stdin=subprocess.DEVNULL, ends_with_caller=True) as program:
        assert program.stdout and program.stderr
        errors = ""
        for line in io.TextIOWrapper(program.stderr, encoding="utf-8", errors="replace"):
            if _NOT_THERE.search(line):
                program.kill()
                raise _Absent(line)
            errors += line
        return {
            "stdout": program.stdout.read().decode(errors="replace"),
            "stderr": errors,
            "retcode": program.wait(),
        }


def _ssh(remote: Remote, secrets: Path) -> list[str]:
    """Return how restic logs in to an SFTP server: never with a question, and not for ever where that hangs."""
    address = _SFTP.fullmatch(remote.repository)
    if not address:
        return []
    command = [_SSH, *(["-p", address["port"]] if address["port"] else [])]
    if remote.ssh_key:
        files.replace(secrets / "key", f"{remote.ssh_key}\n", mode=0o600)
        command.append(f"-o IdentitiesOnly=yes -i {secrets / 'key'}")
    if remote.ssh_host_key:
        files.replace(secrets / "known_hosts", f"* {remote.ssh_host_key}\n")
        command.append(f"-o UserKnownHostsFile={secrets / 'known_hosts'}")
    host = re.sub(r"[][]", "", address["at"] or address["short"])
    return [f"--option=sftp.command={' '.join(command)} -s -- {host} sftp"]


def _moment(text: str) -> float:
    # Python 3.10 reads neither nanoseconds nor a Z.
    plain = re.sub(r"\.(\d+)", lambda digits: f".{digits[1]:0<6.6}", text).replace("Z", "+00:00")
    return datetime.datetime.fromisoformat(plain).timestamp()
