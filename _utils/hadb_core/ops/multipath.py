"""multipath.conf, multipathd and the maps of the shared LUNs. Nothing here writes to a LUN or takes a map away."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from pathlib import Path

from hadb_core import MANAGED, files, process
from hadb_core.effects import block, multipath_trial
from hadb_core.effects.arrival import outstanding
from hadb_core.errors import CommandFailed, Refused
from hadb_core.host import Host
from hadb_core.ops import initramfs, units, volume
from hadb_core.plan import Plan, Step
from hadb_core.settings import Multipath
from hadb_core.storage import block_devices, multipath_carried, multipath_config, multipath_site, reservation

_UNIT = "multipathd.service"
# initramfs-tools copies multipath.conf only with multipath-tools-boot.
_INITRAMFS_HOOK = "/usr/share/initramfs-tools/hooks/multipath"
# s that multipathd may take for a new map: it reads the device, then udev makes the node. Measured in the lab
# under load: 1 to 5; after that it is asked to look at all devices again.
_MAP_PATIENCE = 5
_MAP_TIMEOUT = 30

# A step of this module's plan.
update_initramfs = initramfs.update_initramfs


def plan(host: Host, wwids: Sequence[str], settings: Multipath, cluster_name: str = "") -> Plan:
    """Return what gives exactly these LUNs a map. With ``cluster_name`` multipathd learns this node's key."""
    key = _reservation_key(host, cluster_name, wwids) if cluster_name else ""
    of_file = _plan_file(host, multipath_config.render(wwids, settings, key), wwids)
    steps = list(of_file.steps)
    # On a blank node the package starts and enables it.
    if host.find("multipathd") and not _is_running_and_enabled(host):
        steps.append(
            Step("start_multipathd", "service multipathd", "stopped or disabled", "running and enabled")
        )
    maps = {lun["wwid"]: lun["multipath"] for lun in volume.paths(host, wwids)}
    # A map that has another name is renamed only when multipathd reads its files.
    steps += [
        Step(
            "make_map", f"LUN {wwid} multipath map", name, f"/dev/mapper/{wwid}", {"wwid": wwid}, each="wwid"
        )
        for wwid, name in maps.items()
        if not name or (steps and name != wwid)
    ]
    # Only before a change: after it, multipathd removes maps in the background, and those cannot be read.
    if steps:
        _refuse_losing_used_maps(host, [*wwids, *settings.get("extra_wwids", [])])
    unseen = [f"this node does not see LUN {wwid}" for wwid in sorted(set(wwids) - set(maps))]
    return Plan(tuple(steps), (*of_file.remarks, *unseen))


def write_multipath_conf(host: Host, path: str, content: str, carried: str = "") -> None:
    """Replace multipath.conf, after multipath itself has accepted the new one, and let a running multipathd read it.

    carried
        The site's own settings from the file that is replaced. They go to a drop-in in ``/etc/multipath/conf.d``.
    """
    multipath_trial.check(host.run_all, content, carried)
    if carried:
        files.replace(multipath_carried.PATH, carried)
    files.keep(path, MANAGED)
    files.replace(path, content)
    if _is_running(host):
        host.run("multipathd", "reconfigure")


def start_multipathd(host: Host) -> None:
    """Start multipathd now and at every boot. A masked unit stays masked, and fails this."""
    _reload_changed_unit(host)
    host.run("systemctl", "enable", _UNIT)
    # systemd has the unit's own timeout.
    host.run("systemctl", "start", _UNIT, timeout=None)


def make_map(host: Host, wwid: str | Sequence[str]) -> None:
    """Wait until one LUN or several have their maps; have multipathd look again where they do not come."""
    wwids = block_devices.listed(wwid)
    unmapped = outstanding(
        lambda: _without_map(host, wwids),
        patience=_MAP_PATIENCE,
        timeout=_MAP_TIMEOUT,
        nudge=lambda _: host.run("multipathd", "reconfigure"),
    )
    if unmapped:
        raise Refused(
            f"there is no multipath map for LUN {', '.join(unmapped)}", _remedy_for_map(unmapped[0])
        )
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


def keeps_registrations(host: Host, wwids: Sequence[str]) -> bool | None:
    """Return whether the arrays keep SCSI-3 registrations over their own power loss (APTPL).

    A LUN that is not seen, or does not answer, is left out. None where that leaves none.
    """
    answers = []
    for lun in volume.paths(host, wwids):
        for path in lun["paths"]:
            try:
                capabilities = host.run(
                    "sg_persist", "--no-inquiry", "--in", "--report-capabilities", f"/dev/{path}", timeout=10
                )
            except CommandFailed:
                continue
            answers.append(reservation.persists(capabilities.out))
            break
    return all(answers) if answers else None


def _reservation_key(host: Host, cluster_name: str, wwids: Sequence[str]) -> str:
    """Return this node's key as multipathd has to register it on a path that comes back."""
    persists = keeps_registrations(host, wwids)
    if persists is None:  # What cannot be asked stays as it is.
        persists = ":aptpl" in (files.read(multipath_config.PATH) or "")
    # The last registration decides for the whole LUN: without the word it would end with the array's next power loss.
    return reservation.key(cluster_name, socket.gethostname()) + (":aptpl" if persists else "")


def _plan_file(host: Host, content: str, wwids: Sequence[str]) -> Plan:
    path = multipath_config.PATH
    present = files.read(path) or ""
    carried = multipath_carried.carried(present, wwids)
    try:
        # Also when nothing changes: files of the site that overrule this one can come at any time.
        multipath_trial.check(host.run_all, content, carried)
    except multipath_site.Overruled as overruled:
        if not (present.startswith(MANAGED) and volume.is_cluster_built()):
            raise
        # With a new file, multipathd would put those of the site in force too.
        return Plan(remarks=(f"{path} is left as it is: {overruled}",))
    is_copied = files.read(_INITRAMFS_HOOK) is not None or bool(host.find("dracut"))
    arguments = {"carried": carried} if carried else {}
    steps = initramfs.file_steps(
        host, "write_multipath_conf", path, content, is_copied=is_copied, **arguments
    )
    remark = f"the site's own settings in {path} move to {multipath_carried.PATH}"
    return Plan(steps, (remark,) if carried else ())


def _refuse_losing_used_maps(host: Host, kept: Sequence[str]) -> None:
    devices = block.nodes()
    others = multipath_config.others(devices, kept)
    if others:
        # Not by their WWIDs, which fails for one that cannot be read.
        luns = [lun for lun in volume.luns(host) if lun["wwid"] in others]
        multipath_config.check_left_out(multipath_config.left_out(devices, kept, luns), luns)


def _without_map(host: Host, wwids: Sequence[str]) -> list[str]:
    mapped = {lun["wwid"] for lun in volume.paths(host, wwids) if lun["multipath"] == lun["wwid"]}
    return [wwid for wwid in wwids if wwid not in mapped]


def _remedy_for_map(wwid: str) -> str:
    if wwid.startswith(("eui.", "uuid.", "nvme.")):
        return (
            "the kernel joins the paths of NVMe disks by itself: boot with nvme_core.multipath=N, or set "
            "hadb:storage:multipath:manage to false"
        )
    return "`multipath -v3 -d` shows why"


def _is_running_and_enabled(host: Host) -> bool:
    # The first question is enough on a node that is as it should be.
    return units.is_enabled(host, "multipathd", running=True) or (
        _is_running(host) and _ask_systemd(host, "is-enabled").code == 0
    )


def _is_running(host: Host) -> bool:
    _reload_changed_unit(host)
    return _ask_systemd(host, "is-active").code == 0


def _reload_changed_unit(host: Host) -> None:
    if _ask_systemd(host, "show", "--property=NeedDaemonReload", "--value").out == "yes":
        host.run("systemctl", "daemon-reload")


def _ask_systemd(host: Host, *question: str) -> process.Result:
    return host.run("systemctl", *question, _UNIT, answers=process.ANY_ANSWER)
