"""Accounts that the server would make and nobody could use."""

from __future__ import annotations

import bisect
import difflib
import ipaddress
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from hadb_core.database import db_accounts, db_content, db_hosts, db_password, db_sql
from hadb_core.pillar import server_settings
from hadb_core.pillar.readers import flag
from hadb_core.pillar.wording import fault, line, shown, written

# What can be granted on one database, MariaDB 10.11 and MySQL 8.4 ("GRANT", database privileges).
PRIVILEGES = frozenset(
    (
        "ALL", "ALL PRIVILEGES", "ALTER", "ALTER ROUTINE", "CREATE", "CREATE ROUTINE", "CREATE TEMPORARY TABLES",
        "CREATE VIEW", "DELETE", "DELETE HISTORY", "DROP", "EVENT", "EXECUTE", "GRANT OPTION", "INDEX", "INSERT",
        "LOCK TABLES", "REFERENCES", "SELECT", "SHOW CREATE ROUTINE", "SHOW VIEW", "TRIGGER", "UPDATE", "USAGE",
    )
)  # fmt: skip
# On all databases alone, what monitors and copies need.
SERVER_WIDE = frozenset(
    (
        "BINLOG MONITOR", "PROCESS", "RELOAD", "REPLICA MONITOR", "REPLICATION CLIENT", "REPLICATION SLAVE",
        "SHOW DATABASES", "SLAVE MONITOR",
    )
)  # fmt: skip
# An address, or a pattern that an address can match.
_HOST = re.compile(r"[0-9%_.]+(/[0-9.]+)?|[0-9a-fA-F:%_.]*:[0-9a-fA-F:%_.]*|localhost", re.ASCII)
_NEIGHBOURS = 15  # on each side of a name, in each of two orders


def faults(database: Mapping[str, Any]) -> Iterator[str]:
    """Yield what is wrong with ``hadb:database:accounts`` of a document whose keys and types are right."""
    accounts, path = database["accounts"], "hadb:database:accounts"
    presets = {db_content.PRESETS[name]["account"]: name for name in database["presets"]}
    for name in sorted(presets.keys() - set(accounts)):
        needed = f"is missing; hadb:database:presets has {presets[name]}, which needs it"
        yield f"{path}:{name}: {needed}; write `{name}: {{password: '...'}}`"
    if "root" in accounts:
        yield f"{path}:root: root is managed by hadb and can log in at the local socket only; remove it"
    if db_accounts.MARK in accounts:
        yield f"{path}:{db_accounts.MARK}: is the name of hadb's own role; rename the account"
    others, close = set(database.get("other_accounts", ())), set(database.get("close", ()))
    for name in sorted(others & {*accounts, *close}):
        where = path if name in accounts else "hadb:database:close"
        yield f"{db_content.OTHERS}: has {name}, which is also in {where}; remove it from one of them"
    for name in sorted(close & db_accounts.SYSTEM - set(accounts)):
        yield f"hadb:database:close: has {name}, which the server needs; remove it"
    for name, account in accounts.items():
        if account.get("admin"):
            yield from _admin(f"{path}:{name}", account)
        if name != "root":
            yield from _grants(f"{path}:{name}:grants", account.get("grants", {}))
        offered = db_password.PLUGINS[database["flavour"]]
        if account.get("plugin", offered[0]) not in offered:
            wrong = f"is {account['plugin']}, which {database['flavour']} does not have"
            yield fault(f"{path}:{name}:plugin", wrong, f"plugin: {offered[0]}")


def remarks(database: Mapping[str, Any]) -> Iterator[str]:
    """Yield what of the accounts cannot be meant, but costs no database: a site that has it goes on."""
    presets = [db_content.PRESETS[name] for name in database["presets"]]
    known = {one for preset in presets for one in preset["databases"]} | set(database["databases"])
    closest = _speller(known)
    if close := database.get("close"):
        yield (
            f"hadb:database:close: a mistake in the pillar would cut the clients of {', '.join(close)} off; "
            "remove this line once it is applied"
        )
    for name, account in database["accounts"].items():
        path = f"hadb:database:accounts:{name}"
        if account.get("old_password"):
            yield f"{path}:old_password: still works; remove this line when all clients have the new password"
        has_rights = account.get("admin") or name in {preset["account"] for preset in presets}
        if not account.get("grants") and not has_rights:
            yield f"{path}:grants: is missing, so the account may do nothing; write `grants: {{{written(name)}: ALL PRIVILEGES}}`"
        for other in set(account.get("grants", ())) - known:
            for near in closest(other):
                yield (
                    f"{path}:grants:{other}: no database has this name; rename it to `{near}`, "
                    f"or add `{written(other)}: {{}}` to hadb:database:databases"
                )
        if not _names_work(database["settings"]):
            yield from _hosts(f"{path}:hosts", account.get("hosts", ()))


def _speller(names: Collection[str]) -> Callable[[str], list[str]]:
    """Return what finds the name that a word misspells, if there is one.

    Comparing each word with all names takes quadratic time. A slip leaves a name's beginning or its end as it is.
    """
    orders = {step: sorted(name[::step] for name in names) for step in (1, -1)}

    def closest(word: str) -> list[str]:
        near: set[str] = set()
        for step, order in orders.items():
            at = bisect.bisect(order, word[::step])
            near.update(name[::step] for name in order[max(0, at - _NEIGHBOURS) : at + _NEIGHBOURS])
        return difflib.get_close_matches(word, near, 1, 0.8)

    return closest


def _admin(path: str, account: Mapping[str, Any]) -> Iterator[str]:
    hosts = account.get("hosts")
    if not hosts or any(map(db_hosts.is_everywhere, hosts)):
        wrong = (
            f"{f'is {hosts}' if hosts else 'is missing'}, but an administrator logs in from named hosts only"
        )
        yield fault(f"{path}:hosts", wrong, "hosts: [10.20.0.21, 10.20.0.22]")
    if account.get("grants"):
        yield f"{path}:grants: an administrator has all privileges; remove either `grants` or `admin`"


def _grants(path: str, grants: Mapping[str, str]) -> Iterator[str]:
    for database, rights in grants.items():
        allowed = PRIVILEGES | SERVER_WIDE if database == db_sql.EVERYWHERE else PRIVILEGES
        for right in (" ".join(one.split()) for one in rights.split(",")):
            if right not in allowed:
                closest = difflib.get_close_matches(right, sorted(allowed), 1) or ["ALL PRIVILEGES"]
                where = f"{path}:{database}"
                yield fault(where, f"{shown(right, {})} is not a database privilege", line(where, closest[0]))


def _names_work(settings: Mapping[str, Any]) -> bool:
    """Return whether the server looks up the names of clients, which hadb switches off."""
    values = [value for key, value in settings.items() if server_settings.bare(key) == "skip_name_resolve"]
    return bool(values) and flag(values[-1], {}) is False


def _hosts(path: str, hosts: Any) -> Iterator[str]:
    for index, host in enumerate(hosts):
        if "/" in host and not _netmask(host):
            yield fault(
                f"{path}:{index}",
                f"is {host!r}, but the server supports only IPv4 networks",
                "'2001:db8:20::%'",
            )
        elif "/" not in host and not _HOST.fullmatch(host):
            yield (
                f"{path}:{index}: is {host!r}, but the server does not resolve names, so nobody could log in; "
                "write `'10.20.0.%'`, or `skip-name-resolve: false` under hadb:database:settings"
            )


def _netmask(host: str) -> bool:
    try:
        return ipaddress.IPv4Network(host) is not None
    except ValueError:
        return False
