"""Would the database server start on this node? The server itself is asked, and tried, also while the database runs.

The trial has a directory, a socket and little memory of its own, and no network. Nothing of the
instance on the volume is read or written.
"""

from __future__ import annotations

import contextlib
import pathlib
from typing import Any

from hadb_core import files, secret_values
from hadb_core.database import (
    db_config,
    db_facts,
    db_fitness,
    db_trial,
)
from hadb_core.effects import db_client, option_trial, places, server_paths
from hadb_core.errors import NotReady
from hadb_core.host import Host
from hadb_core.ops import server
from hadb_core.pillar import document as documents

CONFIG = "/etc/hadb/my.cnf"


def faults(
    host: Host,
    text: str,
    flavour: str = "mariadb",
    binary: str = "/usr/sbin/mysqld",
    settings: dict[str, Any] | None = None,
    start: bool = True,
    path: str = CONFIG,
    mount_point: str = "",
) -> list[str]:
    """Return why a server would not start on this node with an option file, one sentence each; empty if it would.

    A value that the server would ignore or replace counts too, unless the option file that is there has it already.

    text
        The whole option file.
    flavour, binary
        ``mariadb`` or ``mysql``, and the server's program.
    settings
        ``hadb:database:settings``, so that a sentence can name the line of the pillar.
    start
        Also start a server for a moment, which finds values that only a start refuses. Without it the
        server is only asked whether it understands the file.
    path
        The option file that is there: a named time zone that it has already is not looked up again.
    mount_point
        Of the volume; default: the directory above the data directory.

    Raises ``NotReady`` where no server is installed.
    """
    return option_trial.faults(
        host.run_all,
        text,
        flavour,
        binary,
        db_config.keys(flavour, settings or {}),
        path,
        mount_point,
        start=start,
        knows_zones=not start or _zone_is_known(host, db_config.of_server(text), path),
    )


def variables(host: Host, document: dict[str, Any]) -> dict[str, str]:
    """Return the variables of a trial server that is started with what the pillar says; ``Refused`` where it does not start.

    document
        The merged settings, as ``hadb.document`` returns them.
    """
    found = option_trial.variables(host.run_all, documents.with_secret_settings(document, host.pillar))
    return {name: secret_values.shown(name, value) or "" for name, value in found.items()}


def of_pillar(host: Host, document: dict[str, Any]) -> list[str]:
    """Return why the server of this node would not start with what the pillar says, before any file is written.

    document
        The merged settings, as ``hadb.document`` returns them.

    The sentences of :func:`faults`. Only the memory is compared where no server is installed yet, or AppArmor
    lacks the rules that come with the next run.
    """
    database = document["database"]
    text, path = (
        db_config.of_document(documents.with_secret_settings(document, host.pillar)),
        database["config_file"],
    )
    chosen = db_config.of_server(text)
    profiles = places.apparmor(database["flavour"], binary=database["binary"])
    if not any(db_fitness.confined(database, document["backup"].get("directory", ""), profiles, chosen)):
        with contextlib.suppress(NotReady):
            return faults(
                host,
                text,
                database["flavour"],
                database["binary"],
                database["settings"],
                files.read(path) != text,
                path,
                document["storage"]["filesystem"]["mount_point"],
            )
    return option_trial.too_large(chosen, db_config.keys(database["flavour"], database["settings"]))


def _zone_is_known(host: Host, chosen: dict[str, str], path: str) -> bool:
    """Return whether a server would start with its time zone: a named one needs tables that only the instance has."""
    zone = chosen.get("default_time_zone", "")
    if not db_trial.is_named(zone) or server_paths.configured(path).get("default_time_zone") == zone:
        return True
    if pathlib.Path(chosen.get("socket", "")).is_socket():
        return bool(db_client.query(host.run_all, db_facts.zone(zone), chosen["socket"])[0]["known"])
    if "hadb.document" not in __salt__:
        return False
    login = db_fitness.login(host.document())
    if not login:
        return False
    return bool(server.reachable(host, *login, zone=zone).get("known"))
