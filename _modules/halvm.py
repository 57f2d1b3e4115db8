"""Shared LUNs, their volume group and its filesystem: what is there. Changes nothing; ``halvm_write`` does.

Every reader returns data or raises: what cannot be read is never reported as absent.
"""

from hadb_core.checks.storage import StorageReadiness
from hadb_core.ops import volume as volume_ops
from hadb_core.settings import Document
from hadb_core.storage.block_lun import Lun, LunPaths, Reservations
from hadb_core.storage.lvm_report import Report
from hadb_core.storage.storage_volume import Volume
from hadb_minion import host

__virtualname__ = "halvm"


def __virtual__() -> str:
    return __virtualname__


def luns(wwids: list[str] | None = None) -> list[Lun]:
    """
    Return the shared LUNs that this node sees and what is on each; one entry however many paths.

    wwids
        Only these WWIDs; all disks that could be on a SAN by default. One that is not seen is left out.

    Each is ``{wwid, size (bytes), paths: [sda, ...], multipath: name or None, device, signatures: [{type, offset,
    device, uuid, label}], partitions: [{number, name, start, size, uuid, type, device}], holders: [...],
    mounts: [...], pv: {vg, vg_uuid, uuid} or None}``. A partition that the kernel does not know, or not in its
    length, has the device ``""``; ``pv["vg"]`` is ``""`` without a group and None where lvm2 is not installed to tell.
    Works without lvm2 and multipath-tools. Raises when one of ``wwids`` cannot be read. Without ``wwids`` such a LUN is
    listed with ``error``, the reason, and a signature of type ``unreadable``.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm.luns
    """
    return volume_ops.luns(host(globals()), wwids)


def paths(wwids: list[str] | None = None) -> list[LunPaths]:
    """
    Return through which devices this node sees the shared LUNs, without reading from any of them.

    Each is ``{wwid, size (bytes), paths: [sda, ...], multipath: name or None, device}``; arguments as for ``luns``.
    Answers also when the storage does not.

    wwids
        Only these; all disks that could be on a SAN by default.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm.paths
    """
    return volume_ops.paths(host(globals()), wwids)


def reservations(wwid: str) -> Reservations:
    """
    Return the SCSI-3 persistent reservations of a LUN: ``{"keys": ["0x123abc"], "held": {"key", "type"} or None}``.

    The cluster makes them where ``hadb:fencing:reservations`` is on, and needs none where it is not; somebody who
    has one can keep it from writing.

    wwid
        The LUN; it needs a multipath map.

    Raises ``Refused`` when this node has no map for it or no ``mpathpersist`` (multipath-tools), ``CommandFailed``
    when the array does not answer or knows no reservations.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm.reservations 36001405aabbccdd00000000000000001
    """
    return volume_ops.reservations(host(globals()), wwid)


def report() -> Report:
    """
    Return LVM's volume groups with LVs and PVs, also those of other hosts, and this host's system ID.

    ``{installed, system_id, vgs: [{name, uuid, system_id, size, free, extent_size, missing, autoactivation,
    exported, pvs, lvs}], orphans}``, sizes in bytes; ``installed`` is False (and all empty) without lvm2.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm.report
    """
    return volume_ops.report(host(globals()))


def volume(vg: str, lv: str) -> Volume:
    """
    Return the state of a logical volume on this node.

    ``{vg, lv, vg_uuid, exists, size (bytes), system_id, local, active, device, mounted_at, fs}``: ``local`` is whether
    the group belongs to this node, ``fs`` is ``{type, uuid, label}`` or None, read without activating the volume.

    vg, lv
        The volume group and the logical volume.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm.volume db-vg db-vol
    """
    return volume_ops.volume(host(globals()), vg, lv)


def occupant(mount_point: str) -> str:
    """
    Internal. Return the device number of what is mounted at a directory, ``""`` for nothing.

    mount_point
        The directory.

    CLI Example:

    .. code-block:: bash

        salt '*' halvm.occupant /dbmnt
    """
    return volume_ops.occupant(mount_point)


def readiness(document: Document) -> StorageReadiness:
    """Return what a failover needs of this node's storage.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``{"luns": {wwid: {"paths": {"sda": "running"}, "multipath": name or None}}, "volume": {"exists", "missing",
    "system_id", "hidden"} or None, "mount_point": {"foreign", "link", "entries"}, "space": [{"path", "space",
    "inodes"}], "errors": 0}``.

    - ``luns``: a LUN that is not seen is missing; a path that is not ``running`` is dead.
    - ``volume``: None until Pacemaker owns the volume, and while a LUN has no living path. ``missing`` counts
      physical volumes, ``hidden`` says what in the site's lvm.conf hides a group that does not exist for LVM.
    - ``mount_point``: ``foreign`` is a device mounted there that is not the volume, ``link`` where a symbolic link
      leads.
    - ``space``: percent in use of ``/``, ``/var`` and the volume where it is mounted.
    - ``type``: of the volume's filesystem, where it is mounted.
    - ``errors``: how many the volume's mounted ext4 has recorded.

    CLI Example:

    .. code-block:: bash

        salt-call halvm.readiness "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    return volume_ops.readiness(host(globals()), document)
