"""Whether this node can read its LUNs, and ending multipath's wait for them."""

from __future__ import annotations

import contextlib
import mmap
import os
import re
import time
from pathlib import Path

from hadb_core import files
from hadb_core.errors import HadbError
from hadb_core.monitor.node import Node
from hadb_core.process import directly, run

# Ends the wait of hadb's resource agents, for I/O that hangs on paths which look alive.
GIVEN_UP = Path("/run/hadb/agents/storage-given-up")
_LIVING_PATH = re.compile(r" \d+:\d+ A ")
_DISKS, _BLOCKS = Path("/dev/disk/by-id"), Path("/sys/class/block")


class Disks:
    """Reads a block of each LUN, again and again; ``lun`` is the one that it is at."""

    def __init__(self, node: Node) -> None:
        self.lun = ""
        self._node, self._read = node, node.now
        # A monitor before this one may have left it off.
        self._queues: bool | None = None

    @property
    def stalled(self) -> float:
        """For how many seconds not all could be read."""
        return self._node.now - self._read

    def run(self) -> None:
        """Work for ever."""
        with mmap.mmap(-1, 4096) as block:
            while True:
                with contextlib.suppress(OSError):
                    for lun, device in self._needed():
                        self.lun = lun
                        with os.fdopen(os.open(device, os.O_RDONLY | os.O_DIRECT), "rb", 0) as disk:
                            disk.readinto(block)
                    self._read = self._node.now
                time.sleep(1)

    def _needed(self) -> list[tuple[str, Path]]:
        """Return name and device of what the database needs here: a LUN that is only in the pillar is no outage."""
        if not self._node.has_volume():
            # Not while a new pair's LUNs are being partitioned.
            return [(lun, _device(lun)) for lun in self._node.luns if self._node.in_cluster]
        below = (_BLOCKS / Path("/dev", self._node.volume).resolve().name / "slaves").iterdir()
        return [((files.read(one / "dm/name") or one.name).strip(), Path("/dev", one.name)) for one in below]

    def has_paths(self) -> bool:
        """Return whether each map has a path that multipath has not found dead."""
        tables = (
            run(directly, ["dmsetup", "status", f"/dev/{name}"], timeout=10).out for name in self._maps()
        )
        return all(_LIVING_PATH.search(table) for table in tables)

    def give_up(self) -> None:
        """Let all I/O of the volume fail, so that Pacemaker fences this node."""
        GIVEN_UP.parent.mkdir(parents=True, exist_ok=True)
        GIVEN_UP.touch()
        self.queue(False)

    def queue(self, wanted: bool) -> None:
        """Let I/O without a path wait as multipath.conf says, or fail at once. Raises HadbError; call it again then."""
        if wanted:
            GIVEN_UP.unlink(missing_ok=True)
        if wanted == self._queues:
            return
        self._queues, failures = None, []
        verb = "restorequeueing" if wanted else "disablequeueing"
        for name in self._maps():
            try:
                run(directly, ["multipathd", verb, "map", name], timeout=10)
            except HadbError as error:
                failures.append(error)
        if failures:
            raise failures[0]
        self._queues = wanted

    def _maps(self) -> list[str]:
        names = (_device(lun).resolve().name for lun in self._node.luns)
        return [name for name in names if re.fullmatch(r"dm-\d+", name)]


def _device(wwid: str) -> Path:
    names = (f"dm-uuid-mpath-{wwid}", f"scsi-{wwid}", f"wwn-0x{wwid[1:]}", f"nvme-{wwid}")
    return next((_DISKS / name for name in names if (_DISKS / name).exists()), _DISKS / names[0])
