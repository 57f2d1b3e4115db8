"""The site's restic repository: the command line, the credentials, and the snapshots of one cluster."""

from __future__ import annotations

import contextlib
import datetime
import json
import re
import tempfile
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from hadb_core import files
from hadb_core.errors import CommandFailed, HadbError, NotReady
from hadb_core.process import Result, directly, run

PATH = "/etc/hadb/offsite.json"
TAG, VOLUME = "hadb", "volume="
_SHORTEST_SECRET = 8  # characters; to hide a value such as `3` would garble a message
_NOT_FOUND = 127  # the exit code of `env` for a program that is not there
_CACHE = "/var/lib/hadb/restic"
_SECRETS = "/run/hadb"
_SFTP = re.compile(r"sftp:(?://(?P<at>[^/]+?)(?::(?P<port>\d+))?/|(?P<short>[^:]+):).*")
_SSH = "ssh -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=30"
# restic says this of a repository that it cannot reach too; `init` then fails with the reason.
_NO_REPOSITORY = "Is there a repository at the following location?"


class Remote(NamedTuple):
    """``hadb:backup:offsite`` with its secrets, as :data:`PATH` has it."""

    repository: str
    password: str
    keep_days: int
    environment: dict[str, str]
    ssh_key: str = ""
    ssh_host_key: str = ""


class Snapshot(NamedTuple):
    """One state of a backup directory in the repository; ``volume`` is whose it is."""

    id: str
    time: float
    volume: str


class Repository:
    """Runs restic for one cluster. Raises HadbError with restic's own words."""

    def __init__(self, remote: Remote, cluster: str, secrets: Path) -> None:
        self.remote, self.cluster = remote, cluster
        files.replace(secrets / "password", remote.password, mode=0o600)
        self._options = [
            f"--repo={remote.repository}",
            f"--password-file={secrets / 'password'}",
            f"--cache-dir={_CACHE}",
            *_ssh(remote, secrets),
        ]

    def run(self, *words: str, within: Path = Path("/"), answers: Collection[int] = (0,)) -> Result:
        """Run one of restic's commands in a directory, however long it takes."""
        argv = ["env", f"--chdir={within}", "restic", *self._options, *words]
        secrets = [
            self.remote.password,
            *(one for one in self.remote.environment.values() if len(one) >= _SHORTEST_SECRET),
        ]
        try:
            return run(
                directly, argv, answers=answers, env=self.remote.environment, timeout=None, hide=secrets
            )
        except CommandFailed as error:
            if error.code == _NOT_FOUND:
                raise NotReady("restic is not installed on this node", "`salt-run hadb.deploy`") from None
            raise HadbError(
                f"restic {words[0]} fails at {self.remote.repository}: {said(error.err)}"
            ) from None

    def snapshots(self, *, create: bool = False) -> list[Snapshot]:
        """Return the cluster's snapshots, the oldest first; ``create``: initialise a repository that is not there."""
        try:
            listed = self.run(
                "snapshots", "--json", "--no-lock", f"--host={self.cluster}", f"--tag={TAG}"
            ).out
        except HadbError as error:
            if not create or _NO_REPOSITORY not in str(error):
                raise
            self.run("init")
            return []
        found = (
            Snapshot(one["short_id"], _moment(one["time"]), tag.removeprefix(VOLUME))
            for one in json.loads(listed) or ()
            for tag in one["tags"]
            if tag.startswith(VOLUME)
        )
        return sorted(found, key=lambda one: one.time)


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


def said(errors: str) -> str:
    """Return the end of what restic has complained about, in one line; newer ones answer ``--json`` in JSON."""
    lines = []
    for line in errors.splitlines()[-5:]:
        with contextlib.suppress(ValueError, TypeError, KeyError):
            line = json.loads(line)["message"]  # noqa: PLW2901
        lines.append(line)
    return " ".join(" ".join(lines).split())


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
