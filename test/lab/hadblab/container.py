"""The command line of a machine that is a container: the Salt master, or a database node that is to have this machine's speed."""

from __future__ import annotations

from pathlib import Path

from hadblab.addresses import machine_id, own_namespace
from hadblab.kernel import Kernel
from hadblab.rundir import Record, RunDir
from hadblab.topology import Node
from hadblab.uml import FIRMWARE, seed

# Beside what has been written into it, an overlay is holes. The bench's Galera keeps its data there.
OVERLAY_GIB = 16
_START = Path(__file__).resolve().parent.parent / "container" / "start"
# Corosync locks its memory, and the drain copies the server's sockets.
_OF_A_NODE = ("--capability=CAP_IPC_LOCK", "--system-call-filter=pidfd_getfd")


def kernel_of(run: RunDir, record: Record, node: Node) -> Kernel:
    """Return how a container is started."""
    directory = run.node(node.name)
    namespace = run.namespace_file.with_name(own_namespace(run.namespace, node.name))
    argv = [
        "nsenter", f"--net={namespace}", "--", "unshare", "--mount", "--", str(_START), str(directory), record.bases[node.role],
        "--boot", "--quiet",
        # There is no machined here, and perhaps no systemd that would give it a unit.
        "--register=no", "--keep-unit",
        f"--uuid={machine_id(node)}", f"--bind-ro={seed(directory)}:/dev/ubdb",
        # Its console is a file, and nobody watches it boot.
        "--setenv=TERM=dumb", "--setenv=SYSTEMD_COLORS=0",
        # It has its cards from the lab and gives them their addresses itself.
        "--capability=CAP_NET_ADMIN",
        *(_OF_A_NODE if node.container else ()),
        # Last, where the process is known by them.
        f"--hostname={node.name}", f"--directory={directory}/root",
    ]  # fmt: skip
    made = Kernel(node.name, str(directory), str(run.kernels), str(run.console(node.name)), tuple(argv), str(namespace))
    if not node.container:
        return made
    firmware = node.bmc.firmware_seconds if node.bmc else 0.0
    return made._replace(
        argv=("sh", "-c", FIRMWARE.format(firmware), "sh", "env", f"LUNS={run.root}/luns", *argv),
        firmware=firmware,
        unplug=("ip", "-n", namespace.name, "link", "set", "group", "default", "down"),
    )
