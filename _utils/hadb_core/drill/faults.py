"""The faults, each as the commands that bring it about and those that undo it. Pure.

A fault is a transient unit of systemd. So it ends by itself whatever becomes of whoever began it, and a reboot leaves
nothing of it.
"""

from __future__ import annotations

import itertools
import shlex
from collections.abc import Iterable, Sequence
from typing import NamedTuple

Command = Sequence[str]
"""As systemd reads it: a program whose name begins with ``-`` may fail."""

# Seconds for the commands of a fault, or for their undoing. A poison pill takes minutes on some sites.
_COMMANDS_TIMEOUT = 900
# It tells hadb's filters from those of the site.
_HANDLE = ("handle", "0x4adb", "matchall")


class Fault(NamedTuple):
    """What is run at the beginning, and at the end. The latter also runs where the former has failed halfway."""

    inject: Sequence[Command]
    undo: Sequence[Command] = ()


class Connection(NamedTuple):
    """The ends of an iSCSI session."""

    own_address: str
    portal: str
    port: str


def start_command(unit: str, fault: Fault, seconds: int, lead: int = 0, **properties: str) -> list[str]:
    """Return the command that begins a fault. ``systemctl stop`` of the unit undoes it before its ``seconds`` are over.

    lead
        Seconds before it begins, in which the caller's answer can leave the node. Without any, the command returns
        when the fault is there, and fails if it could not be made.
    """
    inject = [("sleep", str(lead)), *fault.inject] if lead else fault.inject
    return [
        *("systemd-run", "--quiet", f"--unit={unit}", *(["--no-block"] if lead else [])),
        *(f"--property={name}={value}" for name, value in properties.items()),
        f"--property=TimeoutSec={_COMMANDS_TIMEOUT}",
        *(f"--property=ExecStartPre={shlex.join(command)}" for command in inject),
        *(f"--property=ExecStopPost=-{shlex.join(command)}" for command in fault.undo),
        *("sleep", str(seconds)),
    ]


def silenced(nics: Iterable[str], spares_vlans: bool = False) -> Fault:
    """NICs lose all frames in both directions. They keep their carrier, which is the harder case, and their routes."""
    # `drop` would tell the sender. Without a switch chip to hand the frame to, `trap` discards it silently.
    actions = {"802.1q": "pass", "all": "trap"} if spares_vlans else {"all": "trap"}
    inject: list[Command] = []
    undo: list[Command] = []
    for nic in nics:
        inject.append(("-tc", "qdisc", "add", "dev", nic, "clsact"))
        for way, (place, protocol) in itertools.product(("ingress", "egress"), enumerate(actions, 1)):
            where = ("dev", nic, way, "protocol", protocol, "pref", str(place), *_HANDLE)
            inject.append(("tc", "filter", "add", *where, "skip_hw", "action", actions[protocol]))
            undo.insert(0, ("tc", "filter", "delete", *where))
    return Fault(inject, undo)


def lost_paths(connections: Iterable[Connection] = (), disks: Iterable[str] = ()) -> Fault:
    """Paths to the array are gone.

    connections
        These get no packet out, so the site's own timers have to find that.
    disks
        These SCSI disks fail at once, as when a fabric reports a lost port.
    """
    inject: list[Command] = []
    undo: list[Command] = []
    for own, portal, port in connections:
        rules = ("ip", "-6" if ":" in portal else "-4", "rule")
        rule = ("priority", "1", "from", own, "to", portal, "ipproto", "tcp", "dport", port, "blackhole")
        inject.append((*rules, "add", *rule))
        undo.append((*rules, "delete", *rule))
    for disk in disks:
        inject.append(_write("offline", f"/sys/block/{disk}/device/state"))
        undo.append(_write("running", f"/sys/block/{disk}/device/state"))
    return Fault(inject, undo)


def killed_server(pid_file: str, user: str) -> Fault:
    """The database server ends without a word."""
    return Fault([_signal_server("KILL", pid_file, user)])


def hung_server(pid_file: str, user: str) -> Fault:
    """The database server lives, and does nothing."""
    return Fault([_signal_server("STOP", pid_file, user)], [_signal_server("CONT", pid_file, user)])


def crash() -> Fault:
    """The kernel panics: nothing is written out, and nobody is told."""
    return Fault([_write("c", "/proc/sysrq-trigger")])


def suspended_sbd() -> Fault:
    """sbd no longer feeds the watchdog."""
    kill = ("systemctl", "kill", "--kill-who=main")
    return Fault([(*kill, "--signal=STOP", "sbd.service")], [(*kill, "--signal=CONT", "sbd.service")])


def _signal_server(name: str, pid_file: str, user: str) -> Command:
    # The server's account can write that file, so only one of its own processes may be meant.
    return ("pkill", "--signal", name, "--pidfile", pid_file, "--euid", user)


def _write(word: str, path: str) -> Command:
    # A unit's commands share one output, so none of them can have its own redirected by systemd.
    return ("sh", "-c", 'echo "$1" >"$2"', "sh", word, path)
