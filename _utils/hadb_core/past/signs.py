"""What a line of a journal says about the cause of a failure. Pure.

Messages are those of Pacemaker 2.1 and 3.0, Corosync 3, multipath-tools, systemd, Linux, the server's log and hadb's own agents.
"""

from __future__ import annotations

import functools
import re
from typing import NamedTuple

from hadb_core.resources import FILESYSTEM, SERVER

HADB = "hadb"
"""Under this name hadb notes its own commands."""
MONITOR = "hadb-monitor"


class Said(NamedTuple):
    """A line of a node's journal; ``at`` in seconds since 1970, ``speaker`` the program that said it."""

    at: float
    node: str
    speaker: str
    text: str


BEGINS = ("journal", "begins")
"""Speaker and text of the line that marks from when on a node's journal was read."""


class Sign(NamedTuple):
    """A line that is known to tell a cause; the lower the ``rank``, the nearer to the root."""

    rank: int
    said: Said
    cause: str


# Who says it, what, and what that means: {node} is who said it, {1} the first group. A cause stands above its consequences.
# A line that tells what was seen from the other side names all that it can mean.
_SERVER_LOG = "mariadbd|mysqld"
BOOT = "^Linux version "
# The last is all that is said where no logind runs.
SHUTDOWN = (
    r"The system will (?:reboot|power ?off|halt)|System is (?:rebooting|powering down|halting)"
    r"|Stopped target multi-user\.target"
)
LEAVING = r"Stopping pacemaker\.service"
SERVING = rf"Result of monitor operation for {SERVER} on \S+: (?:OK|ok)"
"""Said once after each start of the server, and of a Pacemaker that finds it running."""
_STOPPED = r"Stopping (corosync|pacemaker)\.service"
ON_PURPOSE = f"{SHUTDOWN}|{_STOPPED}"
_NO_STORAGE = "{1} had lost every path to a LUN, or its storage stalled"
_NO_PATH = r"remaining active paths: 0\b"
_NO_WRITE = r"^writing to (\S+) (?:failed(?::|$)|takes longer than)"
_NO_ANSWER = r"the server \(process \d+\) lives, but does not answer"
STALL = f"{_NO_PATH}|{_NO_WRITE}|{_NO_ANSWER}"
"""What a node says only after it has waited in vain, and its clients with it."""
COMMAND = r"^by (\w+\.\w+): (.+)"
"""What hadb notes of an operator's command."""
FENCE_REQUEST = r"Client stonith_admin\S* wants to fence \(\w+\) (\S+)"
POISON_PILL = r"^(\S+) has a poison pill; waiting (\d+) s"
OUTAGE = r"Setting hadb-outage\[(\S+)\].* -> "
"""What the monitor notes when its node's clients lose the service, and have it back."""
LACKED = r"^(\S+) has lacked its LUNs for (\d+) s"
"""What the monitor notes for a peer whose system disk hangs, and which has noted nothing itself."""
# The attribute lists all of the monitor's findings, so others may come first.
_FINDING = r"Setting hadb-service\[(\S+)\].* -> .*"
# Signals of a program's own faults: illegal instruction, abort, bus error, arithmetic, segmentation, bad system call.
_CRASHES = (4, 6, 7, 8, 11, 31)
_ENDED = r"the server \(process \d+\) ended with status "
_VOLUME_FULL = "the volume of the database was full"
# The directory of the first absolute path that is not the program's own. A path with ./ is in the data directory.
_DIRECTORY = r"[ '(](/[^\s'()]*)/[^\s'()/]*"
_IN_DATA = r"[ '(]\./"


def _failed(number: int, words: str) -> str:
    """Return a pattern for a line with an error of the system, by its number or its words; it consumes nothing."""
    # Not InnoDB's "returned OS error", which counts in its own way.
    return rf"^(?=.*(?:(?:Errcode:|errno[:=]?|error number|failed with error|OS error:) ?{number}\b|{words}))"


_NO_ROOM = _failed(28, "No space left on device|Disk (?:is )?full|Got error 28 ")
_NO_QUOTA = _failed(122, "Disk quota exceeded")
# The server's words, without MySQL's number and the program's name.
_WORDS = r"(?:\[MY-\d+\] \[\w+\] )?(?:\S*(?:mariadbd|mysqld): )?(.*\S)"
_RULES = (
    (HADB, COMMAND, "{1}: {2}"),
    ("pacemaker-fenced", FENCE_REQUEST, "somebody had {1} fenced"),
    ("systemd(?:-logind)?", SHUTDOWN, "somebody shut {node} down or rebooted it"),
    ("systemd", _STOPPED, "{1} on {node} was stopped or restarted, by hand or by an upgrade"),
    ("kernel", r"Out of memory: Killed process \d+ \((?:mariadbd|mysqld)\)",
     "{node} had no memory left, so its kernel killed the server"),
    # The next attempt finds the node off, though it had power when it failed.
    ("pacemaker-fenced", r"fence_hadb: (BMC \S+ took the command 'power off'.+?)(?: \]|$)", "fencing had failed: {1}"),
    (MONITOR, LACKED, "{1} had lacked its LUNs for {2} s, and reset itself because its Pacemaker did not act"),
    (MONITOR, r"^the system disk of (\S+) hangs, and its server",
     "the system disk of {1} hung and held up its server, so it reset itself"),
    ("fence_hadb", r"(\S+) was off already", "{1} had no power"),
    ("fence_hadb", r"(\S+) was on and did not answer a ping",
     "{1} stopped responding: frozen, panicked, rebooting, or off the network"),
    ("pacemaker-attrd", f"{OUTAGE}storage-stalled", _NO_STORAGE),
    ("multipathd", _NO_PATH, "{node} had lost every path to a LUN"),
    # A node that loses its power a moment later takes its own journal's last seconds along. What it told its peer is kept there.
    # A read also waits while multipath leaves one dead path for another.
    ("pacemaker-attrd", r"Setting hadb-fitness\[(\S+)\].* -> (?:\S+ )?LUN \S+ (?:cannot be read|is not there)",
     _NO_STORAGE),
    ("systemd", r"(corosync|pacemaker)\.service: Main process exited, code=(?:killed|dumped)",
     "{1} on {node} was killed or crashed"),
    ("pacemakerd", r"(pacemaker-\w+)\[\d+\] terminated with signal|Respawning (?:subdaemon )?(pacemaker-\w+)",
     "a daemon of Pacemaker on {node} was killed or crashed"),
    (r"pacemaker-\w+", r"No space left on device", "the root filesystem of {node} was full"),
    ("pacemaker-attrd", f"{OUTAGE}volume-full", _VOLUME_FULL),
    ("pacemaker-controld", rf"Result of start operation for {SERVER} on .*\(the volume is full", _VOLUME_FULL),
    # The servers call a used-up quota a full disk as well.
    (_SERVER_LOG, f"{_NO_QUOTA}{_WORDS}", "the server on {node} had used up its disk quota: {1}"),
    (_SERVER_LOG, f"{_NO_ROOM}.*?{_IN_DATA}", _VOLUME_FULL),
    (_SERVER_LOG, f"{_NO_ROOM}.*?{_DIRECTORY}", "the filesystem of {1} on {node} was full"),
    (_SERVER_LOG, f"{_NO_ROOM}{_WORDS}", "a filesystem of {node} was full, and the server did not say which: {1}"),
    ("kernel", r"Aborting journal on device (\S+?)(?:-\d+)?\.?$", "{node} could not write to its disk ({1})"),
    (r"filesystem\(\S+\)", _NO_WRITE, "{node} could not write to its disk ({1})"),
    (r"filesystem\(\S+\)", r"^(?:the kernel shut down )?(\S+) (?:after an error|is read-only)$", "{1} on {node} became read-only"),
    (_SERVER_LOG, r"(unknown (?:variable|option) '[^']*')", "the server on {node} refused its configuration: {1}"),
    (_SERVER_LOG, _failed(5, "Input/output error") + _WORDS, "the server on {node} got an I/O error: {1}"),
    (_SERVER_LOG, _failed(30, "Read-only file system") + _WORDS, "the server on {node} met a read-only filesystem: {1}"),
    (_SERVER_LOG, _failed(24, "Too many open files") + _WORDS, "the server on {node} could open no more files: {1}"),
    (_SERVER_LOG, _failed(12, "Out of memory|Cannot allocate memory") + _WORDS, "the server on {node} got no more memory: {1}"),
    (_SERVER_LOG, rf"^(?=.*Database page corruption){_WORDS}", "the server on {node} found damaged data: {1}"),
    (_SERVER_LOG, r"\[FATAL\] (.*\S)", "the server on {node} gave up: {1}"),
    (_SERVER_LOG, r"(Assertion failure.*\S)", "the server on {node} crashed: {1}"),
    (_SERVER_LOG, r"got signal (\d+)", "the server on {node} crashed (signal {1})"),
    (r"server\(\S+\)", _NO_ANSWER, "the server on {node} hung: it was running, but did not answer"),
    (r"server\(\S+\)", r"the server \(process \d+\) hangs: killing it", "the server on {node} hung: it did not stop"),
    # A shell adds 128 to the signal that has ended its child.
    *((r"server\(\S+\)", rf"{_ENDED}{128 + number}\b",
       f"the server on {{node}} {'crashed' if number in _CRASHES else 'was killed'} (signal {number})")
      for number in range(1, 32)),
    (r"server\(\S+\)", rf"{_ENDED}(\d+)", "the server on {node} exited with status {1}"),
    ("pacemaker-attrd", f"{OUTAGE}network-lost", "{1} had lost the client network"),
    (MONITOR, r"^\[commits-stalled\] .* so far: commits are stalled: (.+)", "commits stalled on {node}: {1}"),
    ("pacemaker-attrd", f"{OUTAGE}commits-stalled", "commits stalled on {1}"),
    ("pacemaker-attrd", f"{OUTAGE}server-silent", "the server on {1} did not answer"),
    ("kernel", BOOT, "{node} had crashed or lost its power: it started without having been shut down"),
    ("pacemaker-controld", r"Result of \w+ operation for (\S+) on (\S+): (?!OK|ok)[^(]*\((?!Simulated)(.+)\)",
     "{1} failed on {2}: {3}"),
    (r"server\(\S+\)", r"the server answers its monitor with an error: (.+)",
     "the server on {node} answered its monitor with an error: {1}"),
    ("pacemaker-schedulerd", r"Actions: Fence \(\w+\) (\S+) '((?!peer is no longer part).+)'", "{1} had to be fenced: {2}"),
    ("fence_hadb_sbd", POISON_PILL,
     "{1} was lost to the cluster, and got a poison pill because fencing by its BMC failed"),
    ("pacemaker-fenced", r"fence_hadb: (BMC .+?)(?: \]|$)", "fencing had failed: {1}"),
    ("fence_hadb", r"(\S+) was on and answered a ping",
     "{1} was running, but was lost to the cluster: its heartbeat links or its Corosync had failed"),
    ("pacemaker-controld", r"Result of monitor operation for (\S+) on (\S+): [Nn]ot running", "{1} had ended on {2}"),
    ("multipathd", r"(\S+): mark as failed", "{node} had lost a path to a LUN ({1})"),
    ("corosync", r"link: host: \d+ link: (\d+) is down", "{node} lost heartbeat link {1}"),
    ("pacemaker-controld", rf"Requesting local execution of stop operation for {SERVER} on ",
     "somebody moved, stopped or restarted the database"),
    # Its peer notes that, since the node's own journal is on that disk.
    ("pacemaker-attrd", r"Setting hadb-peer-stall\[\S+\].* -> .*(the system disk of \S+ (?:hangs|takes no writes))", "{1}"),
    # Clients fail while no resource does. This explains no move.
    ("pacemaker-attrd", rf"{_FINDING}\[vip-conflict\] (another host \S+) answers for the VIP ([^;\s]+)",
     "{2} answered for the VIP {3}, so clients may have reached it instead of {1}"),
    # At a limit of its own, or of its disk.
    (_SERVER_LOG, r"(The table '[^']*' is full)", "the server on {node} refused a write: {1}"),
)  # fmt: skip

SPEAKERS = ("systemd", "systemd-logind", "kernel", "corosync", "pacemakerd", "pacemaker-controld", "pacemaker-schedulerd",
            "pacemaker-fenced", "pacemaker-attrd", "multipathd", "fence_hadb", "fence_hadb_sbd", f"server({SERVER})",
            f"filesystem({FILESYSTEM})", MONITOR, HADB)  # fmt: skip
"""Whose lines in the journal count."""
WORDS = "|".join(f"(?:{text})" for speaker, text, _ in _RULES if speaker != _SERVER_LOG)
"""What journalctl is to look for in them: the rest of a journal is not even sent."""


@functools.cache
def _compiled() -> list[tuple[re.Pattern[str], re.Pattern[str], str]]:
    """Not at the import, which every job pays for."""
    return [(re.compile(speaker), re.compile(text), cause) for speaker, text, cause in _RULES]


def read(said: Said) -> Sign | None:
    """Return what a line tells, None for one that tells no cause."""
    for rank, (speaker, text, cause) in enumerate(_compiled()):
        if speaker.fullmatch(said.speaker) and (found := text.search(said.text)):
            return Sign(rank, said, cause.format(found[0], *found.groups(), node=said.node))
    return None
