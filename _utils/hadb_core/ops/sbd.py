"""SBD on this node: Debian's daemon, its LUN and its watchdog. See docs/howto/sbd.md."""

from __future__ import annotations

from pathlib import Path

from hadb_core import MANAGED, files, timeouts, waiting
from hadb_core.effects import cluster, sbd_lun, transport, watchdog
from hadb_core.errors import CommandFailed, NotProven, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.ops import volume
from hadb_core.settings import Document
from hadb_core.storage import block_lun, sbd, sbd_plan
from hadb_core.storage.sbd import SbdLun, SbdStatus

_UNIT = "sbd.service"
_CIBADMIN = Path("/usr/sbin/cibadmin")
_STOP_TIMEOUT = 30  # s


@remote("sbd.status")
def status(host: Host, document: Document | None = None) -> SbdStatus:
    """Return how this node stands with SBD, by these settings or by its own."""
    document = document or host.document()
    wanted, config = sbd.wanted(document), files.read(sbd.CONFIG) or ""
    wwid = sbd.configured_wwid(config)
    if not (wanted or wwid):
        return {"wwid": wwid}
    daemon, storage = _unit_properties(host, _UNIT), document["storage"]
    is_running = daemon["ActiveState"] == "active"
    common: SbdStatus = {
        "wwid": wwid,
        "running": is_running,
        "active": Path("/dev", storage["vg"], storage["lv"]).exists(),
    }
    if not wanted:
        return {**common, "holds_pacemaker": is_running and _holds_pacemaker(host, daemon)}
    device, lun = sbd.configured_device(config), _read_lun(host, wanted.wwid)
    is_watched = is_running and lun and Path(wanted.device).exists()
    is_same_device = Path(device or wanted.device).resolve() == Path(wanted.device).resolve()
    return {
        **common,
        "corosync": _is_active(host, "corosync.service"),
        "configured": config == sbd.config(wanted) and daemon["UnitFileState"] == "enabled",
        "other_device": "" if is_same_device else device,
        "own_watchdog": sbd.own_watchdog(config),
        "watchdog": watchdog.described(host.run_all, wanted.watchdog),
        "watchdog_in_use": bool(wwid) and sbd.configured_watchdog(config) == wanted.watchdog,
        "path_failover": transport.planned_failover(host.run_all, [wanted.wwid], storage["multipath"]),
        "lun": lun,
        "write_error": sbd_lun.write_error(wanted.device) if is_watched else "",
    }


def configured_wwid() -> str:
    """Return the LUN that hadb has set sbd up for, or ``""``."""
    return sbd.configured_wwid(files.read(sbd.CONFIG) or "")


def watchdog_modules(host: Host) -> dict[str, list[str]]:
    """Return the pillar's watchdog with the kernel modules that make it; nothing where none is known."""
    wanted = sbd.wanted(host.document())
    if not wanted or wanted.watchdog == sbd.SOFTDOG_DEVICE:
        return {}
    modules = watchdog.modules(wanted.watchdog)
    return {wanted.watchdog: modules} if modules else {}


def relied_on(host: Host) -> bool:
    """Return whether the CIB fences by SBD; without a running Pacemaker its saved CIB is asked."""
    if not _CIBADMIN.exists():
        return False
    root, _ = cluster.last_cib(host.run_all)
    return any(one.get("type") in sbd.AGENTS for one in root.iterfind("configuration/resources//primitive"))


@remote("sbd.create")
def create(host: Host, document: Document, timeout: int = 0) -> None:
    """Write SBD's header to its LUN. Refused unless the LUN is blank.

    timeout
        The watchdog timeout in seconds; by default the pillar's, or what this node needs.
    """
    wanted = _wanted(document)
    if _read_lun(host, wanted.wwid) != {"header": None, "content": []}:
        raise Refused(f"LUN {wanted.wwid} is not blank, or not seen", "`salt-run hadb.check`")
    device = _mapped_device(host, wanted)
    timeout = timeout or sbd_plan.new_header(wanted, [status(host, document)])["timeout"]
    host.run("sbd", "-d", device, "-1", str(timeout), "-4", str(timeouts.msgwait(timeout)), "create")


@remote("sbd.arm")
def arm(host: Host, document: Document) -> None:
    """Set sbd up to start with Corosync, and start it where that runs."""
    wanted = _wanted(document)
    _mapped_device(host, wanted)
    files.keep(sbd.CONFIG, MANAGED)
    files.replace(sbd.CONFIG, sbd.config(wanted))
    # This also has systemd read hadb's drop-in.
    host.run("systemctl", "enable", _UNIT)
    if not _is_active(host, "corosync.service"):
        return
    # The unit starts only as another's dependency. A transient unit leaves Corosync and Pacemaker out of a failure.
    needs = (f"--property=Requires={_UNIT}", f"--property=After={_UNIT}")
    try:
        host.run(
            "systemd-run", "--quiet", "--wait", "--collect", *needs, "true", timeout=_msgwait(wanted) + 60
        )
    except CommandFailed as error:
        # Corosync requires sbd: one that cannot start would keep the node out of the cluster after its next boot.
        if not relied_on(host):
            files.replace(sbd.CONFIG, sbd.SWITCHED_OFF)
        raise Refused(
            f"sbd does not start with the watchdog {wanted.watchdog}: {_last_error(host)}",
            "`journalctl -u sbd` there",
        ) from error


@remote("sbd.disarm")
def disarm(host: Host) -> None:
    """Stop sbd for good. Refused while the CIB fences by it."""
    if relied_on(host):
        raise Refused(
            "the CIB fences by SBD, and would assume that this node was reset when it was not",
            f"take {sbd.KEY} out of the pillar, then `salt-run hadb.deploy`",
        )
    if _is_active(host, _UNIT):
        # What the unit's ExecStop does; `systemctl stop` would take Corosync with it.
        _signal(host, "TERM")
        _await_stop(host)
        host.run("systemctl", "reset-failed", _UNIT)
    files.replace(sbd.CONFIG, sbd.SWITCHED_OFF)


@remote("sbd.ping")
def ping(host: Host, node: str) -> int:
    """Prove that the other node's sbd reads its mailbox, and return ``msgwait`` in seconds."""
    wanted = _wanted(host.document())
    # `sbd ping` exits with 0 whether or not its message was written, or answered.
    if write_error := sbd_lun.write_error(wanted.device):
        raise Refused(*sbd_plan.unwritable(wanted, write_error))
    msgwait = _msgwait(wanted)
    host.run("sbd", "-d", wanted.device, "ping", node, timeout=msgwait + 30)
    if sbd.message(host.run("sbd", "-d", wanted.device, "list").out, node) != "clear":
        raise Refused(f"{node} has not read its SBD mailbox within {msgwait} s", "`journalctl -u sbd` there")
    return msgwait


def _await_stop(host: Host) -> None:
    for _ in waiting.polls(within=_STOP_TIMEOUT, pause=0.2):
        if _unit_properties(host, _UNIT)["ActiveState"] in ("inactive", "failed"):
            return
    raise NotProven("sbd was told to stop", f"it runs after {_STOP_TIMEOUT} s", "`journalctl -u sbd` there")


def _wanted(document: Document) -> sbd.Wanted:
    wanted = sbd.wanted(document)
    if wanted:
        return wanted
    raise Refused(f"the pillar has no {sbd.KEY}", "docs/howto/sbd.md")


def _msgwait(wanted: sbd.Wanted) -> int:
    header = sbd.header(sbd_lun.start(wanted.device))
    if header:
        return header["msgwait"]
    raise Refused(f"LUN {wanted.wwid} has no SBD header", "`salt-run hadb.deploy`")


def _mapped_device(host: Host, wanted: sbd.Wanted) -> str:
    """Return the LUN's device file. Raises Refused where it has no multipath map."""
    host.run("udevadm", "settle")
    if not Path(wanted.device).exists():
        raise Refused(
            f"LUN {wanted.wwid} has no multipath map", "`multipath -ll`; allow it in /etc/multipath.conf"
        )
    return wanted.device


def _read_lun(host: Host, wwid: str) -> SbdLun | None:
    """Return SBD's header on a LUN and what else is on it; None where the LUN is not seen."""
    # This also drops what the kernel has cached of the LUN.
    for found in volume.luns(host, [wwid]):
        try:
            with Path(found["device"]).open("rb") as stream:
                header = sbd.header(stream.read(sbd.METADATA_BYTES))
        except OSError as error:
            raise Unreadable(found["device"], error.strerror or str(error)) from error
        kinds = {one["type"] for one in found["signatures"]} - ({block_lun.DATA} if header else set())
        return {"header": header, "content": [*sorted(kinds), *found["holders"], *found["mounts"]]}
    return None


def _holds_pacemaker(host: Host, daemon: dict[str, str]) -> bool:
    """Return whether the running Pacemaker has shaken hands with sbd, as it does with Debian's own settings."""
    pacemaker, since = _unit_properties(host, "pacemaker.service"), "ActiveEnterTimestampMonotonic"
    if pacemaker["ActiveState"] != "active" or int(pacemaker[since]) < int(daemon[since]):
        return False
    environment = files.read(f"/proc/{pacemaker['MainPID']}/environ") or ""
    return "SBD_SYNC_RESOURCE_STARTUP=no" not in environment.split("\0")


def _last_error(host: Host) -> str:
    logged = host.run(
        "journalctl", "--boot", "--identifier=sbd", "--priority=err", "--lines=1", "--output=cat"
    ).out
    return " ".join(logged.split()) or "it logs no error"


def _is_active(host: Host, unit: str) -> bool:
    return _unit_properties(host, unit)["ActiveState"] == "active"


def _unit_properties(host: Host, name: str) -> dict[str, str]:
    asked = "--property=ActiveState,UnitFileState,MainPID,ActiveEnterTimestampMonotonic"
    return dict(line.split("=", 1) for line in host.run("systemctl", "show", asked, name).out.splitlines())


def _signal(host: Host, name: str) -> None:
    host.run("systemctl", "kill", "--kill-who=main", f"--signal={name}", _UNIT)
