"""Asking the kernel's device mapper without ``dmsetup``, which may have to be read from a disk that hangs."""

from __future__ import annotations

import fcntl
import struct
from pathlib import Path

CONTROL = Path("/dev/mapper/control")
# From linux/dm-ioctl.h: the request, struct dm_ioctl, and the size of struct dm_target_spec.
_TABLE_STATUS, _NO_FLUSH = 0xC138FD0C, 1 << 11
_HEADER = struct.Struct("=3I3Ii3IQ128s129s7x")
_TARGET_SPEC = 40
_ROOM = 1 << 16  # bytes; a path takes about 30


def status(device: Path) -> str:
    """Return what ``dmsetup status`` says of a map's first target, after its type."""
    request = bytearray(_ROOM)
    _HEADER.pack_into(
        request, 0, 4, 0, 0, _ROOM, _HEADER.size, 0, 0, _NO_FLUSH, 0, 0, device.stat().st_rdev, b"", b""
    )
    with CONTROL.open("rb", buffering=0) as control:
        fcntl.ioctl(control, _TABLE_STATUS, request)
    data_start = _HEADER.unpack_from(request)[4]
    return request[data_start + _TARGET_SPEC :].partition(b"\0")[0].decode()
