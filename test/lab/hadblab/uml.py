"""The command line of one node's kernel."""

from __future__ import annotations

import os
from pathlib import Path

from hadblab.addresses import mac, machine_id, tap
from hadblab.image_kernel import KERNEL
from hadblab.kernel import Kernel
from hadblab.rundir import Record, RunDir
from hadblab.topology import Node, Topology

# What a server's firmware does is of no interest here, but it takes its time and nobody else's processor.
FIRMWARE = 'sleep {}; exec "$@"'
_RESERVE_KIB = 32768
LOADER = "loader"
"""A file of the first own disk, an ext2: the name of an initramfs there, and words for the kernel's command line."""
# A kernel that restarts executes what it was called by. Cards that it has left open would then not be had a second time.
_PROGRAM = """#!/usr/bin/python3 -SE
import os, signal, subprocess, sys
os.closerange(3, os.sysconf("SC_OPEN_MAX"))
# Python's own choice; an ignored signal would stay ignored.
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
# As a boot loader: the initramfs is the one that the node has on its boot disk at this moment.
for disk in [word[5:] for word in sys.argv if word.startswith("ubd2=") and word.endswith("/disk0.img")]:
    def read(name):
        return subprocess.run(["/usr/sbin/debugfs", "-c", "-R", "cat /" + name, disk], capture_output=True).stdout
    if words := read({loader!r}).decode().split():
        with open(disk + ".initrd", "wb") as initrd:
            initrd.write(read(words[0]))
        kept = [word for word in sys.argv if not word.startswith(("root=", "initrd="))]
        sys.argv = [kept[0], "initrd=" + initrd.name, *words[1:], *kept[1:]]
os.execv({kernel!r}, sys.argv)
"""


def program(base: str) -> str:
    """Return the text of the program that machines of an image are started by, and become again when they reboot."""
    return _PROGRAM.format(kernel=str(Path(base).with_name(KERNEL)), loader=LOADER)


def kernel_of(run: RunDir, record: Record, topology: Topology, node: Node) -> Kernel:
    """Return how one node is started."""
    argv = [
        *_kept(topology, node),
        str(run.program(node.role)),
        f"mem={node.memory_mib}M",
        # A quarter faster than ptrace, which is all that the kernels of Debian 12 and 13 have. They ignore the word.
        "seccomp=on",
        # A card takes 64 KiB for each frame without waiting for memory, and stays dead if that fails once.
        f"sysctl.vm.min_free_kbytes={_RESERVE_KIB}",
        *_disks(run, record, topology, node),
        "root=/dev/ubda", "rw", "quiet", "panic=1",
        "con=null", "con0=null,fd:1", "ssl=null",
        f"systemd.hostname={node.name}",
        f"systemd.machine_id={machine_id(node)}",
        "lsm=yama,apparmor", "apparmor=1",
        *(_card(node, position, card.network) for position, card in enumerate(node.interfaces)),
        # Last, where the process is known by them.
        f"umid={node.name}", f"uml_dir={run.kernels}",
    ]  # fmt: skip
    firmware = node.bmc.firmware_seconds if node.bmc else 0.0
    if firmware:
        argv = ["sh", "-c", FIRMWARE.format(firmware), "sh", *argv]
    console = str(run.console(node.name))
    return Kernel(
        node.name, str(run.node(node.name)), str(run.kernels), console, tuple(run.inside(*argv)), firmware=firmware
    )


def overlay(directory: Path) -> Path:
    """Return the file with what a node has written over its image."""
    return directory / "root.cow"


def seed(directory: Path) -> Path:
    """Return the file with a node's own configuration."""
    return directory / "seed.tar"


def own_disks(directory: Path, node: Node) -> dict[Path, int]:
    """Return the files of a node's disks beside its image, with their sizes in MiB."""
    return {directory / f"disk{number}.img": size for number, size in enumerate(node.disks_mib)}


def lun_device(position: int) -> str:
    """Return the array's own name of the disk at a position, from 0."""
    return f"/dev/ubd{chr(ord('c') + position)}"


def _kept(topology: Topology, node: Node) -> list[str]:
    """Return what keeps a database node on one of this machine's processors, each on another.

    Its kernel and its programs are processes that wait for each other at every system call and every new page, which
    takes a third less time where they need not wake another processor. Where there are more processors than nodes,
    another lab may run beside this one, and the machine shares them out better.
    """
    nodes, processors = topology.of_role("node"), sorted(os.sched_getaffinity(0))
    if node not in nodes or len(processors) > len(nodes):
        return []
    return ["taskset", "--cpu-list", str(processors[nodes.index(node) % len(processors)])]


def _disks(run: RunDir, record: Record, topology: Topology, node: Node) -> list[str]:
    directory = run.node(node.name)
    disks = [f"ubd0={overlay(directory)},{record.bases[node.role]}", f"ubd1r={seed(directory)}"]
    disks += [f"ubd{position}={file}" for position, file in enumerate(own_disks(directory, node), 2)]
    if node.role == "san":
        disks += [f"ubd{position + 2}={run.lun(lun.name)}" for position, lun in enumerate(topology.disks)]
    return disks


def _card(node: Node, position: int, network: str) -> str:
    # Without gro=1 large frames are dropped, and iSCSI stalls for ever.
    return f"vec{position}:transport=tap,ifname={tap(node.name, network)},gro=1,mac={mac(node, position)}"
