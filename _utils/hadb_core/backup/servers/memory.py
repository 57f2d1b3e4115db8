"""How much memory a second server may take on a node."""

from __future__ import annotations

import re

from hadb_core import files, untrusted
from hadb_core.database import db_config, db_memory

_SMALLEST_POOL = 64 << 20  # bytes


def spare(config: str) -> int:
    """Return the bytes that stay free when the live server has filled its buffers, or has started on this node."""
    settings = db_config.of_server(files.text(config))
    pid = untrusted.text(settings.get("pid_file", "")).strip()
    taken = _bytes(files.read(f"/proc/{pid}/status") or "", "RssAnon") if pid.isdecimal() else 0
    promised = max(0, sum(db_memory.buffers(settings).values()) - taken)
    return _bytes(files.text("/proc/meminfo"), "MemAvailable") - promised


def buffer_pool(config: str) -> int:
    """Return the size of the buffer pool for a replay: a quarter of what is spare, at most the live server's."""
    live = db_memory.buffers(db_config.of_server(files.text(config)))["innodb_buffer_pool_size"]
    return max(_SMALLEST_POOL, min(live, spare(config) // 4) >> 20 << 20)


def _bytes(listing: str, name: str) -> int:
    found = re.search(rf"^{name}:\s+(\d+) kB$", listing, re.MULTILINE)
    return int(found[1]) << 10 if found else 0
