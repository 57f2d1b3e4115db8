"""What a database server needs of its node: account, masked units, AppArmor rules, option file.

Everything here is safe on any node at any time.
"""

from __future__ import annotations

import pwd
from collections.abc import Sequence
from pathlib import Path

from hadb_core import files
from hadb_core.database import db_config, db_node
from hadb_core.effects import places
from hadb_core.errors import Refused, Unreadable
from hadb_core.host import Host
from hadb_core.resources import CIB_FILE, awaits_adoption, started_by

_RUNTIME_UNITS = Path("/run/systemd/system")  # exists while systemd runs, sd_booted(3)
_LOCAL_UNITS = Path("/etc/systemd/system")
# Pacemaker gives it to each unit that it starts, until it stops it (lib/services/systemd.c).
_PACEMAKER_DROP_IN = "50-pacemaker.conf"


def group_add(host: Host, name: str, gid: int) -> None:
    """Make a system group. Raises CommandFailed where its name or number is taken."""
    host.run("groupadd", "--system", "--gid", str(gid), name)


def user_add(host: Host, name: str, uid: int, gid: int, home: str) -> None:
    """Make a system user that nobody can log in as. ``home`` is not created."""
    ids = ("--uid", str(uid), "--gid", str(gid))
    host.run(
        "useradd", "--system", *ids, "--home-dir", home, "--no-create-home", "--shell", "/bin/false", name
    )


def units(host: Host, names: Sequence[str] | None = None) -> dict[str, db_node.Unit]:
    """Return the state of units, which need not exist. Default: all that can start a server."""
    names = names or db_node.UNITS
    return {
        name: {"masked": _is_masked(name), "active": state not in ("inactive", "failed")}
        for name, state in zip(names, _active_states(host, names), strict=True)
    }


def unit_of_cluster() -> db_node.ClusterUnit:
    """Return whether Pacemaker starts the database by a systemd unit."""
    cib = files.read(CIB_FILE)
    return {
        "needed": started_by(cib, db_node.UNITS) if cib else "",
        "started": any(
            (_RUNTIME_UNITS / f"{name}.d" / _PACEMAKER_DROP_IN).exists() for name in db_node.UNITS
        ),
    }


def refuse_unadopted(host: Host) -> None:
    """Raise Refused on a node of a cluster that was built by hand, until its adoption has begun."""
    if not (cib := files.read(CIB_FILE)):
        return
    storage = host.document()["storage"]
    if awaits_adoption(cib, storage["vg"], storage["filesystem"]["mount_point"]):
        raise Refused(
            "Pacemaker has the volume in resources that are not hadb's, so this node's files were left alone",
            "`salt-run hadb.adopt NODE NODE` adopts a cluster that was built by hand",
        )


def mask(host: Host, unit: str | Sequence[str]) -> None:
    """Keep systemd from starting units, also those that are not installed yet. A running one goes on.

    unit
        One, or several: after each call systemd reads all that it knows again.
    """
    host.run("systemctl", "mask", *([unit] if isinstance(unit, str) else unit))


def apparmor_permit(host: Host, path: str, text: str, profile: str) -> None:
    """Write a local AppArmor file and load the profile that reads it, if there is one.

    Loading a profile again changes what a running server may do; it does not restart it.
    """
    files.replace(path, text)
    if (places.KERNEL / "profiles").exists() and Path(profile).is_file():
        host.run("apparmor_parser", "--replace", "--write-cache", profile)


def write(host: Host, path: str, text: str, user: str = "mysql") -> None:
    """Replace the option file atomically. Only root and the group of ``user`` may read it."""
    files.keep(path, db_config.HEADER)
    files.replace(path, text, mode=db_config.MODE, owner=(0, pwd.getpwnam(user).pw_gid))


def _is_masked(unit: str) -> bool:
    link = _LOCAL_UNITS / unit
    return link.is_symlink() and str(link.readlink()) == "/dev/null"


def _active_states(host: Host, names: Sequence[str]) -> list[str]:
    """Return systemd's ``ActiveState`` of each unit; ``inactive`` also for one that does not exist."""
    # Without a running systemd (a chroot) nothing can be active.
    if not _RUNTIME_UNITS.is_dir():
        return ["inactive"] * len(names)
    # One call: each takes 0.3 s on a small node.
    states = host.run("systemctl", "show", "--property=ActiveState", "--value", *names).out.split()
    if len(states) != len(names):
        raise Unreadable("systemctl show", f"{len(states)} answers for {len(names)} units")
    return states
