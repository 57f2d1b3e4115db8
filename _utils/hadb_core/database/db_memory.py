"""The sizes of the server's buffers and redo log: whether they fit into the node, and suit the data and each other."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from hadb_core.errors import Unreadable
from hadb_core.findings import Finding, finding

# Taken once for the whole server; what it takes where the option file says nothing.
_BUFFERS: Mapping[str, str] = {
    "innodb_buffer_pool_size": "128M",
    "innodb_log_buffer_size": "16M",
    "key_buffer_size": "8M",
    "aria_pagecache_buffer_size": "0",
    "query_cache_size": "0",
}
_POOL = "innodb_buffer_pool_size"
# MySQL's name comes first: it wins where an option file has both.
_REDO = ("innodb_redo_log_capacity", "innodb_log_file_size")
_DEFAULT_REDO = 100 << 20  # bytes; MySQL's default, and just above hadb's and MariaDB's 96 MiB
_POOL_PER_REDO = 8
_LEAST_REDO = 256 << 20  # bytes; a smaller step from the default is not worth a change
# A crash recovery may have to read all of the redo log, and a restore needs room for a second one.
_MOST_REDO = 4 << 30  # bytes
_SPARE = 1 << 30  # bytes
_APPLY = "then `salt-run hadb.deploy` and `salt-run hadb.pending apply=True`"
_SIZE = re.compile(r"(\d+)([kmgtpe]?)", re.IGNORECASE)
_UNITS = ("", "k", "m", "g", "t", "p", "e")


def size(value: str) -> int | None:
    """Return ``128M`` in bytes, ``None`` if it is no size."""
    found = _SIZE.fullmatch(value.strip())
    return int(found[1]) << 10 * _UNITS.index(found[2].lower()) if found else None


def buffers(settings: Mapping[str, str]) -> dict[str, int]:
    """Return the bytes of each buffer that a server with these settings takes."""
    return {name: size(settings.get(name, usual)) or 0 for name, usual in _BUFFERS.items()}


def largest(settings: Mapping[str, str]) -> str:
    """Return the setting that asks for the most memory."""
    taken = buffers(settings)
    return max(taken, key=lambda name: taken[name])


def lacking(settings: Mapping[str, str], memory: int) -> str:
    """Return why the buffers do not fit into ``memory`` bytes, ``""`` if they do."""
    wanted = sum(buffers(settings).values())
    return (
        f"the server's buffers need {_told(wanted)}, this node has {_told(memory)} of memory"
        if wanted > memory
        else ""
    )


def _told(number: int) -> str:
    return f"{number / (1 << 30):.1f} GiB"


def total(meminfo: str, what: str = "MemTotal") -> int:
    """Return a node's memory in bytes, or another line of ``/proc/meminfo``."""
    for line in meminfo.splitlines():
        if line.startswith(f"{what}:"):
            return int(line.split()[1]) << 10
    raise Unreadable("/proc/meminfo", f"it has no line {what}")


def outgrown(settings: Mapping[str, str], data: int, available: int) -> Iterator[Finding]:
    """Yield that ``data`` bytes of tables exceed the default buffer pool, with ``available`` bytes of memory unused."""
    pool = buffers(settings)[_POOL]
    if pool == size(_BUFFERS[_POOL]) and data > pool and available >= _SPARE:
        # Room to grow, and half of the memory left for connections, backups and restores.
        steps = min(2 * data, available // 2) // pool
        yield finding(
            "buffer-pool-small",
            f"the tables have {data >> 20} MiB and the buffer pool is still the default of {pool >> 20} MiB, "
            f"while {_told(available)} of memory is unused",
            f"write `{_POOL}: {steps * pool >> 20}M` under hadb:database:settings, {_APPLY}",
        )


def redo_for(pool: int) -> str:
    """Return the redo log that suits a buffer pool of ``pool`` bytes, such as ``1G``; ``""`` if the default does."""
    suited = min(pool // _POOL_PER_REDO, _MOST_REDO)
    return _as_setting(suited) if suited >= _LEAST_REDO else ""


def small_redo(settings: Mapping[str, str], *, is_built: bool = True) -> Iterator[Finding]:
    """Yield that the buffer pool was raised and the redo log was not. A size above the default is a choice."""
    pool = buffers(settings)[_POOL]
    name = next((one for one in _REDO if one in settings), _REDO[-1])
    redo = size(settings.get(name, ""))
    if redo and redo <= _DEFAULT_REDO and (suited := redo_for(pool)):
        write = f"write `{name}: {suited}` under hadb:database:settings"
        yield finding(
            "redo-log-small",
            f"the redo log has only {redo >> 20} MiB for a buffer pool of {_told(pool)}, "
            "so a burst of writes can slow down commits and make a backup fail",
            f"{write}, {_APPLY}" if is_built else write,
        )


def _as_setting(number: int) -> str:
    mebibytes = number >> 20
    return f"{mebibytes}M" if mebibytes % 1024 else f"{mebibytes // 1024}G"
