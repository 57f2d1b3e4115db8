"""What `salt-run hadb.why` is to say after each scenario, and how often it does. A scenario that is not named here counts as missed."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping

from scenario.lab import Lab

_POWER, _STILL, _HEARTBEAT = "had no power|lost its power", "stopped responding", "heartbeat link"
_KILLED, _PATHS, _MOVED, _CRASHED = (
    r"was killed \(signal 9\)",
    "lost every path",
    "somebody moved",
    "was killed or crashed",
)
_SHUT = "somebody shut"
_STOPPED = "was stopped or restarted, by hand or by an upgrade"
_BMC = r"BMC \S+ (?:does not report the power|took the command)"
# Nothing failed that a node could have noticed.
_NOTHING = "nothing that failed"
_SHARE = 0.9
# Until the nodes look into their journals.
_SALT_SECONDS = 4.0

CAUSES: Mapping[str, str] = {
    **dict.fromkeys(
        ("active powered off", "passive powered off", "salt applied during a failover", "power cut with a full redo log",
         "takeover by a node with a full disk", "takeover by a node with a read-only disk", "fenced node comes back", "orchestration in a failover", "both powered off and back",
         "both powered off and one returns", "power lost in a takeover after fencing", "power lost in a takeover after the mount",
         "power lost in a switchover", "power lost right after a run",
         "server killed at its start in a takeover", "bmc and then power of the active lost", "started alone by hand",
         "executor killed in a takeover"), _POWER),
    **dict.fromkeys(
        ("active frozen", "bmc answers a login late", "formula applied in a BMC password change", "active starts anew at once", "fenced node switched on at once", "bmc lies about a frozen active"), _STILL),
    # A kernel of the lab that panics ends its machine, which is off then.
    "active panics": f"{_STILL}|{_POWER}",
    **dict.fromkeys(("bmc needs 20 s to switch off", "bmc of a frozen active lost", "bmc and power of the active lost together",
                     "fencing confirmed by hand", "password changed at the bmc"), _BMC),
    **dict.fromkeys(
        ("one heartbeat cable cut", "both heartbeat cables cut", "both cables cut in one direction",
         "both cables cut, pings are dropped",
         "packets of a heartbeat cable lost", "packets of the last heartbeat cable lost"), _HEARTBEAT),
    **dict.fromkeys(("server killed", "server killed again and again", "killed in a huge transaction",
                     "server killed in maintenance"), _KILLED),
    "all storage paths of the active lost": _PATHS,
    **dict.fromkeys(("all storage paths of the passive lost", "both lose the array",
                     "array lost while the server starts", "switchover to a node without the array"), _PATHS),
    # The second node's reboot comes after the move.
    "both nodes upgraded by one command": f"hadb.maintain|{_SHUT}",
    # Of a node that is fenced at once the other one knows only what it heard.
    "corosync killed on the active": f"{_CRASHED}|its Corosync had failed",
    **dict.fromkeys(("configuration of the passive deleted", "pacemaker restarted, resources go on", "whole cluster restarted",
                     "hadb taken off and built again"), _STOPPED),
    **dict.fromkeys(("pacemakerd killed", "helpers of pacemaker killed", "pacemaker-based killed",
                     "pacemaker-controld killed", "pacemaker-execd killed", "pacemaker-schedulerd killed"), _CRASHED),
    **dict.fromkeys(("planned switchover", "server setting misspelt in the pillar", "filesystem in use at a stop", "announcement of the address lost",
                     "path of the new active returns"), _MOVED),
    **dict.fromkeys(("active rebooted by its administrator", "node replaced by a blank machine"), _SHUT),
    **dict.fromkeys(("root filesystem of the active full", "disk full when the configuration changes"),
                    "root filesystem of .* was full"),
    **dict.fromkeys(("second server started on the passive", "active without processor time", "volume taken by hand on the passive",
                     "active frozen for a moment", "forged packets at corosync", "clock of the active jumps", "array slow",
                     "formula applied from two terminals", "pillar changed", "another lun mounted from its map", "formula interrupted",
                     "virtual address leaves the pillar", "passwords changed by the pillar",
                     "pacemakerd of the active stopped", "long packets of a heartbeat cable lost"), _NOTHING),
    **dict.fromkeys(("clients of the active lost", "carrier of the active lost", "link of the active flaps",
                     "clients of both lost"), "lost the client network"),
    **dict.fromkeys(("array pauses for two minutes", "paths of both lost and back unevenly",
                     "filesystem frozen under the general log"), "storage stalled"),
    **dict.fromkeys(("split brain, slow bmcs", "split brain, nothing mounted, slow bmcs"), _HEARTBEAT),
    **dict.fromkeys(("long transaction at a switchover", "hot pages after a power cut",
                     "split brain, bmcs slower than the delay"), f"{_POWER}|{_STILL}"),
    **dict.fromkeys(("concurrent updates of one row", "index larger than tmp"), _NOTHING),
    **dict.fromkeys(("socket file on the passive", "port dropped by the active", "gateway of both lost"), _NOTHING),
    **dict.fromkeys(("announcements after a switchover", "certificate expires"), _MOVED),
    **dict.fromkeys(("clients of the active lost after a move", "clients of the active lost without salt"),
                    "lost the client network"),
    "status, a path is down": "lost a path",
    **dict.fromkeys(("status, a restart of corosync is due", "status, vgs hangs on the passive"), _NOTHING),
    "links in the data directory": "the server on .* hung",
    "paths of the active lost, its bmc too": _PATHS,
    "crashes beside a cut-off passive": _KILLED,
    # It ends with a switchover.
    "holder of the port killed": _MOVED,
    "target lost while clients wait at it": f"{_MOVED}|{_POWER}",
    "server overloaded": f"overloaded|{_NOTHING}",
    # The monitor reports a stall from its seventh second on.
    "array hangs for a moment": f"storage stalled|{_NOTHING}",
    "commits stand still": "commits stalled",
    "crash loop without a peer": _KILLED,
    "one storage path of the active lost": "lost a path",
    "server hung": "the server on .* hung",
    "server hung after its clock was put back": "the server on .* hung",
    "server hangs when it is to stop": "the server on .* hung",
    "virtual address disappears": r"vip-\w+ (?:had ended|failed)",
    "no connection left": "Too many connections",
    "passwords changed in the server": "Access denied",
    "some blocks broken": "could not write to its disk",
    "volume group lacks a disk on the passive": r"lacks \d+ physical volumes",
    "volume group given to another host": "belongs to 'thief'",
    "data directory full": "volume of the database was full",
    "active out of memory": "no memory left",
    **dict.fromkeys(("power cut under young connections", "power cut behind a firewall", "power cut behind nat"), _POWER),
    **dict.fromkeys(("unseen, holders of the volume", "unseen, the redo log is moved away", "unseen, the binlogs are removed",
                     "unseen, copy of the mount, switchover", "unseen, read-only lun on the passive"), "hadb.switchover"),
    "unseen, copy of the mount, standby": _MOVED,
    **dict.fromkeys(("unseen, all disks lost, active is dc", "unseen, all disks lost, passive is dc"), f"lacked its LUNs|{_PATHS}"),
    # Each of them reboots a node.
    **dict.fromkeys(("unseen, ptrace forbidden", "unseen, copy of the mount, reboot", "unseen, boot before the switch"), _SHUT),
    "move while the client network is down": "lost the client network",
    "virtual address taken by a third machine": "another host",
    "reservations, split without bmcs": f"{_HEARTBEAT}|{_BMC}",
    "sbd and quorum device, array pauses": "storage stalled",
    **dict.fromkeys(("sbd and quorum device, split without bmcs", "sbd and quorum device, plug pulled"), "poison pill"),
    **dict.fromkeys(("system disk of the active hangs", "system disk of the passive hangs"), "system disk of .* hangs"),
    # It ends with a reset.
    "system disk of the passive fails": f"system disk of .* takes no|{_POWER}|{_STILL}",
    "ext4 of the volume fails": "could not write to its disk",
    "server refuses to start": "refused its configuration",
}  # fmt: skip


def ask(lab: Lab, seconds: float) -> str:
    """Return the cause that hadb gives for what happened in the last seconds."""
    told = lab.runner("why", f"days={(seconds + _SALT_SECONDS) / 86400:.6f}")
    return str(told.get("cause") or told.get("error") or json.dumps(told))


def names(scenario: str, said: str) -> bool:
    """Return whether what was said names the cause that was played."""
    scenario = scenario.partition(", on the site ")[0]
    wanted = _POWER if scenario.startswith("unfit,") else CAUSES.get(scenario)
    return bool(wanted and re.search(wanted, said))


def enough(named: int, missed: int) -> bool:
    """Return whether nine of ten causes were named."""
    return named >= _SHARE * (named + missed)
