"""The quorum device: ``corosync-qdevice`` on a node, and the CA of ``corosync-qnetd`` on the third machine.

Each node makes its own key. Only requests and certificates travel.
"""

from __future__ import annotations

import base64
import shutil
import socket
import tempfile
import time
from pathlib import Path
from typing import Any

from hadb_core.corosync import corosync_runtime, quorum
from hadb_core.errors import NotProven
from hadb_core.host import Host, remote

_OF_NODE, _OF_DEVICE = Path("/etc/corosync/qdevice/net/nssdb"), Path("/etc/corosync/qnetd/nssdb")
_UNIT = "corosync-qdevice.service"
_CONNECT, _VOTE = 5, 60  # s


@remote("qdevice.status")
def status(host: Host, cluster_name: str, address: str, port: int = quorum.PORT) -> dict[str, Any]:
    """Return how this node stands with a quorum device.

    cluster_name, address, port
        As in the pillar.

    ``{"connected": bool, "reachable": bool, "ca": PEM}``; ``ca`` is ``""``
    unless this node has a certificate for the cluster.
    """
    connected = quorum.is_connected(_tool(host), address, port)
    is_certified = f'"CN={cluster_name}"' in _stored(host, _OF_NODE, "Cluster Cert")
    return {
        "connected": connected,
        "reachable": connected or _listens(address, port),
        "ca": _stored(host, _OF_NODE, "QNet CA", "-a") if is_certified else "",
    }


@remote("qdevice.authority")
def authority(host: Host) -> str:
    """Return the CA of the ``corosync-qnetd`` on this machine, ``""`` where there is none."""
    return _stored(host, _OF_DEVICE, "QNet CA", "-a")


@remote("qdevice.request")
def request(host: Host, cluster_name: str, ca: str) -> str:
    """Give this node a new key for the quorum device, and return the request for its certificate, in base64.

    cluster_name
        The cluster's.
    ca
        What ``qdevice.authority`` returns on the device.
    """
    if _tool(host):
        host.run("systemctl", "stop", _UNIT)
    shutil.rmtree(_OF_NODE, ignore_errors=True)
    _certutil(host, "corosync-qdevice-net-certutil", ca.encode(), "-i")
    host.run("corosync-qdevice-net-certutil", "-r", "-n", cluster_name)
    return base64.b64encode((_OF_NODE / "qdevice-net-node.crq").read_bytes()).decode()


@remote("qdevice.sign")
def sign(host: Host, cluster_name: str, asked: str) -> str:
    """Return a node's certificate, in base64; on the quorum device.

    cluster_name, asked
        The cluster's name, and what ``qdevice.request`` has returned.
    """
    _certutil(host, "corosync-qnetd-certutil", base64.b64decode(asked), "-s", "-n", cluster_name)
    return base64.b64encode((_OF_DEVICE / f"cluster-{cluster_name}.crt").read_bytes()).decode()


@remote("qdevice.accept")
def accept(host: Host, certificate: str) -> None:
    """Take this node's certificate for the quorum device.

    certificate
        What ``qdevice.sign`` has returned.
    """
    _certutil(host, "corosync-qdevice-net-certutil", base64.b64decode(certificate), "-M")
    # A copy of the key, for nodes that share one.
    (_OF_NODE / "qdevice-net-node.p12").unlink(missing_ok=True)


@remote("qdevice.follow")
def follow(host: Host) -> None:
    """Start ``corosync-qdevice`` again where Corosync has a quorum device; end it where it has none.

    Meanwhile this node lacks the device's vote: both nodes have to be up.
    """
    cmap = corosync_runtime.parse_cmap(host.run("corosync-cmapctl", "quorum.").out)
    host, port = cmap.get("quorum.device.net.host"), cmap.get("quorum.device.net.port", quorum.PORT)
    if host is None:
        host.run("systemctl", "disable", "--now", _UNIT)
        return
    # With Corosync, whoever starts that: a stop of Corosync ends it too.
    host.run("systemctl", "add-wants", "corosync.service", _UNIT)
    host.run("systemctl", "restart", _UNIT)
    deadline = time.monotonic() + _VOTE
    while not quorum.is_connected(_tool(host), str(host), int(port)):
        if time.monotonic() > deadline:
            raise NotProven(
                "corosync-qdevice was started",
                f"it has no connection to {host} after {_VOTE} s",
                f"`journalctl -u {_UNIT}` says why. Until it votes, the loss of either node stops the database",
            )
        time.sleep(0.5)


def _tool(host: Host) -> str:
    """Return what the daemon says of itself, ``""`` where it does not run."""
    if not host.find("corosync-qdevice-tool"):
        return ""
    return host.run("corosync-qdevice-tool", "-s", answers=range(256)).out


def _stored(host: Host, database: Path, nickname: str, *how: str) -> str:
    if not (database / "cert9.db").exists():
        return ""
    return host.run("certutil", "-L", "-d", str(database), "-n", nickname, *how, answers=(0, 255)).out.strip()


def _listens(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), _CONNECT).close()
    except OSError:
        return False
    return True


def _certutil(host: Host, program: str, given: bytes, *words: str) -> None:
    with tempfile.NamedTemporaryFile(prefix="hadb-") as file:
        file.write(given)
        file.flush()
        host.run(program, *words, "-c", file.name)
