"""A running server that hadb did not set up: its options, variables and accounts, and what an adoption changes."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TypeVar

from hadb_core import files, secret_values
from hadb_core.adoption import items, of_server
from hadb_core.database import db_config, db_facts, db_server
from hadb_core.effects import db_client, db_contents, places
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import accounts, server_trial
from hadb_core.ops.server import SOCKET
from hadb_core.pillar import access
from hadb_core.pillar import document as documents
from hadb_core.settings import Document

_Value = TypeVar("_Value")

# Options that say where the others are.
_FILE_OPTIONS = ("--defaults-file=", "--defaults-extra-file=", "--defaults-group-suffix=", "--no-defaults")
_SET_BY_HAND = {
    "mariadb": "SELECT JSON_OBJECT('name', VARIABLE_NAME) FROM information_schema.SYSTEM_VARIABLES "
    "WHERE GLOBAL_VALUE_ORIGIN = 'SQL';\n",
    "mysql": "SELECT JSON_OBJECT('name', VARIABLE_NAME) FROM performance_schema.variables_info "
    "WHERE VARIABLE_SOURCE IN ('DYNAMIC', 'PERSISTED');\n",
}


def server(host: Host, mount_points: Sequence[str]) -> of_server.ExistingServer:
    """Return this node's running server that has its data on one of these filesystems, else ``{}``."""
    process = _find_process(mount_points)
    if not process:
        return {}
    arguments = files.text(process / "cmdline").split("\0")[1:]
    flavour = "mariadb" if "mariadb" in (process / "exe").readlink().name else "mysql"
    from_command_line = [one for one in arguments if not one.startswith(_FILE_OPTIONS)]
    options = db_config.options([*_options_in_files(host, flavour, arguments), *from_command_line])
    socket = options.get("socket") or SOCKET
    variables = db_client.query(host.run_all, db_facts.VARIABLES[flavour], socket)
    set_by_hand = db_client.query(host.run_all, _SET_BY_HAND[flavour], socket)
    return {
        "flavour": flavour,
        "options": _without_secrets(options),
        "variables": _without_secrets({row["name"].lower(): row["value"] or "" for row in variables}),
        "given": [row["name"].lower() for row in variables if row.get("given")],
        "set": [row["name"].lower() for row in set_by_hand],
        "accounts": accounts.summaries(host, flavour, socket),
    }


def adoption(host: Host, document: Document) -> dict[str, list[str]]:
    """Return what an adoption would keep, change or refuse of the server and its accounts. Starts a trial server."""
    database, mount_point = document["database"], document["storage"]["filesystem"]["mount_point"]
    existing = server(host, [mount_point])
    if not existing:
        raise Refused(
            f"no server is running with its data in {mount_point}",
            "correct hadb:storage:filesystem:mount_point",
        )
    flavour, variables = existing["flavour"], existing["variables"]
    if flavour != database["flavour"]:
        return items.by_fate([items.refused("server", flavour, "correct hadb:database:flavour")])
    config = db_config.of_document(documents.with_secret_settings(document, host.pillar))
    contents, facts = db_contents.Server(host.run_all, variables["socket"], flavour).read()
    target = access.wanted(database, host.pillar)
    resolves_names = variables["skip_name_resolve"] == "OFF"
    try:
        settings = list(of_server.settings(existing, config, server_trial.variables(host, document)))
    except Refused as error:
        settings = [items.refused("server", error.reason, error.remedy)]
    settings += of_server.paths(existing, mount_point)
    if document["pacemaker"]["agents"] == "hadb":
        settings += of_server.temporary_files(variables, config)
        settings += of_server.instruments(variables, config) if flavour == "mariadb" else ()
    return items.by_fate([*settings, *of_server.accounts(contents, facts, target, config, resolves_names)])


def _find_process(mount_points: Sequence[str]) -> Path | None:
    """Return the folder in /proc of a server that works below one of the mount points."""
    mounted = [point for point in mount_points if places.mounted(point)]
    for process in Path("/proc").glob("[0-9]*"):
        # It may end meanwhile.
        with contextlib.suppress(OSError):
            if _is_server_of_node(process) and _works_below(process, mounted):
                return process
    return None


def _is_server_of_node(process: Path) -> bool:
    """A server in a container has another /run."""
    return files.text(process / "comm").strip() in db_server.NAMES and (process / "root/run").samefile("/run")


def _works_below(process: Path, mount_points: Sequence[str]) -> bool:
    # By inode: systemd may have given it mounts of its own.
    depth = len((process / "cwd").readlink().parts)
    folders = (process / "cwd" / ("../" * steps) for steps in range(depth))
    return any(folder.samefile(point) for folder in folders for point in mount_points)


def _options_in_files(host: Host, flavour: str, arguments: Sequence[str]) -> list[str]:
    """Return what the option files tell a server with this command line, from all the groups that it reads."""
    groups = ["--mysqld"]
    if flavour == "mysql":
        series = re.findall(r"Ver (\d+\.\d+)", host.run(db_client.program(), "--version").out)
        groups = ["mysqld", "server", *(f"mysqld-{one}" for one in series)]
    file_options = [one for one in arguments if one.startswith(_FILE_OPTIONS)]
    return host.run("my_print_defaults", *file_options, *groups).out.splitlines()


def _without_secrets(values: Mapping[str, _Value]) -> dict[str, _Value | str]:
    return {
        name: secret_values.HIDDEN if secret_values.is_secret(name, value) else value
        for name, value in values.items()
    }
