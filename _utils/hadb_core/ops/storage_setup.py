"""How this node sees the shared storage: multipath.conf and its maps, lvmlocal.conf, the initramfs.

Nothing here writes to a LUN, activates a volume or takes a map away.
"""

from __future__ import annotations

import tempfile
from pathlib import Path

from hadb_core import MANAGED, files
from hadb_core.effects import block, multipath_trial, places
from hadb_core.effects.arrival import outstanding
from hadb_core.errors import CommandFailed, NotStarted, Refused
from hadb_core.host import Host
from hadb_core.ops import volume
from hadb_core.storage import (
    block_devices,
    lvm_config,
    lvm_report,
    multipath_carried,
    reservation,
)

_BOOT = "/boot"
_MODULES = "/lib/modules"
# s that multipathd may take for a new map: it reads the device, then udev makes the node. Measured in the lab
# under load: 1 to 5; after that it is asked to look at all devices again.
_MAP_PATIENCE = 5
_MAP_TIMEOUT = 30
# s for rebuilding one initramfs on a slow disk.
_INITRAMFS_TIMEOUT = 600


def text(host: Host, path):
    """Return a file's text, None when there is no such file.

    path
        The file.
    """
    return files.read(path)


def directory(host: Host, path):
    """Return what is at a path that shall be a mount point: ``{"exists", "mounted", "entries": [name, ...], "resolved"}``.

    path
        The directory. Its entries are read only where nothing is mounted; ``resolved`` is it without symbolic links.
    """
    place = Path(path)
    return {
        "exists": place.exists(),
        "mounted": place.is_mount(),
        "resolved": str(place.resolve()),
        "entries": places.hidden(str(path)),
    }


def make_directory(host: Host, path):
    """Make a directory, and those above it.

    path
        The directory.
    """
    Path(path).mkdir(parents=True, exist_ok=True)


def outdated_initramfs(host: Host, path, changing=False):
    """Return the initramfs images that do not hold a file as it is: those older than it.

    An empty list also where there is neither initramfs-tools nor dracut, or no kernel.

    path
        The file.
    changing
        The file is about to change, so that every image is outdated.
    """
    if not any(map(host.find, ("update-initramfs", "dracut"))):
        return []
    # Beside the images of kernels lie backups (.bak, .old-dkms), which would be overwritten or fail.
    images = [
        image
        for image in sorted(Path(_BOOT).glob("initrd.img-*"))
        if Path(_MODULES, _kernel_of(image)).is_dir()
    ]
    newest = Path(path).stat().st_mtime if not changing else float("inf")
    return [str(image) for image in images if image.stat().st_mtime < newest]


def _kernel_of(image):
    return Path(image).name.removeprefix("initrd.img-")


def update_initramfs(host: Host, images):
    """Rebuild initramfs images, each named as ``/boot/initrd.img-VERSION``.

    images
        Their paths.
    """
    for image in images:
        # Debian 12's dracut has no update-initramfs.
        how = (
            ("update-initramfs", "-u", "-k")
            if host.find("update-initramfs")
            else ("dracut", "--force", image)
        )
        host.run(*how, _kernel_of(image), timeout=_INITRAMFS_TIMEOUT)


def lvm_site(host: Host, path="/etc/lvm/lvm.conf"):
    """Return what the site's own ``lvm.conf`` says, without hadb's ``lvmlocal.conf``, and what this LVM knows.

    ``{"lists": {"devices/filter": [...], "devices/global_filter": [...], "activation/volume_list": [...]}, "devices_file":
    bool}``; a list that is not set is missing. ``devices_file`` is whether LVM knows ``use_devicesfile``, True also where
    it is not installed yet.

    path
        The file.
    """
    if host.find("lvmconfig") is None:
        return {"lists": {}, "devices_file": True}
    knows = block.is_lvm_able(host.run_all)
    return {"lists": block.lvm_lists(host.run_all, path), "devices_file": knows}


def write_lvmlocal(host: Host, path, content):
    """Replace LVM's host-local configuration, after LVM itself has read the new one without complaint.

    path, content
        ``/etc/lvm/lvmlocal.conf`` and all that it shall hold. ``Refused`` when LVM complains; then nothing is changed.
    """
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


def check_multipath_conf(host: Host, path, content, carried=""):
    """Ask multipath what it would make of a new multipath.conf, together with the site's files in /etc/multipath/conf.d.

    Nothing is changed. ``Refused`` when multipath complains about the file, or when another file overrules what the
    cluster depends on. Says nothing where there is no multipath-tools yet.

    path, content
        ``/etc/multipath.conf`` and all that it would hold. Any other path is tried as that one: multipath reads no other.
    carried
        As for ``write_multipath_conf``.
    """
    multipath_trial.check(host.run_all, content, carried)


def write_multipath_conf(host: Host, path, content, carried=""):
    """Replace multipath.conf, after multipath itself has read the new one, and let a running multipathd read it.

    path, content
        ``/etc/multipath.conf`` and all that it shall hold. ``Refused`` as by ``check_multipath_conf``; then nothing is changed.
    carried
        The site's own settings from the file that is replaced. They go to a drop-in in ``/etc/multipath/conf.d``.
    """
    check_multipath_conf(host, path, content, carried)
    if carried:
        files.replace(multipath_carried.PATH, carried)
    files.keep(path, MANAGED)
    files.replace(path, content)
    if __salt__["service.status"]("multipathd"):
        host.run("multipathd", "reconfigure")


def keeps_registrations(host: Host, wwids):
    """Return whether the arrays keep SCSI-3 registrations over their own power loss (APTPL), None when none can be asked.

    wwids
        The LUNs; one that is not seen, or that does not answer, is left out.
    """
    found = []
    for lun in volume.paths(host, wwids):
        for path in lun["paths"]:
            try:
                said = host.run(
                    "sg_persist", "--no-inquiry", "--in", "--report-capabilities", f"/dev/{path}", timeout=10
                )
            except CommandFailed:
                continue
            found.append(reservation.persists(said.out))
            break
    return all(found) if found else None


def start_multipathd(host: Host):
    """Start multipathd now and at every boot."""
    __salt__["service.enable"]("multipathd")
    __salt__["service.start"]("multipathd")


def make_map(host: Host, wwid):
    """Wait until a LUN has its multipath map; have multipathd look at all devices again when it does not come by itself.

    wwid
        The LUN, or a list of several. ``Refused`` when there is no map, nor another one of them, within 30 s.
    """
    wwids = block_devices.listed(wwid)
    left = outstanding(
        lambda: _without_map(host, wwids),
        patience=_MAP_PATIENCE,
        timeout=_MAP_TIMEOUT,
        nudge=lambda _: host.run("multipathd", "reconfigure"),
    )
    if left:
        raise Refused(f"there is no multipath map for LUN {', '.join(left)}", _why_no_map(left[0]))
    for file in (f"/dev/mapper/{one}" for one in wwids):
        # The kernel has the map; its file follows. Ends as soon as that is there; 1 is "not in time".
        settled = host.run(
            "udevadm", "settle", "--timeout", str(_MAP_TIMEOUT), f"--exit-if-exists={file}", answers=(0, 1)
        )
        if settled.code and not Path(file).exists():
            raise Refused(
                f"there is no {file} after {_MAP_TIMEOUT} s, though the kernel has the map",
                "check `journalctl -u systemd-udevd`",
            )


def _why_no_map(wwid):
    if wwid.startswith(("eui.", "uuid.", "nvme.")):
        return (
            "the kernel joins the paths of NVMe disks by itself: boot with nvme_core.multipath=N, or set "
            "hadb:storage:multipath:manage to false"
        )
    return "`multipath -v3 -d` shows why"


def _without_map(host: Host, wwids):
    having = {lun["wwid"] for lun in volume.paths(host, wwids) if lun["multipath"] == lun["wwid"]}
    return [wwid for wwid in wwids if wwid not in having]
