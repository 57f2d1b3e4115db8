"""What keeps a node from running SBD, and the steps that bring it in or take it off. Pure.

``seen`` is always what ``sbd.status`` returns on one node.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.errors import HadbError, Refused
from hadb_core.findings import Finding, report
from hadb_core.plan import Plan, Step
from hadb_core.storage.sbd import CONFIG, KEY, Wanted

Seen = Mapping[str, Any]

CODE = "sbd"
# sbd goes on trusting its last read for this long (timeout_io and timeout_loop), and then the watchdog's time begins.
_LAST_READ = 5  # s
_NAME_SOFTDOG = f"write `watchdog: softdog` under {KEY} (docs/howto/sbd.md says what that risks)"


def obstacles(node: str, sbd: Wanted, seen: Seen) -> list[Finding]:
    """Return all that is wrong with a node's watchdog and with the LUN."""
    if "lun" not in seen:
        return [
            Finding(
                node,
                CODE,
                "",
                f"its pillar has no {KEY}",
                "give both nodes the master's hadb pillar in top.sls",
            )
        ]
    found = (*_of_watchdog(sbd, seen["watchdog"]), *_of_lun(sbd, seen["lun"]), *_of_daemon(sbd, seen))
    return [Finding(node, CODE, "", what, remedy) for what, remedy in found]


def unproven(node: str, sbd: Wanted | None, seen: Seen) -> list[Finding]:
    """Return how a node of a built pair differs from the pillar."""
    if sbd is None:
        what = f"sbd is set up for LUN {seen['wwid']}, but the pillar has no {KEY}" if seen["wwid"] else ""
    elif found := obstacles(node, sbd, seen):
        return found
    elif not seen["running"]:
        what = "sbd does not run, so a poison pill would not reset this node"
    elif node not in (seen["lun"]["header"] or {}).get("slots", ()):
        what = f"sbd has no slot on LUN {sbd.wwid}"
    else:
        what = ""
    return [Finding(node, CODE, "", what, "`salt-run hadb.deploy`")] if what else []


def of_node(sbd: Wanted, seen: Seen) -> Plan:
    """Return what one node lacks. sbd starts with Corosync, or at once where that runs already."""
    if found := obstacles("", sbd, seen):
        raise HadbError(report(found))
    if not seen["lun"]["header"]:
        return Plan(remarks=(f"LUN {sbd.wwid} is blank: `salt-run hadb.deploy` sets SBD up",))
    return Plan(tuple(_arming("", seen)), tuple(_remarks(sbd, seen["lun"]["header"])))


def of_pair(sbd: Wanted | None, both: Mapping[str, Seen]) -> Plan:
    """Return the steps for both nodes, one node after the other and the active one last."""
    nodes = sorted(both, key=lambda node: (both[node].get("active", False), node))
    if sbd is None:
        return Plan(tuple(step for node in nodes for step in _disarming(node, both[node])))
    if found := [one for node in nodes for one in obstacles(node, sbd, both[node])]:
        raise HadbError(report(found))
    headers = [header for node in nodes if (header := both[node]["lun"]["header"])]
    create = Step("create", f"LUN {sbd.wwid}", "blank", "SBD header", {"node": nodes[0]})
    arming = (step for node in nodes for step in _arming(node, both[node]))
    remarks = tuple(_remarks(sbd, headers[0])) if headers else ()
    return Plan((*(() if headers else (create,)), *arming), remarks)


def _arming(node: str, seen: Seen) -> Iterator[Step]:
    is_due = seen["corosync"] and not seen["running"]
    if is_due or not seen["configured"]:
        new = "running" if seen["corosync"] else "starts with Corosync"
        old = f"running, with another {CONFIG}" if seen["running"] else "off"
        yield Step("arm", f"sbd on {node}" if node else "sbd", old, new, {"node": node} if node else {})


def _disarming(node: str, seen: Seen) -> Iterator[Step]:
    if not seen["wwid"]:
        return
    if seen["holds_pacemaker"]:
        raise Refused(
            f"Pacemaker on {node} has run since before the adoption, and would wait for sbd when it stops",
            f"`salt-run hadb.maintain {node}`, reboot it, bring it online with `done=True`, then run this again",
        )
    yield Step("disarm", f"sbd on {node}", f"watches LUN {seen['wwid']}", "off", {"node": node})


def _remarks(sbd: Wanted, header: Mapping[str, Any]) -> Iterator[str]:
    if (header["timeout"], header["msgwait"]) != (sbd.timeout, sbd.msgwait):
        yield (
            f"the LUN keeps its watchdog timeout of {header['timeout']} s and msgwait of {header['msgwait']} s; "
            f"a new one would have {sbd.timeout} s and {sbd.msgwait} s (docs/howto/sbd.md)"
        )


def _of_watchdog(sbd: Wanted, watchdog: Mapping[str, Any] | None) -> Iterator[tuple[str, str]]:
    if watchdog is None:
        if not sbd.loads_softdog:
            remedy = f"load the driver of this server's watchdog (iTCO_wdt, hpwdt, ipmi_watchdog), or {_NAME_SOFTDOG}"
            yield f"there is no watchdog {sbd.watchdog}", remedy
        return
    if watchdog["software"] and not sbd.allows_software:
        yield (
            f"{sbd.watchdog} is a software watchdog: it freezes with its kernel, and a node that wakes could write",
            f"use the server's own watchdog, or write `reservations: true` under hadb:fencing, or {_NAME_SOFTDOG}",
        )
    if watchdog["nowayout"]:
        yield (
            f"{sbd.watchdog} cannot be stopped, so stopping Corosync would reset the node",
            "load its driver with `nowayout=0`",
        )
    if holder := watchdog["holder"]:
        remedy = (
            "remove RuntimeWatchdogSec from /etc/systemd/system.conf"
            if holder == "systemd"
            else f"stop {holder}"
        )
        yield f"{holder} has {sbd.watchdog} open, and a watchdog serves one program", remedy


def _of_lun(sbd: Wanted, lun: Mapping[str, Any] | None) -> Iterator[tuple[str, str]]:
    if lun is None:
        yield f"LUN {sbd.wwid} is not seen", f"check zoning and LUN masking, rescan the HBA, or correct {KEY}"
        return
    another = f"name a blank LUN under {KEY}; hadb never erases anything"
    header = lun["header"]
    if lun["content"]:
        yield f"LUN {sbd.wwid} is not blank: it has {', '.join(lun['content'])}", another
    elif header is None:
        return
    elif strangers := sorted(set(header["slots"]) - set(sbd.nodes)):
        yield f"LUN {sbd.wwid} is the SBD device of {' and '.join(strangers)}", another
    elif header["msgwait"] < header["timeout"] + _LAST_READ:
        yield (
            f"the SBD header of LUN {sbd.wwid} has a msgwait of {header['msgwait']} s and a watchdog timeout of "
            f"{header['timeout']} s, so a node could count as fenced before it is reset",
            another,
        )
    elif header["msgwait"] > sbd.longest_msgwait:
        yield (
            f"the SBD header of LUN {sbd.wwid} has a msgwait of {header['msgwait']} s, longer than Pacemaker waits",
            f"write `timeout: {header['msgwait'] // 2}` under {KEY}",
        )


def _of_daemon(sbd: Wanted, seen: Seen) -> Iterator[tuple[str, str]]:
    if other := seen["other_device"]:
        yield (
            f"sbd is set up for {other}, not for LUN {sbd.wwid}",
            f"name that LUN under {KEY}; to change the LUN, first take SBD off (docs/howto/sbd.md)",
        )
    if seen["own_watchdog"] not in ("", sbd.watchdog) and not sbd.loads_softdog:
        own = seen["own_watchdog"]
        yield f"sbd uses the watchdog {own}, not {sbd.watchdog}", f"write `watchdog: {own}` under {KEY}"
