"""Databases, accounts and grants: what the pillar wants, what is there, the steps between.

What the pillar does not name is left alone: other databases, other accounts, further hosts and
further privileges of an account.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from hadb_core.database import db_password, db_sql
from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.plan import Plan, Step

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
KEYS = ("hosts", "grants", "tls", "plugin")
"""What the pillar says of an account, besides its passwords."""


# The servers' packages make these, and need them.
SYSTEM_ACCOUNTS = frozenset(
    ("root", "mysql", "mariadb.sys", "mysql.sys", "mysql.session", "mysql.infoschema", "debian-sys-maint")
)


@dataclass(frozen=True)
class Account:
    """One account of the pillar; it exists once per host.

    grants
        Database (``*`` for all) to privileges.
    password_key
        Where in the pillar its password is.
    tls, plugin
        As in the pillar; ``None`` and ``""`` where that says nothing.
    """

    name: str
    hosts: tuple[str, ...]
    grants: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    password_key: str = ""
    tls: bool | None = None
    plugin: str = ""


@dataclass(frozen=True)
class Wanted:
    """The contents that the pillar asks for.

    databases
        Name to ``{"charset": ..., "collation": ...}``, each may be missing (the server's default).
    """

    databases: Mapping[str, Mapping[str, str]]
    accounts: tuple[Account, ...]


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
        f"{account.password_key} must be a text: the account needs a password"
        for account in complete.accounts
        if not _has_password(accounts.get(account.name))
    ]


def plan(facts: Mapping[str, Any], target: Wanted, where: Mapping[str, Any]) -> Plan:
    """Return the steps from ``facts`` to ``target``.

    facts
        What ``dbinstance.content`` returns: ``{"databases": {name: {charset, collation}}, "accounts":
        {"nova@%": {"password": bool, "grants": {database: [privilege, ...]}}}}``.
    where
        Arguments that every step hands to its function (``socket``, ``flavour``).
    """
    steps = [
        step
        for name, options in target.databases.items()
        for step in _database_steps(name, options, facts["databases"].get(name), where)
    ]
    for account in target.accounts:
        for host in account.hosts:
            steps += _account_steps(account, host, facts["accounts"].get(f"{account.name}@{host}"), where)
    if facts.get("no_tls") and (locked_out := [one.path for one in steps if one.args.get("required")]):
        raise Refused(
            f"the running server has no TLS, so nobody could log in with {', '.join(locked_out)} required",
            "set hadb:database:tls, `salt 'db*' state.apply hadb`, `salt-run hadb.pending apply=True`, "
            "then run this again",
        )
    return Plan(tuple(steps), tuple(_remarks(facts, target)))


def password_steps(keys: Mapping[str, str], found: Mapping[str, Any], where: Mapping[str, Any]) -> list[Step]:
    """Return the steps that give existing accounts their passwords; ``keys`` has each one's pillar key."""
    steps = []
    for who in sorted(keys.keys() & found.keys()):
        name, _, host = who.rpartition("@")
        steps += _account_steps(Account(name, (host,), password_key=keys[who]), host, found[who], where)
    return steps


def _database_steps(
    name: str, options: Mapping[str, str], there: Mapping[str, str] | None, where: Mapping[str, Any]
) -> list[Step]:
    args = {
        **where,
        "name": name,
        "charset": options.get("charset", ""),
        "collation": options.get("collation", ""),
    }
    path = f"database {name}"
    if there is None:
        return [Step("database_create", path, None, dict(options) or "present", args)]
    old = {key: there.get(key) for key, value in options.items() if value and there.get(key) != value}
    if not old:
        return []
    return [Step("database_alter", path, old, {key: options[key] for key in old}, args)]


def _account_steps(
    account: Account, host: str, there: Mapping[str, Any] | None, where: Mapping[str, Any]
) -> list[Step]:
    who = f"{account.name}@{host}"
    args = {**where, "name": account.name, "host": host}
    has = (there or {}).get("plugin")
    plugin = account.plugin or (has if has == db_password.ED25519 else "")
    secret = {**args, "password_key": account.password_key, **({"plugin": plugin} if plugin else {})}
    steps = []
    if there is None:
        steps.append(Step("account_create", f"account {who}", None, "present", secret))
    elif not there["password"]:
        steps.append(
            Step("account_password", f"password of {who}", "not as in the pillar", "as in the pillar", secret)
        )
    elif plugin and plugin != has:
        steps.append(Step("account_password", f"plugin of {who}", has, plugin, secret))
    if account.tls is not None and account.tls != (there or {}).get("tls", False):
        old, new = ("optional", "required") if account.tls else ("required", "optional")
        steps.append(Step("account_tls", f"TLS of {who}", old, new, {**args, "required": account.tls}))
    have = (there or {}).get("grants", {})
    for database, rights in account.grants.items():
        held = set(have.get(database, ()))
        # USAGE is the word for none at all.
        missing = (
            () if db_sql.ALL in held else tuple(right for right in rights if right not in {*held, "USAGE"})
        )
        if missing:
            steps.append(
                Step(
                    "grant",
                    f"grant of {who} on {database}",
                    sorted(held) or None,
                    list(rights),
                    {**args, "database": database, "privileges": list(missing)},
                )
            )
    return steps


def _remarks(facts: Mapping[str, Any], target: Wanted) -> list[str]:
    wanted = {f"{account.name}@{host}" for account in target.accounts for host in account.hosts}
    remarks = []
    for who, there in facts["accounts"].items():
        name, _, host = who.rpartition("@")
        drop = f"DROP USER {db_sql.text(name)}@{db_sql.text(host)};"
        if there.get("open"):
            remarks.append(f"Account {who} can log in without a password. Remove it: {drop}")
        elif who not in wanted and name not in SYSTEM_ACCOUNTS and not there.get("locked"):
            remarks.append(
                f"Account {who} is not in the pillar, and can still log in. If nobody needs it: {drop}"
            )
    return remarks + collations(facts)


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
    return Account(
        name, tuple(hosts), grants, f"{ACCOUNTS}:{name}:password", draft.get("tls"), draft.get("plugin", "")
    )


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
