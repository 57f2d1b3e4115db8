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
from typing import Any

from hadb_core import files, untrusted
from hadb_core.database import (
    db_config,
    db_fixed,
    db_memory,
    db_paths,
    db_server,
    db_tls,
    db_trial,
)
from hadb_core.effects import db_client, places, server_paths
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.process import RunAll, run, without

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
) -> list[str]:
    """Return why a server would not start with an option file, or not heed a new value; see ``server_trial.faults``.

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
    mark = _mark(text, program)
    if not start and files.read(_ACCEPTED) == mark:
        return _sentences(found, chosen, keys)
    with _trial(text, flavour, program, volume) as (directory, program, tried):
        warnings: list[str] = []
        told = _complaints(
            tried, keys, lambda config: _ask(run_all, flavour, program, directory, config, warnings)
        )
        if start and not told:
            told = _complaints(
                tried, keys, lambda config: _start(run_all, flavour, program, directory, config)
            )
    # What the server has run with so far must not make a node unfit, nor stop the upgrade of its packages.
    new = {name: value for name, value in chosen.items() if old.get(name) != value}
    overruled = db_trial.overruled("\n".join(warnings), new, keys)
    if not told and not overruled:
        files.replace(_ACCEPTED, mark)
    return _sentences(found + told, chosen, keys) + overruled


def too_large(chosen: dict[str, str], keys: dict[str, str]) -> list[str]:
    """Return the one fault that shows without a server: its buffers do not fit into the memory."""
    return _sentences(_too_large(chosen), chosen, keys)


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
        file = f"{directory}/variables"
        tried = f"{db_trial.without(tried, 'secure_file_priv')}secure_file_priv = {directory}\n"
        if said := _start(run_all, flavour, program, directory, tried, db_trial.dump(flavour, file)):
            raise Refused(
                f"a trial server does not start: {db_trial.complaint(said, {})[1]}",
                "correct hadb:database:settings",
            )
        if not (found := db_trial.variables(untrusted.text(file))):
            raise Unreadable("the trial server", "it started, but did not report its variables")
        return found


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
    """Return what the server's answer depends on: the file, the program, and whatever else packages have brought."""
    stats = [pathlib.Path(one).stat() for one in (program, PACKAGES) if pathlib.Path(one).exists()]
    return hashlib.sha256(repr((text, [(one.st_ino, one.st_mtime_ns) for one in stats])).encode()).hexdigest()


def _too_large(chosen: dict[str, str]) -> list[tuple[str, str]]:
    lacking = db_memory.lacking(chosen, db_memory.total(files.text(MEMORY)))
    return [(db_memory.largest(chosen), lacking)] if lacking else []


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


def _ask(
    run_all: RunAll, flavour: str, program: str, directory: str, config: str, warnings: list[str]
) -> str:
    """Return why a server refuses an option file; what one says that accepts it is added to ``warnings``."""
    argv = db_trial.question(flavour, program, _file(directory, config))
    refusal, said = _said(run_all, argv, db_trial.SECONDS_TO_ANSWER, config)
    warnings.append(said)
    return refusal


def _start(run_all: RunAll, flavour: str, program: str, directory: str, config: str, sql: str = "") -> str:
    file = _file(directory, config)
    data = pathlib.Path(directory, "data")
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir(mode=0o700)
    account = pwd.getpwnam(db_config.of_server(config).get("user", "mysql"))
    os.chown(data, account.pw_uid, account.pw_gid)
    init_file = pathlib.Path(directory, "init.sql")
    files.replace(init_file, f"{sql}SHUTDOWN;\n")
    argv = db_trial.start(flavour, program, file, str(init_file), config)
    said, _ = _said(run_all, argv, db_trial.SECONDS_TO_START + 30, config)
    if flavour == "mysql" and sql and not said:
        # It has only made its instance.
        return _said(
            run_all, [*argv[:-1], f"--init-file={init_file}"], db_trial.SECONDS_TO_START + 30, config
        )[0]
    return said


def _said(run_all: RunAll, argv: list[str], seconds: int, config: str) -> tuple[str, str]:
    """Return what a server printed that did not start, and what one printed that did; one of them is ``""``."""
    secrets = db_config.secrets(config)
    try:
        done = run(run_all, argv, timeout=seconds, hide=secrets)
    except CommandFailed as error:
        output = f"{error.out}\n{error.err}"
        # Out of time, killed, no such program: nothing is known of the file.
        if not db_trial.complaint(output, {})[1]:
            raise
        return output, ""
    said = without(done.err, secrets)
    return (said, "") if db_trial.mutters(said) else ("", said)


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
