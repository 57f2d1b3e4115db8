"""What keeps a node from running SBD, and the steps that bring it in or take it off. Pure.

``seen`` is always what ``sbd.status`` returns on one node.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from hadb_core import timeouts
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import Finding, report
from hadb_core.plan import Plan, Step
from hadb_core.storage.sbd import CONFIG, KEY, Wanted
from hadb_core.timeouts import Timers

Seen = Mapping[str, Any]

CODE = "sbd"
_ANOTHER_WATCHDOG = f"name another one as {KEY}:watchdog; `ls /dev/watchdog*` lists them"
_NAME_SOFTDOG = f"write `watchdog: softdog` under {KEY} (docs/howto/sbd.md says what that risks)"


def refusals(sbd: Wanted, both: Mapping[str, Seen]) -> list[Finding]:
    """Return all that stops a run. Unsafe timeouts that a cluster has already are left to the status."""
    found = [one for node, seen in both.items() for one in obstacles(node, sbd, seen)]
    if not both or any("lun" not in seen or seen["wwid"] for seen in both.values()):
        return found
    # Of a site's own SBD, an adoption refuses only what could give the volume two writers.
    is_adopted = any(seen["running"] for seen in both.values())
    rules = [one for one in timeouts.OF_SBD if one.outer == "msgwait" or not is_adopted]
    return [*found, *_of_timeouts(sbd, both, rules)]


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
    # The status reports an unsafe watchdog that is in use. A refusal would also stop the run that replaces it.
    unsafe = () if seen["watchdog_in_use"] else of_watchdog(sbd, seen["watchdog"])
    found = (*unsafe, *_of_lun(sbd, seen["lun"]), *_of_daemon(sbd, seen))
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
    elif seen["write_error"]:
        return [Finding(node, CODE, "", *unwritable(sbd, seen["write_error"]))]
    else:
        what = ""
    return [Finding(node, CODE, "", what, "`salt-run hadb.deploy`")] if what else []


def of_node(sbd: Wanted, seen: Seen) -> Plan:
    """Return what one node lacks. sbd starts with Corosync, or at once where that runs already."""
    if found := obstacles("", sbd, seen):
        raise HadbError(report(found))
    if not seen["lun"]["header"]:
        return Plan(remarks=(f"LUN {sbd.wwid} is blank: `salt-run hadb.deploy` sets SBD up",))
    return Plan(tuple(_arming("", seen)), tuple(_remarks(sbd, [seen])))


def of_pair(sbd: Wanted | None, both: Mapping[str, Seen]) -> Plan:
    """Return the steps for both nodes, one node after the other and the active one last."""
    nodes = sorted(both, key=lambda node: (both[node].get("active", False), node))
    if sbd is None:
        return Plan(tuple(step for node in nodes for step in _disarming(node, both[node])))
    if found := refusals(sbd, both):
        raise HadbError(report(found))
    steps = [step for node in nodes for step in _arming(node, both[node])]
    if not _header(both.values()):
        timeout = new_header(sbd, both.values())["timeout"]
        new = f"SBD header with a watchdog timeout of {timeout} s"
        steps.insert(
            0, Step("create", f"LUN {sbd.wwid}", "blank", new, {"node": nodes[0], "timeout": timeout})
        )
    return Plan(tuple(steps), tuple(_remarks(sbd, both.values())))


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


def measured(of_pillar: Timers, nodes: Collection[Seen]) -> Timers:
    """Return the timers with the slowest path failover and the longest pretimeout of these nodes."""
    return of_pillar._replace(
        path_failover=max(seen["path_failover"] for seen in nodes),
        pretimeout=max((seen["watchdog"] or {}).get("pretimeout", 0) for seen in nodes),
    )


def with_header(timers: Timers, header: Mapping[str, Any]) -> Timers:
    """Return the timers with those of a header."""
    # No inequality judges a timer of 0.
    return timers._replace(watchdog=max(header["timeout"], 1), msgwait=max(header["msgwait"], 1))


def new_header(sbd: Wanted, nodes: Collection[Seen]) -> dict[str, int]:
    """Return the timeouts that a blank LUN gets."""
    shortest = ((seen["watchdog"] or {}).get("min_timeout", 0) for seen in nodes)
    timeout = sbd.timeout or max(measured(sbd.timers, nodes).safe_watchdog, *shortest)
    return {"timeout": timeout, "msgwait": timeouts.msgwait(timeout)}


def unwritable(sbd: Wanted, why: str) -> tuple[str, str]:
    """Return that the LUN takes no writes, and the remedy."""
    return (
        f"SBD's LUN {sbd.wwid} takes no writes ({why}), so fencing by SBD would fail",
        "`multipath -ll` there, then the LUN's mapping and write protection on the array",
    )


def _header(nodes: Collection[Seen]) -> Mapping[str, Any] | None:
    return next((seen["lun"]["header"] for seen in nodes if seen["lun"] and seen["lun"]["header"]), None)


def _of_timeouts(
    sbd: Wanted, both: Mapping[str, Seen], rules: list[timeouts.Inequality]
) -> Iterator[Finding]:
    header = _header(both.values()) or new_header(sbd, both.values())
    timers = with_header(measured(sbd.timers, both.values()), header)
    for one in timeouts.violated(rules, timers):
        yield Finding("cluster", CODE, "", one.found, one.remedy)
    for node, seen in both.items():
        limits = seen["watchdog"] or {}
        least, most = limits.get("min_timeout", 0), limits.get("max_timeout", 0)
        if not least <= timers.watchdog <= (most or timers.watchdog):
            limit = f"at least {least}" if timers.watchdog < least else f"at most {most}"
            found = f"{sbd.watchdog} takes a timeout of {limit} s, but SBD's is {timers.watchdog} s"
            yield Finding(node, CODE, "", found, _ANOTHER_WATCHDOG)


def _remarks(sbd: Wanted, nodes: Collection[Seen]) -> Iterator[str]:
    header, new = _header(nodes), new_header(sbd, nodes)
    if header and any(header[key] != value for key, value in new.items()):
        yield (
            f"the LUN keeps its watchdog timeout of {header['timeout']} s and msgwait of {header['msgwait']} s; "
            f"a new one would have {new['timeout']} s and {new['msgwait']} s (docs/howto/sbd.md#write-a-new-header)"
        )


def of_watchdog(sbd: Wanted, watchdog: Mapping[str, Any] | None) -> Iterator[tuple[str, str]]:
    """Yield what is wrong with a watchdog, each with its remedy."""
    if watchdog is None:
        remedy = (
            f"load the driver of this server's watchdog (iTCO_wdt, hpwdt, ipmi_watchdog), or {_NAME_SOFTDOG}"
        )
        yield f"there is no watchdog {sbd.watchdog}", remedy
        return
    if why := watchdog["no_reset"]:
        yield (
            f"{sbd.watchdog} {why}, so a frozen node could count as fenced and live",
            f"correct its driver's options in /etc/modprobe.d, or {_ANOTHER_WATCHDOG}",
        )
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


def _of_daemon(sbd: Wanted, seen: Seen) -> Iterator[tuple[str, str]]:
    if other := seen["other_device"]:
        yield (
            f"sbd is set up for {other}, not for LUN {sbd.wwid}",
            f"name that LUN under {KEY}; to change the LUN, first take SBD off (docs/howto/sbd.md)",
        )
    if seen["own_watchdog"] not in ("", sbd.watchdog) and not sbd.loads_softdog:
        own = seen["own_watchdog"]
        yield f"sbd uses the watchdog {own}, not {sbd.watchdog}", f"write `watchdog: {own}` under {KEY}"
