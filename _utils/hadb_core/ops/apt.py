"""apt and dpkg, which hadb shares with the site: wait for their lock, finish an installation, foresee an upgrade."""

from __future__ import annotations

import contextlib
import fcntl
import os
import re
import struct
from collections.abc import Callable, Collection
from pathlib import Path
from typing import TypedDict

from hadb_core import files
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.ops import units
from hadb_core.waiting import polls

# Seconds to wait for somebody else's apt or dpkg.
PATIENCE = 600
UPGRADE_UNIT = "hadb-upgrade.service"
# With this apt waits by itself, should somebody else have taken the lock since hadb looked.
APT_GET = ("apt-get", "--yes", f"--option=DPkg::Lock::Timeout={PATIENCE}")
DIST_UPGRADE = (*APT_GET, "--quiet", "--fix-broken", "dist-upgrade")
DPKG = ("dpkg", "--force-confdef", "--force-confold")

# That of the front end is first: its holder is the program that somebody has started.
_LOCKS = (
    "/var/lib/dpkg/lock-frontend",
    "/var/lib/dpkg/lock",
    "/var/cache/apt/archives/lock",
    "/var/lib/apt/lists/lock",
)
# struct flock: type, whence, start, length, pid.
_FLOCK = struct.Struct("hhqqi4x")
# dpkg journals into this directory and empties it when it ends.
_DPKG_JOURNAL = Path("/var/lib/dpkg/updates")
# Seconds for all packages of a node on a slow disk.
_TIMEOUT = 900


class Upgrade(TypedDict):
    """What a ``dist-upgrade`` would do. ``removed_but_needed`` are those of ``removed`` that hadb cannot do without."""

    new_versions: dict[str, str]
    removed: list[str]
    removed_but_needed: list[str]


def lock_holder() -> str:
    """Return in words which program holds a lock of apt or dpkg, ``""`` when none does. No lock is taken for that."""
    for path in _LOCKS:
        with contextlib.suppress(FileNotFoundError), Path(path).open("rb") as lock:
            answer = fcntl.fcntl(lock, fcntl.F_GETLK, _FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0))
            kind, *_, pid = _FLOCK.unpack(answer)
            if kind != fcntl.F_UNLCK:
                return f"{_program(pid)} (process {pid}), which holds {path}"
    return ""


def _program(pid: int) -> str:
    # Not its command line, which may have a proxy's password. The process may have ended by now.
    with contextlib.suppress(OSError):
        return files.text(f"/proc/{pid}/comm").strip()
    return "a program"


def wait_for_lock(tell: Callable[[str], object]) -> str:
    """Wait until no apt or dpkg is at work; return for which one that was, or ``""``. Raises Refused after PATIENCE."""
    first = ""
    for _ in polls(PATIENCE, pause=1):
        if not (holder := lock_holder()):
            return first
        if not first:
            first = holder
            tell(f"waiting up to {PATIENCE} s for {holder}")
    raise Refused(
        f"waited {PATIENCE} s in vain for {holder}",
        "run this again when that has ended; `ps -ef --forest` on the node shows what it is doing",
    )


def _run(
    host: Host, *argv: str, answers: Collection[int] = (0,), tell: Callable[[str], object] | None = None
) -> str:
    """Run apt or dpkg, once nobody else does, and return its output."""
    wait_for_lock(tell or host.progress)
    unattended = {"DEBIAN_FRONTEND": "noninteractive"}
    return host.run(*argv, env=unattended, timeout=PATIENCE + _TIMEOUT, answers=answers).out


def _teller(host: Host, progress: bool) -> Callable[[str], object]:
    return host.progress if progress else lambda _line: None


def needed(host: Host) -> list[str]:
    """Return the packages that this node needs by its pillar."""
    document = host.document()
    names, fencing, backup = document["packages"], document["fencing"], document["backup"]
    heartbeat, is_mariadb = document["heartbeat"], document["database"]["flavour"] == "mariadb"
    # The bond's package would bring ifupdown to a node that has none.
    makes_bond = heartbeat["mode"] == "bond" and heartbeat["manage"] and host.find("ifup")
    groups = (
        (names["base"] + names["storage"] + names["cluster"] + names["fencing"], True),
        (names["database_mariadb"] if is_mariadb else names["database_mysql"], True),
        (names["reservations"], fencing["reservations"]),
        (names["sbd"], "sbd" in fencing),
        (names["fencing_curl"], fencing.get("protocol") == "redfish"),
        (names["bond"], makes_bond),
        (names["xfs"], document["storage"]["filesystem"]["type"] == "xfs"),
        (names["quorum_device"], "quorum_device" in document["corosync"]),
        (names["backup"], "directory" in backup and is_mariadb),
        (names["offsite"], "offsite" in backup),
    )
    return [name for group, is_needed in groups if is_needed for name in group]


@remote("hadb.half_installed")
def half_installed(host: Host, progress: bool = False) -> bool:
    """Return whether an installation was interrupted. One that is under way looks the same, and is waited for."""
    while True:
        # `--audit` knows the packages that are between unpacked and configured.
        audit = _run(host, "dpkg", "--audit", answers=(0, 1), tell=_teller(host, progress))
        if not (audit.strip() or any(_DPKG_JOURNAL.iterdir())):
            return False
        if not lock_holder():
            return True


def finish_installation(host: Host) -> None:
    """Finish an interrupted installation, keeping changed configuration files.

    What was unpacked is configured. A package that the interruption caught in the middle of being unpacked is
    unusable and even keeps apt from working; it is removed and installed again.
    """
    apt_get = (*APT_GET, "--no-install-recommends")
    _run(host, *DPKG, "--configure", "-a", answers=(0, 1))
    states = host.run("dpkg-query", "--show", "--showformat", "${binary:Package} ${db:Status-Eflag}\n").out
    broken = [line.split()[0] for line in states.splitlines() if line.endswith(" reinstreq")]
    if broken:
        _run(host, *DPKG, "--remove", "--force-remove-reinstreq", "--force-depends", *broken)
    # A power cut may have taken apt's lists with it. Without a mirror the old ones, if there are any, have to do.
    _run(host, *apt_get, "update", answers=(0, 100))
    _run(host, *apt_get, "--fix-broken", "install")
    if broken:
        _run(host, *apt_get, "install", *broken)
    _run(host, *DPKG, "--configure", "-a")


@remote("hadb.simulated_upgrade")
def simulated_upgrade(host: Host, progress: bool = False) -> Upgrade:
    """Refresh apt's lists, and return what :data:`DIST_UPGRADE` would do."""
    # hadb's own upgrade holds the lock until the node reboots, and the master has its own wait for that.
    if units.active_state(host, UPGRADE_UNIT) != "activating":
        _run(host, *APT_GET, "--quiet", "update", tell=_teller(host, progress))
    planned = host.run(*DIST_UPGRADE, "--simulate", timeout=_TIMEOUT).out
    # `Conf` has also what an interrupted run has left unpacked.
    new_versions = dict(sorted(re.findall(r"^Conf (\S+) \((\S+)", planned, re.MULTILINE)))
    # To get out of a conflict apt may remove a package, and install it again later.
    removed = sorted(set(re.findall(r"^(?:Remv|Purg) (\S+)", planned, re.MULTILINE)) - set(new_versions))
    indispensable = {*needed(host), "salt-minion"}
    return {
        "new_versions": new_versions,
        "removed": removed,
        "removed_but_needed": [name for name in removed if name in indispensable],
    }
