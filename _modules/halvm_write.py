"""All that hadb ever writes to a LUN or does to a volume; ``halvm`` reads, the states of ``halvm`` decide.

Every function that writes to a LUN names it by WWID, reads again what is on it right before, and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from.
"""

from hadb_core import arguments
from hadb_core.ops import volume_write
from hadb_minion import host

__virtualname__ = "halvm_write"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
def partition(wwid: str | list[str], vg: str, multipath: bool = True) -> None:
    """
    Write a GPT with one aligned partition for LVM to a blank LUN. Refuses when anything is on it.

    wwid
        The LUN, or a list of several.
    vg
        The volume group it is for; the partition is named after it.
    multipath
        Refuse while the LUN has no multipath map.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.partition 36001405aabbccdd00000000000000001 db-vg
    """
    volume_write.partition(host(globals()), wwid, vg, multipath)


@arguments.checked
def pvcreate(wwid: str | list[str], vg: str, multipath: bool = True) -> None:
    """
    Make the partition of a LUN a physical volume. Refuses when anything is on the partition.

    wwid, vg, multipath
        As in :func:`partition`.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.pvcreate 36001405aabbccdd00000000000000001 db-vg
    """
    volume_write.pvcreate(host(globals()), wwid, vg, multipath)


@arguments.checked
def vgcreate(vg: str, wwids: list[str], multipath: bool = True) -> None:
    """
    Create a volume group that belongs to this node on the physical volumes of LUNs, never activated at boot.

    vg
        The new group's name.
    wwids
        The LUNs.
    multipath
        As in :func:`partition`.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.vgcreate db-vg '[36001405aabbccdd00000000000000001]'
    """
    volume_write.vgcreate(host(globals()), vg, wwids, multipath)


@arguments.checked
def vgextend(vg: str, wwids: list[str], multipath: bool = True) -> None:
    """
    Add the physical volumes of further LUNs to the volume group.

    vg, wwids, multipath
        As in :func:`vgcreate`.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.vgextend db-vg '[36001405aabbccdd00000000000000002]'
    """
    volume_write.vgextend(host(globals()), vg, wwids, multipath)


def lvcreate(vg: str, lv: str, size: str | int) -> None:
    """
    Create a logical volume and leave it inactive. What was in the group's free space is not overwritten: when
    something is found there, the volume is given up again and Refused raised.

    vg, lv
        The group, and the new volume's name.
    size
        ``100%FREE``, ``800G``, ``16T`` or bytes.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.lvcreate db-vg db-vol 100%FREE
    """
    volume_write.lvcreate(host(globals()), vg, lv, size)


def mkfs(vg: str, lv: str, fstype: str) -> None:
    """
    Make a filesystem on a logical volume that holds nothing; it is active only meanwhile.

    vg, lv
        The volume.
    fstype
        ``ext4`` or ``xfs``.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.mkfs db-vg db-vol ext4
    """
    volume_write.mkfs(host(globals()), vg, lv, fstype)


def activate(vg: str, lv: str) -> None:
    """
    Activate a volume of a group that belongs to this node. Refuses when the group belongs to another one.

    vg, lv
        The volume.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.activate db-vg db-vol
    """
    volume_write.activate(host(globals()), vg, lv)


def deactivate(vg: str, lv: str) -> None:
    """
    Deactivate a volume.

    vg, lv
        The volume.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.deactivate db-vg db-vol
    """
    volume_write.deactivate(host(globals()), vg, lv)


def mount(vg: str, lv: str, mount_point: str, fstype: str, options: str) -> None:
    """
    Activate a volume of this node and mount it; the mount point is made when it is missing.

    Refuses when Pacemaker is configured to own it.

    vg, lv
        The volume.
    mount_point
        The directory.
    fstype, options
        ``ext4`` or ``xfs``, and mount options separated by commas; ``""`` for the defaults.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.mount db-vg db-vol /dbmnt ext4 noatime
    """
    volume_write.mount(host(globals()), vg, lv, mount_point, fstype, options)


def umount(vg: str, lv: str, mount_point: str) -> None:
    """
    Unmount a volume. Refuses when Pacemaker is configured to own it.

    vg, lv, mount_point
        The volume and where it is mounted; nothing happens when it is not.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm_write.umount db-vg db-vol /dbmnt
    """
    volume_write.umount(host(globals()), vg, lv, mount_point)
