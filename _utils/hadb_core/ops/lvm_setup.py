"""LVM's configuration of this host, lvmlocal.conf. Nothing here writes to a LUN or activates a volume."""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import MANAGED, files
from hadb_core.effects import block
from hadb_core.errors import CommandFailed, NotStarted, Refused
from hadb_core.host import Host
from hadb_core.ops import initramfs, volume
from hadb_core.plan import Plan
from hadb_core.storage import lvm_config, lvm_report, lvm_site

_LVMLOCAL = "/etc/lvm/lvmlocal.conf"

# A step of this module's plan.
update_initramfs = initramfs.update_initramfs


class SiteLvm(NamedTuple):
    """The lists in the site's own lvm.conf, and whether its LVM knows ``use_devicesfile``."""

    lists: lvm_site.Settings
    knows_devices_file: bool


def plan(
    host: Host,
    vg: str,
    mapped_wwids: Sequence[str],
    auto_activation_volume_list: Sequence[str] = (),
    volume_list: Sequence[str] = (),
) -> Plan:
    """Return what gives LVM its system ID, and hides the single paths of these LUNs from it."""
    others_in_use = [other for other in volume.vgs_in_use() if other != vg]
    lvm_config.check_lists(volume_list, auto_activation_volume_list, others_in_use, vg)
    site = site_lvm(host)
    # Devices files came with --setautoactivation.
    if not site.knows_devices_file and not volume.is_cluster_built():
        raise lvm_site.too_old()
    lvm_site.check(site.lists, mapped_wwids, vg)
    global_filter = site.lists.get("devices/global_filter", ())
    content = lvm_config.render(
        mapped_wwids, auto_activation_volume_list, global_filter, site.knows_devices_file
    )
    return Plan(initramfs.file_steps(host, "write_lvmlocal", _LVMLOCAL, content))


def site_lvm(host: Host, path: str = "/etc/lvm/lvm.conf") -> SiteLvm:
    """Return what holds without hadb's lvmlocal.conf. An LVM that is yet to be installed counts as a recent one."""
    if host.find("lvmconfig") is None:
        return SiteLvm({}, knows_devices_file=True)
    knows_devices_file = block.is_lvm_able(host.run_all)
    return SiteLvm(block.lvm_lists(host.run_all, path), knows_devices_file)


def write_lvmlocal(host: Host, path: str, content: str) -> None:
    """Replace lvmlocal.conf, after LVM itself has read the new one without complaint."""
    # By itself: what LVM finds wrong in the site's lvm.conf, such as a setting of an older release, it goes on with.
    with tempfile.TemporaryDirectory(prefix="hadb-lvm-") as directory:
        Path(directory, "lvm.conf").touch()
        Path(directory, "lvmlocal.conf").write_text(content, encoding="utf-8")
        try:
            host.run("lvmconfig", "--validate", env={**lvm_report.ENV, "LVM_SYSTEM_DIR": directory})
        except NotStarted:
            raise
        except CommandFailed as error:
            raise Refused(
                f"LVM does not accept the new {path}: {lvm_config.complaint(error.err, content)}",
                "the old file stays in use; correct hadb:storage:lvm",
            ) from error
    files.keep(path, MANAGED)
    files.replace(path, content)
