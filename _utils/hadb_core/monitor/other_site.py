"""Keeps the server in its site's role, and tells what is wrong between the two sites."""

from __future__ import annotations

import time

from hadb_core.effects import daemon
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.process import directly
from hadb_core.sites import health, keeper, link
from hadb_core.sites.servers import Servers

_INTERVAL = 1.5  # s
_PATIENCE = 45  # s; a failover at either site is over sooner
_AT_ONCE = ("two-writers", "standby-diverged")


class OtherSite:
    """Exists only at a site whose pillar names another."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._sight: keeper.Sight | None = None
        self._found: list[Finding] = []
        self._well_at = node.now

    @property
    def is_standby(self) -> bool:
        """Whether the server is read-only by its role. Before the first look that is taken to be so."""
        return not self._sight or not self._sight.role.is_writer or self._sight.own.is_closed

    def findings(self) -> list[Finding]:
        """Return what has been wrong for longer than a failover takes."""
        has_lasted = self._node.now - self._well_at >= _PATIENCE
        return [one for one in self._found if has_lasted or one.code in _AT_ONCE]

    def gauges(self) -> daemon.Gauges:
        """Return the metrics of the node that has the database."""
        if not (sight := self._sight):
            return {}
        return {
            "site_writes": (sight.role.is_writer, "Whether this site is the one that takes writes."),
            "standby_following": (health.lag(sight) is not None, "Whether the standby receives and applies."),
            "standby_lag_seconds": (health.lag(sight), "How far the standby is behind the source."),
        }

    def run(self) -> None:
        """Work for ever."""
        while True:
            if self._node.server():
                self._look()
            else:
                self._sight, self._found = None, []
            if not self._found:
                self._well_at = self._node.now
            time.sleep(_INTERVAL)

    def _look(self) -> None:
        try:
            if other := link.read():
                self._sight = keeper.keep(Servers(directly, other), lambda line: print(line, flush=True))
                self._found = (
                    list(health.findings(self._sight, other.address, other.is_moving_in))
                    if self._sight
                    else []
                )
        except (HadbError, OSError) as error:
            remedy = error.remedy if isinstance(error, Refused) else "see the server's error log"
            self._found = [
                finding("role-unkept", f"the server cannot be given its site's role: {error}", remedy)
            ]
