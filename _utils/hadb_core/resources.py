"""hadb's resources in the cluster: their ids, and whether Pacemaker owns the volume."""

from __future__ import annotations

import re
import xml.etree.ElementTree as ElementTree
from collections.abc import Collection, Mapping
from typing import Any

from hadb_core.errors import Unreadable

# In the CIB of every cluster that hadb has built: they stay as they are.
GROUP = "db"
VOLUME = "db-lvm"
FILESYSTEM = "db-fs"
SERVER = "db-server"
# Where Pacemaker saves the CIB; root can read it also while Pacemaker is stopped.
CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"

# What Pacemaker takes for true.
_ON = ("true", "on", "yes", "y", "1")


def _parsed(cib: str) -> ElementTree.Element:
    try:
        return ElementTree.fromstring(cib)
    except ElementTree.ParseError as error:
        raise Unreadable("cib.xml", str(error)) from error


def _is_in_maintenance(root: ElementTree.Element) -> bool:
    mode = root.find("configuration/crm_config//nvpair[@name='maintenance-mode']")
    return mode is not None and mode.get("value", "").lower() in _ON


def awaits_adoption(cib: str, vg: str, mount_point: str) -> bool:
    """Return whether only resources that are not hadb's have the volume. An adoption begins with maintenance mode."""
    root = _parsed(cib)
    is_hadbs = root.find(f".//primitive[@id='{VOLUME}']") is not None
    return not is_hadbs and not _is_in_maintenance(root) and owns_volume(cib, vg, mount_point)


def started_by(cib: str, units: Collection[str]) -> str:
    """Return by which of some systemd units Pacemaker would start a resource now; ``""`` for none, and in maintenance mode.

    cib
        The saved configuration.
    """
    root = _parsed(cib)
    if _is_in_maintenance(root):
        return ""
    named = (
        f"{one.get('type', '').removesuffix('.service')}.service"
        for one in root.iter("primitive")
        if one.get("class") == "systemd"
    )
    return next((name for name in named if name in units), "")


def owns_volume(cib: str, vg: str, mount_point: str) -> bool:
    """Return whether Pacemaker owns a volume group or a mount point, whoever made the resource and whatever its id.

    cib
        The saved configuration, so that the answer is the same whether Pacemaker runs or not.
    """
    root = _parsed(cib)
    wanted = {("vgname", vg), ("volgrpname", vg), ("directory", mount_point)}
    # LVM doubles hyphens in the names of device-mapper, so that a single one parts group and volume.
    device = re.compile(rf"/dev/({re.escape(vg)}/|mapper/{re.escape(vg.replace('-', '--'))}-(?!-))")
    return any(
        (pair.get("name"), pair.get("value")) in wanted
        or (pair.get("name") == "device" and device.match(pair.get("value", "")))
        for kind in ("primitive", "template")
        for resource in root.iter(kind)
        for pair in resource.iterfind("instance_attributes/nvpair")
    )


def in_cluster(cluster: Mapping[str, Any]) -> bool:
    """Return whether a running Pacemaker has the volume in its configuration, wherever it is.

    cluster
        ``pacemaker.status()``.
    """
    return bool(cluster["running"]) and FILESYSTEM in cluster["resources"]


# The tag of the events by which a long job on a node tells how far it is.
PROGRESS = "hadb/progress"
