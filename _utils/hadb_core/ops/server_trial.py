"""Would the database server start on this node? The server itself is asked, and tried, also while the database runs.

The trial has a directory, a socket and little memory of its own, and no network. Nothing of the
instance on the volume is read or written.
"""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from pathlib import Path

from hadb_core import files, secret_values
from hadb_core.database import db_config, db_facts, db_fitness, db_trial
from hadb_core.effects import db_client, option_trial, places, server_paths
from hadb_core.errors import NotReady
from hadb_core.host import Host
from hadb_core.ops import server
from hadb_core.pillar import document as documents
from hadb_core.settings import Document


def faults(
    host: Host,
    text: str,
    flavour: str = "mariadb",
    binary: str = server.BINARY,
    settings: Mapping[str, object] | None = None,
    *,
    start: bool = True,
    path: str = server.CONFIG,
    mount_point: str = "",
    strict: bool = True,
) -> list[str]:
    """Return why a server would not start with the option file ``text``. Raises NotReady where none is installed.

    settings
        ``hadb:database:settings``, so that a sentence can name the line of the pillar.
    start
        Also start a server for a moment, which finds values that only a start refuses. Without it the
        server is only asked whether it understands the file.
    path
        The option file that is there: a named time zone that it has already is not looked up again.
    mount_point
        Of the volume; default: the directory above the data directory.
    strict
        A setting that the server would ignore, replace or lack the open files for is a fault too.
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
        strict=strict,
        knows_zones=not start or _zone_is_known(host, db_config.of_server(text), path),
    )


def variables(host: Host, document: Document) -> dict[str, str]:
    """Return the variables of a trial server with the pillar's settings. Raises Refused where it does not start."""
    found = option_trial.variables(host.run_all, documents.with_secret_settings(document, host.pillar))
    return {name: secret_values.shown(name, value) or "" for name, value in found.items()}


def of_pillar(host: Host, document: Document) -> list[str]:
    """Return the :func:`faults` of the option file that the pillar describes, before any file is written.

    Only memory and open files are compared where no server is installed yet, or AppArmor lacks the next run's rules.
    """
    database = document["database"]
    flavour, binary, path = database["flavour"], database["binary"], database["config_file"]
    text = db_config.of_document(documents.with_secret_settings(document, host.pillar))
    options = db_config.of_server(text)
    confinement = places.apparmor(flavour, binary=binary)
    if not any(db_fitness.confined(database, document["backup"].get("directory", ""), confinement, options)):
        with contextlib.suppress(NotReady):
            return faults(
                host,
                text,
                flavour,
                binary,
                database["settings"],
                start=files.read(path) != text,
                path=path,
                mount_point=document["storage"]["filesystem"]["mount_point"],
            )
    return option_trial.too_large(
        host.run_all, options, flavour, db_config.keys(flavour, database["settings"])
    )


def _zone_is_known(host: Host, options: Mapping[str, str], path: str) -> bool:
    """Return whether a server would start with its time zone: a named one needs tables that only the instance has."""
    zone = options.get("default_time_zone", "")
    if not db_trial.is_named(zone) or server_paths.configured(path).get("default_time_zone") == zone:
        return True
    if Path(options.get("socket", "")).is_socket():
        return bool(db_client.query(host.run_all, db_facts.zone(zone), options["socket"])[0]["known"])
    login = db_fitness.login(host.document())
    return login is not None and bool(server.reachable(host, *login, zone=zone).get("known"))
