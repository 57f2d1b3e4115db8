"""The databases and accounts that the pillar wants, and the steps to its databases. None is ever removed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from hadb_core.database import db_sql
from hadb_core.errors import HadbError, Invalid
from hadb_core.plan import Step

# Each service's install guide: its databases, and an account of its name with all privileges on them.
_SERVICES = {
    "nova": ("nova_api", "nova", "nova_cell0"),
    "placement": ("placement",),
    "keystone": ("keystone",),
    "glance": ("glance",),
    "neutron": ("neutron",),
    "cinder": ("cinder",),
}
PRESETS: Mapping[str, Mapping[str, Any]] = {
    f"openstack_{service}": {"databases": databases, "account": service, "hosts": ("%", "localhost")}
    for service, databases in _SERVICES.items()
}
ACCOUNTS = "hadb:database:accounts"
OTHERS = "hadb:database:other_accounts"
KEYS = ("hosts", "grants", "tls", "plugin", "admin")
"""What the pillar says of an account, besides its passwords."""


@dataclass(frozen=True)
class Account:
    """One account of the pillar; it exists once per host.

    grants
        Database (``*`` for all) to privileges.
    tls, plugin
        As in the pillar; ``None`` and ``""`` where that says nothing.
    passwords
        By their keys, ``password`` first; only where ``pillar.access`` has filled them in.
    examples
        The keys of those that are still as the examples have them.
    """

    name: str
    hosts: tuple[str, ...]
    grants: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    tls: bool | None = None
    plugin: str = ""
    is_admin: bool = False
    passwords: Mapping[str, str] = field(default_factory=dict, repr=False)
    examples: tuple[str, ...] = ()


@dataclass(frozen=True)
class Wanted:
    """The contents that the pillar asks for.

    databases
        Name to ``{"charset": ..., "collation": ...}``, each may be missing (the server's default).
    others, close
        Names of accounts, as ``other_accounts`` and ``close`` in the pillar.
    """

    databases: Mapping[str, Mapping[str, str]]
    accounts: tuple[Account, ...]
    others: frozenset[str] = frozenset()
    close: frozenset[str] = frozenset()

    @property
    def has_admin(self) -> bool:
        """Whether somebody else may make accounts."""
        return any(one.is_admin for one in self.accounts)


def wanted(presets: Sequence[str], databases: Mapping[str, Any], accounts: Mapping[str, Any]) -> Wanted:
    """Return presets, databases and accounts as one; raises :class:`Invalid` with every fault.

    accounts
        As in the pillar; passwords may be left out, they are not looked at.
    """
    found: list[str] = []
    bases: dict[str, Mapping[str, str]] = {}
    drafts: dict[str, dict[str, Any]] = {}
    for preset in presets:
        if preset not in PRESETS:
            found.append(f"hadb:database:presets: {preset!r} is unknown, there is {', '.join(PRESETS)}")
            continue
        made = PRESETS[preset]
        bases.update({name: {} for name in made["databases"]})
        grants = dict.fromkeys(made["databases"], db_sql.ALL)
        drafts[made["account"]] = {"hosts": made["hosts"], "grants": grants}
    bases.update({name: dict(options or {}) for name, options in databases.items()})
    for name, options in accounts.items():
        given: dict[str, Any] = {
            key: value for key, value in (options or {}).items() if key in KEYS and (value or value is False)
        }
        draft = {"hosts": ("%",), "grants": {}, **drafts.get(name, {})}
        # An account's own grants are added to its preset's: Nova keeps its databases.
        drafts[name] = {**draft, **given, "grants": {**draft["grants"], **given.get("grants", {})}}
    found += _database_faults(bases)
    ready = [account for name, draft in drafts.items() if (account := _account(name, draft, found))]
    if found:
        raise Invalid(found)
    return Wanted(bases, tuple(ready))


def faults(database: Mapping[str, Any]) -> list[str]:
    """Return what is wrong with presets, databases and accounts of ``hadb:database``, one sentence each.

    This one looks at the real pillar: every account needs a password (what it is is not shown).
    """
    accounts = database.get("accounts") or {}
    try:
        complete = wanted(database.get("presets") or (), database.get("databases") or {}, accounts)
    except Invalid as error:
        return list(error.faults)
    return [
        f"{ACCOUNTS}:{account.name}:password must be a text: the account needs a password"
        for account in complete.accounts
        if not _has_password(accounts.get(account.name))
    ]


def database_steps(facts: Mapping[str, Any], target: Wanted) -> list[Step]:
    """Return the steps from what ``db_facts.databases`` has found to the pillar's databases; ``args`` has their SQL."""
    steps = []
    for name, options in target.databases.items():
        there, path = facts["databases"].get(name), f"database {name}"
        how = (name, options.get("charset", ""), options.get("collation", ""))
        if there is None:
            steps.append(
                Step("create", path, None, dict(options) or "present", {"sql": db_sql.create_database(*how)})
            )
        elif old := {
            key: there.get(key) for key, value in options.items() if value and there.get(key) != value
        }:
            new = {key: options[key] for key in old}
            steps.append(Step("alter", path, old, new, {"sql": db_sql.alter_database(*how)}))
    return steps


def collations(facts: Mapping[str, Any]) -> list[str]:
    """Return that new tables get another collation than Nova's old ones, which its migrations link them to."""
    new = dict(pair.split("=", 1) for pair in facts.get("new_tables", "").split(",") if "=" in pair)
    now = new.get("utf8mb3", "utf8mb3_general_ci")
    if now == "utf8mb3_general_ci" or not facts.get("general"):
        return []
    value = "utf8mb3=utf8mb3_general_ci"
    return [
        f"Tables of {', '.join(facts['general'])} have the collation utf8mb3_general_ci, but new ones get {now}. "
        f"`nova-manage db sync` fails then. Write `loose-character-set-collations: {value}` under "
        f"hadb:database:settings. Until the next restart: SET GLOBAL character_set_collations = '{value}';"
    ]


def _account(name: str, draft: Mapping[str, Any], found: list[str]) -> Account | None:
    try:
        hosts = draft["hosts"]
        if isinstance(hosts, str) or not all(isinstance(host, str) for host in hosts):
            raise Invalid([f"{ACCOUNTS}:{name}:hosts must be a list of host patterns"])
        for host in hosts:
            db_sql.account(name, host)
        grants = {database: db_sql.privileges(rights) for database, rights in draft["grants"].items()}
        for database in grants:
            db_sql.scope(database)
    except Invalid as error:
        found += [f"{ACCOUNTS}:{name}: {fault}" for fault in error.faults]
        return None
    if is_admin := bool(draft.get("admin")):
        grants = {db_sql.EVERYWHERE: (db_sql.ALL, db_sql.GRANT_OPTION)}
    # The server stores hosts in small letters.
    hosts = tuple(dict.fromkeys(host.lower() for host in hosts))
    return Account(name, hosts, grants, draft.get("tls"), draft.get("plugin", ""), is_admin)


def _has_password(options: Any) -> bool:
    password = (options or {}).get("password")
    return isinstance(password, str) and bool(password)


def _database_faults(bases: Mapping[str, Mapping[str, str]]) -> list[str]:
    found = []
    for name, options in bases.items():
        if unknown := set(options) - {"charset", "collation"}:
            found.append(
                f"hadb:database:databases:{name}: unknown {', '.join(sorted(unknown))}; "
                "there is charset and collation"
            )
        try:
            db_sql.create_database(name, options.get("charset", ""), options.get("collation", ""))
        except HadbError as error:
            found.append(f"hadb:database:databases:{name}: {error}")
    return found
