"""SBD on this node: Debian's daemon, its LUN and its watchdog. See docs/howto/sbd.md."""

from __future__ import annotations

import socket
import time
from pathlib import Path
from typing import Any

from hadb_core import MANAGED, files, timeouts
from hadb_core.effects import cluster, sbd_lun, transport, watchdog
from hadb_core.errors import CommandFailed, NotProven, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.ops import volume
from hadb_core.storage import block_lun, sbd, sbd_plan

_UNIT = "sbd.service"
_CIBADMIN = Path("/usr/sbin/cibadmin")
_STOP = 30  # s


@remote("sbd.status")
def status(host: Host, document: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return how this node stands with SBD.

    document
        The merged settings; default: this minion's own.

    ``wwid`` is the LUN that hadb has set sbd up for, or ``""``. Where the pillar has SBD there are also ``running``,
    ``watchdog``, the seconds of a ``path_failover``, and ``lun`` with the timeouts and slots of its ``header``.
    """
    document = document or host.document()
    wanted, text = sbd.wanted(document), files.read(sbd.CONFIG) or ""
    known: dict[str, Any] = {"wwid": sbd.configured_wwid(text)}
    if not (wanted or known["wwid"]):
        return known
    daemon = _unit(host, _UNIT)
    known["running"] = daemon["ActiveState"] == "active"
    known["active"] = Path("/dev", document["storage"]["vg"], document["storage"]["lv"]).exists()
    if not wanted:
        return {**known, "holds_pacemaker": known["running"] and _holds_pacemaker(host, daemon)}
    device, run_all, lun = sbd.configured_device(text), host.run_all, _lun(host, wanted.wwid)
    is_watched = known["running"] and lun and Path(wanted.device).exists()
    return {
        **known,
        "corosync": _unit(host, "corosync.service")["ActiveState"] == "active",
        "configured": text == sbd.config(wanted) and daemon["UnitFileState"] == "enabled",
        "other_device": ""
        if Path(device or wanted.device).resolve() == Path(wanted.device).resolve()
        else device,
        "own_watchdog": sbd.own_watchdog(text),
        "watchdog": watchdog.described(run_all, wanted.watchdog),
        "watchdog_in_use": bool(known["wwid"]) and sbd.configured_watchdog(text) == wanted.watchdog,
        "path_failover": transport.planned_failover(run_all, [wanted.wwid], document["storage"]["multipath"]),
        "lun": lun,
        "write_error": sbd_lun.write_error(wanted.device) if is_watched else "",
    }


def lun(host: Host) -> str:
    """Return the WWID that hadb has set sbd up for, or ``""``: it keeps its multipath map until sbd is off."""
    return sbd.configured_wwid(files.read(sbd.CONFIG) or "")


def relied_on(host: Host) -> bool:
    """Return whether the CIB fences by SBD; without a running Pacemaker its saved CIB is asked."""
    if not _CIBADMIN.exists():
        return False
    root, _ = cluster.last_cib(host.run_all)
    return any(one.get("type") in sbd.AGENTS for one in root.iterfind("configuration/resources//primitive"))


@remote("sbd.create")
def create(host: Host, document: dict[str, Any], timeout: int = 0) -> None:
    """Write SBD's header to its LUN. Refused unless the LUN is blank.

    document
        The merged settings.
    timeout
        The watchdog timeout in seconds; default: the pillar's, or what this node needs.
    """
    wanted = _wanted(document)
    if _lun(host, wanted.wwid) != {"header": None, "content": []}:
        raise Refused(f"LUN {wanted.wwid} is not blank, or not seen", "`salt-run hadb.check`")
    device = _mapped(host, wanted)
    timeout = timeout or sbd_plan.new_header(wanted, [status(host, document)])["timeout"]
    host.run("sbd", "-d", device, "-1", str(timeout), "-4", str(timeouts.msgwait(timeout)), "create")


@remote("sbd.arm")
def arm(host: Host, document: dict[str, Any]) -> None:
    """Set sbd up to start with Corosync, and start it where that runs.

    document
        The merged settings.
    """
    wanted = _wanted(document)
    _mapped(host, wanted)
    files.keep(sbd.CONFIG, MANAGED)
    files.replace(sbd.CONFIG, sbd.config(wanted))
    # This also has systemd read hadb's drop-in.
    host.run("systemctl", "enable", _UNIT)
    if _unit(host, "corosync.service")["ActiveState"] != "active":
        return
    # The unit starts only as another's dependency. A unit of the moment leaves Corosync and Pacemaker out of a failure.
    needs = (f"--property=Requires={_UNIT}", f"--property=After={_UNIT}")
    try:
        host.run(
            "systemd-run",
            "--quiet",
            "--wait",
            "--collect",
            *needs,
            "true",
            timeout=_msgwait(wanted) + 60,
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
    if _unit(host, _UNIT)["ActiveState"] == "active":
        # What the unit's ExecStop does; `systemctl stop` would take Corosync with it.
        _signal(host, "TERM")
        deadline = time.monotonic() + _STOP
        while _unit(host, _UNIT)["ActiveState"] not in ("inactive", "failed"):
            if time.monotonic() > deadline:
                raise NotProven(
                    "sbd was told to stop", f"it runs after {_STOP} s", "`journalctl -u sbd` there"
                )
            time.sleep(0.2)
        host.run("systemctl", "reset-failed", _UNIT)
    files.replace(sbd.CONFIG, sbd.SWITCHED_OFF)


@remote("sbd.ping")
def ping(host: Host, node: str) -> int:
    """Prove that the other node's sbd reads its mailbox, and return ``msgwait`` in seconds.

    node
        The other node.
    """
    wanted = _wanted(host.document())
    # `sbd ping` exits with 0 whether or not its message was written, or answered.
    why = sbd_lun.write_error(wanted.device)
    if why:
        raise Refused(*sbd_plan.unwritable(wanted, why))
    msgwait = _msgwait(wanted)
    host.run("sbd", "-d", wanted.device, "ping", node, timeout=msgwait + 30)
    if sbd.message(host.run("sbd", "-d", wanted.device, "list").out, node) != "clear":
        raise Refused(f"{node} has not read its SBD mailbox within {msgwait} s", "`journalctl -u sbd` there")
    return msgwait


@remote("sbd.stall")
def stall(host: Host, confirm: str = "") -> None:
    """Suspend sbd, so that the watchdog **resets this node**; for ``hadb.drill``.

    confirm
        This node's name.
    """
    name = socket.gethostname()
    if confirm != name:
        raise Refused(f"this would reset {name}", f"add confirm={name}")
    _signal(host, "STOP")


def _wanted(document: dict[str, Any]) -> sbd.Wanted:
    wanted = sbd.wanted(document)
    if wanted:
        return wanted
    raise Refused(f"the pillar has no {sbd.KEY}", "docs/howto/sbd.md")


def _msgwait(wanted: sbd.Wanted) -> int:
    header = sbd.header(sbd_lun.start(wanted.device))
    if header:
        return int(header["msgwait"])
    raise Refused(f"LUN {wanted.wwid} has no SBD header", "`salt-run hadb.deploy`")


def _mapped(host: Host, wanted: sbd.Wanted) -> str:
    """Return the LUN's device file. Raises Refused where it has no multipath map."""
    host.run("udevadm", "settle")
    if not Path(wanted.device).exists():
        raise Refused(
            f"LUN {wanted.wwid} has no multipath map", "`multipath -ll`; allow it in /etc/multipath.conf"
        )
    return wanted.device


def _lun(host: Host, wwid: str) -> dict[str, Any] | None:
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
    pacemaker, since = _unit(host, "pacemaker.service"), "ActiveEnterTimestampMonotonic"
    if pacemaker["ActiveState"] != "active" or int(pacemaker[since]) < int(daemon[since]):
        return False
    environment = files.read(f"/proc/{pacemaker['MainPID']}/environ") or ""
    return "SBD_SYNC_RESOURCE_STARTUP=no" not in environment.split("\0")


def _last_error(host: Host) -> str:
    said = host.run(
        "journalctl", "--boot", "--identifier=sbd", "--priority=err", "--lines=1", "--output=cat"
    ).out
    return " ".join(said.split()) or "it logs no error"


def _unit(host: Host, name: str) -> dict[str, str]:
    asked = "--property=ActiveState,UnitFileState,MainPID,ActiveEnterTimestampMonotonic"
    return dict(line.split("=", 1) for line in host.run("systemctl", "show", asked, name).out.splitlines())


def _signal(host: Host, name: str) -> None:
    host.run("systemctl", "kill", "--kill-who=main", f"--signal={name}", _UNIT)
