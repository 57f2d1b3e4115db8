"""A node's operating system, brought up to date: its new packages, and the boot that lets them count."""

import contextlib
import re
from collections.abc import Mapping
from typing import NamedTuple

import salt.version

from hadb_core.database import db_config, db_facts
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import apt, server, server_online
from hadb_core.waiting import polls
from hadb_pair import BOOTED, Pair, Silent, say

REBOOT = "a reboot"
# Every installation is written there.
_PACKAGES = "/var/lib/dpkg/status"
# On a node whose standby is an upgrade's, not an operator's.
_UNDER_WAY = "/etc/hadb/upgrading"
_SERVER = re.compile(r"(mariadb|mysql|mysql-community)-server(-core)?(-[\d.]+)?")
_BOOT = "/proc/sys/kernel/random/boot_id"
_UNIT = apt.UPGRADE_UNIT
_INSTALLED = 7200  # s for a whole release
_POLL = 10  # s; each job of the minion takes CPU time from apt
# systemd does all of it, up to the reboot: an update of Salt ends the job of the minion that has asked.
_UPGRADE = (
    "systemd-run",
    f"--unit={_UNIT}",
    "--no-block",
    "--service-type=oneshot",
    "--setenv=DEBIAN_FRONTEND=noninteractive",
    # It would restart this very unit.
    "--setenv=NEEDRESTART_SUSPEND=1",
    # The daemons of one release of Pacemaker must not start the programs of another.
    "--property=ExecStartPre=systemctl stop pacemaker corosync",
    # An earlier run may have been cut off.
    f"--property=ExecStartPre=-{' '.join(apt.DPKG)} --configure --pending",
    "--property=SuccessAction=reboot",
    *apt.DIST_UPGRADE,
    *("--option=Dpkg::Options::=--force-confold", "--option=Dpkg::Options::=--force-confdef"),
)
# Since this series new tables get another collation.
_OTHER_COLLATION = (11, 5)


class MajorUpgrade(NamedTuple):
    """The server's series before and after, such as ``(10, 11)`` and ``(11, 8)``."""

    old: tuple[int, ...]
    new: tuple[int, ...]

    def __str__(self) -> str:
        return "from {}.{} to {}.{}".format(*self.old, *self.new)


def simulate(pair: Pair, node: str) -> apt.Upgrade:
    """Return what an upgrade would do to a node, once its apt is free. Raises Refused where that would harm it."""
    foreseen = pair.watch(apt.simulated_upgrade, node)()
    needed = foreseen["removed_but_needed"]
    if needed:
        raise Refused(
            f"the upgrade of {node} would remove {', '.join(needed)}, which hadb needs "
            f"(all that it would remove: {', '.join(foreseen['removed'])})",
            "`apt-get --simulate -o Debug::pkgProblemResolver=yes dist-upgrade` there says why. Correct apt's sources, "
            f"or keep what is installed with `apt-mark hold {' '.join(needed)}`; "
            "if another package takes the place of one, name it under hadb:packages",
        )
    minion, master = foreseen["new_versions"].get("salt-minion", ""), salt.version.__version__
    if _salt_release(minion) > _salt_release(master):
        raise Refused(
            f"the upgrade of {node} would install salt-minion {minion}, and Salt supports no minion that is newer "
            f"than its master, which has {master}",
            f"upgrade the master first, or run `apt-mark hold salt-minion salt-common` on {node}",
        )
    return foreseen


def _salt_release(version: str) -> tuple[int, ...]:
    """Return ``(3006, 9)`` for Salt's ``3006.9`` and for a package's ``1:3006.9+dfsg-2``."""
    found = re.match(r"(?:\d+:)?(\d+)(?:\.(\d+))?", version)
    return tuple(map(int, found.groups("0"))) if found else ()


def waiting(pair: Pair, node: str, foreseen: apt.Upgrade) -> dict[str, str]:
    """Return what a node waits for: new versions by package, and :data:`REBOOT` where some were installed since it has started."""
    return foreseen["new_versions"] | ({REBOOT: ""} if _needs_reboot(pair, node) else {})


def new_series(pair: Pair, offered: Mapping[str, Mapping[str, str]]) -> MajorUpgrade | None:
    """Return the two series where a node has or would get a later series than the running server's.

    offered
        What :func:`waiting` says, by node.
    """
    # A node whose upgrade was cut off is no member.
    nodes = sorted({*pair.members, *offered})
    installed = [pair.do(server.versions, node)().get("server", "") for node in nodes]
    coming = [
        version for some in offered.values() for name, version in some.items() if _SERVER.fullmatch(name)
    ]
    running = pair.do(server.health, pair.active)(pair.settings["database"]["socket"])
    old = db_facts.series(running.get("version", "")) or min(map(db_facts.series, installed))
    new = max(map(db_facts.series, installed + coming))
    return MajorUpgrade(old, new) if old and new > old else None


def warnings(pair: Pair, series: MajorUpgrade) -> dict[str, str]:
    """Return what the pillar should say before an upgrade."""
    database = pair.settings["database"]
    is_set = "character_set_collations" in db_config.named(database["settings"])
    if is_set or database["flavour"] != "mariadb" or not series.old < _OTHER_COLLATION <= series.new:
        return {}
    return {
        "collation": "new tables will get a different one than the old ones, and `nova-manage db sync` then fails: "
        "write `loose-character-set-collations: utf8mb3=utf8mb3_general_ci` under hadb:database:settings"
    }


def finish(pair: Pair) -> dict[str, str]:
    """Upgrade the system tables where they are of an older series than the server, and say so."""
    was_due = pair.active and pair.do(server_online.upgrade, pair.active)(pair.settings["database"]["socket"])
    return {"result": "the major upgrade is finished", "system tables": "upgraded"} if was_due else {}


def mark(pair: Pair, node: str, under_way: bool) -> None:
    """Record whether a node is in standby for an upgrade."""
    pair.salt(node, "file.touch" if under_way else "file.remove", _UNDER_WAY)


def is_under_way(pair: Pair, node: str) -> bool:
    """Return what :func:`mark` has recorded."""
    return bool(pair.salt(node, "file.file_exists", _UNDER_WAY))


def refuse_unfinished(pair: Pair, node: str) -> None:
    """Raise Refused where a node's packages are still being installed, are half installed, or wait for their reboot."""
    again = f"`salt-run hadb.maintain {node} upgrade=True` finishes that"
    try:
        # First, because hadb's own upgrade holds apt's lock until the reboot.
        if is_under_way(pair, node) and (_state(pair, node) != "inactive" or _needs_reboot(pair, node)):
            raise Refused(f"the upgrade of {node} did not finish with a reboot", again)
        is_broken = pair.watch(apt.half_installed, node)()
    except Silent:
        # It may just boot, and the cluster tells whether it could take over.
        return
    if is_broken:
        raise Refused(f"{node} has packages that are half installed", again)


def carry_out(pair: Pair, node: str) -> None:
    """Upgrade a node that was emptied, reboot it, and wait until its minion answers."""
    say(f"{node} gets its new packages, and reboots ...")
    try:
        before = pair.salt(node, "file.read", _BOOT)
        # One that an interrupted command has left at work is waited for.
        state = _state(pair, node)
        if state == "failed":
            _run(pair, node, "systemctl", "reset-failed", _UNIT)
        if state != "activating":
            _run(pair, node, *_UPGRADE)
        failure = _wait_for_boot(pair, node, before)
        if failure:
            raise HadbError(failure)
    except HadbError as error:
        again = f"repair that, then `salt-run hadb.maintain {node} upgrade=True` resumes"
        raise HadbError(f"{error}. {node} is in standby: {again}") from None


def _wait_for_boot(pair: Pair, node: str, before: str) -> str:
    """Return why a node has not booted anew, ``""`` when it has."""
    for _ in polls(_INSTALLED + BOOTED, _POLL):
        # The minion is away while it is updated, and while its node boots.
        with contextlib.suppress(HadbError):
            if pair.salt(node, "file.read", _BOOT) != before:
                return ""
            if _state(pair, node) == "failed":
                said = _run(pair, node, "journalctl", f"--unit={_UNIT}", "--lines=12", "--output=cat")
                return f"the upgrade of {node} has failed, see `journalctl -u {_UNIT}` there:\n{said}"
    return f"{node} has not come back from its upgrade"


def _needs_reboot(pair: Pair, node: str) -> bool:
    changed = pair.salt(node, "file.lstat", _PACKAGES)["st_mtime"]
    return bool(changed > pair.salt(node, "status.uptime")["since_t"])


def _state(pair: Pair, node: str) -> str:
    return _run(pair, node, "systemctl", "show", "--property=ActiveState", "--value", _UNIT)


def _run(pair: Pair, node: str, *argv: str) -> str:
    return str(pair.salt(node, "cmd.run", list(argv), python_shell=False)).strip()
