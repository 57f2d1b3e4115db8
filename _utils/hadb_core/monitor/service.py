"""The monitor's main loop: each probe has a thread, one more acts, and this one reports."""

from __future__ import annotations

import threading
import time

from hadb_core import daemon, notices
from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.monitor import actions, clients, disks, judge, network, node, readiness, server, votes
from hadb_core.notices import TOLD, Notice
from hadb_core.process import directly

REACH = "hadb-reach"
# Both nodes' journals note each change of it, for hadb.history.
OUTAGE = "hadb-outage"
_PEER = 15  # s between two questions to the peer while all is well
_RETRY = 5  # s
_AHEAD = 6  # s before the LUNs are given up in which Pacemaker is asked about the peer


class Monitor:
    """The monitor of one node."""

    def __init__(self, here: node.Node) -> None:
        self._node, self._link, self._reach = here, judge.Link(), judge.Reach()
        self._disks, self._segments = disks.Disks(here), network.segments(here)
        self._clients, self._server = clients.Clients(here), server.Server(here)
        self._storage, self._crashes = judge.Storage(here.failover_after), actions.CrashLoop(here)
        self._readiness, self._due, self._outage = readiness.Readiness(here), 0.0, ""
        self._peer_is_ready, self._votes = False, votes.Votes()

    def run(self) -> None:
        """Report once a second."""
        probes = (
            self._disks.run,
            self._clients.run,
            self._clients.save,
            self._server.run,
            self._readiness.run,
            self._votes.run,
        )
        reporter = daemon.Reporter("hadb-monitor.prom")
        for _ in daemon.seconds(*probes, *(one.run for one in self._segments), self._act):
            self._node.tick()
            silent, known = (
                max(one.silent for one in self._segments),
                all(one.witnesses for one in self._segments),
            )
            self._reach = judge.Reach(
                judge.LOST if self._disks.stalled >= TOLD else judge.OK,
                self._link.state(self._node.now, silent, known),
                self._server.release,
                tuple(sorted(f"{one.name}={host}" for one in self._segments for host in one.witnesses)),
            )
            notice = self._notice()
            serves = bool(self._node.server()) and not (notice and notice.severity == "down")
            gauges = {
                "serving": (serves, "Whether this node serves the database's clients."),
                "service_ok": (not notice, "Whether nothing is wrong with LUNs, client network and server."),
            }
            reporter.tell({notices.SERVICE: notices.written(notice), REACH: str(self._reach)}, gauges)
            self._node.in_cluster |= reporter.heard
            if reporter.heard and self._node.server():
                self._note(notice.code if notice and not serves else "over")

    def _note(self, outage: str) -> None:
        if outage != self._outage and daemon.set_attribute(OUTAGE, outage):
            self._outage = outage

    def _notice(self) -> Notice | None:
        """Return the fault that is nearest to the root."""
        paths = "`multipath -ll` there, then the array, the switches and the cables"
        if self._disks.stalled >= TOLD:
            return Notice("storage-stalled", f"LUN {self._disks.lun} does not answer", paths)
        # Its clock runs between two writes too, and a LUN that stalls is to be named first.
        if self._clients.stalled >= TOLD + 3:
            return Notice(
                "storage-stalled", f"writes to {self._node.mount_point} hang", f"is it frozen? Else {paths}"
            )
        for one in self._segments:
            if one.silent >= TOLD:
                why = f"no answer from {', '.join(one.witnesses)}" if one.has_carrier else "no carrier"
                found = f"the client network on interface {one.nic} is lost ({why})"
                return Notice(
                    "network-lost", found, f"`ip link show {one.nic}` there, then its cable, switch and VLAN"
                )
        if self._server.silent >= TOLD:
            return Notice("server-silent", "the server does not answer", "see its error log")
        if not self._node.has_volume():
            return self._readiness.notice
        conflicts = (
            Notice("vip-conflict", one.conflict, "take it from that host")
            for one in self._segments
            if one.conflict
        )
        return self._server.notice or next(conflicts, self._votes.notice)

    def _act(self) -> None:
        while True:
            time.sleep(1)
            for step in (self._hear_peer, self._on_storage, self._on_network, self._crashes.look):
                try:
                    step()
                except (HadbError, OSError) as error:
                    print(error, flush=True)
                    time.sleep(_RETRY)

    def _hear_peer(self) -> None:
        here = self._node
        if here.in_cluster and (here.now >= self._due or judge.LOST in self._reach):
            here.peer, self._due = (
                judge.reach(attributes.asked(directly, REACH, here.other)),
                here.now + _PEER,
            )

    def _on_storage(self) -> None:
        stalled = self._disks.stalled
        gives_up = self._storage.gives_up(
            stalled if self._reach.storage == judge.LOST else 0, self._node.peer
        )
        if stalled < TOLD:
            self._peer_is_ready = False
            self._disks.queue(True)
        elif not self._node.has_volume():
            # Nothing is to be ridden out here, and every LVM command would hang.
            self._disks.queue(not self._storage.after)
        elif not self._peer_is_ready:
            self._peer_is_ready = self._storage.may_give_up(stalled + _AHEAD) and actions.peer_is_ready(
                self._node
            )
        elif gives_up and (stalled >= self._storage.after + judge.OTHER_PATH or not self._disks.has_paths()):
            print(f"only this node has lost its LUNs: leaving the database to {self._node.other}", flush=True)
            self._disks.give_up()
            time.sleep(_RETRY)

    def _on_network(self) -> None:
        has_carrier = all(one.has_carrier for one in self._segments)
        if (
            self._node.server()
            and self._reach.storage == judge.OK
            and self._link.gives_up(has_carrier, self._node.peer)
            and actions.peer_is_ready(self._node)
        ):
            print(
                f"only this node has lost the client network: moving the database to {self._node.other}",
                flush=True,
            )
            actions.move(self._node)


if __name__ == "__main__":
    threading.Thread(target=actions.finish_fencing, daemon=True).start()
    Monitor(node.read()).run()
