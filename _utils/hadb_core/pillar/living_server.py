"""``hadb:database`` of a server that somebody else has set up, so that it goes on as it is."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.database import db_accounts, db_content, db_password, db_settings, db_sql
from hadb_core.pillar import account_faults, validate
from hadb_core.pillar.schema_database import ACCOUNT, DATABASE
from hadb_core.pillar.schema_kinds import NAME

TODO = "TODO"
# hadb has defaults of its own for these, which clients or the node's memory would notice.
_PINNED = (
    "character_set_server",
    "collation_server",
    "max_connections",
    "innodb_buffer_pool_size",
    "innodb_log_file_size",
    "innodb_redo_log_capacity",
    "skip_name_resolve",
)
# Orders to a running server, and what only a wrapper or systemd needs.
_NO_SETTING = re.compile(
    r"\w+_(now|abort)|gtid_(slave_pos|binlog_state|purged)|(foreign_key|unique)_checks|daemonize|wsrep_(start_position|new_cluster)"
)
_NOVA = db_content.PRESETS["openstack_nova"]


def database(told: Mapping[str, Any], params: Mapping[str, str]) -> dict[str, Any]:
    """Return ``hadb:database``.

    told, params
        ``hadb.living()`` where the server runs, and the parameters of its resource.
    """
    server = told.get("server") or {}
    variables, flavour = server.get("variables", {}), server.get("flavour", "mariadb")
    said = {**told["options"], **{key: params[key] for key in ("datadir", "socket") if key in params}}
    said |= {key: variables[key] for key in ("datadir", "socket", "port", "bind_address") if key in variables}
    paths = {
        key: said.get(word) or ""
        for key, word in (("socket", "socket"), ("pid_file", "pid_file"), ("error_log", "log_error"))
    }
    accounts: dict[str, Any] = dict(_accounts(server["accounts"])) if server else {"nova": {"password": TODO}}
    strangers = (
        who.rpartition("@")[0] for who, there in server.get("accounts", {}).items() if _is_in_use(there)
    )
    others = sorted(set(strangers) - {*accounts, ""})
    granted = accounts.get("nova", {}).get("grants", {})
    is_as_preset = not server or all(granted.get(name) == db_sql.ALL for name in _NOVA["databases"])
    return {
        **({"flavour": flavour} if flavour != "mariadb" else {}),
        "datadir": (said.get("datadir") or "/var/lib/mysql").rstrip("/"),
        **{key: path for key, path in paths.items() if path.startswith("/")},
        **({"port": int(said["port"])} if "port" in said else {}),
        **_bind_address(said.get("bind_address")),
        "user": told["user"],
        "settings": _settings(told["options"], variables, server.get("set", ()), flavour),
        **({} if is_as_preset else {"presets": []}),
        "accounts": accounts,
        **({"other_accounts": others} if others else {}),
    }


def _bind_address(said: str | None) -> dict[str, str]:
    try:
        return (
            {}
            if said is None
            else {"bind_address": "*" if said in ("", "*") else str(ipaddress.ip_address(said))}
        )
    except ValueError:
        return {}


def _settings(
    options: Mapping[str, Any], variables: Mapping[str, str], by_hand: list[str], flavour: str
) -> dict[str, Any]:
    """Return what the server was told, at its start or since, besides what hadb says itself or refuses."""
    found = {db_settings.canonical(key, value)[0]: (key, value) for key, value in options.items()}
    for name in (*(name for name in _PINNED if name not in found), *by_hand):
        if name in variables and (flavour, name) != ("mysql", "innodb_log_file_size"):
            found[name] = name, variables[name]
    # MySQL writes a binlog without being told to, and a replica may read it.
    if flavour == "mysql" and variables.get("log_bin") == "ON":
        found.setdefault("log_bin", ("log_bin", "binlog"))
    usable = (
        (key, TODO if value == "(hidden)" else value)
        for name, (key, value) in found.items()
        if name not in (*db_settings.OWNED, *db_settings.DURABLE) and not _NO_SETTING.fullmatch(name)
    )
    schema = DATABASE["properties"]["settings"]
    return {
        key: value
        for key, value in usable
        # A secret is left to a human, even one that has to be written in another way.
        if value == TODO or not (db_settings.faults(key, value) or validate.faults({key: value}, schema))
    }


def _accounts(accounts: Mapping[str, Mapping[str, Any]]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each account of which the pillar can say all, since a run takes away what it does not say."""
    names: dict[str, dict[str, Mapping[str, Any]]] = {}
    for who, there in accounts.items():
        name, _, host = who.rpartition("@")
        if not there["locked"] and name not in db_accounts.SYSTEM and re.fullmatch(NAME, name):
            names.setdefault(name, {})[host] = there
    for name, hosts in sorted(names.items()):
        first, *others = hosts.values()
        is_plain = not validate.faults(list(hosts), ACCOUNT["properties"]["hosts"])
        is_uniform = all((one["grants"], one["tls"]) == (first["grants"], first["tls"]) for one in others)
        if is_plain and is_uniform and all(map(_can_be_said, hosts.values())):
            grants = {database: ", ".join(rights) for database, rights in first["grants"].items()}
            has_ed25519 = all(there["plugin"] == db_password.ED25519 for there in hosts.values())
            said = {"grants": grants, "tls": first["tls"], "plugin": has_ed25519 and db_password.ED25519}
            yield (
                name,
                {"password": TODO, "hosts": sorted(hosts), **{key: one for key, one in said.items() if one}},
            )


def _can_be_said(there: Mapping[str, Any]) -> bool:
    has_password = there["plugin"] in (db_password.NATIVE, db_password.ED25519, db_password.SHA2)
    known = account_faults.PRIVILEGES - {db_sql.GRANT_OPTION}
    return (
        has_password
        and not (there["open"] or there["more"])
        and all(
            re.fullmatch(ACCOUNT["properties"]["grants"]["names"], database)
            and set(rights)
            <= known | (account_faults.SERVER_WIDE if database == db_sql.EVERYWHERE else set())
            for database, rights in there["grants"].items()
        )
    )


def _is_in_use(there: Mapping[str, Any]) -> bool:
    return not (there["locked"] or there["local"] or there["open"])
