"""A node's operating system, brought up to date: its new packages, and the boot that lets them count."""

from __future__ import annotations

import contextlib
import re
import time
from collections.abc import Mapping

from hadb_core.database import db_facts
from hadb_core.errors import HadbError
from hadb_pair import BOOTED, PAUSE, Pair, say

REBOOT = "a reboot"
# Every installation is written there.
_PACKAGES = "/var/lib/dpkg/status"
# On a node whose standby is an upgrade's, not an operator's.
_UNDER_WAY = "/etc/hadb/upgrading"
_SERVER = re.compile(r"(mariadb|mysql|mysql-community)-server(-core)?(-[\d.]+)?")
_BOOT = "/proc/sys/kernel/random/boot_id"


def waiting(pair: Pair, node: str) -> dict[str, str]:
    """Return what a node waits for: new versions by package, and :data:`REBOOT` where some were installed since it has started."""
    packages = dict(sorted(pair.do("pkg.list_upgrades", dist_upgrade=True, through=node).items()))
    changed = pair.do("file.lstat", _PACKAGES, through=node)["st_mtime"]
    since = pair.do("status.uptime", through=node)["since_t"]
    return packages | ({REBOOT: ""} if changed > since else {})


def new_series(pair: Pair, offered: Mapping[str, Mapping[str, str]]) -> str:
    """Return ``from 10.11 to 11.8`` where a node has or would get a later series than the running server's.

    offered
        What :func:`waiting` says, by node.
    """
    installed = [pair.do("dbinstance.versions", through=node).get("server", "") for node in pair.members]
    coming = [
        version for some in offered.values() for name, version in some.items() if _SERVER.fullmatch(name)
    ]
    running = pair.do("dbinstance.health", pair.settings["database"]["socket"], through=pair.active)
    old = db_facts.series(running.get("version", "")) or min(map(db_facts.series, installed))
    new = max(map(db_facts.series, installed + coming))
    return "from {}.{} to {}.{}".format(*old, *new) if old and new > old else ""


def finish(pair: Pair) -> dict[str, str]:
    """Upgrade the system tables where they are of an older series than the server, and say so."""
    was_due = pair.active and pair.do(
        "dbinstance.upgrade", pair.settings["database"]["socket"], through=pair.active
    )
    return {"result": "the major upgrade is finished", "system tables": "upgraded"} if was_due else {}


def mark(pair: Pair, node: str, under_way: bool) -> None:
    """Record whether a node is in standby for an upgrade."""
    pair.do("file.touch" if under_way else "file.remove", _UNDER_WAY, through=node)


def is_under_way(pair: Pair, node: str) -> bool:
    """Return what :func:`mark` has recorded."""
    return bool(pair.do("file.file_exists", _UNDER_WAY, through=node))


def carry_out(pair: Pair, node: str) -> None:
    """Upgrade a node that was emptied, reboot it, and wait until its minion answers."""
    say(f"{node} gets its new packages ...")
    try:
        pair.do("pkg.upgrade", dist_upgrade=True, through=node)
        _reboot(pair, node)
    except HadbError as error:
        back = f"`salt-run hadb.maintain {node} done=True` brings it online"
        raise HadbError(f"{error}. {node} is in standby: {back}") from None


def _reboot(pair: Pair, node: str) -> None:
    before = pair.do("file.read", _BOOT, through=node)
    say(f"{node} reboots ...")
    # It may be gone before it can answer.
    with contextlib.suppress(HadbError):
        pair.do("system.reboot", through=node)
    deadline = time.monotonic() + BOOTED
    while time.monotonic() < deadline:
        with contextlib.suppress(HadbError):
            if pair.do("file.read", _BOOT, through=node) != before:
                return
        time.sleep(PAUSE)
    raise HadbError(f"{node} has not come back from its reboot")
