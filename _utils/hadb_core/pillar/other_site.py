"""What follows from ``hadb:other_site``, and what it needs of the rest of the pillar."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.database import db_config, db_settings, db_sites
from hadb_core.pillar.wording import fault

KEY = "hadb:other_site"


def defaults(database: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Return hadb's defaults for ``hadb:database`` with the settings and the account that two sites need.

    given
        The pillar; nothing in it has been checked.
    """
    other, flavour = given["other_site"], _part(given, "database").get("flavour") or database["flavour"]
    own = [str(node.get("address")) for node in _part(given, "nodes").values() if isinstance(node, Mapping)]
    theirs = other.get("nodes") if isinstance(other.get("nodes"), list) else []
    # Accounts are replicated, so both sites have the same: each node of either may be the one that follows.
    account = {
        **{key: other[key] for key in ("password", "old_password") if key in other},
        "hosts": sorted({*own, *map(str, theirs)}),
        "tls": True,
        "grants": db_sites.grants(flavour),
    }
    settings = {**database["settings"], **db_sites.settings(flavour, server_id(given))}
    if "seed" in other:
        return {**database, "settings": settings | db_sites.OF_MOVING_IN}
    return {**database, "settings": settings, "accounts": {db_sites.ACCOUNT: account}}


def server_id(document: Mapping[str, Any]) -> int:
    """Return the site's. It goes by the cluster's name, which stays when addresses change."""
    return db_sites.server_id(str(document.get("cluster_name") or "nova-db"))


def faults(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield what keeps a site whose keys and types are right from being one of two."""
    if "other_site" not in document:
        return
    other, database = document["other_site"], document["database"]
    is_plain, is_standby = other.get("without_hadb"), other["begins_as"] == "standby"
    needed = {} if is_plain else {"cluster_name": "south"}
    needed |= {"seed": "/backup/old.sql"} if is_plain and is_standby else {"nodes": "[10.30.0.11]"}
    for key in sorted(needed.keys() - other.keys()):
        yield fault(f"{KEY}:{key}", "is missing", f"{key}: {needed[key]}")
    if "seed" in other and "seed" not in needed:
        yield f"{KEY}:seed: is only for the standby of a server `without_hadb`; remove it"
    if other.get("cluster_name") == document["cluster_name"]:
        yield fault(
            f"{KEY}:cluster_name",
            "is this cluster's own, and the sites go by their names",
            "cluster_name: south",
        )
    if other["address"] in (vip["address"] for vip in document["vips"].values()):
        yield f"{KEY}:address: is {other['address']}, a VIP of this site; write one of the other site"
    if "tls" not in database:
        yield f"hadb:database:tls: is missing, and all data travels to {KEY}; see docs/howto/tls.md"
    if not ("directory" in document["backup"] and document["backup"]["log"]):
        yield fault("hadb:backup", f"has no directory or no binlog, which {KEY} needs", "directory: /backup")
    if document["pacemaker"]["agents"] == "stock":
        yield fault(
            "hadb:pacemaker:agents", "is stock, which would start a standby that takes writes", "agents: hadb"
        )
    if database["datadir"] == document["storage"]["filesystem"]["mount_point"]:
        yield f"hadb:database:datadir: is the mount point, which a standby cannot be seeded into; remove {KEY}"
    written = db_config.named(database["settings"])
    for name, value in db_config.named(db_sites.settings(database["flavour"], server_id(document))).items():
        if written.get(name, "").upper() != value.upper() and not name.endswith("net_timeout"):
            yield f"{db_settings.WHERE}:{name}: is {written.get(name)}, and {KEY} needs {value}; remove this line"


def _part(given: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    found = given.get(key)
    return found if isinstance(found, Mapping) else {}
