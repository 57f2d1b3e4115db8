"""SBD on this node: Debian's daemon, its LUN and its watchdog. See docs/howto/sbd.md."""

from hadb_core import arguments
from hadb_core.ops import sbd
from hadb_core.settings import Document
from hadb_core.storage.sbd import SbdStatus
from hadb_minion import host

__virtualname__ = "sbd"


def __virtual__() -> str:
    return __virtualname__


def status(document: Document | None = None) -> SbdStatus:
    """Return how this node stands with SBD.

    document
        The merged settings; default: this minion's own.

    ``wwid`` is the LUN that hadb has set sbd up for, or ``""``. Where the pillar has SBD there are also ``running``,
    ``watchdog``, the seconds of a ``path_failover``, and ``lun`` with the timeouts and slots of its ``header``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' sbd.status
    """
    return sbd.status(host(globals()), document)


def lun() -> str:
    """Internal. Return the WWID that hadb has set sbd up for, or ``""``: it keeps its multipath map until sbd is off.

    CLI Example:

    .. code-block:: bash

        salt 'db*' sbd.lun
    """
    return sbd.configured_wwid()


def watchdog_modules() -> dict[str, list[str]]:
    """Internal. Return the kernel modules that make the pillar's watchdog, as ``{"/dev/watchdog": ["iTCO_wdt"]}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' sbd.watchdog_modules
    """
    return sbd.watchdog_modules(host(globals()))


@arguments.checked
def create(document: Document, timeout: int = 0) -> None:
    """Internal. Write SBD's header to its LUN. Refused unless the LUN is blank.

    document
        The merged settings.
    timeout
        The watchdog timeout in seconds; default: the pillar's, or what this node needs.

    CLI Example:

    .. code-block:: bash

        salt-call sbd.create "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    sbd.create(host(globals()), document, timeout)


def arm(document: Document) -> None:
    """Internal. Set sbd up to start with Corosync, and start it where that runs.

    document
        The merged settings.

    CLI Example:

    .. code-block:: bash

        salt-call sbd.arm "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    sbd.arm(host(globals()), document)


def disarm() -> None:
    """Internal. Stop sbd for good. Refused while the CIB fences by it.

    CLI Example:

    .. code-block:: bash

        salt db1 sbd.disarm
    """
    sbd.disarm(host(globals()))


def ping(node: str) -> int:
    """Internal. Prove that the other node's sbd reads its mailbox, and return ``msgwait`` in seconds.

    node
        The other node.

    CLI Example:

    .. code-block:: bash

        salt db1 sbd.ping db2
    """
    return sbd.ping(host(globals()), node)
