"""Would the database server start on this node? The server itself is asked, and tried, also while the database runs.

The trial has a directory, a socket and little memory of its own, and no network. Nothing of the
instance on the volume is read or written.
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
    db_facts,
    db_fitness,
    db_fixed,
    db_memory,
    db_paths,
    db_server,
    db_tls,
    db_trial,
)
from hadb_core.effects import db_client, places, server_paths
from hadb_core.errors import CommandFailed, NotReady, Refused, Unreadable
from hadb_core.process import run

__virtualname__ = "dbtrial"

CONFIG = "/etc/hadb/my.cnf"
_MEMORY = pathlib.Path("/proc/meminfo")
# What the server has accepted since the boot: to ask it takes longer than any other state of a converged node.
_ACCEPTED = "/run/hadb/my.cnf.accepted"
_PACKAGES = "/var/lib/dpkg/status"
_MOST_FAULTS = 10  # of one kind; each costs a question


def __virtual__() -> str:
    return __virtualname__


def faults(
    text: str,
    flavour: str = "mariadb",
    binary: str = "/usr/sbin/mysqld",
    settings: dict[str, Any] | None = None,
    start: bool = True,
    path: str = CONFIG,
    mount_point: str = "",
) -> list[str]:
    """Internal. Return why a server would not start on this node with an option file, one sentence each; empty if it would.

    text
        The whole option file.
    flavour, binary
        ``mariadb`` or ``mysql``, and the server's program.
    settings
        ``hadb:database:settings``, so that a sentence can name the line of the pillar.
    start
        Also start a server for a moment, which finds values that only a start refuses. Without it the
        server is only asked whether it understands the file.
    path
        The option file that is there: a named time zone that it has already is not looked up again.
    mount_point
        Of the volume; default: the directory above the data directory.

    Raises ``NotReady`` where no server is installed.

    CLI Example:

    .. code-block:: bash

        salt db2 dbtrial.faults "$(cat my.cnf)"
    """
    program = db_client.server(flavour, binary)
    keys, chosen = db_config.keys(flavour, settings or {}), db_config.of_server(text)
    found = _too_large(chosen)
    datadir = pathlib.Path(chosen["datadir"])
    volume = mount_point or str(datadir.parent)
    found += server_paths.unusable(__salt__["cmd.run_all"], chosen, volume)
    old = server_paths.configured(path)
    if old and server_paths.is_made(datadir):
        # An operator moves these onto the volume while the server is stopped.
        movable = [] if places.socket_made(old.get("socket", "")) else db_paths.misplaced(old, volume)
        found += [
            one for one in db_fixed.changed(old, chosen) if one[0] not in {use.option for use in movable}
        ]
    if start and not _zone_is_known(chosen.get("default_time_zone", ""), chosen, path):
        found.append(("default_time_zone", db_trial.NO_ZONES))
    mark = _mark(text, program)
    if not start and files.read(_ACCEPTED) == mark:
        return _sentences(found, chosen, keys)
    with _trial(text, flavour, program, volume) as (directory, program, tried):
        told = _complaints(tried, keys, lambda config: _ask(flavour, program, directory, config))
        if start and not told:
            told = _complaints(tried, keys, lambda config: _start(flavour, program, directory, config))
    if not told:
        files.replace(_ACCEPTED, mark)
    return _sentences(found + told, chosen, keys)


def variables(document: dict[str, Any]) -> dict[str, str]:
    """Internal. Return the variables of a trial server that is started with what the pillar says; ``Refused`` where it does not start.

    document
        The merged settings, as ``hadb.document`` returns them.

    CLI Example:

    .. code-block:: bash

        salt db1 dbtrial.variables "$(cat document.json)"
    """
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
        if said := _start(flavour, program, directory, tried, db_trial.dump(flavour, file)):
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
    stats = [pathlib.Path(one).stat() for one in (program, _PACKAGES) if pathlib.Path(one).exists()]
    return hashlib.sha256(repr((text, [(one.st_ino, one.st_mtime_ns) for one in stats])).encode()).hexdigest()


def of_pillar(document: dict[str, Any]) -> list[str]:
    """Internal. Return why the server of this node would not start with what the pillar says, before any file is written.

    document
        The merged settings, as ``hadb.document`` returns them.

    The sentences of :func:`faults`. Only the memory is compared where no server is installed yet, or AppArmor
    lacks the rules that come with the next run.

    CLI Example:

    .. code-block:: bash

        salt-call dbtrial.of_pillar "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    database = document["database"]
    text, path = db_config.of_document(document), database["config_file"]
    chosen = db_config.of_server(text)
    profiles = places.apparmor(database["flavour"], binary=database["binary"])
    if not any(db_fitness.confined(database, document["backup"].get("directory", ""), profiles, chosen)):
        with contextlib.suppress(NotReady):
            return faults(
                text,
                database["flavour"],
                database["binary"],
                database["settings"],
                files.read(path) != text,
                path,
                document["storage"]["filesystem"]["mount_point"],
            )
    return _sentences(_too_large(chosen), chosen, db_config.keys(database["flavour"], database["settings"]))


def _too_large(chosen: dict[str, str]) -> list[tuple[str, str]]:
    lacking = db_memory.lacking(chosen, _memory())
    return [(db_memory.largest(chosen), lacking)] if lacking else []


def _zone_is_known(zone: str, chosen: dict[str, str], path: str) -> bool:
    """Return whether a server would start with this zone: a named one needs tables that only the instance has."""
    if not db_trial.is_named(zone) or server_paths.configured(path).get("default_time_zone") == zone:
        return True
    if pathlib.Path(chosen.get("socket", "")).is_socket():
        return bool(
            db_client.query(__salt__["cmd.run_all"], db_facts.zone(zone), chosen["socket"])[0]["known"]
        )
    if "hadb.document" not in __salt__ or not (login := db_fitness.login(__salt__["hadb.document"]())):
        return False
    return bool(__salt__["dbinstance.reachable"](*login, zone=zone).get("known"))


def _complaints(config: str, keys: dict[str, str], said: Callable[[str], str]) -> list[tuple[str, str]]:
    """Return each complaint behind the setting that it is about: a server stops at the first, so it is asked again without that one."""
    found: list[tuple[str, str]] = []
    while len(found) < _MOST_FAULTS and (output := said(config)):
        settings = {name: value for name, value in db_config.of_server(config).items() if name in keys}
        name, words = db_trial.complaint(output, settings)
        found.append((name, words))
        if not name:
            break
        config = db_trial.without(config, name)
    return found


def _ask(flavour: str, program: str, directory: str, config: str) -> str:
    file = _file(directory, config)
    return _said(db_trial.question(flavour, program, file), db_trial.SECONDS_TO_ANSWER)


def _start(flavour: str, program: str, directory: str, config: str, sql: str = "") -> str:
    file = _file(directory, config)
    data = pathlib.Path(directory, "data")
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir(mode=0o700)
    account = pwd.getpwnam(db_config.of_server(config).get("user", "mysql"))
    os.chown(data, account.pw_uid, account.pw_gid)
    init_file = pathlib.Path(directory, "init.sql")
    files.replace(init_file, f"{sql}SHUTDOWN;\n")
    argv = db_trial.start(flavour, program, file, str(init_file), config)
    said = _said(argv, db_trial.SECONDS_TO_START + 30)
    if flavour == "mysql" and sql and not said:
        # It has only made its instance.
        return _said([*argv[:-1], f"--init-file={init_file}"], db_trial.SECONDS_TO_START + 30)
    return said


def _said(argv: list[str], seconds: int) -> str:
    """Return what a server printed that did not start, ``""`` of one that did."""
    try:
        done = run(__salt__["cmd.run_all"], argv, timeout=seconds)
    except CommandFailed as error:
        output = f"{error.out}\n{error.err}"
        if not db_trial.complaint(output, {})[
            1
        ]:  # out of time, killed, no such program: nothing is known of the file
            raise
        return output
    return done.err if db_trial.mutters(done.err) else ""


def _file(directory: str, config: str) -> str:
    file = pathlib.Path(directory, "my.cnf")
    files.replace(file, config)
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
            f"remove what fills it: `du -x {place.parents[1]}`",
        )
    directory = tempfile.mkdtemp(prefix=db_server.TRIAL, dir=place)
    untrusted.share(directory, account.pw_gid)
    try:
        yield directory
    finally:
        shutil.rmtree(directory, ignore_errors=True)
        with contextlib.suppress(OSError):  # a server of dbinstance.serve has its socket there
            place.rmdir()


def _memory() -> int:
    """Return the node's memory in bytes."""
    return db_memory.total(_MEMORY.read_text(encoding="ascii"))
