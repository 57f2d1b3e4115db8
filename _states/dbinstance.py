"""Ensure that the instance on the shared volume exists and has the databases and accounts wanted.

Once per cluster, on the node that has the volume. No instance or database is overwritten or removed.
"""

from collections.abc import Sequence
from functools import partial
from typing import Any

from hadb_core.database import db_access, db_content, db_datadir, db_paths
from hadb_core.effects import db_contents, server_paths, site_role
from hadb_core.errors import HadbError, Invalid
from hadb_core.ops import server, server_instance
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.pillar import access
from hadb_core.plan import Plan, Step
from hadb_minion import host

__virtualname__ = "dbinstance"


def __virtual__() -> str:
    return __virtualname__


def initialised(
    name: str, mount_point: str, flavour: str, user: str = "mysql", config: str = server.CONFIG
) -> StateResult:
    """Ensure that there is an instance in a data directory on the mounted volume.

    name
        The data directory.
    mount_point
        Where the volume is mounted.
    flavour
        ``mariadb`` or ``mysql``.
    user
        The account that runs the server.
    config
        The server's option file.

    **Safety**: only an empty or missing directory is used, and only on the mounted volume. An
    instance that is there is left as it is. An initialisation that was cut off is made again.

    .. code-block:: yaml

        /dbmnt/mysql:
          dbinstance.initialised:
            - mount_point: /dbmnt
            - flavour: mariadb
    """
    args = {"datadir": name, "flavour": flavour, "user": user, "config": config}

    def plan() -> Plan:
        steps = db_datadir.plan(
            server_instance.place(name, mount_point),
            datadir=name,
            mount_point=mount_point,
            flavour=flavour,
            uid=server_instance.user_id(user),
            test=__opts__["test"],
            args=args,
        )
        if steps:
            found = db_paths.refusals_of_new(server_paths.configured(config), mount_point, flavour, {})
            if found:
                raise Invalid(found)
        return steps

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, host(globals()), server_instance),
        test=__opts__["test"],
        done=f"There is a {flavour} instance in {name}",
    )


def content_present(
    name: str,
    mount_point: str,
    flavour: str,
    presets: list[str],
    databases: dict[str, Any],
    accounts: dict[str, Any],
    socket: str = server.SOCKET,
    pid_file: str = server.PID_FILE,
    config: str = server.CONFIG,
    other_accounts: Sequence[str] = (),
    close: Sequence[str] = (),
) -> StateResult:
    """Ensure that the databases exist, and that the accounts have exactly the pillar's access.

    name
        The data directory.
    mount_point
        Where the volume is mounted.
    flavour
        ``mariadb`` or ``mysql``.
    presets
        Sets of databases and accounts that hadb knows, such as ``openstack_nova``.
    databases
        Name to ``{charset, collation}``.
    accounts
        Name to ``{hosts, grants, tls, plugin, admin}``. The password is read from
        ``hadb:database:accounts:NAME:password``.
    socket, pid_file, config
        The server's.
    other_accounts, close
        As under ``hadb:database``.

    **Safety**: uses the server that runs; if none does, and no cluster manages one, a temporary
    server without network is started and shut down again. An account that an earlier run had, and
    this one lacks, is locked. Access that is in use is closed only with ``close``; without it the state does the
    rest, and fails. Accounts that no run has had are left alone, with a warning.

    .. code-block:: yaml

        /dbmnt/mysql:
          dbinstance.content_present:
            - mount_point: /dbmnt
            - flavour: mariadb
            - presets: [openstack_nova]
            - databases: {glance: {charset: utf8mb3, collation: utf8mb3_general_ci}}
            - accounts: {nova: {}, glance: {grants: {glance: ALL PRIVILEGES}}}
    """
    here = host(globals())
    wanted = {
        "presets": presets,
        "databases": databases,
        "accounts": accounts,
        "other_accounts": other_accounts,
        "close": close,
    }
    try:
        target = access.wanted(wanted, here.pillar)
        if site_role.is_standby(name):
            return {
                "name": name,
                "result": True,
                "changes": {},
                "comment": "A standby has those of its source",
            }
        if __opts__["test"] and not server.ping(here, socket, name):
            place = server_instance.place(name, mount_point)
            return converge(
                name,
                plan=lambda: _prediction(target, flavour, place),
                apply=lambda _: None,
                test=True,
                done="",
            )
        served = server_instance.serve(here, name, flavour, socket, pid_file, config)
    except HadbError as error:
        return {"name": name, "result": False, "changes": {}, "comment": str(error)}
    ret = db_contents.Server(here.run_all, served, flavour).converge(name, target, __opts__["test"])
    if served != socket:
        _release(ret)
    return ret


def _prediction(target: db_content.Wanted, flavour: str, place: db_datadir.Place) -> Plan:
    """A test run starts no server: without an instance all is missing, with a stopped one nothing is known."""
    if not place.mounted or not db_datadir.flavour_in(place):
        nothing = db_access.Facts(flavour, ())
        return db_contents.Survey({"databases": {}}, nothing, target, db_access.plan(nothing, target)).plan
    return Plan((Step("serve", "contents", "unknown, no server runs", "checked and completed"),))


def _release(ret: StateResult) -> None:
    try:
        server_instance.release()
    except HadbError as error:
        ret["result"] = False
        ret["comment"] += f"\n{error}"
