"""Checks of what the passive node needs to take the volume: LVM's consent, udev, and the filesystem's driver."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, resources
from hadb_core.checks.node import Node
from hadb_core.effects import block
from hadb_core.findings import Finding, finding
from hadb_core.process import ANY_ANSWER, run
from hadb_core.storage import lvm_report, storage_ready

FILESYSTEMS = Path("/proc/filesystems")
_CODE = "volume-untakeable"
_TIMEOUT = 20  # s
_NO_SUCH_GROUP = "not found"


def driver(node: Node) -> Iterator[Finding]:
    """The kernel has the filesystem's driver. It is loaded ahead: an update may remove the running kernel's modules."""
    if node.filesystem not in files.text(FILESYSTEMS).split():
        loaded = run(
            node.run_all, ["modprobe", f"fs-{node.filesystem}"], answers=ANY_ANSWER, timeout=_TIMEOUT
        )
        if node.filesystem not in files.text(FILESYSTEMS).split():
            found = f"the kernel cannot load its driver for {node.filesystem}: {loaded.err or 'modprobe is silent'}"
            yield finding(_CODE, found, "reboot it after an update of the kernel, else see /etc/modprobe.d")


def rehearsal(node: Node) -> Iterator[Finding]:
    """udev answers, and LVM would make this node the owner. That is the agent's own command, in LVM's test mode."""
    vg, cib = node.volume.partition("/")[0], files.read(resources.CIB_FILE)
    if not (cib and resources.owns_volume(cib, vg, node.mount_point)):
        return
    # Not `udevadm settle`, which also waits for disks that the cluster does not need.
    ping = run(node.run_all, ["udevadm", "control", "--ping", f"--timeout={_TIMEOUT}"], answers=ANY_ANSWER)
    if ping.code:
        said = ping.err.strip() and f" ({ping.err.strip()})"
        found = f"udev does not answer{said}, and LVM needs it to activate the volume"
        yield finding(_CODE, found, "`systemctl restart systemd-udevd` there")
    ours = run(node.run_all, ["lvm", "systemid"], env=lvm_report.ENV).out.partition("system ID:")[2].strip()
    if ours != node.name:
        found = f"LVM's system ID is '{ours}' instead of {node.name}"
        yield finding(_CODE, found, "`state.apply hadb.storage` there restores /etc/lvm/lvmlocal.conf")
    elif storage_ready.all_alive(node.luns, block.paths(node.run_all, node.luns)):
        argv = ["vgchange", "--test", "--yes", "--config", f'local/extra_system_ids=["{node.other}"]']
        tried = run(
            node.run_all,
            [*argv, "--systemid", ours, vg],
            answers=ANY_ANSWER,
            env=lvm_report.ENV,
            timeout=_TIMEOUT,
        )
        why = " ".join(line.strip() for line in tried.err.splitlines() if "TEST MODE" not in line)
        # A group that is not seen, or is this node's already, is refused too.
        if tried.code and _NO_SUCH_GROUP not in why and "is already" not in why:
            remedy = (
                f"`{shlex.join([*argv, '--systemid', ours, vg])}` there tries it again, and changes nothing"
            )
            yield finding(_CODE, f"LVM would not hand {vg} over: {why}", remedy)
