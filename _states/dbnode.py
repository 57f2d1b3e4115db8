"""Ensure what a database needs of its node. Node scope: safe on any node, at any time, also with the
database running: nothing here starts, stops or restarts it.
"""

from collections.abc import Callable
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from hadb_core import files as node_files
from hadb_core.database import db_apparmor, db_config, db_directories, db_node, db_paths
from hadb_core.effects import accounts, places, server_paths
from hadb_core.errors import Invalid, NotReady
from hadb_core.host import Host
from hadb_core.ops import server, server_node, server_trial
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.pillar import document as documents
from hadb_core.plan import Plan, Step
from hadb_minion import host

__virtualname__ = "dbnode"


def __virtual__() -> str:
    return __virtualname__


def identity_present(name: str, group: str, uid: int, gid: int, home: str) -> StateResult:
    """Ensure that the account that runs the server exists with these ids.

    name, group
        The user and its primary group.
    uid, gid
        Equal on both nodes: the files on the shared volume carry the numbers.
    home
        Its home directory, which is not created.

    **Safety**: nothing that exists is changed. An account with other numbers, or numbers that
    somebody else has, fail the state.

    .. code-block:: yaml

        mysql:
          dbnode.identity_present:
            - group: mysql
            - uid: 3306
            - gid: 3306
            - home: /var/lib/mysql
    """
    wanted = db_node.Identity(name, group, uid, gid, home)

    def plan() -> Plan:
        there = accounts.identities(asdict(wanted), everyone=True)
        return db_node.plan_identity(there["users"], there["groups"], wanted)

    return _converge(host(globals()), name, plan, f"User {name} has uid {uid} and gid {gid}")


def units_masked(name: str, units: list[str] | None = None, before_adoption: bool = False) -> StateResult:
    """Ensure that systemd can never start a database server: only Pacemaker does.

    name
        Any text.
    units
        Units; those of MariaDB's and MySQL's packages unless given. They need not exist yet.
    before_adoption
        A dry run then predicts what happens once an adoption has begun. It changes nothing in a real run.

    **Safety**: a server that runs under one of them is not stopped; the state fails and says how. It also fails
    where Pacemaker starts the database by one of them, or has the volume in resources that are not hadb's;
    ``hadb.adopt`` takes such a pair over.

    .. code-block:: yaml

        no unit can start a database:
          dbnode.units_masked: []
    """
    here = host(globals())

    def plan() -> Plan:
        of_cluster = server_node.unit_of_cluster()
        if before_adoption and __opts__["test"]:
            of_cluster["needed"] = ""
        else:
            server_node.refuse_unadopted(here)
        return db_node.plan_units(server_node.units(here, units), **of_cluster)

    return _converge(here, name, plan, "No unit can start a database server")


def directories_present(
    name: str,
    user: str,
    group: str,
    datadir: str,
    socket: str,
    pid_file: str,
    error_log: str,
    settings: dict[str, Any],
) -> StateResult:
    """Ensure that the server has the directories and logs that it needs on the node's own disks, also after a reboot.

    name
        The volume's mount point, below which nothing is touched.
    user, group
        The server's account.
    datadir, socket, pid_file, error_log, settings
        As in ``hadb:database``.

    **Safety**: owner and mode change only of a directory that is missing, or named for the server, as
    ``/var/log/mysql`` is. In any other one hadb makes the log file and no more.

    .. code-block:: yaml

        /dbmnt:
          dbnode.directories_present:
            - user: mysql
            - group: mysql
            - datadir: /dbmnt/mysql
            - socket: /run/mysqld/mysqld.sock
            - pid_file: /run/mysqld/mysqld.pid
            - error_log: /var/log/mysqld.log
            - settings: {tmpdir: /var/tmp/mysql}
    """
    paths = db_config.named(settings, datadir=datadir, socket=socket, pid_file=pid_file, log_error=error_log)

    def plan() -> Plan:
        rules, uses = node_files.read(db_directories.TMPFILES), db_directories.local(paths, name)
        return db_directories.plan(uses, server_paths.entries(uses), user, group, rules)

    return converge(
        name,
        plan=plan,
        apply=server_paths.carry_out,
        test=__opts__["test"],
        done="The server has its directories",
    )


def apparmor_permits(
    name: str,
    flavour: str,
    datadir: str,
    files: list[str],
    config: str,
    backups: str = "",
    tls: bool = False,
    settings: dict[str, Any] | None = None,
    binary: str = server.BINARY,
) -> StateResult:
    """Ensure that AppArmor lets the server use its data directory.

    name
        Any text.
    flavour
        ``mariadb`` or ``mysql``.
    datadir
        The data directory.
    files
        Socket, pid file and log.
    config
        The option file.
    backups
        The directory for backups, if there is one: MySQL writes them itself.
    tls
        The server has the certificate of ``hadb:database:tls``.
    settings, binary
        As in ``hadb:database``: for the paths in them, and to find the profile that confines the program.

    .. code-block:: yaml

        AppArmor lets the server use its data:
          dbnode.apparmor_permits:
            - flavour: mysql
            - datadir: /dbmnt/mysql
            - files: [/run/mysqld/mysqld.sock]
            - config: /etc/hadb/my.cnf
    """

    def plan() -> Plan:
        facts = places.apparmor(flavour, binary=binary)
        rules = db_apparmor.rules(datadir, files, config, backups, tls, db_config.named(settings or {}))
        wanted = db_apparmor.override(flavour, rules, facts["profiles"], facts["local"])
        if wanted is None:
            return Plan(remarks=(f"Nothing confines {flavour} on this node.",))
        if wanted.text == facts["local"]:
            return Plan()
        args = {"path": wanted.path, "text": wanted.text, "profile": wanted.profile}
        return Plan((Step("apparmor_permit", f"file {wanted.path}", None, rules, args),))

    return _converge(host(globals()), name, plan, f"AppArmor lets the server use {datadir}")


def configured(
    name: str,
    flavour: str,
    datadir: str,
    socket: str,
    pid_file: str,
    error_log: str,
    user: str,
    port: int,
    bind_address: str,
    settings: dict[str, Any],
    binary: str = server.BINARY,
    mount_point: str = "",
) -> StateResult:
    """Ensure that the server's option file is as the pillar wants it, and that the server can start with it.

    name
        The file, ``/etc/hadb/my.cnf``.
    flavour, datadir, socket, pid_file, error_log, user, port, bind_address
        As in ``hadb:database`` (``user`` is the user's name).
    settings
        More of ``[mysqld]``. One that weakens durability fails the state. One that is ``(hidden)`` is read from
        the pillar, and never shown; only root and the server's group can read the file.
    binary
        The server's program.
    mount_point
        Of the volume. A change that puts a part of the instance elsewhere fails the state.

    **Safety**: a running server is not restarted; it takes the file at its next start. A new file is
    first tried with the server of this node. One that it would not start with, or would not heed, fails
    the state, also in a test run, and the old file stays.

    .. code-block:: yaml

        /etc/hadb/my.cnf:
          dbnode.configured:
            - flavour: mariadb
            - datadir: /dbmnt/mysql
            - socket: /run/mysqld/mysqld.sock
            - pid_file: /run/mysqld/mysqld.pid
            - error_log: /var/log/mysql/error.log
            - user: mysql
            - port: 3306
            - bind_address: 0.0.0.0
            - settings: {innodb_buffer_pool_size: 8G}
    """
    here = host(globals())
    basics = (flavour, datadir, socket, pid_file, error_log, user, port, bind_address)

    def plan() -> Plan:
        whole = documents.revealed(settings, here.pillar)
        found = db_config.faults(whole)
        if found:
            raise Invalid(found)
        text, there = db_config.render(db_config.Server(*basics, whole, mount_point)), node_files.read(name)
        steps = db_config.plan(name, there, text, user, server_paths.is_private(name, user))
        # A node without an option file may join a pair that has such a part: the preflight asks both nodes.
        old = server_paths.configured(name) if mount_point else None
        if old:
            new = set(db_paths.misplaced(db_config.of_server(text), mount_point)) - set(db_paths.uses(old))
            found = [
                db_paths.refusal(one, mount_point, db_config.keys(flavour, settings)) for one in sorted(new)
            ]
            if found:
                raise Invalid([*found, f"{name} was not changed."])
        # What the server has run with so far must not stop the upgrade of its packages; the preflight refuses it.
        is_new = there != text
        try:
            found = server_trial.faults(
                here,
                text,
                flavour,
                binary,
                settings,
                start=is_new,
                strict=is_new,
                path=name,
                mount_point=mount_point,
            )
        except NotReady:
            return replace(
                steps, remarks=(*steps.remarks, "No server is installed yet to check the settings.")
            )
        if found:
            raise Invalid(
                [*found, f"{name} was not changed." if there != text else f"{name} has this already."]
            )
        return steps

    return _converge(here, name, plan, f"{name} is as wanted")


def _converge(here: Host, name: str, plan: Callable[[], Plan], done: str) -> StateResult:
    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, server_node),
        test=__opts__["test"],
        done=done,
    )
