"""What a database needs of its node: account, units, AppArmor, option file.

Everything here is about one node and safe on any node at any time. The database itself is
:mod:`dbinstance`'s.
"""

from __future__ import annotations

import hashlib
import pathlib
import pwd
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.checks import fresh, server
from hadb_core.database import db_config, db_node
from hadb_core.effects import accounts, expiry, places, server_paths
from hadb_core.errors import Unreadable
from hadb_core.host import Host
from hadb_core.process import run
from hadb_core.resources import CIB_FILE, started_by

_RUNNING = pathlib.Path("/run/systemd/system")  # exists while systemd runs, sd_booted(3)
# Pacemaker gives it to each unit that it starts, until it stops it (lib/services/systemd.c).
_OF_PACEMAKER = "50-pacemaker.conf"
_UNITS = pathlib.Path("/etc/systemd/system")
_APPARMOR = places.KERNEL


def identities(host: Host, wanted: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the accounts of this node: ``{"users": {name: [uid, gid]}, "groups": {name: gid}}``.

    wanted
        ``name``, ``group``, ``uid`` and ``gid`` of an account to ask for as well: a directory service need not list its own.
    """
    return accounts.identities(wanted, everyone=True)


def group_add(host: Host, name: str, gid: int) -> None:
    """Make a system group with this id.

    name, gid
        The group and its number; ``CommandFailed`` when either is taken.
    """
    run(host.run_all, ["groupadd", "--system", "--gid", str(gid), name])


def user_add(host: Host, name: str, uid: int, gid: int, home: str) -> None:
    """Make a system user with these ids that nobody can log in as. ``home`` is not created.

    name, uid, gid, home
        The user, its number, its group's number, its home directory.
    """
    run(
        host.run_all,
        [
            "useradd",
            "--system",
            "--uid",
            str(uid),
            "--gid",
            str(gid),
            "--home-dir",
            home,
            "--no-create-home",
            "--shell",
            "/bin/false",
            name,
        ],
    )


def units(host: Host, names: list[str] | None = None) -> dict[str, dict[str, bool]]:
    """Return ``{unit: {"masked": bool, "active": bool}}`` of the units that can start a server.

    names
        Units; all that hadb knows of unless given. A unit need not exist.
    """
    asked = list(names or db_node.UNITS)
    return {
        name: {"masked": _masked(name), "active": state not in ("inactive", "failed")}
        for name, state in zip(asked, _states(host, asked), strict=True)
    }


def unit_of_cluster(host: Host) -> dict[str, Any]:
    """Return whether Pacemaker starts the database by a systemd unit, as in pairs that were built by hand.

    ``{"needed": the unit by which it would start it now, or "", "started": whether it has started what runs}``.
    """
    cib = files.read(CIB_FILE)
    return {
        "needed": started_by(cib, db_node.UNITS) if cib else "",
        "started": any((_RUNNING / f"{name}.d" / _OF_PACEMAKER).exists() for name in db_node.UNITS),
    }


def mask(host: Host, unit: str | list[str]) -> None:
    """Keep systemd from starting a unit, also one that is not installed yet. A running one goes on.

    unit
        Its name: ``mariadb.service``. Or a list of several: after each call systemd reads all that it knows again.
    """
    run(host.run_all, ["systemctl", "mask", *([unit] if isinstance(unit, str) else unit)])


def apparmor_facts(host: Host, flavour: str, binary: str = "/usr/sbin/mysqld") -> dict[str, Any]:
    """Return AppArmor's files: ``{"enabled": bool, "profiles": {name: text}, "local": text}``.

    flavour, binary
        ``mariadb`` or ``mysql``, and the server's program. ``profiles`` has the one that confines it, if any.
    """
    return places.apparmor(flavour, _APPARMOR, binary)


def apparmor_permit(host: Host, path: str, text: str, profile: str) -> None:
    """Write a local AppArmor file and load the profile that reads it, if there is one.

    Loading a profile again changes what a running server may do; it does not restart it.

    path, text
        The local file and what goes into it.
    profile
        The profile that reads it.
    """
    files.replace(path, text)
    if (_APPARMOR / "profiles").exists() and pathlib.Path(profile).is_file():
        run(host.run_all, ["apparmor_parser", "--replace", "--write-cache", profile])


def read(host: Host, path: str) -> str | None:
    """Return a file's text, ``None`` if it does not exist.

    path
        The file.
    """
    return files.read(path)


def write(host: Host, path: str, text: str, user: str = "mysql") -> None:
    """Replace the option file at once: readers see the old or the new text.

    path, text
        The file and all that it shall hold.
    user
        The server's account; only its group and root may read the file.
    """
    files.keep(path, db_config.HEADER)
    files.replace(path, text, mode=db_config.MODE, owner=(0, pwd.getpwnam(user).pw_gid))


def _masked(unit: str) -> bool:
    link = _UNITS / unit
    return link.is_symlink() and str(link.readlink()) == "/dev/null"


def _states(host: Host, units: list[str]) -> list[str]:
    """Return systemd's ``ActiveState`` of each unit; ``inactive`` also for one that does not exist."""
    # Without a running systemd (a chroot) nothing can be active.
    if not _RUNNING.is_dir():
        return ["inactive"] * len(units)
    # One call: each takes 0.3 s on a small node.
    argv = ["systemctl", "show", "--property=ActiveState", "--value", *units]
    states = run(host.run_all, argv).out.split()
    if len(states) != len(units):
        raise Unreadable("systemctl show", f"{len(states)} answers for {len(units)} units")
    return states


def unfit(host: Host, document: dict[str, Any]) -> list[dict[str, Any]]:
    """Return every reason why this node could not run the database server, for the check ``takeover``.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``: no server, an option file that it refuses, an account with
    other ids, AppArmor, a port that another program has, another release or time zone than the running database has, certificates that expire.
    """
    return fresh.findings(host.run_all, document, host.pillar, only=server)


def certificates(host: Host, config: str) -> dict[str, str]:
    """Return whom the server's certificates make clients trust: the issuer of its own, and a digest of its authorities'.

    config
        The server's option file. Empty where it names none.
    """
    return {
        name: _certificate(str(path)).issuer.rfc4514_string()
        if name == "ssl_cert"
        else hashlib.sha256(path.read_bytes()).hexdigest()
        for name, path in expiry.files_of(server_paths.configured(config)).items()
        if path.is_file()
    }


def _certificate(path: str) -> Any:
    """Return the first certificate in a file."""
    from cryptography import x509  # comes with Salt; loaded only where the site has certificates

    return x509.load_pem_x509_certificate(Path(path).read_bytes())
