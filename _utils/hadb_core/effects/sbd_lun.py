"""Reading SBD's header from the array itself, and testing that its LUN takes writes."""

from __future__ import annotations

import mmap
import os
from pathlib import Path
from typing import BinaryIO

from hadb_core.storage import sbd

UNCACHED = os.O_DIRECT
_LARGEST_SECTOR = 4096


def start(device: str | Path) -> bytes:
    """Return the first bytes of the LUN, with the header if it has one. Raises OSError."""
    # Direct I/O needs an aligned buffer.
    with _opened(device, os.O_RDONLY) as lun, mmap.mmap(-1, _LARGEST_SECTOR) as block:
        return block[: os.preadv(lun.fileno(), [block], 0)]


def write_error(device: str | Path) -> str:
    """Write an unused sector back as it is, and return why that has failed; ``""`` where it has not.

    ``sbd ping`` cannot tell: it exits with 0 whatever happens, and its message would overwrite a poison pill.
    """
    if not (spare := sbd.spare_sector(start(device))):
        return ""
    offset, size = spare
    try:
        with _opened(device, os.O_RDWR) as lun, mmap.mmap(-1, size) as sector:
            os.preadv(lun.fileno(), [sector], offset)
            os.pwrite(lun.fileno(), sector, offset)
    except OSError as error:
        return error.strerror or str(error)
    return ""


def _opened(device: str | Path, access: int) -> BinaryIO:
    return os.fdopen(os.open(device, access | UNCACHED), "rb", 0)
