"""What hadb's services on a node share: threads that may hang with what they look at, and one that reports."""

from __future__ import annotations

import contextlib
import os
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from hadb_core import files
from hadb_core.errors import HadbError
from hadb_core.process import directly, run

# Where Debian's node-exporter looks for metrics of others.
METRICS = Path("/var/lib/prometheus/node-exporter")
_AGAIN = 10  # s; Pacemaker forgets attributes when it restarts

Gauges = Mapping[str, tuple[float | None, str]]
"""Value and help text by a metric's name without ``hadb_``."""


def seconds(*workers: Callable[[], object]) -> Iterator[None]:
    """Start threads, and yield once a second until hadb's code is replaced; systemd starts the new one."""
    threads = [threading.Thread(target=worker, daemon=True) for worker in workers]
    code = _code()
    for thread in threads:
        thread.start()
    while code == _code():
        for _ in range(_AGAIN):
            if not all(thread.is_alive() for thread in threads):
                sys.exit(1)
            yield
            _pet_watchdog()
            time.sleep(1)


class Reporter:
    """Tells the cluster and node-exporter. Neither a stopped cluster nor a full /var may end a service."""

    def __init__(self, metrics: str) -> None:
        self.heard = False
        self._metrics, self._due = METRICS / metrics, 0.0
        self._told: Mapping[str, str] = {}

    def tell(self, attributes: Mapping[str, str], gauges: Gauges) -> None:
        """Set private node attributes and metrics, at once where an attribute has changed."""
        if attributes == self._told and time.monotonic() < self._due:
            return
        self.heard = all(set_attribute(name, value) for name, value in attributes.items())
        self._told, self._due = attributes, time.monotonic() + (_AGAIN if self.heard else _AGAIN / 3)
        with contextlib.suppress(OSError):
            if not gauges:
                self._metrics.unlink(missing_ok=True)
            elif METRICS.is_dir():
                files.replace(self._metrics, exposition(gauges))


def set_attribute(name: str, value: str, node: str = "") -> bool:
    """Set a private attribute of a node, by default of this one; return whether the cluster has taken it."""
    argv = [
        "attrd_updater",
        "--private",
        "--name",
        name,
        "--update",
        value,
        *(["--node", node] if node else []),
    ]
    with contextlib.suppress(HadbError):
        run(directly, argv, timeout=10)
        return True
    return False


def exposition(gauges: Gauges) -> str:
    """Return metrics as node-exporter reads them."""
    return "".join(
        f"# HELP hadb_{name} {text}\n# TYPE hadb_{name} gauge\nhadb_{name} {value:.0f}\n"
        for name, (value, text) in gauges.items()
        if value is not None
    )


def _pet_watchdog() -> None:
    if systemd := os.environ.get("NOTIFY_SOCKET"):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as watchdog, contextlib.suppress(OSError):
            watchdog.sendto(b"WATCHDOG=1", socket.MSG_DONTWAIT, systemd)


def _code() -> list[int]:
    ours = (
        module for name, module in list(sys.modules.items()) if name.startswith(("hadb_core", "__main__"))
    )
    return [files.changed(module.__file__ or "") for module in ours]
