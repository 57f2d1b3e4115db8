"""Running the readiness checks on the passive node, and counting failed paths on both."""

from __future__ import annotations

import contextlib
import time

from hadb_core.effects import daemon
from hadb_core.errors import HadbError
from hadb_core.findings import WARNING, Finding
from hadb_core.monitor import reach
from hadb_core.monitor.key_files import KeyFiles
from hadb_core.monitor.node import Node
from hadb_core.process import directly, run
from hadb_core.status.readiness import Needs, Readiness

_INTERVAL = 2  # s
_PATHS_INTERVAL = 30  # s
_DIFFERENCES = ("server-newer", "file-differs")


class Fitness:
    """Has the reasons why this node could not run the database; ``is_measured`` after the first round.

    ``warnings`` has in what it differs from the active node without being unfit.
    """

    def __init__(self, node: Node) -> None:
        self.findings: list[Finding] = []
        self.warnings: list[Finding] = []
        self.key_files = KeyFiles(node)
        self.is_measured = False
        self.failed_paths = 0
        self._node = node
        nics = tuple(sorted({nic for _, nic in node.vips.values()}))
        needs = Needs(node.volume.partition("/")[0], node.mount_point, node.database, node.backups, nics)
        self._readiness = Readiness(directly, needs)
        self._next_paths = 0.0

    def run(self) -> None:
        """Work for ever."""
        node = self._node
        while True:
            # Not before the node is in the cluster: a new pair's volume is still being made.
            if node.in_cluster:
                release = "" if node.peer.release == reach.NO_SERVER else node.peer.release
                with contextlib.suppress(HadbError, OSError):
                    self.key_files.look()
                found = [] if node.has_volume() else self._readiness.all_findings(release)
                # A takeover during the checks has mounted the volume and taken the port itself.
                found = [] if node.has_volume() else [*found, *self.key_files.findings]
                self.findings = [one for one in found if one.severity != WARNING]
                self.warnings = [one for one in found if one.code in _DIFFERENCES]
                self.is_measured = True
            if node.now >= self._next_paths and daemon.METRICS.is_dir():
                self._count_paths()
            time.sleep(_INTERVAL)

    def _count_paths(self) -> None:
        self._next_paths = self._node.now + _PATHS_INTERVAL
        with contextlib.suppress(HadbError):
            tables = run(directly, ["dmsetup", "status", "--target", "multipath"], timeout=10).out
            self.failed_paths = tables.split().count("F")
