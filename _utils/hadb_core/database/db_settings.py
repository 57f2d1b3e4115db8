"""Settings of ``hadb:database:settings``, one by one: how the server reads a name, and what is refused.

Names are compared as the server does: ``-`` and ``_`` are equal, and ``loose-``, ``skip-``,
``disable-``, ``enable-`` and ``maximum-`` are prefixes with a meaning.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from hadb_core import secret_values

WHERE = "hadb:database:settings"

# What a commit that was acknowledged depends on: value wanted, and what another one leads to.
DURABLE: Mapping[str, tuple[str, str]] = {
    "innodb_flush_log_at_trx_commit": ("1", "a fenced node would lose acknowledged commits"),
    "sync_binlog": ("1", "a fenced node would lose the end of the binary log"),
    "innodb_doublewrite": ("ON", "a node that is fenced while it writes a page would leave a torn one"),
    "innodb_flush_method": ("O_DIRECT", "buffered writes can be lost after an I/O error of one path"),
}
_GALERA = "Galera would not start without its peers, and with them it would replace the data"
# Allowed if absent; these values only.
ONLY: Mapping[str, tuple[frozenset[str], str]] = {
    "innodb_checksum_algorithm": (
        frozenset({"crc32", "strict_crc32", "full_crc32", "strict_full_crc32"}),
        "a damaged page would not be seen",
    ),
    "innodb_checksums": (frozenset({"1", "ON"}), "a damaged page would not be seen"),
    "innodb_log_checksums": (frozenset({"1", "ON"}), "a damaged redo log would not be seen"),
    "innodb_data_file_buffering": (frozenset({"0", "OFF"}), "buffered writes can be lost after an I/O error"),
    "debug_no_sync": (frozenset({"0", "OFF"}), "no write would be durable"),
    "caching_sha2_password_enforce_storage_format": (
        frozenset({"0", "OFF"}),
        "Nova would have to change its password before it could log in",
    ),
    "innodb_force_recovery": (frozenset({"0"}), "it is meant for a manual rescue only"),
    "innodb_read_only": (frozenset({"0", "OFF"}), "Nova could not write"),
    "innodb_fast_shutdown": (frozenset({"0", "1"}), "a stop would leave recovery to the next start"),
    "default_storage_engine": (frozenset({"INNODB"}), "other engines lose rows when the node is fenced"),
    "innodb": (frozenset({"1", "ON", "FORCE", ""}), "other engines lose rows when the node is fenced"),
    "skip_grant_tables": (frozenset({"0", "OFF"}), "everybody could log in without a password"),
    "skip_networking": (frozenset({"0", "OFF"}), "Nova connects by TCP"),
    "wsrep_on": (frozenset({"0", "OFF", "FALSE"}), _GALERA),
    "wsrep_provider": (frozenset({"none", ""}), _GALERA),
}
# Secrets that no option file can keep, and what to do instead. Any other one is written there, and shown nowhere.
_SHOWN_TO_CLIENTS: Mapping[str, str] = {
    "file_key_management_filekey": "Put it into a file on both nodes that only the server's group can read, "
    "and write `file_key_management_filekey: FILE:/etc/mysql/keys/password`",
    "report_password": "Remove this line",
}
# Written from keys of their own: pillar key under hadb:database.
OWNED: Mapping[str, str] = {
    "datadir": "datadir",
    "socket": "socket",
    "pid_file": "pid_file",
    "port": "port",
    "bind_address": "bind_address",
    "log_error": "error_log",
    "user": "user:name",
}
# Each line adds to those before it; of any other option the last one counts.
REPEATED = re.compile(
    r"plugin_load_add|ignore_db_dirs?|binlog_(do|ignore)_db|performance_schema_instrument"
    r"|replicate_(do_db|ignore_db|rewrite_db|(wild_)?(do|ignore)_table)"
)
# What hadb itself counts with.
_NUMBERS = frozenset({"max_connections", "open_files_limit"})

_NAME = re.compile(r"[a-z][a-z0-9_.-]*", re.IGNORECASE)
# What it means to name a setting behind such a word, and to deny that with 0 or false.
_SWITCHES = {"skip_": ("OFF", "ON"), "disable_": ("OFF", "ON"), "enable_": ("ON", "OFF")}
# Names that begin like this by themselves (`--help --verbose` of MariaDB 11.8 and MySQL 9.7, and older ones).
_WHOLE = frozenset(
    f"skip_{name}"
    for name in (
        "external_locking",
        "grant_tables",
        "host_cache",
        "innodb_validate_tablespace_paths",
        "log_bin",
        "name_resolve",
        "networking",
        "new",
        "replica_start",
        "show_database",
        "slave_start",
        "stack_trace",
    )
)


def canonical(key: str, value: Any) -> tuple[str, str | None]:
    """Return a setting's name and value as the server understands them; ``None`` is a name without a value, a list has a line for each.

    ``("skip-innodb-doublewrite", None)`` is ``("innodb_doublewrite", "OFF")``.
    """
    name = key.strip().lower().replace("-", "_")
    name = name.removeprefix("loose_").removeprefix("maximum_")
    said = _said(value)
    if (whole := re.sub("^disable_", "skip_", name)) in _WHOLE:
        return whole, said or "ON"
    for prefix, (given, denied) in _SWITCHES.items():
        if name.startswith(prefix):
            return name.removeprefix(prefix), denied if is_off(said) else given
    return name, said


def is_off(said: str | None) -> bool:
    """Return whether a value denies what its name says."""
    return (said or "").upper() in ("0", "OFF", "FALSE")


def is_limit(key: str) -> bool:
    """Return whether a setting is the most that a session may choose, and not what it begins with."""
    return key.strip().lower().replace("-", "_").removeprefix("loose_").startswith("maximum_")


def is_loose(key: str) -> bool:
    """Return whether a server that does not know this setting shall start all the same."""
    return key.strip().lower().replace("-", "_").startswith("loose_")


def faults(key: str, value: Any) -> list[str]:
    """Return why one setting cannot be used, in sentences; empty if it can."""
    where = f"{WHERE}:{key}"
    if not _NAME.fullmatch(key):
        return [f"{where}: {key!r} is not a valid setting name; check the spelling"]
    if isinstance(value, list):
        if not REPEATED.fullmatch(canonical(key, None)[0]):
            return [f"{where}: is a list, but the server takes only the last one of these; write one value"]
        return [fault for one in value for fault in faults(key, one)]
    if not isinstance(value, (str, int, float, bool, type(None))) or any(c in str(value) for c in "\n\r\0"):
        return [f"{where}: write one value on one line"]
    name, said = canonical(key, value)
    if name in OWNED:
        return [f"{where}: this setting has a key of its own; set hadb:database:{OWNED[name]} instead"]
    if name in _SHOWN_TO_CLIENTS and secret_values.is_secret(name, value):
        return [f"{where}: the server shows this secret to each of its accounts. {_SHOWN_TO_CLIENTS[name]}"]
    if name in _NUMBERS and said and not said.isdecimal():
        return [f"{where}: {value!r} is not a whole number; write all its digits"]
    said = (said or "").upper()
    if name in DURABLE and said not in spellings(DURABLE[name][0]):
        wanted, why = DURABLE[name]
        return [f"{where}: {value!r} is refused, because {why}. Remove this line; hadb sets {wanted}"]
    if name in ONLY and said not in {choice.upper() for choice in ONLY[name][0]}:
        return [f"{where}: {value!r} is refused, because {ONLY[name][1]}. Remove this line"]
    # The server takes an unambiguous beginning for the whole name.
    guarded = [*DURABLE, *ONLY, *OWNED]
    if name not in guarded and (full := next((full for full in guarded if full.startswith(name)), "")):
        return [f"{where}: the server reads this name as {full}; write the whole name"]
    return []


def spellings(value: str) -> frozenset[str]:
    """Return how a server or an operator may write ``value``, in capitals."""
    return frozenset({"ON", "1", "TRUE", ""}) if value == "ON" else frozenset({value.upper()})


def _said(value: Any) -> str | None:
    if isinstance(value, list):
        return "\n".join(map(str, value))
    if isinstance(value, bool):
        return "ON" if value else "OFF"
    return None if value is None else str(value).strip()
