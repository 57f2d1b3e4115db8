"""The checks whether a node without the volume could run the database, beyond what Pacemaker knows.

The monitor runs this list every few seconds, and ``hadb.verify`` runs it anew.
"""

from __future__ import annotations

import contextlib
import os
import pwd
import re
import tempfile
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.database import db_directories, db_fitness, db_memory, db_paths, db_settings, db_trial
from hadb_core.effects import db_client, places, server_paths
from hadb_core.errors import HadbError
from hadb_core.findings import WARNING, Finding, finding
from hadb_core.port import instance
from hadb_core.process import RunAll, run
from hadb_core.storage import storage_ready

_APPLY = "`state.apply hadb` there"
_AGENTS = ("lvm", "filesystem", "address", "server")
# LVM reads every LUN for this question, so a good answer counts for a while.
_VOLUME_GROUP_INTERVAL = 30  # s
# A command that timed out has told nothing.
_ANY_ANSWER = [code for code in range(256) if code != 124]
_SERVER_ERROR = re.compile(r"\[ERROR\] *(?:\[[^]]*\] *)*(.*)")
_BUFFER_POOL = re.compile(r"^innodb-buffer-pool-size +(\d+)", re.MULTILINE)


@dataclass(frozen=True)
class Needs:
    """What the database needs of a node.

    database
        As under ``hadb:database``: flavour, binary, user, port and paths.
    backups
        The backup directory, or ``""``.
    root
        Where the node's ``/proc``, ``/sys`` and agents are.
    """

    vg: str
    mount_point: str
    database: Mapping[str, Any]
    backups: str
    nics: tuple[str, ...]
    root: Path = Path("/")


class Readiness:
    """Runs the checks, and remembers the answers that are costly to get."""

    def __init__(self, run_all: RunAll, needs: Needs) -> None:
        self._run_all, self._needs = run_all, needs
        self._next_volume_group = 0.0
        self._of_option_file: tuple[object, str] = (None, "")
        self._of_client: tuple[object, str] = (None, "")

    def findings(self, running_release: str = "") -> list[Finding]:
        """Return every reason why this node could not run the database."""
        return [one for one in self.all_findings(running_release) if one.severity != WARNING]

    def all_findings(self, running_release: str = "") -> list[Finding]:
        """Return those and the warnings. A check that cannot tell hides no other."""
        checks = (
            self._volume_group(),
            self._mount_point(),
            self._agents(),
            self._server(),
            self._paths(),
            self._port(),
            self._nics(),
            self._root_filesystem(),
            self._release(running_release),
            self._apparmor(),
        )
        found: list[Finding] = []
        for check in checks:
            with contextlib.suppress(HadbError, OSError):
                found.extend(check)
        return found

    def _volume_group(self) -> Iterator[Finding]:
        if time.monotonic() < self._next_volume_group:
            return
        vg = self._needs.vg
        # Without a lock, so that a takeover never waits for this.
        argv = ["vgs", "--nolocking", "--foreign", "--noheadings", "--options", "vg_missing_pv_count", vg]
        answer = run(self._run_all, argv, answers=_ANY_ANSWER, timeout=10)
        if answer.code:
            found = f"volume group {vg} is not seen, although its LUNs are"
            yield finding(
                "volume-unseen", found, "`vgs --foreign` there, and the filters of /etc/lvm/lvm.conf"
            )
        elif answer.out.strip() != "0":
            found = f"volume group {vg} lacks {answer.out.strip()} physical volumes"
            yield finding("volume-unseen", found, "`pvs --foreign` and `multipath -ll` there")
        else:
            self._next_volume_group = time.monotonic() + _VOLUME_GROUP_INTERVAL

    def _mount_point(self) -> Iterator[Finding]:
        point = self._needs.mount_point
        if mount := self._mount(point):
            yield finding("mount-point", f"{mount[0]} is mounted at {point}", f"`umount {point}` there")
        yield from storage_ready.linked(point, places.link(point))

    def _agents(self) -> Iterator[Finding]:
        for name in _AGENTS:
            agent = self._needs.root / "usr/lib/ocf/resource.d/hadb" / name
            if not os.access(agent, os.X_OK):
                yield finding("agent-missing", f"the resource agent {agent} is missing", _APPLY)

    def _server(self) -> Iterator[Finding]:
        database = self._needs.database
        binary, config, user = database["binary"], database["config_file"], database["user"]
        program = places.server_program(binary)
        if not program:
            found = f"the database server {binary} is not installed"
        elif _uid(user["name"]) != user["uid"]:
            found = f"there is no account {user['name']} with the uid {user['uid']}"
        elif not Path(config).exists():
            found = f"the option file {config} is missing"
        elif refusal := self._refusal(program, config):
            found = f"the server refuses {config}: {refusal}"
        else:
            return
        yield finding("server-unstartable", found, _APPLY)

    def _refusal(self, program: str, config: str) -> str:
        """Return why the server would not start with its option file; it is asked again only after a change."""
        version = _identity(program), _identity(config)
        if self._of_option_file[0] != version:
            self._of_option_file = (version, self._ask_server(program, config))
        return self._of_option_file[1]

    def _ask_server(self, program: str, config: str) -> str:
        database = self._needs.database
        question = ["--validate-config"] if database["flavour"] == "mysql" else ["--help", "--verbose"]
        # In /run, because a full root filesystem is another finding.
        with tempfile.TemporaryDirectory(prefix="hadb-", dir=self._needs.root / "run") as directory:
            # Whoever looks for a second server on this node by its name must not find this one.
            alias = Path(directory, db_trial.NAME)
            alias.symlink_to(program)
            options = [f"--defaults-file={config}", f"--basedir={Path(program).parents[1]}"]
            argv = [str(alias), *options, f"--user={database['user']['name']}", *question]
            answer = run(self._run_all, argv, answers=_ANY_ANSWER, timeout=60)
        if answer.code:
            error = _SERVER_ERROR.search(f"{answer.err}\n{answer.out}")
            return error[1] if error else ""
        # MariaDB prints all its settings with its help.
        pool = _BUFFER_POOL.search(answer.out)
        memory = db_memory.total(files.text(self._needs.root / "proc/meminfo"))
        if pool and int(pool[1]) >= memory:
            return f"innodb_buffer_pool_size is {int(pool[1]) >> 20} MiB, this node has {memory >> 20}"
        return ""

    def _paths(self) -> Iterator[Finding]:
        settings = server_paths.configured(self._needs.database["config_file"])
        point = self._needs.mount_point
        # The agent makes the directories of socket and pid file, and the server goes on without a log.
        written = (
            one
            for one in db_directories.local(settings, point)
            if one.option not in db_settings.OWNED and one.role != db_paths.LOG
        )
        needed = {one.directory: one for one in written} | {
            one.path: one for one in db_paths.shared_files(settings, point)
        }
        for path, use in needed.items():
            if not Path(path).exists():
                remedy = "copy it from the other node" if use.role == db_paths.READ else _APPLY
                yield finding("server-unstartable", f"{path} ({use.option}) is missing", remedy)

    def _port(self) -> Iterator[Finding]:
        yield from port_taken(self._needs.database["port"], self._needs.root)

    def _nics(self) -> Iterator[Finding]:
        for nic in self._needs.nics:
            if not (self._needs.root / "sys/class/net" / nic).exists():
                remedy = "`ip link` there shows its name, which belongs in hadb:vips:*:interface"
                yield finding("network-lost", f"there is no interface {nic} for the VIPs", remedy)

    def _root_filesystem(self) -> Iterator[Finding]:
        if (mount := self._mount("/")) and "ro" in mount[3].split(","):
            remedy = "`journalctl -k` there names the error of its disk"
            yield finding("root-read-only", "the root filesystem is read-only", remedy)
        for place in places.space([str(self._needs.root), str(self._needs.root / "var")]):
            yield from storage_ready.crowded(place, self._needs.mount_point)

    def _release(self, running: str) -> Iterator[Finding]:
        if not running:
            return
        # The client is of the server's release, and does not look like a second server.
        client = db_client.program()
        if self._of_client[0] != _identity(client):
            self._of_client = (_identity(client), run(self._run_all, [client, "--version"]).out)
        yield from db_fitness.other_release(self._of_client[1], running)

    def _apparmor(self) -> Iterator[Finding]:
        database = self._needs.database
        profiles = places.apparmor(database["flavour"], binary=database["binary"])
        settings = server_paths.configured(database["config_file"])
        yield from db_fitness.confined(database, self._needs.backups, profiles, settings)

    def _mount(self, point: str) -> list[str]:
        """Return the fields of the last mount at a place; nothing where there is none."""
        rows = [line.split() for line in files.text(self._needs.root / "proc/mounts").splitlines()]
        return next((row for row in reversed(rows) if row[1] == point), [])


def port_taken(port: int, root: Path = Path("/")) -> list[Finding]:
    """Return the finding that something other than hadb's holder listens on the database's port."""
    # The VIPs come before the volume, and the port is then held for the server.
    if instance.holder():
        return []
    tables = [files.read(root / "proc/net" / name) or "" for name in ("tcp", "tcp6")]
    taken = list(db_fitness.taken(port, tables))
    return taken if taken and not instance.is_held() else []


def _uid(name: str) -> int | None:
    try:
        return pwd.getpwnam(name).pw_uid
    except KeyError:
        return None


def _identity(path: str) -> tuple[int, ...]:
    found = Path(path).stat()
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
