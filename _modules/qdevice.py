"""The quorum device: ``corosync-qdevice`` on a node, and the CA of ``corosync-qnetd`` on the third machine.

Each node makes its own key. Only requests and certificates travel.
"""

from hadb_core import arguments
from hadb_core.corosync import quorum
from hadb_core.ops import qdevice
from hadb_minion import host

__virtualname__ = "qdevice"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
def status(cluster_name: str, address: str, port: int = quorum.PORT) -> quorum.DeviceStatus:
    """Return how this node stands with a quorum device.

    cluster_name, address, port
        As in the pillar.

    ``{"connected": bool, "reachable": bool, "ca": PEM}``; ``ca`` is ``""``
    unless this node has a certificate for the cluster.

    CLI Example:

    .. code-block:: bash

        salt 'db*' qdevice.status nova-db 10.20.0.30
    """
    return qdevice.status(host(globals()), cluster_name, address, port)


def authority() -> str:
    """Internal. Return the CA of the ``corosync-qnetd`` on this machine, ``""`` where there is none.

    CLI Example:

    .. code-block:: bash

        salt witness qdevice.authority
    """
    return qdevice.authority(host(globals()))


def request(cluster_name: str, ca: str) -> str:
    """Internal. Give this node a new key for the quorum device, and return the request for its certificate, in base64.

    cluster_name
        The cluster's.
    ca
        What ``qdevice.authority`` returns on the device.

    CLI Example:

    .. code-block:: bash

        salt db1 qdevice.request nova-db "$CA"
    """
    return qdevice.request(host(globals()), cluster_name, ca)


def sign(cluster_name: str, asked: str) -> str:
    """Internal. Return a node's certificate, in base64; on the quorum device.

    cluster_name, asked
        The cluster's name, and what ``qdevice.request`` has returned.

    CLI Example:

    .. code-block:: bash

        salt witness qdevice.sign nova-db "$REQUEST"
    """
    return qdevice.sign(host(globals()), cluster_name, asked)


def accept(certificate: str) -> None:
    """Internal. Take this node's certificate for the quorum device.

    certificate
        What ``qdevice.sign`` has returned.

    CLI Example:

    .. code-block:: bash

        salt db1 qdevice.accept "$CERTIFICATE"
    """
    qdevice.accept(host(globals()), certificate)


def follow() -> None:
    """Internal. Start ``corosync-qdevice`` again where Corosync has a quorum device; end it where it has none.

    Meanwhile this node lacks the device's vote: both nodes have to be up.

    CLI Example:

    .. code-block:: bash

        salt db1 qdevice.follow
    """
    qdevice.follow(host(globals()))
