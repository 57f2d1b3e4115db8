"""How each node sees the shared storage. Scope: node; safe on any node at any time.

Nothing here writes to a LUN, activates a volume, or takes a map from somebody who uses it.
"""

import dataclasses
import socket

import salt.utils.path

from hadb_core import MANAGED, resources
from hadb_core.ops import storage_setup, units, volume
from hadb_core.outcome import carry_out, converge
from hadb_core.plan import Plan, Step
from hadb_core.storage import (
    lvm_config,
    lvm_site,
    multipath_carried,
    multipath_config,
    multipath_site,
    reservation,
    storage_volume,
)
from hadb_minion import host

__virtualname__ = "hastorage"

_LVMLOCAL = "/etc/lvm/lvmlocal.conf"
_MULTIPATH_CONF = multipath_config.PATH
# initramfs-tools copies multipath.conf only with multipath-tools-boot.
_MULTIPATH_HOOK = "/usr/share/initramfs-tools/hooks/multipath"


def __virtual__():
    return __virtualname__


def multipath_configured(name, luns, settings, cluster_name=""):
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
        ``hadb:cluster_name`` where the LUNs are reserved (``hadb:fencing:reservations``): multipathd then registers this
        node's key on a path that comes back, before the path is used.

    .. code-block:: yaml

        hadb multipath is configured:
          hastorage.multipath_configured:
            - luns: [{wwid: 36001405aabbccdd00000000000000001}]
            - settings: {polling_interval: 5, no_path_retry: 2, fast_io_fail_tmo: 5}
    """
    shared = [lun["wwid"] for lun in luns]
    wwids = [*shared, *settings.get("extra_wwids", [])]

    def plan():
        key = _key(cluster_name, shared) if cluster_name else ""
        steps, remarks = _multipath_conf_steps(multipath_config.render(shared, settings, key), shared)
        # On a blank node the package starts and enables it.
        if salt.utils.path.which("multipathd") and not (
            units.is_enabled(host(globals()), "multipathd", running=True)
            or (__salt__["service.status"]("multipathd") and __salt__["service.enabled"]("multipathd"))
        ):
            steps.append(Step("start_multipathd", "service multipathd", "stopped or disabled", "running and enabled"))
        seen = volume.paths(host(globals()), shared)
        # A map that has another name is renamed only when multipathd reads its files.
        steps += [
            Step("make_map", f"LUN {lun['wwid']} multipath map", lun["multipath"], f"/dev/mapper/{lun['wwid']}",
                 {"wwid": lun["wwid"]}, each="wwid")
            for lun in seen if not lun["multipath"] or (steps and lun["multipath"] != lun["wwid"])
        ]
        # Only before a change: after it, multipathd removes maps in the background, and those cannot be read.
        if steps:
            _check_left_out(wwids)
        unseen = sorted(set(shared) - {lun["wwid"] for lun in seen})
        return Plan(tuple(steps), (*remarks, *(f"this node does not see LUN {wwid}" for wwid in unseen)))

    return _converge(name, plan, "The shared LUNs have their multipath maps")


def _check_left_out(wwids: list[str]) -> None:
    """Refuse to take the map from a LUN that this host uses."""
    nodes = volume.nodes(host(globals()))
    others = multipath_config.others(nodes, wwids)
    if others:
        # Not by their WWIDs, which fails for one that cannot be read.
        found = [lun for lun in volume.luns(host(globals())) if lun["wwid"] in others]
        multipath_config.check_left_out(multipath_config.left_out(nodes, wwids, found), found)


def _multipath_conf_steps(content: str, shared: list[str]) -> tuple[list[Step], list[str]]:
    """Return the steps for multipath.conf, and remarks."""
    present = storage_setup.text(host(globals()), _MULTIPATH_CONF) or ""
    carried = multipath_carried.carried(present, shared)
    try:
        # Also when nothing changes: files of the site that overrule this one can come at any time.
        storage_setup.check_multipath_conf(host(globals()), _MULTIPATH_CONF, content, carried)
    except multipath_site.Overruled as overruled:
        if not (present.startswith(MANAGED) and _is_built()):
            raise
        # With a new file, multipathd would put those of the site in force too.
        return [], [f"{_MULTIPATH_CONF} is left as it is: {overruled}"]
    is_copied = storage_setup.text(host(globals()), _MULTIPATH_HOOK) is not None or salt.utils.path.which("dracut")
    steps = _file_steps(_MULTIPATH_CONF, content, "write_multipath_conf", initramfs=is_copied)
    if not carried:
        return steps, []
    steps[0] = dataclasses.replace(steps[0], args={**steps[0].args, "carried": carried})
    return steps, [f"the site's own settings in {_MULTIPATH_CONF} move to {multipath_carried.PATH}"]


def _is_built() -> bool:
    return f'"{resources.VOLUME}"' in (storage_setup.text(host(globals()), resources.CIB_FILE) or "")


def _key(cluster_name, wwids):
    """Return this node's reservation key as multipathd has to register it on a path that comes back."""
    keeps = storage_setup.keeps_registrations(host(globals()), wwids)
    if keeps is None:  # what cannot be asked stays as it is
        keeps = ":aptpl" in (storage_setup.text(host(globals()), _MULTIPATH_CONF) or "")
    # The last registration decides for the whole LUN: without the word it would end with the array's next power loss.
    return reservation.key(cluster_name, socket.gethostname()) + (":aptpl" if keeps else "")


def lvm_configured(name, vg, luns, multipath=True, auto_activation_volume_list=(), volume_list=()):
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

    def plan():
        in_use = {other: lvs for other, lvs in volume.vgs_in_use(host(globals())).items() if other != vg}
        lvm_config.check_lists(volume_list, auto_activation_volume_list, in_use, vg)
        site, wwids = storage_setup.lvm_site(host(globals())), [lun["wwid"] for lun in luns] if multipath else []
        # Devices files came with --setautoactivation.
        if not site["devices_file"] and not _is_built():
            raise lvm_site.too_old()
        lvm_site.check(site["lists"], wwids, vg)
        content = lvm_config.render(wwids, auto_activation_volume_list, site["lists"].get("devices/global_filter", ()),
                                    site["devices_file"])
        return Plan(tuple(_file_steps(_LVMLOCAL, content, "write_lvmlocal", initramfs=True)))

    return _converge(name, plan, "LVM knows its host and sees shared LUNs only through multipath")


def mount_point_present(name):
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
    return _converge(name, lambda: storage_volume.plan_mount_point(name, storage_setup.directory(host(globals()), name)),
                     f"{name} can take the volume")


def _file_steps(path, content, do, *, initramfs):
    """Return the steps for a file that hadb owns and, where it is copied there, for the initramfs."""
    have = storage_setup.text(host(globals()), path)
    steps = []
    if have != content:
        # The distribution's own text says nothing; on a blank node it is not there yet.
        ours = have if (have or "").startswith(MANAGED) else "not managed by hadb"
        steps.append(Step(do, path, ours, content, {"path": path, "content": content}))
    images = storage_setup.outdated_initramfs(host(globals()), path, changing=bool(steps)) if initramfs else []
    if images:
        steps.append(Step("update_initramfs", "initramfs", f"older than {path}", f"holds {path}", {"images": images}))
    return steps


def _converge(name, plan, done):
    return converge(name, plan=plan, apply=lambda found: carry_out(__salt__, "hastorage", found),
                    test=__opts__["test"], done=done)
