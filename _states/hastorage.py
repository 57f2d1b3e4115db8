"""How each node sees the shared storage. Scope: node; safe on any node at any time.

Nothing here writes to a LUN, activates a volume, or takes a map from somebody who uses it.
"""

from collections.abc import Sequence
from functools import partial

from hadb_core.ops import lvm_setup, mount_point
from hadb_core.ops import multipath as multipath_ops
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.settings import Multipath, WantedLun
from hadb_core.storage import storage_volume
from hadb_minion import host

__virtualname__ = "hastorage"


def __virtual__() -> str:
    return __virtualname__


def multipath_configured(
    name: str, luns: list[WantedLun], settings: Multipath, cluster_name: str = ""
) -> StateResult:
    """
    Ensure that exactly the shared LUNs have a multipath map, named by WWID, with errors in bounded time.

    What a site's own multipath.conf says of its arrays goes on counting, in /etc/multipath/conf.d.

    Writes multipath.conf, keeps multipathd running and enabled, and waits for the maps. A LUN that this node does
    not see now is a remark, not a failure: the node may be the one whose storage is broken.

    name
        The state's name.
    luns
        ``hadb:storage:luns``.
    settings
        ``hadb:storage:multipath``: ``polling_interval``, ``no_path_retry``, ``fast_io_fail_tmo``, ``extra_wwids``.
    cluster_name
        ``hadb:cluster_name`` where the LUNs are reserved (``hadb:fencing:reservations``): multipathd then registers
        this node's key on a path that comes back, before the path is used.

    .. code-block:: yaml

        hadb multipath is configured:
          hastorage.multipath_configured:
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
            - settings: {polling_interval: 5, no_path_retry: 2, fast_io_fail_tmo: 5}
    """
    here, wwids = host(globals()), [lun["wwid"] for lun in luns]
    return converge(
        name,
        plan=lambda: multipath_ops.plan(here, wwids, settings, cluster_name),
        apply=partial(carry_out, here, multipath_ops),
        test=__opts__["test"],
        done="The shared LUNs have their multipath maps",
    )


def lvm_configured(
    name: str,
    vg: str,
    luns: list[WantedLun],
    multipath: bool = True,
    auto_activation_volume_list: Sequence[str] = (),
    volume_list: Sequence[str] = (),
) -> StateResult:
    """
    Ensure that LVM knows this host's system ID, sees the shared LUNs only through multipath, and that the
    initramfs knows it too.

    name
        The state's name.
    vg
        The cluster's volume group.
    luns
        ``hadb:storage:luns``.
    multipath
        Single paths of the shared LUNs are hidden from LVM; False where the operator has no multipath.
    auto_activation_volume_list
        Volume groups that may be activated at boot; refused when one that this host uses now is left out.
    volume_list
        Always refused when not empty: LVM-activate does not start then.

    .. code-block:: yaml

        hadb LVM is configured:
          hastorage.lvm_configured:
            - vg: db-vg
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
    """
    here, mapped = host(globals()), [lun["wwid"] for lun in luns] if multipath else []
    return converge(
        name,
        plan=lambda: lvm_setup.plan(here, vg, mapped, auto_activation_volume_list, volume_list),
        apply=partial(carry_out, here, lvm_setup),
        test=__opts__["test"],
        done="LVM knows its host and sees shared LUNs only through multipath",
    )


def mount_point_present(name: str) -> StateResult:
    """
    Ensure that there is a directory to mount the volume at, and that it is empty while nothing is mounted.

    Refuses when files lie there: they are on the local disk, the volume would hide them, and who wrote them believes
    that they are on the volume.

    name
        The mount point.

    .. code-block:: yaml

        /dbmnt:
          hastorage.mount_point_present: []
    """
    return converge(
        name,
        plan=lambda: storage_volume.plan_mount_point(name, mount_point.read(name)),
        apply=partial(carry_out, host(globals()), mount_point),
        test=__opts__["test"],
        done=f"{name} can take the volume",
    )
