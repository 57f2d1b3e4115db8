"""The server's option file: hadb owns it whole, so that nothing in /etc/mysql can weaken it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from hadb_core.database import db_settings
from hadb_core.plan import Plan, Step

HEADER = "# Managed by hadb. Settings come from the pillar, hadb:database:settings.\n"

FILES_PER_CONNECTION = 5  # MariaDB wants max_connections * 5 files (mysqld.cc), MySQL less
LEAST_FILES = 32768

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


def of_pillar(database: Mapping[str, Any]) -> Server:
    """Return the server of ``hadb:database``."""
    same = ("flavour", "datadir", "socket", "pid_file", "error_log", "port", "bind_address", "settings")
    return Server(**{key: database[key] for key in same}, user=database["user"]["name"])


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
    return "\n".join(lines) + "\n"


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
    connections = int(chosen.get("max_connections", "0") or 0)
    chosen.setdefault("open_files_limit", str(max(LEAST_FILES, FILES_PER_CONNECTION * connections)))
    chosen.update({name: value for name, (value, _) in db_settings.DURABLE.items()})
    return chosen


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


def plan(path: str, there: str | None, wanted: str) -> Plan:
    """Return the step that writes ``wanted``, shown setting by setting; there are no secrets in the file."""
    if there == wanted:
        return Plan()
    old, new = parse(there or ""), parse(wanted)
    changed = [name for name in {**old, **new} if old.get(name) != new.get(name)]
    return Plan(
        (
            Step(
                "write",
                f"file {path}",
                {name: old[name] for name in changed if name in old} or None,
                {name: new[name] for name in changed if name in new} or "comments or order",
                {"path": path, "text": wanted},
            ),
        ),
        (f"A running server takes {path} at its next start.",),
    )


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
    return {}


def _translated(flavour: str, name: str) -> str:
    # One name in the pillar for the redo log's size; MySQL 8.0.30 renamed it.
    return "innodb_redo_log_capacity" if (flavour, name) == ("mysql", "innodb_log_file_size") else name
