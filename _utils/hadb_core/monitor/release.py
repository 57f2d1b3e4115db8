"""Giving up the LUNs, which gets this node fenced. It cannot be undone, so the peer must be proven able first."""

from __future__ import annotations

import time

from hadb_core.checks import heartbeat, table
from hadb_core.effects import attributes, cluster
from hadb_core.monitor import fencing, judge
from hadb_core.monitor.disks import Disks
from hadb_core.monitor.node import Node
from hadb_core.notices import TOLD
from hadb_core.process import directly
from hadb_core.status import forecast

_AGAIN = 5  # s until multipath is told the same once more
_ASKING = 3  # s before `failover_after` at which the cluster is asked, so that clients do not wait for its answers too


class LunRelease:
    """Ends multipath's wait where only this node has lost its LUNs."""

    def __init__(self, node: Node, disks: Disks) -> None:
        self._node, self._disks = node, disks
        self._storage = judge.Storage(max(node.failover_after - _ASKING, 1) if node.failover_after else 0)
        self._is_alone = False
        self._logged = ""

    def judge(self) -> None:
        """Compare this node's stall with what the peer has just reported."""
        self._is_alone = self._storage.gives_up(self._disks.stalled, self._node.peer)

    def act(self) -> None:
        """Let I/O wait, or fail. May hang with multipathd, and raises HadbError."""
        if self._disks.stalled < TOLD:
            self._logged = ""
            self._disks.queue(True)
        elif not self._node.has_volume():
            # Nothing is to be ridden out here, and every LVM command would hang.
            self._disks.queue(not self._storage.after)
        elif self._storage.after and self._storage.is_shared:
            self._log(
                f"waiting for the LUNs: {self._node.other} has not shown that it had them the whole time"
            )
        elif self._is_alone and self._disks.is_hopeless():
            due = self._node.now + self._node.failover_after - self._disks.stalled
            if why_not := obstacle(self._node):
                self._log(f"only this node has lost its LUNs, but it waits for them: {why_not}")
                return
            time.sleep(max(0, due - self._node.now))
            # The paths may have returned meanwhile.
            if self._is_alone and self._disks.stalled >= TOLD:
                self._log(f"only this node has lost its LUNs: leaving the database to {self._node.other}")
                self._disks.give_up()
                time.sleep(_AGAIN)

    def _log(self, line: str) -> None:
        if line != self._logged:
            print(line, flush=True)
        self._logged = line


def obstacle(node: Node) -> str:
    """Return why the peer could not take over at this moment; ``""`` where it could."""
    if attributes.asked(directly, fencing.ATTRIBUTE, node.other) != fencing.PROVEN:
        return f"{node.other} has not shown that it can fence {node.name}"
    return obstacle_in_cluster(node.name, node.other)


def obstacle_in_cluster(active: str, passive: str) -> str:
    """Return the same but for fencing, which only the passive node can try. Pacemaker's simulation assumes quorum."""
    state = cluster.status(directly)
    if not state["cluster"]["with_quorum"]:
        return "the cluster has no quorum"
    if no_vote := heartbeat.missing_vote(directly):
        return no_vote.found
    foreseen = forecast.takeover(directly, state, passive)
    if foreseen["active"] != active:
        return "Pacemaker does not run the database here"
    decisive = (one for one in foreseen["obstacles"] if not table.only_informs(one["code"]))
    return next((f"{passive} cannot take over: {one['found']}" for one in decisive), "")
