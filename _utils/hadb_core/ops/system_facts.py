"""The topic ``system`` of ``hadb.facts``: what the preflight has to know of a node's operating system."""

from __future__ import annotations

import contextlib
import grp
import json
import pwd
import socket
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypedDict, TypeVar

from hadb_core import VERSION, files
from hadb_core.backup.remote import restic
from hadb_core.database import db_config, db_paths, db_tls
from hadb_core.effects import server_paths
from hadb_core.fencing import ipmi_passwords
from hadb_core.heartbeat.heartbeat_plan import Obstacle
from hadb_core.host import Host
from hadb_core.ops import heartbeat, network, server_tls
from hadb_core.pillar import document as documents
from hadb_core.settings import Document, SystemUser

_Value = TypeVar("_Value")


class IdLookup(TypedDict):
    """What the pillar's name and its number stand for on this node; None where they are free."""

    number_of_name: int | None
    name_of_number: str | None


class Ids(TypedDict):
    """The same for the server's user and group."""

    user: IdLookup
    group: IdLookup


class System(TypedDict):
    """The topic ``system``."""

    hostname: str
    machine_id: str
    time: float
    salt: str
    core: str
    digest: str
    interfaces: dict[str, list[str]]
    unlinked: list[str]  # interfaces without a carrier
    hardware: list[str]  # the node's own MAC addresses
    neighbours: dict[str, str | None]  # who else answers for each VIP
    ids: Ids
    cables: list[Obstacle]
    certificate_warnings: list[str]
    os: list[str]  # name and major release
    has_own_packages: bool
    placeholders: list[str]  # keys of secrets that are still the examples'
    new_placeholders: list[str]  # those of them that the node has not been given yet
    uses_repository: bool
    paths: list[str]  # that the pair's server has already
    digests: dict[str, str]  # of the files that it reads, by option


def system(host: Host, settings: Document) -> System:
    """Read the topic."""
    links = network.links(host)
    database, site = settings["database"], host.pillar.get("hadb")
    offsite = settings["backup"].get("offsite")
    mount_point = settings["storage"]["filesystem"]["mount_point"]
    return {
        "hostname": socket.gethostname(),
        "machine_id": host.grains.get("machine_id", ""),
        "time": time.time(),
        "salt": host.salt_version,
        "core": VERSION,
        "digest": documents.digest(settings),
        "interfaces": network.global_addresses(links),
        "unlinked": [link["ifname"] for link in links if "LOWER_UP" not in link["flags"]],
        "hardware": [link["address"] for link in links if "address" in link],
        "neighbours": network.other_holders(
            host, [vip["address"] for vip in settings["vips"].values()], links
        ),
        "ids": _ids(database["user"]),
        "cables": heartbeat.check(host, settings),
        "certificate_warnings": _certificate_warnings(host, settings),
        "os": [host.grains.get("os", ""), str(host.grains.get("osmajorrelease", ""))],
        "has_own_packages": "packages" in (site or {}),
        "placeholders": documents.placeholders(site),
        "new_placeholders": documents.placeholders(site, _secrets_in_use(database["config_file"])),
        "uses_repository": restic.is_configured(offsite.get("repository") if offsite else None),
        "paths": [one.path for one in server_paths.in_force(database["config_file"])],
        "digests": server_paths.digests(db_paths.shared_files(db_config.wanted(settings), mount_point)),
    }


def _ids(user: SystemUser) -> Ids:
    return {
        "user": {
            "number_of_name": _if_known(lambda: pwd.getpwnam(user["name"]).pw_uid),
            "name_of_number": _if_known(lambda: pwd.getpwuid(user["uid"]).pw_name),
        },
        "group": {
            "number_of_name": _if_known(lambda: grp.getgrnam(user["group"]).gr_gid),
            "name_of_number": _if_known(lambda: grp.getgrgid(user["gid"]).gr_name),
        },
    }


def _if_known(lookup: Callable[[], _Value]) -> _Value | None:
    try:
        return lookup()
    except KeyError:
        return None


def _certificate_warnings(host: Host, settings: Document) -> list[str]:
    database = settings["database"]
    if "tls" not in database:
        return []
    return server_tls.status(host, db_tls.names(settings), database["socket"]).get("warnings", [])


def _secrets_in_use(config_file: str) -> set[str]:
    """Return the secrets that this node has been given already, but for the accounts', which it has as hashes."""
    offsite = {}
    with contextlib.suppress(ValueError):  # the run that asks is the one that would repair it
        offsite = json.loads(files.read(restic.PATH) or "{}")
    return {
        *(files.stripped(file) for file in Path(ipmi_passwords.DIRECTORY).glob("*") if file.is_file()),
        *offsite.get("environment", {}).values(),
        *db_config.secrets(files.read(config_file) or ""),
    }
