"""What a database needs of its node: account, units, AppArmor, option file.

Everything here is about one node and safe on any node at any time. The database itself is
:mod:`dbinstance`'s.
"""

from __future__ import annotations

import contextlib
import datetime
import grp
import hashlib
import pathlib
import pwd
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.database import db_config, db_content, db_directories, db_facts, db_fitness, db_node
from hadb_core.effects import db_client, expiry, places, server_paths
from hadb_core.errors import CommandFailed, NotReady, Refused, Unreadable
from hadb_core.findings import Finding, finding
from hadb_core.process import run
from hadb_core.resources import CIB_FILE, started_by
from hadb_core.status import readiness

__virtualname__ = "dbnode"

_RUNNING = pathlib.Path("/run/systemd/system")  # exists while systemd runs, sd_booted(3)
# Pacemaker gives it to each unit that it starts, until it stops it (lib/services/systemd.c).
_OF_PACEMAKER = "50-pacemaker.conf"
_UNITS = pathlib.Path("/etc/systemd/system")
_APPARMOR = places.KERNEL


def __virtual__() -> str:
    return __virtualname__


def identities(wanted: dict[str, Any] | None = None) -> dict[str, Any]:
    """Internal. Return the accounts of this node: ``{"users": {name: [uid, gid]}, "groups": {name: gid}}``.

    wanted
        ``name``, ``group``, ``uid`` and ``gid`` of an account to ask for as well: a directory service need not list its own.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.identities
    """
    users, groups = pwd.getpwall(), grp.getgrall()
    if wanted:
        users += [*_found(pwd.getpwnam, wanted["name"]), *_found(pwd.getpwuid, wanted["uid"])]
        groups += [*_found(grp.getgrnam, wanted["group"]), *_found(grp.getgrgid, wanted["gid"])]
    return {
        "users": {user.pw_name: (user.pw_uid, user.pw_gid) for user in users},
        "groups": {group.gr_name: group.gr_gid for group in groups},
    }


def group_add(name: str, gid: int) -> None:
    """Internal. Make a system group with this id.

    name, gid
        The group and its number; ``CommandFailed`` when either is taken.

    CLI Example:

    .. code-block:: bash

        salt db1 dbnode.group_add mysql 3306
    """
    run(__salt__["cmd.run_all"], ["groupadd", "--system", "--gid", str(gid), name])


def user_add(name: str, uid: int, gid: int, home: str) -> None:
    """Internal. Make a system user with these ids that nobody can log in as. ``home`` is not created.

    name, uid, gid, home
        The user, its number, its group's number, its home directory.

    CLI Example:

    .. code-block:: bash

        salt db1 dbnode.user_add mysql 3306 3306 /var/lib/mysql
    """
    run(
        __salt__["cmd.run_all"],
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


def units(names: list[str] | None = None) -> dict[str, dict[str, bool]]:
    """Internal. Return ``{unit: {"masked": bool, "active": bool}}`` of the units that can start a server.

    names
        Units; all that hadb knows of unless given. A unit need not exist.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.units
    """
    asked = list(names or db_node.UNITS)
    return {
        name: {"masked": _masked(name), "active": state not in ("inactive", "failed")}
        for name, state in zip(asked, _states(asked), strict=True)
    }


def unit_of_cluster() -> dict[str, Any]:
    """Internal. Return whether Pacemaker starts the database by a systemd unit, as in pairs that were built by hand.

    ``{"needed": the unit by which it would start it now, or "", "started": whether it has started what runs}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.unit_of_cluster
    """
    cib = files.read(CIB_FILE)
    return {
        "needed": started_by(cib, db_node.UNITS) if cib else "",
        "started": any((_RUNNING / f"{name}.d" / _OF_PACEMAKER).exists() for name in db_node.UNITS),
    }


def mask(unit: str | list[str]) -> None:
    """Internal. Keep systemd from starting a unit, also one that is not installed yet. A running one goes on.

    unit
        Its name: ``mariadb.service``. Or a list of several: after each call systemd reads all that it knows again.

    CLI Example:

    .. code-block:: bash

        salt db1 dbnode.mask mariadb.service
    """
    run(__salt__["cmd.run_all"], ["systemctl", "mask", *([unit] if isinstance(unit, str) else unit)])


def apparmor_facts(flavour: str, binary: str = "/usr/sbin/mysqld") -> dict[str, Any]:
    """Internal. Return AppArmor's files: ``{"enabled": bool, "profiles": {name: text}, "local": text}``.

    flavour, binary
        ``mariadb`` or ``mysql``, and the server's program. ``profiles`` has the one that confines it, if any.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.apparmor_facts mysql
    """
    return places.apparmor(flavour, _APPARMOR, binary)


def apparmor_permit(path: str, text: str, profile: str) -> None:
    """Internal. Write a local AppArmor file and load the profile that reads it, if there is one.

    Loading a profile again changes what a running server may do; it does not restart it.

    path, text
        The local file and what goes into it.
    profile
        The profile that reads it.

    CLI Example:

    .. code-block:: bash

        salt db1 dbnode.apparmor_permit /etc/apparmor.d/local/usr.sbin.mysqld '  /dbmnt/mysql/** rwk,' \
            /etc/apparmor.d/usr.sbin.mysqld
    """
    files.replace(path, text)
    if (_APPARMOR / "profiles").exists() and pathlib.Path(profile).is_file():
        run(__salt__["cmd.run_all"], ["apparmor_parser", "--replace", "--write-cache", profile])


def read(path: str) -> str | None:
    """Internal. Return a file's text, ``None`` if it does not exist.

    path
        The file.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.read /etc/hadb/my.cnf
    """
    return files.read(path)


def write(path: str, text: str) -> None:
    """Internal. Replace a file that everybody may read (0644, root) at once: readers see the old or the new text.

    path, text
        The file and all that it shall hold.

    CLI Example:

    .. code-block:: bash

        salt db1 dbnode.write /etc/hadb/my.cnf "$(cat my.cnf)"
    """
    files.keep(path, db_config.HEADER)
    files.replace(path, text)


def _found(look_up: Callable[[Any], Any], key: str | int) -> list[Any]:
    try:
        return [look_up(key)]
    except KeyError:
        return []


def _masked(unit: str) -> bool:
    link = _UNITS / unit
    return link.is_symlink() and str(link.readlink()) == "/dev/null"


def _states(units: list[str]) -> list[str]:
    """Return systemd's ``ActiveState`` of each unit; ``inactive`` also for one that does not exist."""
    # Without a running systemd (a chroot) nothing can be active.
    if not _RUNNING.is_dir():
        return ["inactive"] * len(units)
    # One call: each takes 0.3 s on a small node.
    argv = ["systemctl", "show", "--property=ActiveState", "--value", *units]
    states = run(__salt__["cmd.run_all"], argv).out.split()
    if len(states) != len(units):
        raise Unreadable("systemctl show", f"{len(states)} answers for {len(units)} units")
    return states


def unfit(document: dict[str, Any]) -> list[dict[str, Any]]:
    """Internal. Return every reason why this node could not run the database server, for the check ``takeover``.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``: no server, an option file that it refuses, an account with
    other ids, AppArmor, a port that another program has, another release or time zone than the running database has, certificates that expire.

    CLI Example:

    .. code-block:: bash

        salt-call dbnode.unfit "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    database = document["database"]
    try:
        db_client.server(database["flavour"], database["binary"])
    except NotReady as error:
        return [finding("server-unstartable", error.reason, error.remedy).returned()]
    mount_point = document["storage"]["filesystem"]["mount_point"]
    settings = server_paths.configured(database["config_file"])
    written = db_directories.local(settings, mount_point)
    found = [
        *_config(database, mount_point),
        *db_directories.taken(written, server_paths.entries(written), database["user"]["name"]),
        *_account(database["user"]),
        *db_fitness.confined(
            database,
            document["backup"].get("directory", ""),
            __salt__["dbnode.apparmor_facts"](database["flavour"], database["binary"]),
            settings,
        ),
        *_port(database),
        *_running(document),
        *_collation(database),
    ]
    return [one.returned() for one in found]


def certificates(config: str) -> dict[str, str]:
    """Internal. Return whom the server's certificates make clients trust: the issuer of its own, and a digest of its authorities'.

    config
        The server's option file. Empty where it names none.

    CLI Example:

    .. code-block:: bash

        salt '*' dbnode.certificates /etc/hadb/my.cnf
    """
    return {
        name: _certificate(str(path)).issuer.rfc4514_string()
        if name == "ssl_cert"
        else hashlib.sha256(path.read_bytes()).hexdigest()
        for name, path in expiry.files_of(server_paths.configured(config)).items()
        if path.is_file()
    }


def _config(database: dict[str, Any], mount_point: str) -> Iterator[Finding]:
    path = database["config_file"]
    text = files.read(path)
    if text is None:
        yield finding(
            "server-unstartable",
            f"option file {path} is missing",
            "run `state.apply hadb.database` on this node",
        )
        return
    if database["user"]["name"] not in __salt__["dbnode.identities"](database["user"])["users"]:
        return  # as nobody else can it be asked
    found = __salt__["dbtrial.faults"](
        text,
        database["flavour"],
        database["binary"],
        database["settings"],
        start=False,
        mount_point=mount_point,
    )
    for fault in found:
        yield finding(
            "server-unstartable", fault, "correct the pillar, then run `state.apply hadb` on this node"
        )
    settings, utc = db_config.of_server(text), datetime.timezone.utc
    if first := expiry.first_end(__salt__["cmd.run_all"], expiry.read(settings)):
        name, ends = first[0], datetime.datetime.fromtimestamp(first[1], utc)
        yield from db_fitness.certificate(name, settings[name], ends, datetime.datetime.now(utc))


def _account(user: dict[str, Any]) -> Iterator[Finding]:
    there = __salt__["dbnode.identities"](user)
    wanted = db_node.Identity(user["name"], user["group"], user["uid"], user["gid"], user["home"])
    try:
        if db_node.plan_identity(there["users"], there["groups"], wanted):
            yield finding(
                "server-unstartable",
                f"user {wanted.name} is missing",
                "run `state.apply hadb.database` on this node",
            )
    except Refused as error:
        yield finding("server-unstartable", error.reason, error.remedy)


def _port(database: dict[str, Any]) -> Iterator[Finding]:
    # Where the instance is, its own server listens.
    if places.has_instance(Path(database["datadir"])):
        return
    taken = readiness.port_taken(database["port"])
    if not taken:
        return
    if __salt__["dbinstance.ping"](database["socket"]):
        yield db_fitness.removed(database["datadir"])
    else:
        yield from taken


def _running(document: dict[str, Any]) -> Iterator[Finding]:
    """Compare with the database that runs, here or on the other node; where none runs there is nothing to compare with."""
    login = db_fitness.login(document)
    there: dict[str, Any] = __salt__["dbinstance.reachable"](*login, timeout=2) if login else {"ok": False}
    if there["ok"]:
        # The client is of the same release; a process with the server's name would look like a second server.
        installed = run(__salt__["cmd.run_all"], [db_client.program(), "--version"]).out
        yield from db_fitness.other_release(installed, there["version"])
        time.tzset()  # a minion goes on with the zone that it began with
        yield from db_fitness.other_clock(time.localtime().tm_gmtoff, there)


def _collation(database: dict[str, Any]) -> Iterator[Finding]:
    if database["flavour"] == "mariadb" and places.socket_made(database["socket"]):
        # A server that does not answer is another finding.
        with contextlib.suppress(CommandFailed):
            rows = db_client.query(
                __salt__["cmd.run_all"], db_facts.COLLATIONS["mariadb"], database["socket"]
            )
            facts = db_facts.content("mariadb", rows, lambda *_: None)
            yield from (finding("collation", remark, "") for remark in db_content.collations(facts))


def _certificate(path: str) -> Any:
    """Return the first certificate in a file."""
    from cryptography import x509  # comes with Salt; loaded only where the site has certificates

    return x509.load_pem_x509_certificate(Path(path).read_bytes())
