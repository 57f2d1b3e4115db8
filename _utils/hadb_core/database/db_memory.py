"""Do the server's buffers fit into the node? The server does not ask: it starts, or it does not."""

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
_SPARE = 1 << 30  # bytes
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
            f"write `{_POOL}: {steps * pool >> 20}M` under hadb:database:settings, "
            "then `salt-run hadb.deploy` and `salt-run hadb.pending apply=True`",
        )
