"""The monitor's threads. Each may hang with what it probes or tells, but the main one keeps the clock."""

from __future__ import annotations

import contextlib
import subprocess
import sys
import threading
import time
from functools import partial
from typing import TYPE_CHECKING

from hadb_core import notices, space
from hadb_core.checks import listing, table
from hadb_core.effects import attributes, daemon
from hadb_core.errors import HadbError
from hadb_core.findings import DOWN, ERROR, Finding
from hadb_core.monitor import clients, fencing, judge, memory, network, node, own_port, reach, volume_sizes
from hadb_core.monitor.disks import Disks
from hadb_core.monitor.fail_counts import FailCounts, follow_fence_devices
from hadb_core.monitor.last_resort import LastResort
from hadb_core.monitor.peer import PeerReader
from hadb_core.monitor.peer_stall import PeerStall
from hadb_core.monitor.release import LunRelease
from hadb_core.monitor.schedule import Schedule
from hadb_core.monitor.server import Server
from hadb_core.monitor.system_disk import SystemDisk
from hadb_core.monitor.temporary_files import TemporaryFiles
from hadb_core.monitor.vips import VipProbe
from hadb_core.notices import BAD
from hadb_core.process import directly

if TYPE_CHECKING:
    from hadb_core.monitor.other_site import OtherSite

# Sessions that wait to write to the error log keep their connections.
_NOT_SERVED = ("server-silent", "commits-stalled", "connections-full")
_RETRY = 5  # s after an action has failed
_STUCK = 600  # s; longer than the timeouts of all commands of one action together


class Monitor:
    """The monitor of one node."""

    def __init__(self, here: node.Node) -> None:
        self._node = here
        self._reporter = daemon.Reporter("hadb-monitor.prom")
        self._peer = PeerReader(here)
        self._link = judge.Link()
        self._disks = Disks(here)
        self._segments = network.segments(here)
        self._clients = clients.Clients(here, self._segments)
        self._server = Server(here)
        self._other_site = _other_site(here)
        self._checks = Schedule(here)
        self._vips = VipProbe(here)
        self._own_port = own_port.OwnPort(here)
        self._fence_test = fencing.FenceTest(here)
        self._release = LunRelease(here, self._disks)
        self._system_disk = SystemDisk(here)
        self._peer_stall = PeerStall(here, self._disks, self._clients.relay, self._system_disk)
        self._last_resort = LastResort(
            here, self._disks, self._clients.relay, self._is_held_up, self._peer_is_held_up
        )
        self._fail_counts = FailCounts(here)
        self._outage = ""
        self._acted_at = self._published_at = here.now

    def run(self) -> None:
        """Start the threads, and keep the clock. Nothing here waits for a disk or a program."""
        threads = (
            self._disks.run,
            self._system_disk.run,
            TemporaryFiles(self._node).run,
            lambda: volume_sizes.keep_record(self._node),
            *(segment.run for segment in self._segments),
            self._clients.run,
            self._clients.save,
            self._clients.relay.run,
            self._clients.relay.signatures.follow_key,
            *(forwarder.run for forwarder in self._clients.forwarders.values()),
            self._server.run,
            self._server.disk.run,
            *([self._other_site.run] if self._other_site else []),
            self._vips.run,
            self._own_port.run,
            self._fence_test.run,
            self._last_resort.run,
            lambda: follow_fence_devices(self._node),
            self._act,
            self._report,
        )
        for _ in daemon.seconds(*(partial(self._system_disk.outlast, one) for one in threads)):
            self._node.tick()
            if self._system_disk.finding():
                # No new monitor could start, and the peer would hear of it no more.
                self._acted_at = self._published_at = self._node.now
            elif self._node.now - min(self._acted_at, self._published_at) > _STUCK:
                sys.exit(f"an action or a report has not ended within {_STUCK} s")
            self._peer_stall.look()
            self._last_resort.look()

    def _is_held_up(self) -> bool:
        """Return whether the system disk hangs, and the server has stopped serving clients on a volume that works."""
        if not (self._system_disk.hangs and self._node.has_volume()):
            return False
        volume_works = self._disks.stalled < notices.TOLD and not self._clients.findings()
        return volume_works and any(one.code in _NOT_SERVED for one in self._server.findings())

    def _peer_is_held_up(self) -> bool:
        """Return whether a peer that asks to leave does so for its system disk alone."""
        return bool(self._peer_stall.of_system_disk()) and not self._peer_stall.finding()

    def _report(self) -> None:
        """Publish once a second."""
        while True:
            self._publish()
            self._published_at = self._node.now
            time.sleep(1)

    def _publish(self) -> None:
        here = self._node
        seen = self._readings()
        self._link, health, found, unfit = judge.verdict(self._link, here.now, seen)
        with contextlib.suppress(HadbError):
            if self._peer.read(health, self._vips.is_failing):
                self._reporter.forget()
        self._release.judge()

        here.is_fit = seen.is_measured and not unfit and self._disks.all_answer
        here.in_cluster |= self._reporter.publish(
            {
                notices.SERVICE: notices.written(*found),
                notices.FITNESS: notices.written(*unfit) if unfit else notices.FIT,
                reach.ATTRIBUTE: str(self._reach(any(one.code == "storage-stalled" for one in unfit))),
                fencing.ATTRIBUTE: fencing.PROVEN if self._fence_test.is_proven else "",
                clients.ATTRIBUTE: "on",
                own_port.ATTRIBUTE: own_port.OPEN if self._own_port.is_open else "",
                **({notices.SITE: self._other_site.summary()} if self._other_site else {}),
                notices.FILES: here.notes.file_digests,
                notices.HEALTH: health,
                notices.PEER_HEALTH: BAD if here.peer_health == BAD else "",
                notices.PEER_STALL: notices.written(
                    self._peer_stall.finding(), self._peer_stall.of_system_disk()
                ),
            }
        )
        outage = next((one.code for one in found if table.severity(one.code) == DOWN), "")
        if here.in_cluster and seen.has_server:
            self._note(outage or "over")
        self._reporter.export(lambda: self._gauges(seen.has_server and not outage, found, unfit))

    def _readings(self) -> judge.Readings:
        here, segments = self._node, self._segments
        has_volume = here.has_volume()
        # In this order. Starting the checks takes seconds on a busy node, and a server that comes up meanwhile must not
        # be charged with the silence before it.
        checked = self._checks.tick(has_volume)
        has_server = has_volume and bool(here.server())
        found = [
            *self._disks.findings(),
            self._system_disk.finding(),
            *(segment.finding() for segment in segments),
            *(conflict for segment in segments for conflict in segment.conflicts()),
            *(self._of_database() if has_volume else [self._vips.finding()]),
            self._own_port.finding(),
            self._clients.unheard_peer(),
            *checked,
        ]
        is_measured = self._peer.is_measured and self._checks.is_measured
        return judge.Readings(
            has_volume=has_volume,
            has_server=has_server,
            is_measured=is_measured and all(segment.is_measured for segment in segments),
            silent=max(segment.silent for segment in segments),
            found=[one for one in found if one],
            hung_writes=self._clients.findings(),
        )

    def _of_database(self) -> list[Finding]:
        found, other_site = self._server.findings(), self._other_site
        if not other_site:
            return found
        is_standby = other_site.is_standby
        return [*(one for one in found if one.code != "read-only" or not is_standby), *other_site.findings()]

    def _reach(self, is_stalled: bool) -> reach.Reach:
        is_blind = self._link.state == reach.OK and not all(one.witnesses for one in self._segments)
        return reach.Reach(
            reach.LOST if is_stalled else reach.OK,
            reach.UNKNOWN if is_blind else self._link.state,
            self._server.release or reach.NO_SERVER,
            tuple(sorted(f"{one.name}={host}" for one in self._segments for host in one.witnesses)),
        )

    def _gauges(self, serves: bool, found: list[Finding], unfit: list[Finding]) -> daemon.Gauges:
        notes, has_volume = self._node.notes, self._node.has_volume()
        has_errors = not has_volume and any(table.severity(one.code) == ERROR for one in found)
        return {
            "serving": (serves, "Whether this node serves the database's clients."),
            "service_ok": (not found, "Whether this node's monitor has no finding."),
            "fit": (
                not (unfit or has_errors),
                "Whether this node could run the database, as far as it knows.",
            ),
            "database_here": (has_volume, "Whether this node has the database's volume."),
            "paths_failed": (notes.failed_paths, "Paths to LUNs that multipath has marked as failed."),
            "certificate_end_timestamp_seconds": (
                notes.certificate_end,
                "When the server's certificate expires.",
            ),
            **space.gauges("volume", notes.forecast if has_volume else None),
            **self._server.gauges(),
            **(self._other_site.gauges() if self._other_site else {}),
            **listing.gauges(found, has_volume),
        }

    def _note(self, outage: str) -> None:
        if outage != self._outage and attributes.publish(directly, notices.OUTAGE, outage):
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


def _other_site(here: node.Node) -> OtherSite | None:
    if not here.database.get("has_other_site"):
        return None
    # Only now: the monitor's memory is locked, and most sites are alone.
    from hadb_core.monitor.other_site import OtherSite

    return OtherSite(here)


if __name__ == "__main__":
    # Before 3.11.5 all threads stand still while vfork waits for a disk (CPython gh-104372).
    if sys.version_info < (3, 11, 5):
        vars(subprocess)["_USE_VFORK"] = False
    memory.lock()
    this_node = node.read()
    threading.Thread(target=fencing.finish_reboot, args=(this_node,), daemon=True).start()
    Monitor(this_node).run()
