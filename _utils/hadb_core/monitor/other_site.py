"""Keeps the server in its site's role, and tells what is wrong between the two sites."""

from __future__ import annotations

import math
import time

from hadb_core.effects import daemon
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.process import directly
from hadb_core.sites import health, keeper, link, needs, state
from hadb_core.sites.servers import Servers

_GLANCE = 0.5  # s between two questions for a new term or request, over a lasting connection
# Seconds between two looks at both sites, each with a login there: while all is well, and else.
_CALM, _WATCHFUL = 5, 1
_PATIENCE = 45  # s; a failover at either site is over sooner
_AT_ONCE = ("two-writers", "standby-diverged")


class OtherSite:
    """Exists only at a site whose pillar names another."""

    def __init__(self, node: Node) -> None:
        self._node, self._session = node, DbSession(node.database["socket"])
        self._sight: keeper.Sight | None = None
        self._found: list[Finding] = []
        self._well_at, self._looked_at = node.now, -math.inf
        self._news: object = None

    @property
    def is_standby(self) -> bool:
        """Whether the server is read-only by its role. Before the first look that is taken to be so."""
        return not self._sight or not self._sight.role.is_writer or self._sight.own.is_closed

    def summary(self) -> str:
        """Return the role and the lag for the status, on the node that has the database."""
        return health.summary(sight) if (sight := self._sight) else ""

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
            if not self._node.server():
                self._session.close()
                self._sight, self._found, self._looked_at = None, [], -math.inf
            elif self._has_news() | self._is_due():
                self._look()
                self._looked_at = self._node.now
            if not self._found:
                self._well_at = self._node.now
            time.sleep(_GLANCE)

    def _is_due(self) -> bool:
        return self._node.now - self._looked_at >= (_WATCHFUL if self._found else _CALM)

    def _has_news(self) -> bool:
        # Without the tables each question would cost a login, and with a finding the looks come fast anyway.
        if self._found or not (self._sight and self._sight.own.term.number):
            return False
        before = self._news
        try:
            self._news = self._session.rows(state.NEWS)
        except CommandFailed:
            self._news = None
        return self._news != before

    def _look(self) -> None:
        try:
            other = link.read()
            sight = self._sight = other and keeper.keep(Servers(directly, other), _note)
            found = list(health.findings(sight, other.address, other.is_moving_in)) if other and sight else []
            if other and sight and sight.role.is_writer and not other.is_moving_in:
                found = [*needs.endangered(directly, other, sight, time.time(), bool(found)), *found]
            self._found = found
        except (HadbError, OSError) as error:
            remedy = error.remedy if isinstance(error, Refused) else "see the server's error log"
            self._found = [
                finding("role-unkept", f"the server cannot be given its site's role: {error}", remedy)
            ]


def _note(line: str) -> None:
    print(line, flush=True)
