"""How long I/O hangs on a dead path to a LUN, by the kernel's own timers. hadb only reads them."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.effects import block
from hadb_core.process import RunAll


def path_failover(run_all: RunAll, wwids: Sequence[str], fast_io_fail_tmo: int | None = None) -> int:
    """Return the seconds of the slowest path to these LUNs; 0 where there is no other path to fail over to.

    fast_io_fail_tmo
        What multipathd will give the paths of a LUN that has no map yet; ``None`` where none is planned.
    """
    seconds = [0]
    for lun in block.paths(run_all, wwids).values():
        if nvme := [name for name in lun["paths"] if block.disk_of(name) != name]:
            seconds += (_of_nvme_path(block.BLOCK / name) for name in nvme if len(nvme) > 1)
        elif lun["multipath"] or fast_io_fail_tmo:
            planned = None if lun["multipath"] else fast_io_fail_tmo
            seconds += (_of_path(block.BLOCK / name, planned, len(lun["paths"]) > 1) for name in lun["paths"])
    return max(seconds)


def planned_failover(run_all: RunAll, wwids: Sequence[str], multipath: Mapping[str, Any]) -> int:
    """Return :func:`path_failover` as it will be with the pillar's ``multipath``."""
    return path_failover(run_all, wwids, multipath["fast_io_fail_tmo"] if multipath["manage"] else None)


def _of_path(disk: Path, planned: int | None, has_others: bool) -> int:
    for parent in disk.resolve().parents:
        if re.fullmatch(r"session\d+", parent.name):
            session = parent / "iscsi_session" / parent.name
            return _iscsi_detection(disk, parent, session) + (planned or _number(session / "recovery_tmo"))
        if parent.name.startswith("rport-"):
            # The fabric reports a lost port at once.
            port = parent / "fc_remote_ports" / parent.name
            is_off = files.text(port / "fast_io_fail_tmo").strip() == "off"
            return planned or _number(port / ("dev_loss_tmo" if is_off else "fast_io_fail_tmo"))
    return _command_timeout(disk) if has_others else 0


def _of_nvme_path(path: Path) -> int:
    # A keep-alive is sent every kato / 2 and times out after kato. Then NVMe's own multipath moves the I/O at once
    # (drivers/nvme/host/core.c). PCIe has no keep-alive.
    keep_alive = int(files.read(path / "device/kato") or 0)
    return math.ceil(1.5 * keep_alive) or _command_timeout(path)


def _iscsi_detection(disk: Path, device: Path, session: Path) -> int:
    for connection in device.glob("connection*/iscsi_connection/*"):
        # iscsid.conf calls them noop_out_interval and noop_out_timeout. An adapter with its own firmware has neither.
        interval, timeout = (int(files.read(connection / name) or 0) for name in ("recv_tmo", "ping_tmo"))
        if interval:
            return interval + timeout
    # Without pings a dead path shows when a command has timed out, and then its abort.
    return _command_timeout(disk) + int(files.read(session / "abort_tmo") or 0)


def _command_timeout(disk: Path) -> int:
    return math.ceil(_number(disk / "queue/io_timeout") / 1000)


def _number(path: Path) -> int:
    return int(files.text(path))
