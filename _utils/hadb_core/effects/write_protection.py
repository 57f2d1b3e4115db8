"""Whether a LUN would take this node's writes, by the kernel's flags and by the array's own word. Writes nothing."""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os
from collections.abc import Iterator, Mapping
from concurrent.futures import Future, wait
from pathlib import Path
from threading import Thread
from typing import Any

from hadb_core import files
from hadb_core.effects import block
from hadb_core.storage import read_only
from hadb_core.storage.read_only import Answer

PATIENCE = 3.0  # s for all paths together
_SG_IO, _FROM_DEVICE = 0x2285, -3  # scsi/sg.h
_SENSE_BYTES = 32
# A command that times out starts the kernel's error handling, which can end in a reset of the LUN for both nodes.
# So it gets at least as long as any other command, and only the wait for it is short.
_COMMAND_TIMEOUT_MS = 60_000
_ATTEMPTS = 4

# The last query of each path. One that still hangs is not sent again.
_queries: dict[str, Future[Answer]] = {}


class Request(ctypes.Structure):
    """``sg_io_hdr`` of ``scsi/sg.h``."""

    _fields_ = (
        ("interface_id", ctypes.c_int),
        ("dxfer_direction", ctypes.c_int),
        ("cmd_len", ctypes.c_ubyte),
        ("mx_sb_len", ctypes.c_ubyte),
        ("iovec_count", ctypes.c_ushort),
        ("dxfer_len", ctypes.c_uint),
        ("dxferp", ctypes.c_void_p),
        ("cmdp", ctypes.c_void_p),
        ("sbp", ctypes.c_void_p),
        ("timeout", ctypes.c_uint),
        ("flags", ctypes.c_uint),
        ("pack_id", ctypes.c_int),
        ("usr_ptr", ctypes.c_void_p),
        ("status", ctypes.c_ubyte),
        ("masked_status", ctypes.c_ubyte),
        ("msg_status", ctypes.c_ubyte),
        ("sb_len_wr", ctypes.c_ubyte),
        ("host_status", ctypes.c_ushort),
        ("driver_status", ctypes.c_ushort),
        ("resid", ctypes.c_int),
        ("duration", ctypes.c_uint),
        ("info", ctypes.c_uint),
    )


def read(luns: Mapping[str, Any]) -> dict[str, read_only.Protection]:
    """Return by WWID what forbids writes to each LUN of ``block.paths``. Dead paths are not queried."""
    living = {
        wwid: [name for name, state in lun["paths"].items() if state == "running"]
        for wwid, lun in luns.items()
    }
    answers = _query_all([name for names in living.values() for name in names])
    return {
        wwid: read_only.Protection(
            answers={name: answers[name] for name in living[wwid]},
            flagged=[entry.name for entry in _devices(wwid, lun) if _is_flagged(entry)],
        )
        for wwid, lun in luns.items()
    }


def _devices(wwid: str, lun: Mapping[str, Any]) -> Iterator[Path]:
    """Yield the sysfs directories of all devices that a write to the LUN passes."""
    disks = [block.BLOCK / name for name in sorted({block.disk_of(path) for path in lun["paths"]})]
    yield from disks
    if whole := block.device(f"disk/by-id/dm-uuid-mpath-{wwid}"):
        yield whole
        holders = sorted(whole.glob("holders/*"))
        yield from (one for one in holders if (files.read(one / "dm/uuid") or "").startswith("part"))
    else:
        yield from (file.parent for disk in disks for file in sorted(disk.glob("*/partition")))


def _is_flagged(entry: Path) -> bool:
    return files.stripped(entry / "ro") == "1"


def _query_all(paths: list[str]) -> dict[str, Answer]:
    """Query each path in a thread of its own: open and ioctl both block on a path that has just died."""
    for name in paths:
        if name not in _queries or _queries[name].done():
            result: Future[Answer] = Future()
            Thread(target=_query_into, args=(name, result), daemon=True).start()
            _queries[name] = result
    wait([_queries[name] for name in paths], PATIENCE)
    return {name: _queries[name].result() if _queries[name].done() else Answer.NONE for name in paths}


def _query_into(path: str, result: Future[Answer]) -> None:
    try:
        result.set_result(_query(path) if path.startswith("sd") else Answer.UNSUPPORTED)
    except OSError as error:
        result.set_result(Answer.UNSUPPORTED if error.errno in (errno.ENOTTY, errno.EINVAL) else Answer.NONE)


def _query(path: str) -> Answer:
    # Not for writing: udev probes a disk again when a writer closes it.
    with os.fdopen(os.open(block.DEV / path, os.O_RDONLY | os.O_NONBLOCK), "rb", 0) as disk:
        # Each pending unit attention fails one command. The kernel acts on it whichever command that is, and
        # multipathd's checker discards it too, so nobody misses it.
        for _ in range(_ATTEMPTS):
            if (answer := _mode_sense(disk.fileno())) is not Answer.ATTENTION:
                return answer
    return Answer.NONE


def _mode_sense(disk: int) -> Answer:
    command = ctypes.create_string_buffer(read_only.MODE_SENSE, len(read_only.MODE_SENSE))
    header = ctypes.create_string_buffer(read_only.HEADER_BYTES)
    sense = ctypes.create_string_buffer(_SENSE_BYTES)
    request = Request(
        interface_id=ord("S"),
        dxfer_direction=_FROM_DEVICE,
        cmd_len=len(command),
        mx_sb_len=len(sense),
        dxfer_len=len(header),
        dxferp=ctypes.addressof(header),
        cmdp=ctypes.addressof(command),
        sbp=ctypes.addressof(sense),
        timeout=_COMMAND_TIMEOUT_MS,
    )
    fcntl.ioctl(disk, _SG_IO, request)
    return read_only.parse(request.status, request.host_status, sense.raw, header.raw)
