"""From blank LUNs to a mounted filesystem, and back to a volume that only Pacemaker touches.

Scope: once per cluster, on the node whose duty it is (``mounted`` and ``released`` with it). The exception is
``partitions_known``, which is for every node. Whatever was interrupted is continued; whatever is not blank and
not ours is refused.
"""

from collections.abc import Callable
from functools import partial
from types import ModuleType

from hadb_core.host import Host
from hadb_core.ops import growth, volume, volume_write
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.plan import Plan
from hadb_core.settings import WantedLun
from hadb_core.storage import storage_grow, storage_plan, storage_retire, storage_volume
from hadb_core.storage.block_lun import Lun
from hadb_minion import host

__virtualname__ = "halvm"


def __virtual__() -> str:
    return __virtualname__


def partitioned(name: str, vg: str, luns: list[WantedLun], multipath: bool = True) -> StateResult:
    """
    Ensure that every shared LUN has a GPT with one aligned partition for LVM.

    Refuses a LUN on which anything else is or was: nothing is ever erased.

    name
        The state's name.
    vg
        The volume group that the LUNs are for.
    luns
        ``hadb:storage:luns``: ``[{wwid, min_size (bytes, optional)}]``.
    multipath
        Refuse to write to a LUN that has no multipath map.

    .. code-block:: yaml

        hadb LUNs are partitioned:
          halvm.partitioned:
            - vg: db-vg
            - luns: [{wwid: 36001405aabbccdd00000000000000001, min_size: 1099511627776}]
    """

    def plan(here: Host) -> Plan:
        return storage_plan.plan_partitions(_read(here, luns), volume.report(here), luns, vg, multipath)

    return _converge(name, plan, volume_write, "Every shared LUN has its partition")


def partitions_known(name: str, luns: list[WantedLun], multipath: bool = True) -> StateResult:
    """
    Ensure that this node's kernel knows the partitions which the other node made on the shared LUNs. Scope: node.

    luns, multipath
        As for ``partitioned``.

    .. code-block:: yaml

        hadb partitions of the shared LUNs are known:
          halvm.partitions_known:
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
    """

    def plan(here: Host) -> Plan:
        return storage_plan.plan_unknown_partitions(_read(here, luns), luns, multipath)

    return _converge(name, plan, volume_write, "The kernel knows every partition of the shared LUNs")


def sizes_known(name: str, luns: list[WantedLun]) -> StateResult:
    """
    Ensure that this node takes the shared LUNs for as large as the array says, while they are in use. Scope: node.

    luns
        As for ``partitioned``.

    .. code-block:: yaml

        hadb sizes of the shared LUNs are known:
          halvm.sizes_known:
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
    """

    def plan(here: Host) -> Plan:
        return storage_grow.plan_sizes(growth.sizes(here, _wwids(luns)))

    return _converge(name, plan, growth, "This node knows how large every shared LUN is")


def pv_present(name: str, vg: str, luns: list[WantedLun], multipath: bool = True) -> StateResult:
    """
    Ensure that the partition of every shared LUN is a physical volume.

    vg, luns, multipath
        As for ``partitioned``.

    .. code-block:: yaml

        hadb physical volumes are present:
          halvm.pv_present:
            - vg: db-vg
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
    """

    def plan(here: Host) -> Plan:
        return storage_plan.plan_pvs(_read(here, luns), volume.report(here), luns, vg, multipath)

    return _converge(name, plan, volume_write, "Every shared LUN is a physical volume")


def vg_present(name: str, luns: list[WantedLun], multipath: bool = True) -> StateResult:
    """
    Ensure that the volume group lies on exactly the shared LUNs, belongs to one node and is never activated at boot.

    name
        The volume group.
    luns, multipath
        As for ``partitioned``. LUNs that were added to the pillar extend the group.

    .. code-block:: yaml

        db-vg:
          halvm.vg_present:
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
    """

    def plan(here: Host) -> Plan:
        return storage_plan.plan_vg(_read(here, luns), volume.report(here), luns, name, multipath)

    return _converge(name, plan, volume_write, f"Volume group {name} is present")


def lv_present(name: str, vg: str, size: str | int) -> StateResult:
    """
    Ensure that a logical volume exists; an existing one is neither shrunk nor grown.

    name
        The logical volume.
    vg
        Its volume group.
    size
        ``100%FREE``, ``800G``, ``16T``; a unit is a power of 1024.

    .. code-block:: yaml

        db-vol:
          halvm.lv_present:
            - vg: db-vg
            - size: 100%FREE
    """

    def plan(here: Host) -> Plan:
        return storage_plan.plan_lv(volume.report(here), vg, name, size)

    return _converge(name, plan, volume_write, f"Logical volume {vg}/{name} is present")


def formatted(name: str, vg: str, fstype: str) -> StateResult:
    """
    Ensure that the logical volume ``name`` of ``vg`` holds a filesystem; anything else on it is refused.

    vg
        The volume group.
    fstype
        ``ext4`` or ``xfs``.

    .. code-block:: yaml

        db-vol:
          halvm.formatted:
            - vg: db-vg
            - fstype: ext4
    """

    def plan(here: Host) -> Plan:
        return storage_volume.plan_format(volume.volume(here, vg, name), fstype)

    return _converge(name, plan, volume_write, f"{vg}/{name} holds {fstype}")


def retired(name: str, luns: list[WantedLun]) -> StateResult:
    """
    Ensure that the LUNs that are marked with ``retire`` are empty and out of the volume group, while it is in use.

    name
        The volume group.
    luns
        As for ``partitioned``, with ``retire: True`` on those that leave. One that has left is left alone.

    .. code-block:: yaml

        db-vg:
          halvm.retired:
            - luns: [{wwid: 36001405aabbccdd00000000000000001, retire: True}, {wwid: 36001405aabbccdd00000000000000002}]
    """

    def plan(here: Host) -> Plan:
        return storage_retire.plan_retire(_read(here, luns), volume.report(here), luns, name)

    return _converge(name, plan, growth, f"{name} is on the LUNs that stay")


def grown(
    name: str, vg: str, luns: list[WantedLun], size: str | int, fstype: str, mount_point: str
) -> StateResult:
    """
    Ensure that the volume and its filesystem are as large as the pillar wants and the LUNs allow, while it is in use.

    Nothing is ever shrunk. What the array has added to a LUN is used as well. Refused where the volume is not mounted.

    name
        The logical volume.
    vg
        Its volume group.
    luns
        As for ``partitioned``.
    size
        ``100%FREE``, a share of the group such as ``80%VG``, ``800G``, ``16T``; a unit is a power of 1024.
    fstype
        ``ext4`` or ``xfs``.
    mount_point
        Where it is mounted.

    .. code-block:: yaml

        db-vol:
          halvm.grown:
            - vg: db-vg
            - luns: [{wwid: 36001405aabbccdd00000000000000001}, {wwid: 36001405aabbccdd00000000000000002}]
            - size: 100%FREE
            - fstype: ext4
            - mount_point: /dbmnt
    """

    def plan(here: Host) -> Plan:
        return storage_grow.plan_grow(
            _read(here, luns),
            volume.report(here),
            luns,
            volume.volume(here, vg, name),
            size,
            fstype=fstype,
            fs_size=growth.filesystem_size(here, vg, name, fstype),
            mount_point=mount_point,
            sizes=growth.sizes(here, _wwids(luns)),
        )

    return _converge(name, plan, growth, f"{vg}/{name} and its filesystem have the size that is wanted")


def mounted(
    name: str, vg: str, lv: str, fstype: str, options: str = "", managed_by_cluster: bool | None = None
) -> StateResult:
    """
    Ensure that the volume is active and mounted on this node, for the steps that make the database.

    Does nothing when Pacemaker is configured to own it.

    name
        The mount point.
    vg, lv
        The volume.
    fstype, options
        ``ext4`` or ``xfs``, and mount options separated by commas.
    managed_by_cluster
        Whether Pacemaker owns the volume; looked up in this node's CIB by default.

    .. code-block:: yaml

        /dbmnt:
          halvm.mounted:
            - vg: db-vg
            - lv: db-vol
            - fstype: ext4
            - options: noatime
    """

    def plan(here: Host) -> Plan:
        return storage_volume.plan_mount(
            volume.volume(here, vg, lv),
            name,
            fstype,
            options,
            occupant=volume.occupant(name),
            managed=_is_managed(managed_by_cluster, vg, name),
        )

    return _converge(name, plan, volume_write, f"{vg}/{lv} is in place at {name}")


def released(
    name: str, vg: str, lv: str, managed_by_cluster: bool | None = None, expect_mounted: bool = False
) -> StateResult:
    """
    Ensure that the volume is unmounted and inactive, so that only Pacemaker brings it back.

    Does nothing when Pacemaker is configured to own it.

    name
        The mount point.
    vg, lv
        The volume.
    managed_by_cluster
        As for ``mounted``.
    expect_mounted
        The same run mounts the volume earlier: a test run, which did not, reports the release nevertheless.

    .. code-block:: yaml

        /dbmnt:
          halvm.released:
            - vg: db-vg
            - lv: db-vol
            - expect_mounted: True
    """

    def plan(here: Host) -> Plan:
        return storage_volume.plan_release(
            volume.volume(here, vg, lv),
            name,
            managed=_is_managed(managed_by_cluster, vg, name),
            expect_mounted=expect_mounted and __opts__["test"],
        )

    return _converge(name, plan, volume_write, f"{vg}/{lv} is left to Pacemaker")


def _converge(name: str, plan: Callable[[Host], Plan], operations: ModuleType, done: str) -> StateResult:
    here = host(globals())
    apply = partial(carry_out, here, operations)
    return converge(name, plan=partial(plan, here), apply=apply, test=__opts__["test"], done=done)


def _read(here: Host, luns: list[WantedLun]) -> list[Lun]:
    return volume.luns(here, _wwids(luns))


def _wwids(luns: list[WantedLun]) -> list[str]:
    return [lun["wwid"] for lun in luns]


def _is_managed(given: bool | None, vg: str, mount_point: str) -> bool:
    return volume.managed_by_cluster(vg, mount_point) if given is None else given
