"""Enlarge LUNs, physical volumes, the logical volume and its filesystem, and retire LUNs, while the database runs.

Nothing here ever shrinks a volume. Each function reads again right before it writes and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from.
"""

from hadb_core.ops import growth
from hadb_core.storage.storage_grow import LunSize
from hadb_minion import host

__virtualname__ = "halvm_grow"


def __virtual__() -> str:
    return __virtualname__


def pvresize(wwid: str, vg: str) -> None:
    """
    Let the physical volume of a LUN use all of its partition, or of the LUN where that has none.

    wwid
        The LUN.
    vg
        The volume group that it belongs to.

    Raises ``Refused`` when the LUN is not a member of the group.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_grow.pvresize 36001405aabbccdd00000000000000001 db-vg
    """
    growth.pvresize(host(globals()), wwid, vg)


def lvextend(vg: str, lv: str, size: str | int) -> None:
    """
    Enlarge a logical volume that is active on this node. The filesystem on it is not touched.

    vg, lv
        The volume; its group has to belong to this node.
    size
        ``100%FREE``, a share such as ``80%VG``, ``800G``, ``16T`` or bytes; the size it shall have afterwards.

    Raises ``Refused`` when the volume is not active here, has that size already, or the group has too little space.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_grow.lvextend db-vg db-vol 100%FREE
    """
    growth.lvextend(host(globals()), vg, lv, size)


def resizefs(vg: str, lv: str, fstype: str) -> None:
    """
    Let a mounted filesystem use all of its logical volume.

    vg, lv
        The volume; it has to be mounted on this node.
    fstype
        ``ext4`` or ``xfs``.

    Raises ``Refused`` when the volume is not mounted here or holds something else.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_grow.resizefs db-vg db-vol ext4
    """
    growth.resizefs(host(globals()), vg, lv, fstype)


def sizes(wwids: list[str]) -> dict[str, LunSize]:
    """
    Return how large the array says that LUNs are, and the size that this node sees.

    wwids
        The LUNs; one that is not seen is left out.

    ``{wwid: {"array": bytes, "node": bytes}}``. The kernel asks every path that works; nothing is written.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm_grow.sizes '[36001405aabbccdd00000000000000001]'
    """
    return growth.sizes(host(globals()), wwids)


def retire(vg: str, wwids: list[str]) -> None:
    """
    Move everything from LUNs to the others of their volume group, and take them out of it.

    vg
        The volume group; it has to belong to this node.
    wwids
        The LUNs. Nothing new is put on them from the first moment on.

    The volume stays in use. It takes as long as reading and writing all that is on the LUNs; interrupted, also by a
    failover, the next call goes on.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_grow.retire db-vg '[36001405aabbccdd00000000000000001]'
    """
    growth.retire(host(globals()), vg, wwids)
