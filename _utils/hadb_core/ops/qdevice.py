"""The quorum device: ``corosync-qdevice`` on a node, and the CA of ``corosync-qnetd`` on the third machine.

Each node makes its own key. Only requests and certificates travel, in base64.
"""

from __future__ import annotations

import base64
import shutil
import socket
import tempfile
from pathlib import Path

from hadb_core import waiting
from hadb_core.corosync import corosync_runtime, quorum
from hadb_core.errors import NotProven
from hadb_core.host import Host, remote

_NODE_DATABASE = Path("/etc/corosync/qdevice/net/nssdb")
_DEVICE_DATABASE = Path("/etc/corosync/qnetd/nssdb")
_UNIT = "corosync-qdevice.service"
_CONNECT_SECONDS = 5
_VOTE_SECONDS = 60


@remote("qdevice.status")
def status(host: Host, cluster_name: str, address: str, port: int = quorum.PORT) -> quorum.DeviceStatus:
    """Return how this node stands with a quorum device."""
    connected = quorum.is_connected(_daemon_status(host), address, port)
    is_certified = f'"CN={cluster_name}"' in _certificate(host, _NODE_DATABASE, "Cluster Cert")
    return {
        "connected": connected,
        "reachable": connected or _listens(address, port),
        "ca": _certificate(host, _NODE_DATABASE, "QNet CA", "-a") if is_certified else "",
    }


@remote("qdevice.authority")
def authority(host: Host) -> str:
    """On the device: return its CA, ``""`` where there is none."""
    return _certificate(host, _DEVICE_DATABASE, "QNet CA", "-a")


@remote("qdevice.request")
def request(host: Host, cluster_name: str, ca: str) -> str:
    """Give this node a new key under the device's :func:`authority`, and return the request for its certificate."""
    if _daemon_status(host):
        host.run("systemctl", "stop", _UNIT)
    shutil.rmtree(_NODE_DATABASE, ignore_errors=True)
    _run_with_file(host, ca.encode(), "corosync-qdevice-net-certutil", "-i")
    host.run("corosync-qdevice-net-certutil", "-r", "-n", cluster_name)
    return base64.b64encode((_NODE_DATABASE / "qdevice-net-node.crq").read_bytes()).decode()


@remote("qdevice.sign")
def sign(host: Host, cluster_name: str, asked: str) -> str:
    """On the device: return the certificate for a node's :func:`request`."""
    _run_with_file(host, base64.b64decode(asked), "corosync-qnetd-certutil", "-s", "-n", cluster_name)
    return base64.b64encode((_DEVICE_DATABASE / f"cluster-{cluster_name}.crt").read_bytes()).decode()


@remote("qdevice.accept")
def accept(host: Host, certificate: str) -> None:
    """Store the certificate that :func:`sign` has returned."""
    _run_with_file(host, base64.b64decode(certificate), "corosync-qdevice-net-certutil", "-M")
    # A copy of the key, for nodes that share one.
    (_NODE_DATABASE / "qdevice-net-node.p12").unlink(missing_ok=True)


@remote("qdevice.follow")
def follow(host: Host) -> None:
    """Restart ``corosync-qdevice`` where the running Corosync has a quorum device, and end it where it has none."""
    cmap = corosync_runtime.parse_cmap(host.run("corosync-cmapctl", "quorum.").out)
    address, port = cmap.get("quorum.device.net.host"), cmap.get("quorum.device.net.port", quorum.PORT)
    if address is None:
        host.run("systemctl", "disable", "--now", _UNIT)
        return
    # With Corosync, whoever starts that: a stop of Corosync ends it too.
    host.run("systemctl", "add-wants", "corosync.service", _UNIT)
    host.run("systemctl", "restart", _UNIT)
    for _ in waiting.polls(within=_VOTE_SECONDS, pause=0.5):
        if quorum.is_connected(_daemon_status(host), str(address), int(port)):
            return
    raise NotProven(
        "corosync-qdevice was started",
        f"it has no connection to {address} after {_VOTE_SECONDS} s",
        f"`journalctl -u {_UNIT}` says why. Until it votes, the loss of either node stops the database",
    )


def _daemon_status(host: Host) -> str:
    """Return what ``corosync-qdevice`` says of itself, ``""`` where it does not run."""
    if not host.find("corosync-qdevice-tool"):
        return ""
    return host.run("corosync-qdevice-tool", "-s", answers=range(256)).out


def _certificate(host: Host, database: Path, nickname: str, *options: str) -> str:
    """Return a certificate of an NSS database as text, ``""`` where there is none."""
    if not (database / "cert9.db").exists():
        return ""
    listing = host.run("certutil", "-L", "-d", str(database), "-n", nickname, *options, answers=(0, 255))
    return listing.out.strip()


def _listens(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), _CONNECT_SECONDS).close()
    except OSError:
        return False
    return True


def _run_with_file(host: Host, content: bytes, *argv: str) -> None:
    """Run one of Corosync's certutil scripts, which take their input as ``-c FILE``."""
    with tempfile.NamedTemporaryFile(prefix="hadb-") as file:
        file.write(content)
        file.flush()
        host.run(*argv, "-c", file.name)
