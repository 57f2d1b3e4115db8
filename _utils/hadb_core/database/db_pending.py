"""What the option file says and the running server does not do: both spell the same value in many ways."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Mapping
from typing import TypedDict

from hadb_core import secret_values
from hadb_core.database import db_config, db_facts, db_open_files, db_sql

_SIZE = re.compile(r"(\d+)([kmgtpe])")
_FRACTION = re.compile(r"(\d+)\.(\d*)")
_NUMBER = re.compile(r"\d+(?:\.\d+)?")
_MEBIBYTE = 1 << 20
REMOVED = "(default)"
"""As a setting's value in the file: it was taken out."""
ONLINE, BY_SWITCHOVER = "online", "needs a switchover"
_PROGRAMS = "performance_schema_max_program_instances"
_NEVER_VALID = "hadb_dry_run"


class Difference(TypedDict):
    """A setting as the option file has it, and as the running server does."""

    file: str
    in_force: str


class Foreseen(Difference):
    """The same, and what it costs: ``applies`` is :data:`ONLINE`, :data:`BY_SWITCHOVER`, or the server's error."""

    applies: str


class Settled(TypedDict, total=False):
    """The result of ``dbinstance.settle``. A dry run has only ``would``, a real one the other three."""

    would: dict[str, Foreseen]
    done: dict[str, Difference]
    left: dict[str, Difference]
    adjusted: dict[str, Difference]


def pending(text: str, in_force: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return the :func:`differences` that are worth a change to a running server."""
    found = differences(text, in_force)
    # hadb's own limit of open files is generous. Where a node grants less, no restart would bring the rest.
    needed = db_open_files.needed(db_config.of_server(text), db_facts.flavour(in_force.get("version", "")))
    if int(in_force.get(db_open_files.LIMIT, 0)) >= needed:
        found.pop(db_open_files.LIMIT, None)
    return found


def differences(text: str, in_force: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return the settings of ``[mysqld]`` that a running server has otherwise.

    in_force
        The server's global variables. What is not one (``user``) is not compared.
    """
    written = db_config.of_server(text)
    if "skip_log_bin" in written:
        written = {"log_bin": "OFF", **written}
    # ocf:hadb:server gives it no memory for programs where it has turned it on for the drain alone.
    if in_force.get(_PROGRAMS) == "0" and _PROGRAMS not in written:
        in_force = {**in_force, "performance_schema": "only for switchovers"}
    return {
        name: {"file": value, "in_force": _in_unit_of(value, in_force[name])}
        for name, value in written.items()
        if name in in_force and not _met(name, plain(value), plain(in_force[name]), in_force)
    }


def removed(text: str, in_force: Mapping[str, str], given: Collection[str]) -> dict[str, dict[str, str]]:
    """Return the settings that a server was ``given`` and that the file lacks: they would end at a failover."""
    written = db_config.of_server(text)
    # The server also takes the beginning of a name, and some options are called otherwise than their variable.
    others = tuple(re.sub("^(default|skip|maximum)_", "", name) for name in written if name not in in_force)
    # MySQL has each variable of a replica under two names.
    named = {name.replace("slave", "replica") for name in written}
    return {
        name: {"file": REMOVED, "in_force": in_force[name]}
        for name in given
        if name in in_force and name.replace("slave", "replica") not in named and not name.startswith(others)
    }


def shown(waiting: Mapping[str, Mapping[str, str]]) -> dict[str, Difference]:
    """Return what waits without its secrets, and without what the server masks with stars: that cannot be compared."""
    return {
        name: {"file": _shown(name, one["file"]), "in_force": _shown(name, one["in_force"])}
        for name, one in waiting.items()
        if not re.fullmatch(r"\*+", one["in_force"] or "")
    }


def _shown(name: str, value: str) -> str:
    return secret_values.HIDDEN if value != REMOVED and secret_values.is_secret(name, value) else value


def _in_unit_of(value: str, found: str) -> str:
    """Return a number of bytes in the unit of another value: ``268435456`` beside ``200M`` as ``256M``."""
    size = _SIZE.fullmatch(value.strip().lower())
    whole, rest = divmod(int(found), int(plain(f"1{size[2]}"))) if size and found.isdecimal() else (0, 1)
    return found if rest else f"{whole}{value.strip()[-1]}"


def plain(value: str) -> str:
    """Return a value in one spelling: ``128M`` in bytes, ``0.500`` as ``0.5``, ``utf8`` as ``utf8mb3``."""
    low = value.strip().lower().rstrip("/")
    if size := _SIZE.fullmatch(low):
        low = str(int(size[1]) << 10 * ("kmgtpe".index(size[2]) + 1))
    elif fraction := _FRACTION.fullmatch(low):
        low = f"{int(fraction[1])}.{fraction[2]}".rstrip("0").rstrip(".")
    elif low == "utf8" or low.startswith("utf8_"):
        low = "utf8mb3" + low.removeprefix("utf8")
    return {"1": "on", "true": "on", "yes": "on", "0": "off", "false": "off", "no": "off"}.get(low, low)


def set_global(name: str, value: str) -> str:
    """Return the statement that gives a running server a value as the option file has it."""
    return f"SET {_assignment(name, value)};\n"


def trial(name: str, value: str) -> str:
    """Return a statement that fails as :func:`set_global` would, and else fails too.

    The server checks all assignments of a SET in their order before it makes any.
    """
    return f"SET {_assignment(name, value)}, SESSION autocommit = '{_NEVER_VALID}';\n"


def cost(said: str) -> str:
    """Return :class:`Foreseen`'s ``applies``, given the client's error for a :func:`trial`."""
    if _NEVER_VALID in said:
        return ONLINE
    return BY_SWITCHOVER if refuses(said) else f"unknown: {said}"


def _assignment(name: str, value: str) -> str:
    word = plain(value)
    if value == REMOVED:
        word = "DEFAULT"
    elif word in ("on", "off") and _NUMBER.fullmatch(value.strip()):
        word = str(int(word == "on"))
    elif not _NUMBER.fullmatch(word):
        word = db_sql.text(word.upper() if value.lower() in ("true", "false") else value)
    return f"GLOBAL {db_sql.identifier(name)} = {word}"


def refuses(said: str) -> bool:
    """Return whether a client's error is the server's no to such a statement.

    1230 to 1232: this value does not do; 1238 and 1193: not while it runs, or not at all; 1788: not in one step.
    """
    return bool(re.search(r"ERROR (?:1193|1230|1231|1232|1238|1788) ", said))


def _met(name: str, wanted: str, found: str, in_force: Mapping[str, str]) -> bool:
    if name == db_open_files.LIMIT:  # a server that needs more takes more
        return int(found) >= int(wanted)
    if name == "log_bin":  # a name of files switches it on
        return (wanted == "off") == (found == "off") and not _is_renamed(wanted, in_force)
    if name == "innodb_buffer_pool_size":  # the server takes whole chunks
        whole = int(in_force.get("innodb_buffer_pool_chunk_size") or 0) or _MEBIBYTE
        return (
            int(wanted)
            <= int(found)
            < int(wanted) + whole * int(in_force.get("innodb_buffer_pool_instances", 1))
        )
    if "," in wanted:  # the server sorts a list
        return set(wanted.split(",")) == set(found.split(","))
    return wanted == found


def _is_renamed(binlog: str, in_force: Mapping[str, str]) -> bool:
    """Return whether the server writes its binlogs under another name; it puts numbers in the place of a suffix."""
    used = in_force.get("log_bin_basename", "").lower()
    if not used or binlog in ("", "on", "off"):
        return False
    wanted = posixpath.normpath(posixpath.join(in_force["datadir"].lower(), binlog))
    return posixpath.normpath(used) not in (wanted, posixpath.splitext(wanted)[0])
