"""The server's option file: hadb owns it whole, so that nothing in /etc/mysql can weaken it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from typing import Any

from hadb_core.database import db_paths, db_settings
from hadb_core.plan import Plan, Step
from hadb_core.secret_values import is_secret, shown

HEADER = "# Managed by hadb. Settings come from the pillar, hadb:database:settings.\n"
# A plugin's password or token may be among the settings.
MODE = 0o640

# Before each directory on the volume that ocf:hadb:server makes where it is missing.
NEEDS = "# directory: "

FILES_PER_CONNECTION = 5  # MariaDB wants max_connections * 5 files (mysqld.cc), MySQL less
LEAST_FILES = 32768
# Pages a second. What is changed faster piles up in the buffer pool, and lengthens a stop or a recovery. MariaDB's own
# 200 are one spinning disk's; MySQL 8.4 has 10000.
_IO_CAPACITY = 2000

# A value up to its comment, which begins at any # outside of quotes.
_UNCOMMENTED = re.compile(r"""(?:[^#'"]|'(?:\\.|[^'])*'?|"(?:\\.|[^"])*"?)*""")


@dataclass(frozen=True)
class Server:
    """Where the server keeps things and how it listens; the pillar's ``hadb:database`` without secrets."""

    flavour: str
    datadir: str
    socket: str
    pid_file: str
    error_log: str
    user: str
    port: int = 3306
    bind_address: str = "0.0.0.0"
    settings: Mapping[str, Any] = field(default_factory=dict)
    mount_point: str = ""


def of_pillar(database: Mapping[str, Any], mount_point: str = "") -> Server:
    """Return the server of ``hadb:database``."""
    same = ("flavour", "datadir", "socket", "pid_file", "error_log", "port", "bind_address", "settings")
    return Server(
        **{key: database[key] for key in same}, user=database["user"]["name"], mount_point=mount_point
    )


def options(words: Iterable[str]) -> dict[str, Any]:
    """Return what a server is told by its ``--name=value`` words; an option that repeats is a list, one without a value ``None``."""
    found: dict[str, Any] = {}
    for word in (word for word in words if word.startswith("--")):
        key, equals, value = word.removeprefix("--").partition("=")
        name = key.replace("-", "_")
        before = found.pop(name, [])
        repeats = equals and db_settings.REPEATED.fullmatch(name.removeprefix("loose_"))
        found[name] = [*(before or []), value] if repeats else value if equals else None
    return found


def faults(settings: Mapping[str, Any]) -> list[str]:
    """Return why ``hadb:database:settings`` cannot be used, one sentence each; empty if it can."""
    return [fault for key, value in settings.items() for fault in db_settings.faults(str(key), value)]


def render(server: Server) -> str:
    """Return the whole option file. The caller has checked the settings with :func:`faults`."""
    lines = [HEADER.rstrip(), "[client]", f"socket = {server.socket}", "", "[mysqld]"]
    for name, value in effective(server).items():
        lines += (
            [name] if value is None else [f"{name} = {_written(one)}".rstrip() for one in value.split("\n")]
        )
    needed = db_paths.on_volume(of_server("\n".join(lines)), server.mount_point)
    return "\n".join([*lines, *(f"{NEEDS}{directory}" for directory in needed)]) + "\n"


def needs(text: str) -> list[str]:
    """Return the directories on the volume that an option file of :func:`render` needs."""
    return [line.removeprefix(NEEDS) for line in text.splitlines() if line.startswith(NEEDS)]


def for_draft(text: str, draft: str) -> str:
    """Return an option file for making an instance in another directory than its own, which is not there yet.

    What lies in the data directory moves along. Scratch and logs are left out there: MySQL wants it empty.
    """
    settings = of_server(text)
    datadir = settings.get("datadir", draft)
    inside = [one for one in db_paths.uses(settings) if one.option != "datadir" and one.is_in(datadir)]
    if draft == datadir or not any("/" in settings[one.option] or one.is_directory for one in inside):
        return text
    idle = {one.option for one in inside if one.role in (db_paths.SCRATCH, db_paths.LOG)}
    own = re.compile(rf"(?<![^ \"';:]){re.escape(datadir)}(?=[/:;\"']|$)")
    lines = [
        own.sub(lambda _: draft, line)
        for line in text.splitlines()
        if line.partition(" =")[0].removeprefix("loose_") not in idle and not line.startswith(NEEDS)
    ]
    # Those beside the data directory are on the volume too, or the pillar would have been refused.
    parts = (
        one.directory for one in db_paths.uses(of_server("\n".join(lines))) if one.role == db_paths.INSTANCE
    )
    beside = (one for one in needs(text) if not PurePosixPath(one).is_relative_to(datadir))
    return "".join(f"{line}\n" for line in (*lines, *(NEEDS + one for one in sorted({*parts, *beside}))))


def of_document(document: Mapping[str, Any]) -> str:
    """Return the option file of a whole document."""
    return render(of_pillar(document["database"], document["storage"]["filesystem"]["mount_point"]))


def named(settings: Mapping[str, Any], **own: str) -> dict[str, str]:
    """Return the pillar's settings and some of hadb's ``own`` as :func:`of_server` would."""
    read = (db_settings.canonical(str(key), value) for key, value in settings.items())
    return {**own, **{name: value_of(_written(said or "")) for name, said in read}}


def effective(server: Server) -> dict[str, str | None]:
    """Return the settings of ``[mysqld]`` by name (``_`` spelling), in the order of the file."""
    chosen: dict[str, str | None] = {
        "user": server.user,
        "datadir": server.datadir,
        "socket": server.socket,
        "pid_file": server.pid_file,
        "log_error": server.error_log,
        "bind_address": server.bind_address,
        "port": str(server.port),
        "skip_name_resolve": "ON",
        "default_storage_engine": "InnoDB",
    }
    chosen.update(_of_flavour(server.flavour))
    for key, value in server.settings.items():
        name, said = _setting(server.flavour, str(key), value)
        # The server skips it whatever stands behind the name.
        if name == "skip_log_bin" and db_settings.is_off(said):
            continue
        # What hadb writes itself is never loose: it has to count.
        loose = "loose_" if db_settings.is_loose(str(key)) and name not in chosen else ""
        if db_settings.REPEATED.fullmatch(name) and chosen.get(name) and said:
            said = "\n".join(dict.fromkeys(f"{chosen[name]}\n{said}".split("\n")))
        chosen[loose + name] = said
    # It replaces the list of plugins that the lines before it have made.
    if "plugin_load" in chosen:
        chosen["plugin_load_add"] = chosen.pop("plugin_load_add")
    connections = int(chosen.get("max_connections", "0") or 0)
    chosen.setdefault("open_files_limit", str(default_file_limit(connections)))
    # A site's innodb_io_capacity_max may be lower.
    if server.flavour == "mariadb" and not any("innodb_io_capacity" in name for name in chosen):
        chosen["innodb_io_capacity"] = str(_IO_CAPACITY)
    chosen.update({name: value for name, (value, _) in db_settings.DURABLE.items()})
    return chosen


def default_file_limit(connections: int) -> int:
    """Return the ``open_files_limit`` that hadb writes where the pillar has none."""
    return max(LEAST_FILES, FILES_PER_CONNECTION * connections)


def parse(text: str) -> dict[str, str]:
    """Return ``{"mysqld:datadir": "/dbmnt/mysql"}`` of an option file, for showing what changes."""
    found: dict[str, str] = {}
    group = ""
    for line in (raw.strip() for raw in text.splitlines()):
        if line.startswith("["):
            group = line.strip("[]")
        elif line and line[0] not in "#;":
            name, _, value = line.partition("=")
            name = name.strip().replace("-", "_")
            repeats = (
                db_settings.REPEATED.fullmatch(name.removeprefix("loose_")) and f"{group}:{name}" in found
            )
            found[f"{group}:{name}"] = (f"{found[f'{group}:{name}']}," if repeats else "") + value_of(value)
    return found


def value_of(text: str) -> str:
    """Return what stands behind a ``=`` as the server reads it: without a comment, and without quotes around it."""
    value = _uncommented(text).strip()
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"" else value


def plan(path: str, there: str | None, wanted: str, user: str, is_private: bool) -> Plan:
    """Return the step that writes ``wanted``, shown setting by setting without secrets.

    user, is_private
        The server's account, and whether only root and that account's group can read what is there.
    """
    args = {"path": path, "text": wanted, "user": user}
    if there == wanted:
        private = f"mode {MODE:04o}, for the group of {user}"
        return Plan(
            () if is_private else (Step("write", f"file {path}", "other permissions", private, args),)
        )
    old, new = parse(there or ""), parse(wanted)
    changed = [name for name in {**old, **new} if old.get(name) != new.get(name)]
    before, after = ({name: shown(name, one[name]) for name in changed if name in one} for one in (old, new))
    return Plan(
        (Step("write", f"file {path}", before or None, after or "comments or order", args),),
        (f"A running server takes {path} at its next start.",),
    )


def secrets(text: str) -> list[str]:
    """Return the values of an option file that must not be shown."""
    return [value for name, value in parse(text).items() if is_secret(name, value)]


def keys(flavour: str, settings: Mapping[str, Any]) -> dict[str, str]:
    """Return the pillar's spelling of each setting by its name in the option file."""
    return {_setting(flavour, str(key), value)[0]: str(key) for key, value in settings.items()}


def of_server(text: str) -> dict[str, str]:
    """Return the settings of ``[mysqld]`` in an option file by name, without ``loose_``."""
    return {
        name.removeprefix("mysqld:").removeprefix("loose_"): value
        for name, value in parse(text).items()
        if name.startswith("mysqld:")
    }


def _setting(flavour: str, key: str, value: Any) -> tuple[str, str | None]:
    name, said = db_settings.canonical(key, value)
    return ("maximum_" if db_settings.is_limit(key) else "") + _translated(flavour, name), said


def _written(value: str) -> str:
    """Return a value in quotes where the server would cut a word at its ``#``; behind a blank that is a comment, as in YAML."""
    kept = _uncommented(value)
    if kept == value or kept[-1:].isspace():
        return value
    return f"'{value}'" if '"' in value else f'"{value}"'


def _uncommented(text: str) -> str:
    return next(_UNCOMMENTED.finditer(text))[0]


def _of_flavour(flavour: str) -> dict[str, str]:
    if flavour == "mysql":
        # The X protocol would listen on a port of its own. auth_socket is how root logs in.
        return {"mysqlx": "OFF", "plugin_load_add": "auth_socket.so"}
    # Without it MariaDB does not say who holds the lock on a table that others wait for.
    return {"plugin_load_add": "metadata_lock_info.so"}


def _translated(flavour: str, name: str) -> str:
    # One name in the pillar for the redo log's size; MySQL 8.0.30 renamed it.
    return "innodb_redo_log_capacity" if (flavour, name) == ("mysql", "innodb_log_file_size") else name


def wanted(document: Mapping[str, Any]) -> dict[str, str]:
    """Return the settings of ``[mysqld]`` in the option file that the pillar describes."""
    return of_server(of_document(document))
