"""Whether this node can read its LUNs, and ending multipath's wait for them."""

from __future__ import annotations

import contextlib
import mmap
import os
import re
import time
from collections.abc import Iterator
from pathlib import Path

from hadb_core import AGENT_STATE, files
from hadb_core.effects import device_mapper
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.notices import TOLD
from hadb_core.process import directly, run

# Ends the wait of hadb's resource agents, for I/O that hangs on paths which look alive.
GIVEN_UP = Path(AGENT_STATE, "storage-given-up")
REMEDY = "`multipath -ll` there, then the array, the switches, the cables and the zoning"
_INTERVAL = 1  # s
_COMMAND_TIMEOUT = 30  # s, SD_TIMEOUT of Linux
_LIVING_PATH = re.compile(r" \d+:\d+ A ")
_DISKS, _BLOCKS = Path("/dev/disk/by-id"), Path("/sys/class/block")


class Disks:
    """Reads a block of each LUN, again and again."""

    def __init__(self, node: Node) -> None:
        self._node = node
        # Since when each LUN's read has hung or failed. With many LUNs, slow reads must not add up to a stall.
        self._unanswered: dict[str, float] = {}
        # A monitor before this one may have left it off.
        self._queues: bool | None = None

    @property
    def stalled(self) -> float:
        """For how many seconds a LUN has not answered."""
        return self._node.now - min(self._unanswered.copy().values(), default=self._node.now)

    @property
    def all_answer(self) -> bool:
        """Whether no read has failed or hung since the last round."""
        return self.stalled <= _INTERVAL

    def findings(self) -> Iterator[Finding]:
        """Yield the first LUN that has not answered for long."""
        for lun, since in self._unanswered.copy().items():
            if self._node.now - since >= TOLD:
                yield finding("storage-stalled", f"LUN {lun} cannot be read", REMEDY)
                return

    def run(self) -> None:
        """Work for ever."""
        with mmap.mmap(-1, 4096) as block:
            while True:
                with contextlib.suppress(OSError):
                    self._read_all(block)
                time.sleep(_INTERVAL)

    def _read_all(self, block: mmap.mmap) -> None:
        needed = dict(self._needed())
        # With the volume the devices change their names, which does not end a stall.
        if self._unanswered.keys() - needed.keys():
            self._unanswered = dict.fromkeys(needed, min(self._unanswered.values()))
        for lun, device in needed.items():
            self._unanswered.setdefault(lun, self._node.now)
            with contextlib.suppress(OSError):
                with os.fdopen(os.open(device, os.O_RDONLY | os.O_DIRECT), "rb", 0) as disk:
                    disk.readinto(block)
                del self._unanswered[lun]

    def _needed(self) -> list[tuple[str, Path]]:
        """Return name and device of what the database needs here: a LUN that is only in the pillar is no outage."""
        if not self._node.has_volume():
            # Not while a new pair's LUNs are being partitioned.
            return [(lun, _device(lun)) for lun in self._node.luns if self._node.in_cluster]
        below = (_BLOCKS / Path("/dev", self._node.volume).resolve().name / "slaves").iterdir()
        return [((files.read(one / "dm/name") or one.name).strip(), Path("/dev", one.name)) for one in below]

    def is_hopeless(self) -> bool:
        """Return whether a map has no path left, or Linux has had the time to try another one.

        A path that swallows commands and keeps its link is noticed only when a command has timed out.
        """
        maps = self._maps()
        if not all(_LIVING_PATH.search(device_mapper.status(Path("/dev", name))) for name in maps):
            return True
        timeouts = (path for name in maps for path in (_BLOCKS / name).glob("slaves/*/queue/io_timeout"))
        longest = max((int(files.text(path)) / 1000 for path in timeouts), default=_COMMAND_TIMEOUT)
        return self.stalled >= 2 * longest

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
