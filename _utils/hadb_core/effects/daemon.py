"""What hadb's services on a node share: threads that may hang with what they probe, and one that reports."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.effects import attributes, service_settings
from hadb_core.process import directly

# Where Debian's node-exporter looks for metrics of others.
METRICS = Path("/var/lib/prometheus/node-exporter")
# The same values for hadb-status, also on a node without node-exporter.
LATEST = Path("/run/hadb/gauges")
_METRICS_INTERVAL = 10  # s
_OUTDATED = 60  # s; the service has stopped, or hangs
_RETRY = 3  # s while Pacemaker takes no attributes
_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})

Gauges = Mapping[str, tuple[float | None, str]]
"""Value and help text by a metric's name without ``hadb_``, and with its labels if it has any."""


def seconds(*workers: Callable[[], object]) -> Iterator[None]:
    """Start threads, and yield once a second. When one of them ends the process exits, and systemd restarts it."""
    threads = [threading.Thread(target=worker, daemon=True) for worker in workers]
    for thread in threads:
        thread.start()
    while all(thread.is_alive() for thread in threads):
        yield
        _pet_watchdog()
        time.sleep(1)
    sys.exit(1)


class Reporter:
    """Reports to the cluster and to node-exporter. Neither a stopped cluster nor a full /var may end a service."""

    def __init__(self, metrics: str) -> None:
        self._metrics, self._cluster = METRICS / metrics, identity(service_settings.read())
        self._latest = (LATEST / metrics).with_suffix(".json")
        self._published: dict[str, str] = {}
        self._next_try = self._next_metrics = 0.0
        self._is_writing = False

    def publish(self, values: Mapping[str, str]) -> bool:
        """Set those node attributes that have changed, and return whether the cluster has all of them."""
        for name, value in values.items():
            if self._published.get(name) == value:
                continue
            self._next_metrics = 0.0
            if time.monotonic() < self._next_try:
                return False
            if not attributes.publish(directly, name, value):
                self.forget()
                self._next_try = time.monotonic() + _RETRY
                return False
            self._published[name] = value
        return True

    def forget(self) -> None:
        """Have all attributes set again: Pacemaker loses them when it restarts."""
        self._published = {}

    def export(self, measure: Callable[[], Gauges]) -> None:
        """Write the metrics every few seconds, and at once after an attribute has changed.

        A thread does it, so that a disk that hangs holds up no attribute.
        """
        if time.monotonic() < self._next_metrics or self._is_writing:
            return
        self._next_metrics, self._is_writing = time.monotonic() + _METRICS_INTERVAL, True
        threading.Thread(target=self._write, args=(measure,), daemon=True).start()

    def _write(self, measure: Callable[[], Gauges]) -> None:
        try:
            with contextlib.suppress(OSError):
                gauges = measure()
                # A full /run must not keep the metrics from being written.
                with contextlib.suppress(OSError):
                    files.replace(self._latest, json.dumps({name: one[0] for name, one in gauges.items()}))
                if not gauges:
                    self._metrics.unlink(missing_ok=True)
                elif METRICS.is_dir():
                    text = exposition(gauges, self._cluster)
                    if files.read(self._metrics) != text:
                        files.replace(self._metrics, text)
        finally:
            self._is_writing = False


def latest(now: float) -> dict[str, float | None]:
    """Return the values that this node's running services have exported last."""
    values: dict[str, float | None] = {}
    for file in LATEST.glob("*.json"):
        with contextlib.suppress(OSError, ValueError):
            if now - file.stat().st_mtime < _OUTDATED:
                values |= json.loads(file.read_bytes())
    return values


def identity(settings: Mapping[str, Any]) -> dict[str, str]:
    """Return the labels that both nodes share, and no other cluster has. Many sites keep the default name."""
    return {
        # Early in an upgrade the settings are still those of a release without the name.
        "cluster": settings.get("database", {}).get("cluster", ""),
        # Unlike a node's name or address, it stays when a node is replaced.
        "vip": min((address for address, _ in settings.get("vips", {}).values()), default=""),
    }


def exposition(gauges: Gauges, cluster: Mapping[str, str]) -> str:
    """Return metrics as node-exporter reads them, each with the cluster's labels. An empty label counts as none."""
    shared = [f'{label}="{value.translate(_ESCAPES)}"' for label, value in cluster.items()]
    lines: list[str] = []
    for name, (value, text) in gauges.items():
        short, _, own = name.removesuffix("}").partition("{")
        family, labels = f"hadb_{short}", ",".join(filter(None, [*shared, own]))
        if value is not None:
            lines += [
                f"# HELP {family} {text}",
                f"# TYPE {family} gauge",
                f"{family}{{{labels}}} {value:.0f}",
            ]
    # The series of one metric share its first two lines.
    return "".join(f"{line}\n" for line in dict.fromkeys(lines))


def _pet_watchdog() -> None:
    if systemd := os.environ.get("NOTIFY_SOCKET"):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as watchdog, contextlib.suppress(OSError):
            watchdog.sendto(b"WATCHDOG=1", socket.MSG_DONTWAIT, systemd)
