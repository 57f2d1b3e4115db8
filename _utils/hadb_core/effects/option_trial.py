"""Whether the server would start on this node. It is asked, and tried, also while the database runs.

The trial has a directory, a socket and little memory of its own, and no network. Nothing on the volume is touched.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import os
import pathlib
import pwd
import shutil
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from hadb_core import VERSION, files, untrusted
from hadb_core.database import (
    db_config,
    db_fixed,
    db_heeded,
    db_memory,
    db_open_files,
    db_paths,
    db_server,
    db_tls,
    db_trial,
)
from hadb_core.effects import db_client, file_limit, places, server_paths
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.process import Result, RunAll, run, without

MEMORY = "/proc/meminfo"
# What the server has accepted since the boot: to ask it takes longer than any other state of a converged node.
_ACCEPTED = "/run/hadb/my.cnf.accepted"
PACKAGES = "/var/lib/dpkg/status"
_MOST_FAULTS = 10  # of one kind; each costs a question


def faults(
    run_all: RunAll,
    text: str,
    flavour: str,
    binary: str,
    keys: dict[str, str],
    path: str,
    mount_point: str,
    *,
    start: bool = False,
    knows_zones: bool = True,
    strict: bool = False,
) -> list[str]:
    """Return why a server would not start with an option file; see ``server_trial.faults``.

    keys
        The pillar's spelling of each setting.
    knows_zones
        Whether the instance has the time zone that the file names.
    """
    program = db_client.server(flavour, binary)
    chosen = db_config.of_server(text)
    found = _too_large(chosen)
    datadir = pathlib.Path(chosen["datadir"])
    volume = mount_point or str(datadir.parent)
    found += server_paths.unusable(run_all, chosen, volume)
    old = server_paths.configured(path)
    if old and server_paths.is_made(datadir):
        # An operator moves these onto the volume while the server is stopped.
        movable = [] if places.socket_made(old.get("socket", "")) else db_paths.misplaced(old, volume)
        found += [
            one for one in db_fixed.changed(old, chosen) if one[0] not in {use.option for use in movable}
        ]
    if not knows_zones:
        found.append(("default_time_zone", db_trial.NO_ZONES))
    short = _too_few_files(run_all, chosen, flavour, keys) if strict else []
    mark = _mark(text, program)
    if not start and files.read(_ACCEPTED) == mark:
        return _sentences(found, chosen, keys) + short
    with _trial(text, flavour, program, volume) as (directory, program, tried):
        server = _Server(run_all, flavour, program, directory)
        told = _complaints(tried, keys, server.ask)
        if start and not told:
            told = _complaints(tried, keys, server.start)
    unheeded = server.unheeded(chosen, keys)
    if not told and not unheeded:
        files.replace(_ACCEPTED, mark)
    return _sentences(found + told, chosen, keys) + short + (unheeded if strict else [])


def too_large(run_all: RunAll, chosen: dict[str, str], flavour: str, keys: dict[str, str]) -> list[str]:
    """Return the faults that show without a server: it needs more memory or more open files than the node has."""
    return _sentences(_too_large(chosen), chosen, keys) + _too_few_files(run_all, chosen, flavour, keys)


def variables(run_all: RunAll, document: dict[str, Any]) -> dict[str, str]:
    """Return the variables of a trial server with the pillar's settings. Raises Refused where it does not start."""
    database = document["database"]
    flavour, text = database["flavour"], db_config.of_document(document)
    volume = document["storage"]["filesystem"]["mount_point"]
    with _trial(text, flavour, db_client.server(flavour, database["binary"]), volume) as (
        directory,
        program,
        tried,
    ):
        server = _Server(run_all, flavour, program, directory, always_reports=True)
        if said := server.start(tried):
            raise Refused(
                f"a trial server does not start: {db_trial.complaint(said, {})[1]}",
                "correct hadb:database:settings",
            )
        if not server.variables:
            raise Unreadable("the trial server", "it started, but did not report its variables")
        return server.variables


@contextlib.contextmanager
def _trial(text: str, flavour: str, program: str, volume: str) -> Iterator[tuple[str, str, str]]:
    """Give the directory, the program and the option file for trials of an option file."""
    chosen = db_config.of_server(text)
    with _directory(chosen.get("user", "mysql"), db_trial.NEEDED[flavour]) as directory:
        # Whoever looks for a second server on this node by its name must not find the trial.
        named = pathlib.Path(directory, db_trial.NAME)
        named.symlink_to(program)
        tried = db_trial.text(
            text, directory, "" if places.is_on_volume(pathlib.Path(chosen["datadir"])) else volume
        )
        if db_tls.IDENTITY in text and not pathlib.Path(db_tls.IDENTITY).exists():
            # A dry run has not installed it.
            tried = functools.reduce(db_trial.without, db_tls.SETTINGS, tried)
        if flavour == "mysql" and "basedir" not in chosen:
            # MySQL looks for its plugins and messages from where its program is called.
            tried += f"basedir = {pathlib.Path(program).resolve().parents[1]}\n"
        yield directory, str(named), tried


def _sentences(found: list[tuple[str, str]], chosen: dict[str, str], keys: dict[str, str]) -> list[str]:
    return [db_trial.sentence(name, why, chosen.get(name, ""), keys) for name, why in found]


def _mark(text: str, program: str) -> str:
    """Return what the verdict depends on: hadb, the file, the program, and whatever else packages have brought."""
    stats = [pathlib.Path(one).stat() for one in (program, PACKAGES) if pathlib.Path(one).exists()]
    inputs = VERSION, text, [(one.st_ino, one.st_mtime_ns) for one in stats]
    return hashlib.sha256(repr(inputs).encode()).hexdigest()


def _too_large(chosen: dict[str, str]) -> list[tuple[str, str]]:
    lacking = db_memory.lacking(chosen, db_memory.total(files.text(MEMORY)))
    return [(db_memory.largest(chosen), lacking)] if lacking else []


def _too_few_files(run_all: RunAll, chosen: dict[str, str], flavour: str, keys: dict[str, str]) -> list[str]:
    granted = file_limit.granted(run_all, db_open_files.needed(chosen, flavour))
    return db_open_files.faults(chosen, flavour, keys, granted)


def _complaints(config: str, keys: dict[str, str], said: Callable[[str], str]) -> list[tuple[str, str]]:
    """Return each complaint with its setting. A server stops at the first, so it is asked again without that one."""
    found: list[tuple[str, str]] = []
    while len(found) < _MOST_FAULTS and (output := said(config)):
        settings = {name: value for name, value in db_config.of_server(config).items() if name in keys}
        name, words = db_trial.complaint(output, settings)
        found.append((name, words))
        if not name:
            break
        config = db_trial.without(config, name)
    return found


@dataclass
class _Server:
    """The server of one trial, and what it has told of the last option file that it accepted.

    always_reports
        Whether the variables are worth a second start, which MySQL needs for them.
    """

    run_all: RunAll
    flavour: str
    program: str
    directory: str
    always_reports: bool = False
    warnings: str = ""
    options: dict[str, str] = field(default_factory=dict)
    variables: dict[str, str] = field(default_factory=dict)

    def ask(self, config: str) -> str:
        """Return why the server refuses an option file, ``""`` if it understands it."""
        file, seconds = _file(self.directory, config), db_trial.SECONDS_TO_ANSWER
        refusal, said = self._run(db_trial.question(self.flavour, self.program, file), seconds, config)
        self.warnings = said.err
        if self.flavour == "mysql" and not refusal:
            said = self._run(db_trial.listing(self.program, file), seconds, config)[1]
        self.options = db_heeded.listed(said.out)
        return refusal

    def start(self, config: str) -> str:
        """Return why the server does not start with an option file, ``""`` if it does."""
        config = f"{db_trial.without(config, 'secure_file_priv')}secure_file_priv = {self.directory}\n"
        data, init_file, dump = (
            pathlib.Path(self.directory, name) for name in ("data", "init.sql", "variables")
        )
        shutil.rmtree(data, ignore_errors=True)
        data.mkdir(mode=0o700)
        account = pwd.getpwnam(db_config.of_server(config).get("user", "mysql"))
        os.chown(data, account.pw_uid, account.pw_gid)
        files.replace(init_file, f"{db_trial.dump(self.flavour, str(dump))}SHUTDOWN;\n")
        argv = db_trial.start(
            self.flavour, self.program, _file(self.directory, config), str(init_file), config
        )
        seconds = db_trial.SECONDS_TO_START + 30
        refusal, said = self._run(argv, seconds, config)
        # So far MySQL has only made its instance. Its InnoDB warns where it has changed a value.
        if (
            self.flavour == "mysql"
            and not refusal
            and (self.always_reports or db_trial.innodb_warns(said.err))
        ):
            refusal = self._run([*argv[:-1], f"--init-file={init_file}"], seconds, config)[0]
        self.variables = db_trial.variables(untrusted.text(dump))
        return refusal

    def unheeded(self, chosen: dict[str, str], keys: dict[str, str]) -> list[str]:
        """Return a fault for each setting that the server has ignored, or replaced by another value."""
        started = {name: value for name, value in self.variables.items() if db_trial.tells(name)}
        found = db_heeded.replaced(self.options | started, chosen, keys, self.flavour)
        return list((found | db_heeded.warned(self.warnings, self.options, chosen, keys)).values())

    def _run(self, argv: list[str], seconds: int, config: str) -> tuple[str, Result]:
        """Return what a server printed that did not start, and what one printed that did; one of them is empty."""
        secrets, nothing = db_config.secrets(config), Result(0, "", "")
        try:
            done = run(self.run_all, argv, timeout=seconds, hide=secrets)
        except CommandFailed as error:
            output = f"{error.out}\n{error.err}"
            # Out of time, killed, no such program: nothing is known of the file.
            if not db_trial.complaint(output, {})[1]:
                raise
            return output, nothing
        said = without(done.err, secrets)
        return (said, nothing) if db_trial.mutters(said) else ("", done._replace(err=said))


def _file(directory: str, config: str) -> str:
    file = pathlib.Path(directory, "my.cnf")
    files.replace(file, config, mode=0o600)
    return str(file)


@contextlib.contextmanager
def _directory(user: str, needed: int) -> Iterator[str]:
    """Make a directory for one trial that the server's account may use, in memory where there is room."""
    account = pwd.getpwnam(user)
    place = pathlib.Path(db_server.DIRECTORY)
    place.mkdir(mode=0o700, parents=True, exist_ok=True)
    untrusted.share(place, account.pw_gid)
    if files.room(place) < needed << 20:
        raise Refused(
            f"{place} has less than {needed} MiB of free space, so the settings cannot be tried",
            f"remove what fills it (`du -x {place.parents[1]}`), "
            f"or enlarge it: `mount -o remount,size={2 * needed}M {place.parents[1]}`",
        )
    directory = tempfile.mkdtemp(prefix=db_server.TRIAL, dir=place)
    untrusted.share(directory, account.pw_gid)
    try:
        yield directory
    finally:
        shutil.rmtree(directory, ignore_errors=True)
        with contextlib.suppress(OSError):  # the temporary server has its socket there
            place.rmdir()
