"""The node attributes of hadb's services, and how they carry findings: ``[code] found; remedy``."""

from __future__ import annotations

import re

from hadb_core.findings import Finding, finding

# Private attributes with findings: whether a node could run the database, the service, and the backups.
FITNESS, SERVICE, BACKUP = "hadb-fitness", "hadb-service", "hadb-backup"
# A private attribute: when the newest copy off the site was begun, in seconds since 1970.
OFFSITE = "hadb-offsite"
# A private attribute: the role of a site that has another, and the lag.
SITE = "hadb-site"
# A private attribute: digests of the files that the server only reads.
FILES = "hadb-files"
# A private attribute: why clients are not served. Both nodes' journals note each change of it, for hadb.history.
OUTAGE = "hadb-outage"
# A private attribute of each node: what its peer has said of its LUNs and its system disk, past its own Pacemaker.
PEER_STALL = "hadb-peer-stall"
WELL, FIT = "ok", "fit"
# The attributes that a rule in the CIB reads, and their values.
HEALTH, PEER_HEALTH = IN_THE_CIB = ("hadb-health", "hadb-peer-health")
GOOD, DEGRADED, BAD = "good", "degraded", "bad"
# The settings of all of hadb's services, see pillar/services.py.
OF_SERVICE = "/etc/hadb/monitor.json"
OF_COROSYNC = "/etc/corosync/corosync.conf"
NO_VOTE, NO_GATEWAY = "quorum-device", "gateway-lost"
TOLD = 7
"""Seconds that an outage has lasted when it is reported."""
WAITED = r"^\[([a-z-]+)\] (?:(\d+) s ago clients began to wait, for (\d+) s (so far|in all): )?(.*)"
"""What :func:`waited` returns, and the lines with details that follow it."""
_NOTICE = re.compile(r"\[([a-z-]+)\] (.*?)(?:; (.*))?", re.DOTALL)
_NEXT_NOTICE = re.compile(r" (?=\[[a-z-]+\] )")
_LONGEST = 400


NO_ARCHIVER = finding(
    "archive-stopped",
    "hadb-log.service does not report, so backups are not watched and binlogs not archived",
    "`systemctl status hadb-log` on the active node; `state.apply hadb` starts it",
)


def no_monitor(node: str) -> Finding:
    """Return that a node's monitor reports nothing."""
    return finding(
        "monitor-stopped",
        f"hadb-monitor.service on {node} does not report, so lost LUNs or a lost client network move nothing",
        f"`systemctl status hadb-monitor` on {node}; `state.apply hadb` starts it",
    )


def written(*found: Finding | None) -> str:
    """Return an attribute's value: one line, without the quotes that ``attrd_updater`` puts around it."""
    lines = (f"[{one.code}] {_plain(one.found)}; {one.remedy}" for one in found if one)
    return " ".join(lines).replace('"', "'") or WELL


def waited(one: Finding, ago: float, seconds: float, *, is_over: bool) -> str:
    """Return the monitor's line in the journal for a finding that clients wait."""
    length = f"{seconds:.0f} s {'in all' if is_over else 'so far'}"
    return f"[{one.code}] {ago:.0f} s ago clients began to wait, for {length}: {_plain(one.found)}"


def _plain(found: str) -> str:
    """Return another program's words so that they cannot pass for a remedy or a further finding."""
    return " ".join(found.translate(str.maketrans(";[]", ",()")).split())[:_LONGEST]


def read(said: str) -> list[Finding]:
    """Return the findings in an attribute's value. ``WELL`` and ``FIT`` hold none."""
    matches = filter(None, map(_NOTICE.fullmatch, _NEXT_NOTICE.split(said)))
    return [finding(parts[1], parts[2], parts[3] or "") for parts in matches]


def value(said: str) -> str:
    """Return the value in ``attrd_updater --query``'s answer for one node, ``""`` when there is none."""
    found = re.search(r'\bvalue="([^"]*)"', said)
    return found[1] if found and found[1] != "(null)" else ""
