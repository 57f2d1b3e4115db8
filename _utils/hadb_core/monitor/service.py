"""The monitor's main loop. Each probe has a thread, which may hang with what it probes; this one publishes."""

from __future__ import annotations

import contextlib
import sys
import threading
import time

from hadb_core import notices
from hadb_core.effects import attributes, daemon
from hadb_core.errors import HadbError
from hadb_core.findings import DOWN, Finding, finding
from hadb_core.monitor import fencing, judge, key_files, network, node, reach
from hadb_core.monitor.certificate import Certificate
from hadb_core.monitor.clients import Clients
from hadb_core.monitor.disks import Disks
from hadb_core.monitor.fail_counts import FailCounts
from hadb_core.monitor.fitness import Fitness
from hadb_core.monitor.peer import PeerReader
from hadb_core.monitor.release import LunRelease
from hadb_core.monitor.server import Server
from hadb_core.monitor.vips import VipProbe
from hadb_core.monitor.votes import Votes
from hadb_core.notices import BAD
from hadb_core.process import directly

# Both nodes' journals note each change of it, for hadb.history.
OUTAGE = "hadb-outage"
_RETRY = 5  # s after an action has failed
_STUCK = 600  # s; longer than the timeouts of all commands of one action together
_UNSTEADY = finding("network-unsteady", "its client network has been back for less than a minute", "wait")


class Monitor:
    """The monitor of one node."""

    def __init__(self, here: node.Node) -> None:
        self._node = here
        self._reporter = daemon.Reporter("hadb-monitor.prom")
        self._peer = PeerReader(here)
        self._link = judge.Link()
        self._disks = Disks(here)
        self._segments = network.segments(here)
        self._clients = Clients(here)
        self._server = Server(here)
        self._fitness = Fitness(here)
        self._vips = VipProbe(here)
        self._certificate = Certificate(here)
        self._votes = Votes()
        self._fence_test = fencing.FenceTest(here)
        self._release = LunRelease(here, self._disks)
        self._fail_counts = FailCounts(here)
        self._outage = ""
        self._acted_at = here.now

    def run(self) -> None:
        """Publish once a second."""
        threads = (
            self._disks.run,
            *(segment.run for segment in self._segments),
            self._clients.run,
            self._clients.save,
            self._server.run,
            self._fitness.run,
            self._vips.run,
            self._certificate.run,
            self._votes.run,
            self._fence_test.run,
            self._act,
        )
        for _ in daemon.seconds(*threads):
            self._node.tick()
            if self._node.now - self._acted_at > _STUCK:
                sys.exit(f"an action has not ended within {_STUCK} s")
            self._publish()

    def _publish(self) -> None:
        here = self._node
        has_volume, has_server = here.has_volume(), bool(here.server())
        self._link.look(here.now, max(one.silent for one in self._segments), has_server)
        storage = list(self._disks.findings())
        lost_networks = [lost for one in self._segments if (lost := one.finding())]
        unfit = storage if has_volume else [*storage, *lost_networks, *self._unready(lost_networks)]
        faults = [*(storage or self._clients.findings()), *lost_networks, *self._of_service(has_volume)]
        is_measured = self._peer.is_measured and self._fitness.is_measured
        is_measured &= all(segment.is_measured for segment in self._segments)
        health = self._link.health(is_fit=is_measured and not unfit)

        with contextlib.suppress(HadbError):
            if self._peer.read(health, self._vips.is_failing):
                self._reporter.forget()
        self._release.judge()

        here.is_fit = is_measured and not unfit and self._disks.all_answer
        here.in_cluster |= self._reporter.publish(
            {
                notices.SERVICE: notices.written(*faults),
                notices.FITNESS: notices.written(*unfit) if unfit else notices.FIT,
                reach.ATTRIBUTE: str(self._reach(bool(storage))),
                fencing.ATTRIBUTE: fencing.PROVEN if self._fence_test.is_proven else "",
                key_files.ATTRIBUTE: self._fitness.key_files.own,
                notices.HEALTH: health,
                notices.PEER_HEALTH: BAD if here.peer_health == BAD else "",
            }
        )
        outage = next((one.code for one in faults if one.severity == DOWN), "")
        if here.in_cluster and has_server:
            self._note(outage or "over")
        self._reporter.export(self._gauges(has_server and not outage, faults, unfit))

    def _unready(self, lost_networks: list[Finding]) -> list[Finding]:
        is_unsteady = self._link.is_bad and not lost_networks
        return [*([_UNSTEADY] if is_unsteady else []), *self._fitness.findings]

    def _of_service(self, has_volume: bool) -> list[Finding]:
        if has_volume:
            conflicts = [conflict for one in self._segments for conflict in one.conflicts()]
            found = [*self._server.findings(), *conflicts, self._votes.finding]
        else:
            found = [self._vips.finding() if self._link.state == reach.OK else None, *self._fitness.warnings]
        return [one for one in (*found, self._certificate.finding(), fencing.missing_sbd(self._node)) if one]

    def _reach(self, is_stalled: bool) -> reach.Reach:
        is_blind = self._link.state == reach.OK and not all(one.witnesses for one in self._segments)
        return reach.Reach(
            reach.LOST if is_stalled else reach.OK,
            reach.UNKNOWN if is_blind else self._link.state,
            self._server.release or reach.NO_SERVER,
            tuple(sorted(f"{one.name}={host}" for one in self._segments for host in one.witnesses)),
        )

    def _gauges(self, serves: bool, faults: list[Finding], unfit: list[Finding]) -> daemon.Gauges:
        return {
            "serving": (serves, "Whether this node serves the database's clients."),
            "service_ok": (not faults, "Whether LUNs, client network and server are healthy."),
            "fit": (not unfit, "Whether this node could run the database, as far as it knows."),
            "database_here": (self._node.has_volume(), "Whether this node has the database's volume."),
            "paths_failed": (
                self._fitness.failed_paths,
                "Paths to LUNs that multipath has marked as failed.",
            ),
            "certificate_end_timestamp_seconds": (
                self._certificate.end,
                "When the server's certificate expires.",
            ),
        }

    def _note(self, outage: str) -> None:
        if outage != self._outage and attributes.publish(directly, OUTAGE, outage):
            self._outage = outage

    def _act(self) -> None:
        """Do what no rule in the CIB can: give up LUNs, and clear fail counts."""
        while True:
            time.sleep(1)
            for action in (self._release.act, self._fail_counts.act):
                try:
                    action()
                except (HadbError, OSError) as error:
                    print(error, flush=True)
                    time.sleep(_RETRY)
            self._acted_at = self._node.now


if __name__ == "__main__":
    this_node = node.read()
    threading.Thread(target=fencing.finish_reboot, args=(this_node,), daemon=True).start()
    Monitor(this_node).run()
