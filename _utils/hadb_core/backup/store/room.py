"""Free space for the live server: planned before a long write, and watched while it lasts."""

from __future__ import annotations

import contextlib
import shutil
import subprocess
import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files
from hadb_core.effects import sizes
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll, start

# A twentieth of a filesystem stays free, within these bytes.
_LEAST_RESERVE, _MOST_RESERVE = 64 << 20, 2 << 30
_LOOK = 0.02  # s


class Full(Refused):
    """A write would take what is reserved: so many bytes are ``lacking``."""

    def __init__(self, reason: str, remedy: str, lacking: int = 0) -> None:
        self.lacking = lacking
        super().__init__(reason, remedy)


class Disk(NamedTuple):
    """The filesystem of a path, and what an operator does when it is full."""

    path: Path
    remedy: str = "free space there"

    def spare(self) -> int:
        """Return how many bytes fit beside the reserve."""
        free, reserve = self._free_and_reserve()
        return max(0, free - reserve)

    def require(self, needed: int = 0, *, is_urgent: bool = False) -> None:
        """Raise :class:`Full` unless so many bytes fit beside the reserve. An urgent write may take half of that."""
        free, reserve = self._free_and_reserve()
        reserve //= 2 if is_urgent else 1
        if free < needed + reserve:
            raise Full(
                f"{self.path} has {free >> 20} MiB free, and {(needed + reserve) >> 20} MiB are needed, "
                f"with a reserve of {reserve >> 20}",
                self.remedy,
                needed + reserve - free,
            )

    def _free_and_reserve(self) -> tuple[int, int]:
        # A copy asks for each of its files, and the search takes longer than the question.
        total, _, free = shutil.disk_usage(self.path if self.path.exists() else files.nearest(self.path))
        return free, max(_LEAST_RESERVE, min(total // 20, _MOST_RESERVE))


def length(folder: Path, without: Collection[Path] = ()) -> int:
    """Return the bytes that a copy of a directory takes. Its files may take fewer: holes, or a compressing share."""
    below, left_out = sizes.files_below(str(folder)), set(map(str, without))
    return sum(status.st_size for place, name, status in below if f"{place}/{name}" not in left_out)


def occupied(folder: Path) -> int:
    """Return the bytes that the files of a directory take on their disk, which its removal frees."""
    return sum(status.st_blocks * 512 for _, _, status in sizes.files_below(str(folder)))


@contextlib.contextmanager
def watched(disks: Sequence[Disk], stop: Callable[[], object]) -> Iterator[None]:
    """Call ``stop`` while a disk is down to its reserve during a block, which then raises :class:`Full`."""
    ended = threading.Event()
    shortages: list[Full] = []

    def watch() -> None:
        while not ended.wait(_LOOK):
            try:
                for disk in disks:
                    # Whoever writes there hears of a disk that fails.
                    with contextlib.suppress(OSError):
                        disk.require()
            except Full as shortage:
                if not ended.is_set():
                    shortages.append(shortage)
                    # The writer may have just ended, or not begun yet. The next look tries again.
                    with contextlib.suppress(HadbError):
                        stop()

    # Never joined: it may hang with a share.
    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        ended.set()
        if shortages:
            raise shortages[0] from None


def guarded(*disks: Disk) -> RunAll:
    """Return what runs programs for ``process.run`` without a timeout. They end with their room, and with hadb."""

    def run_all(argv: list[str], **how: Any) -> dict[str, Any]:
        program = start(argv, env=how["env"], stdin=subprocess.DEVNULL, ends_with_caller=True)
        with program, watched(disks, program.kill):
            out, err = (printed.decode(errors="replace") for printed in program.communicate())
        return {"retcode": program.returncode, "stdout": out, "stderr": err}

    return run_all
