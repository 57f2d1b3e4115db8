"""Defaults that follow from what the site wrote."""

from __future__ import annotations

import copy
import ipaddress
import re
from collections.abc import Mapping
from typing import Any

from hadb_core import timeouts
from hadb_core.database import db_binlog, db_tls
from hadb_core.pacemaker.cib_values import old_property_name
from hadb_core.pillar import other_site, server_settings

_USUAL_IPV6_PREFIX = 64
# Debian 12 has one package for all fence agents. Since 13 each has its own, called as the agent, but for these.
_ALL_AGENTS = "fence-agents"
# Ubuntu 22.04 has two: this one, and that with fence_redfish and all others.
_CURATED_AGENTS = "fence-agents-base"
_AGENTS = {"xvm": "fence-virt"} | dict.fromkeys(
    ("idrac", "ilo3", "ilo4", "ilo5", "imm", "ipmilanplus"), "fence-agents-ipmilan"
)
_LONGEST = 1500  # s, as in the schema
_LONGEST_MS = 120_000
# Since MariaDB 11.6 an update fails with error 1020 where another client has changed the row since it was read.
_FOR_OPENSTACK = {"loose-innodb-snapshot-isolation": "OFF"}
_OFFSITE = {"every": 900, "keep_days": 30}
# MariaDB would take it for a database.
_IN_THE_ROOT = {"loose-ignore-db-dirs": "lost+found"}


def defaults(ours: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Return hadb's defaults as they fit to the site's pillar.

    ours
        Defaults and the system's parameters.
    given
        The pillar in the schema's spelling; nothing in it has been checked.
    """
    heartbeat, database, backup = (ours.get(key, {}) for key in ("heartbeat", "database", "backup"))
    settings = _mapping(given, "database", "settings")
    changed = _patience(ours, given) if "max_pause" in ours.get("storage", {}) else {}
    if policy := changed.get("pacemaker"):
        # Pacemaker 3.0.2 has another name for some: what the site has set by that one counts.
        renamed = {
            old
            for name in map(str, _mapping(given, "pacemaker", "properties"))
            if (old := old_property_name(name)) != name
        }
        policy["properties"] = {
            name: value for name, value in policy["properties"].items() if name not in renamed
        }
    if others := _agents(given):
        packages = ours["packages"]
        wanted = [] if _ALL_AGENTS in packages["fencing"] else others
        if _CURATED_AGENTS in packages["fencing"]:
            wanted = packages["fencing_redfish"]
        changed["packages"] = {**packages, "fencing": sorted({*packages["fencing"], *wanted})}
    if backup:
        changed["backup"] = backup = {**backup, "log": not db_binlog.switched_off(settings)}
        if _mapping(given, "backup", "offsite"):
            backup["offsite"] = dict(_OFFSITE)
    if heartbeat and _too_wide(_values(given, "nodes"), heartbeat["prefix_length"]):
        changed["heartbeat"] = {**heartbeat, "prefix_length": _USUAL_IPV6_PREFIX}
    if heartbeat and "corosync" in ours:
        changed["corosync"] = {**ours["corosync"], "token": _token(ours, given)}
    if database:
        theirs = _mapping(given, "backup")
        is_logged = backup.get("log") if theirs.get("log") is None else theirs["log"]
        chosen = {**database, **_mapping(given, "database")}
        has_stock_agents = _mapping(given, "pacemaker").get("agents") == "stock"
        logged = (
            db_binlog.SETTINGS
            if theirs.get("directory") and is_logged is True
            else db_binlog.unarchived(chosen.get("flavour"), settings, has_stock_agents)
        )
        mount_point = {
            **ours.get("storage", {}).get("filesystem", {}),
            **_mapping(given, "storage", "filesystem"),
        }.get("mount_point")
        presets = chosen.get("presets")
        is_for_openstack = isinstance(presets, list) and any(
            str(one).startswith("openstack_") for one in presets
        )
        own = {
            **database["settings"],
            **(_FOR_OPENSTACK if is_for_openstack and chosen.get("flavour") == "mariadb" else {}),
            **(db_tls.SETTINGS if "tls" in chosen else {}),
            **(_IN_THE_ROOT if chosen.get("datadir") == mount_point else {}),
        }
        changed["database"] = {**database, "settings": server_settings.matched({**own, **logged}, settings)}
        if _mapping(given, "other_site"):
            changed["database"] = other_site.defaults(changed["database"], given)
        if any(_version(vip.get("address")) == 6 for vip in _values(given, "vips")):
            # The server's word for both protocols; 0.0.0.0 is deaf to IPv6.
            changed["database"]["bind_address"] = "*"
    return {**ours, **changed}


def with_own_redfish_agent(given: dict[str, Any]) -> dict[str, Any]:
    """Return a pillar with ``fence_hadb`` in the place of ``fence_redfish``, which cannot check a BMC's key."""
    fencing = _mapping(given, "fencing")
    if fencing.get("agent") != "fence_redfish":
        return given
    # The site's BMCs keep the time that they have had for a power command.
    timeout = timeouts.power_command({"agent": "fence_redfish"})
    return {**given, "fencing": {"timeout": timeout, **fencing, "agent": "fence_hadb", "protocol": "redfish"}}


def with_plugins(document: dict[str, Any]) -> dict[str, Any]:
    """Return a merged document whose server loads the plugin that an account needs: one that replays binlogs needs it too."""
    database = _mapping(document, "database")
    settings = database.get("settings")
    if not isinstance(settings, Mapping) or all(
        one.get("plugin") != "ed25519" for one in _values(database, "accounts")
    ):
        return document
    key = next((key for key in settings if server_settings.bare(key) == "plugin_load_add"), "plugin_load_add")
    loaded = settings.get(key) or []
    if "auth_ed25519" in str(loaded):
        return document
    more = {key: [*(loaded if isinstance(loaded, list) else [loaded]), "auth_ed25519"]}
    return {**document, "database": {**database, "settings": {**settings, **more}}}


def _patience(ours: Mapping[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``storage`` and ``pacemaker`` with the times that follow from ``hadb:storage:max_pause``."""
    storage, policy = copy.deepcopy(ours["storage"]), copy.deepcopy(ours["pacemaker"])
    theirs = _mapping(given, "storage")
    multipath, monitor = (
        _mapping(theirs, "multipath"),
        _mapping(given, "pacemaker", "operations", "fs", "monitor"),
    )
    # The watcher of reservations has its patience from the start of the volume, and fencing by the array waits as long.
    usual = 0 if _mapping(given, "fencing").get("reservations") is True else storage["max_pause"]
    pause = _number(theirs, "max_pause", usual)
    for (resource, action), factor in timeouts.PER_SECOND_OF_PAUSE.items():
        policy["operations"][resource][action]["timeout"] += factor * (pause - storage["max_pause"])
    polling = _number(multipath, "polling_interval", 0) or storage["multipath"]["polling_interval"]
    storage["multipath"]["no_path_retry"] = timeouts.no_path_retry(pause, polling)
    storage["max_pause"] = pause
    if not pause or multipath.get("no_path_retry") is not None or monitor.get("timeout") is not None:
        storage["failover_after"] = 0
    return {"storage": storage, "pacemaker": policy}


def _token(ours: Mapping[str, Any], given: Mapping[str, Any]) -> int:
    """Return the token in ms that follows from the heartbeat's bond."""
    bond, corosync = ours["heartbeat"]["bond"], ours["corosync"]
    their_bond, their_corosync = _mapping(given, "heartbeat", "bond"), _mapping(given, "corosync")
    if (_mapping(given, "heartbeat").get("mode") or ours["heartbeat"]["mode"]) != "bond":
        return corosync["token"]
    interval = _number(their_bond, "arp_interval", bond["arp_interval"], _LONGEST_MS)
    retransmits, consensus = (
        _number(their_corosync, key, corosync[key], _LONGEST_MS)
        for key in ("token_retransmits_before_loss_const", "consensus")
    )
    return timeouts.default_token(
        timeouts.Bond(bond["name"], their_bond.get("mode") or bond["mode"], interval),
        timeouts.Token(corosync["token"], retransmits),
        consensus,
        has_sbd=bool(_mapping(given, "fencing").get("sbd")),
    )


def _number(given: Mapping[str, Any], key: str, default: int, most: int = _LONGEST) -> int:
    """Return a number, by default of seconds; what is none is the schema's to name."""
    value = given.get(key)
    return value if isinstance(value, int) and 0 <= value <= most else default


def _agents(given: Mapping[str, Any]) -> list[str]:
    """Return the packages of the fence agents that stand beside the BMCs."""
    devices = [device for node in _values(given, "nodes") for device in _values(node, "fencing")]
    agents = re.findall(
        r"^fence_(\w+)$", "\n".join(str(device.get("agent")) for device in devices), re.M | re.A
    )
    return [_AGENTS.get(agent, f"{_ALL_AGENTS}-{agent.replace('_', '-')}") for agent in agents]


def node_named(name: Any, nodes: Mapping[Any, Any]) -> Any:
    """Return the node that ``name`` means: its key, in another letter case or with a domain behind it."""
    if not isinstance(name, str) or name in nodes:
        return name
    alike = [node for node in nodes if _short(node) == _short(name)]
    return alike[0] if len(alike) == 1 else name


def _too_wide(nodes: list[Mapping[str, Any]], prefix: int) -> bool:
    """Return whether links of IPv6 share one network only because the default is meant for IPv4."""
    for node in nodes:
        links = node.get("links")
        if not isinstance(links, list) or any(_version(link) != 6 for link in links):
            return False
        networks = {
            ipaddress.IPv6Network(f"{link}/{prefix}", strict=False) for link in links if "%" not in link
        }
        if len(networks) < len(links):
            return True
    return False


def _values(given: Mapping[str, Any], key: str) -> list[Mapping[str, Any]]:
    return [one for one in _mapping(given, key).values() if isinstance(one, Mapping)]


def _mapping(given: Mapping[str, Any], *keys: str) -> Mapping[str, Any]:
    for key in keys:
        value = given.get(key)
        given = value if isinstance(value, Mapping) else {}
    return given


def _version(address: Any) -> int:
    try:
        return ipaddress.ip_address(address).version if isinstance(address, str) else 0
    except ValueError:
        return 0


def _short(name: Any) -> str:
    return str(name).lower().partition(".")[0]
