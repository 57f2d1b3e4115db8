"""A running server that hadb did not set up: its options, variables and accounts, and what an adoption changes."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core import files, secret_values
from hadb_core.adoption import items, of_server
from hadb_core.database import db_accounts, db_config, db_facts, db_server
from hadb_core.effects import db_client, db_contents, places
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import server_trial
from hadb_core.pillar import access
from hadb_core.pillar import document as documents
from hadb_core.process import run

_SOCKET = "/run/mysqld/mysqld.sock"
# Options that say where the others are.
_OF_FILES = ("--defaults-file=", "--defaults-extra-file=", "--defaults-group-suffix=", "--no-defaults")
_SET_BY_HAND = {
    "mariadb": "SELECT JSON_OBJECT('name', VARIABLE_NAME) FROM information_schema.SYSTEM_VARIABLES "
    "WHERE GLOBAL_VALUE_ORIGIN = 'SQL';\n",
    "mysql": "SELECT JSON_OBJECT('name', VARIABLE_NAME) FROM performance_schema.variables_info "
    "WHERE VARIABLE_SOURCE IN ('DYNAMIC', 'PERSISTED');\n",
}


def server(host: Host, mount_points: list[str]) -> dict[str, Any]:
    """Return this node's running server that has its data on one of some filesystems, else ``{}``.

    mount_points
        Of those filesystems.

    ``flavour``, ``options`` (of its files and its command line), ``variables``,
    which of them were ``given`` by a file and which
    ``set`` while it ran, and ``accounts`` as in ``db_accounts.summary``. Secrets are hidden.
    """
    process = _process(mount_points)
    if not process:
        return {}
    run_all, words = host.run_all, files.text(process / "cmdline").split("\0")[1:]
    flavour = "mariadb" if "mariadb" in (process / "exe").readlink().name else "mysql"
    options = db_config.options(
        [*_from_files(host, flavour, words), *(one for one in words if not one.startswith(_OF_FILES))]
    )
    socket = options.get("socket") or _SOCKET
    rows = db_client.query(run_all, db_facts.VARIABLES[flavour], socket)
    return {
        "flavour": flavour,
        "options": _hidden(options),
        "variables": _hidden({row["name"].lower(): row["value"] or "" for row in rows}),
        "given": [row["name"].lower() for row in rows if row.get("given")],
        "set": [row["name"].lower() for row in db_client.query(run_all, _SET_BY_HAND[flavour], socket)],
        "accounts": {
            str(one): db_accounts.summary(one)
            for one in db_contents.accounts(run_all, socket, flavour)
            if one.methods
        },
    }


def adoption(host: Host, document: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return what an adoption would keep, change or refuse of the running server and its accounts.

    A trial server is started for it.

    document
        The merged settings, as ``hadb.document`` returns them.
    """
    database, point = document["database"], document["storage"]["filesystem"]["mount_point"]
    living = server(host, [point])
    if not living:
        raise Refused(
            f"no server is running with its data in {point}", "correct hadb:storage:filesystem:mount_point"
        )
    if living["flavour"] != database["flavour"]:
        return items.by_fate([items.refused("server", living["flavour"], "correct hadb:database:flavour")])
    config = db_config.of_document(documents.with_secret_settings(document, host.pillar))
    there = db_contents.Server(host.run_all, living["variables"]["socket"], living["flavour"])
    contents, facts = there.read()
    target = access.wanted(database, host.pillar)
    resolves = living["variables"]["skip_name_resolve"] == "OFF"
    try:
        settings = list(of_server.settings(living, config, server_trial.variables(host, document)))
    except Refused as error:
        settings = [items.refused("server", error.reason, error.remedy)]
    settings += of_server.paths(living, point)
    if document["pacemaker"]["agents"] == "hadb":
        settings += of_server.temporary_files(living["variables"], config, places.mounted("/tmp"))
    return items.by_fate([*settings, *of_server.accounts(contents, facts, target, config, resolves)])


def _process(mount_points: list[str]) -> Path | None:
    there = [point for point in mount_points if places.mounted(point)]
    for process in Path("/proc").glob("[0-9]*"):
        # It may end meanwhile.
        with contextlib.suppress(OSError):
            is_ours = files.text(process / "comm").strip() in db_server.NAMES and (
                process / "root/run"
            ).samefile("/run")
            # By inode: systemd may have given it mounts of its own.
            above = (
                process / "cwd" / ("../" * steps) for steps in range(len((process / "cwd").readlink().parts))
            )
            if is_ours and any(folder.samefile(point) for folder in above for point in there):
                return process
    return None


def _from_files(host: Host, flavour: str, words: list[str]) -> list[str]:
    """Return what the option files tell a server with this command line, from all the groups that it reads."""
    run_all, groups = host.run_all, ["--mysqld"]
    if flavour == "mysql":
        series = re.findall(r"Ver (\d+\.\d+)", run(run_all, [db_client.program(), "--version"]).out)
        groups = ["mysqld", "server", *(f"mysqld-{one}" for one in series)]
    return run(
        run_all, ["my_print_defaults", *(one for one in words if one.startswith(_OF_FILES)), *groups]
    ).out.splitlines()


def _hidden(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: secret_values.shown(name, value) for name, value in values.items()}
