"""The accounts that a server has, read from its grant tables: those are in force after its next start at the latest."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, TypedDict

from hadb_core.database import db_hosts, db_password, db_sql
from hadb_core.database.db_sql import GRANT_OPTION

MARK = "hadb_pillar"
"""A role without privileges, which each account of the pillar has. So the data itself says which ones have left it."""
# The servers' packages make these for localhost, and need them.
SYSTEM = frozenset(
    ("root", "mysql", "mariadb.sys", "mysql.sys", "mysql.session", "mysql.infoschema", "debian-sys-maint")
)
BY_SOCKET = ("unix_socket", "auth_socket")
_BY_PASSWORD = (db_password.NATIVE, db_password.SHA2, "sha256_password", "mysql_old_password", "")

COLUMNS = """SELECT JSON_OBJECT('kind', 'column', 'table', TABLE_NAME, 'name', COLUMN_NAME)
 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME IN ('db', 'user')
 AND COLUMN_NAME LIKE '%\\_priv';
"""
_OF_FLAVOUR: Mapping[str, str] = {
    # Newer privileges have no column in MariaDB's mysql.user, and only the running server knows their names.
    "mariadb": """SELECT JSON_OBJECT('kind', 'account', 'name', User, 'host', Host,
 'plugin', JSON_VALUE(Priv, '$.plugin'), 'stored', HEX(JSON_VALUE(Priv, '$.authentication_string')),
 'also', JSON_EXTRACT(Priv, '$.auth_or'), 'tls', ELT(JSON_VALUE(Priv, '$.ssl_type'), 'ANY', 'X509', 'SPECIFIED'),
 'locked', COALESCE(JSON_VALUE(Priv, '$.account_locked'), 0) IN ('1', 'true'),
 'expired', JSON_VALUE(Priv, '$.password_last_changed') <=> '0')
 FROM mysql.global_priv WHERE COALESCE(JSON_VALUE(Priv, '$.is_role'), 0) NOT IN ('1', 'true');
SELECT JSON_OBJECT('kind', 'right', 'grantee', GRANTEE, 'right', PRIVILEGE_TYPE) FROM information_schema.USER_PRIVILEGES
 WHERE PRIVILEGE_TYPE <> 'USAGE';
SELECT JSON_OBJECT('kind', 'role', 'name', User, 'host', Host, 'role', Role, 'of', NULL) FROM mysql.roles_mapping;
SELECT JSON_OBJECT('kind', 'no tls') FROM DUAL WHERE @@have_ssl <> 'YES';
""",
    "mysql": """SELECT JSON_OBJECT('kind', 'account', 'name', User, 'host', Host, 'plugin', plugin,
 'stored', HEX(authentication_string), 'second', HEX(User_attributes->>'$.additional_password'),
 'locked', account_locked = 'Y', 'expired', password_expired = 'Y', 'tls', ssl_type) FROM mysql.user;
SELECT JSON_OBJECT('kind', 'right', 'name', USER, 'host', HOST, 'right', PRIV) FROM mysql.global_grants;
SELECT JSON_OBJECT('kind', 'right', 'name', USER, 'host', HOST, 'right', 'GRANT OPTION') FROM mysql.global_grants
 WHERE WITH_GRANT_OPTION = 'Y';
SELECT JSON_OBJECT('kind', 'role', 'name', TO_USER, 'host', TO_HOST, 'role', FROM_USER, 'of', FROM_HOST)
 FROM mysql.role_edges;
""",
}
_FINER = """SELECT JSON_OBJECT('kind', 'object', 'name', User, 'host', Host, 'database', Db, 'type', 'TABLE',
 'object', Table_name, 'rights', CONCAT(Table_priv, ',', Column_priv)) FROM mysql.tables_priv;
SELECT JSON_OBJECT('kind', 'object', 'name', User, 'host', Host, 'database', Db, 'type', CONCAT(Routine_type),
 'object', Routine_name, 'rights', CONCAT(Proc_priv)) FROM mysql.procs_priv;
SELECT JSON_OBJECT('kind', 'proxy', 'name', User, 'host', Host, 'for', Proxied_user, 'of', Proxied_host)
 FROM mysql.proxies_priv;
"""
# MariaDB knows a session's kind of connection only with its performance schema, which hadb's agent turns on.
SESSIONS = """SELECT JSON_OBJECT('kind', 'session', 'id', ID, 'name', USER, 'client', HOST, 'tls',
 ID IN (SELECT PROCESSLIST_ID FROM performance_schema.threads WHERE CONNECTION_TYPE = 'SSL/TLS'))
 FROM information_schema.PROCESSLIST WHERE COMMAND NOT IN ('Killed', 'Connect', 'Daemon');
"""
# What the server has in its memory. It goes by that until FLUSH PRIVILEGES, whatever was done to the tables.
IN_FORCE = """SELECT DISTINCT JSON_OBJECT('kind', 'in force', 'who', GRANTEE) FROM information_schema.USER_PRIVILEGES;
SELECT JSON_OBJECT('kind', 'in force on', 'who', GRANTEE, 'database', TABLE_SCHEMA, 'right', PRIVILEGE_TYPE)
 FROM information_schema.SCHEMA_PRIVILEGES WHERE PRIVILEGE_TYPE <> 'USAGE';
"""
DEFINERS = "".join(
    f"SELECT DISTINCT JSON_OBJECT('who', DEFINER) FROM information_schema.{table};\n"
    for table in ("VIEWS", "TRIGGERS", "ROUTINES", "EVENTS")
)
# The grant tables' words for privileges, where they are not those of GRANT.
_PRIVILEGES: Mapping[str, str] = {
    "CREATE TMP TABLE": "CREATE TEMPORARY TABLES",
    "SHOW DB": "SHOW DATABASES",
    "REPL SLAVE": "REPLICATION SLAVE",
    "REPL CLIENT": "REPLICATION CLIENT",
    "GRANT": GRANT_OPTION,
    "DELETE VERSIONING ROWS": "DELETE HISTORY",
}


class Method(NamedTuple):
    """One way to log in: a plugin, and what the server stores for it."""

    plugin: str
    stored: bytes

    def __repr__(self) -> str:
        return f"Method({self.plugin})"


@dataclass
class Grant:
    """An account's privileges on one thing.

    database
        As the pillar would write it; ``*`` for all.
    is_all
        It has every privilege that there is at its level.
    part
        The table or routine, if it is not the whole database.
    """

    database: str
    privileges: set[str] = field(default_factory=set)
    is_all: bool = False
    part: str = ""

    def words(self) -> list[str]:
        """Return the privileges as an operator would list them."""
        return [db_sql.ALL, *self.privileges & {GRANT_OPTION}] if self.is_all else sorted(self.privileges)


@dataclass
class Held:
    """An account on one host. Without ``methods`` there is no such account, though the tables have grants for it.

    tls
        The server's ``ssl_type``: ``""``, ``ANY``, ``X509`` or ``SPECIFIED``.
    gives_mark
        It is root, and has the role :data:`MARK`. MariaDB lets it grant that only then.
    grants
        By what they are on, as GRANT has it.
    roles, proxies
        Name and host of each. MariaDB's roles have no host.
    """

    name: str
    host: str
    methods: tuple[Method, ...] = ()
    tls: str = ""
    is_locked: bool = False
    is_expired: bool = False
    is_marked: bool = False
    gives_mark: bool = False
    grants: dict[str, Grant] = field(default_factory=dict)
    roles: set[tuple[str, str | None]] = field(default_factory=set)
    proxies: set[tuple[str, str]] = field(default_factory=set)

    def __str__(self) -> str:
        return f"{self.name}@{self.host}"

    @property
    def sql(self) -> str:
        """Its name in a statement. MariaDB's roles have no host."""
        return (
            db_sql.text(MARK) if self.name == MARK else f"{db_sql.text(self.name)}@{db_sql.text(self.host)}"
        )

    @property
    def plugin(self) -> str:
        """The one by which its newest password is checked: the last that is not the socket's."""
        plugins = [one.plugin for one in self.methods]
        return next((one for one in reversed(plugins) if one not in BY_SOCKET), "".join(plugins[:1]))

    @property
    def needs_no_password(self) -> bool:
        """Whether anybody can log in with it."""
        is_bare = any(one.plugin in _BY_PASSWORD and not one.stored for one in self.methods)
        return not self.is_locked and (is_bare or bool(self.methods and not self.name))

    @property
    def is_local(self) -> bool:
        """Whether it is one of the packages'."""
        return self.host == db_hosts.LOCAL and self.name in SYSTEM

    def accepts(self, password: str) -> bool:
        """Return whether it has this password."""
        return any(db_password.matches(*one, password) for one in self.methods)


class Session(NamedTuple):
    """A client that is logged in. ``has_tls`` is false where that is unknown."""

    id: int
    name: str
    client: str
    has_tls: bool = False


def query(flavour: str, columns: Sequence[Mapping[str, Any]]) -> str:
    """Return the query for accounts and grants, given the rows of :data:`COLUMNS`."""
    return _OF_FLAVOUR[flavour] + _grants("db", "Db", columns) + _grants("user", "NULL", columns) + _FINER


def parse(flavour: str, rows: Iterable[Mapping[str, Any]]) -> list[Held]:
    """Return the accounts in the rows of :func:`query`; rows of other kinds are passed over."""
    about: dict[tuple[str, str], list[Mapping[str, Any]]] = defaultdict(list)
    for row in rows:
        if "grantee" in row:
            about[_grantee(row["grantee"])].append(row)
        elif "host" in row:
            about[row["name"], row["host"]].append(row)
    found = (_held(flavour, *who, some) for who, some in sorted(about.items()) if who[0] != MARK)
    return [one for one in found if one.methods or one.grants or one.roles]


def mark(flavour: str, rows: Iterable[Mapping[str, Any]]) -> Held:
    """Return the role :data:`MARK` in the same rows."""
    host = db_hosts.ANY if flavour == "mysql" else ""
    return _held(
        flavour, MARK, host, (row for row in rows if (row.get("name"), row.get("host")) == (MARK, host))
    )


def unflushed(accounts: Iterable[Held], rows: Sequence[Mapping[str, Any]]) -> list[Held]:
    """Return the accounts in the rows of :data:`IN_FORCE` that the tables lack, or give less on a database."""
    # The server loads a host in small letters, and may take an empty one for any.
    stored = {
        (one.name, host): one.grants
        for one in accounts
        if one.methods
        for host in (one.host, one.host.lower() or db_hosts.ANY)
    }
    loaded = {_grantee(row["who"]) for row in rows if row["kind"] == "in force"}
    found = loaded - stored.keys()
    for row in rows:
        # MariaDB lists the grants of roles here too.
        if row["kind"] == "in force on" and (who := _grantee(row["who"])) in loaded and who in stored:
            grant = stored[who].get(f"{db_sql.quoted(row['database'])}.*")
            found |= set() if grant and row["right"] in grant.privileges else {who}
    return [Held(*who) for who in sorted(found) if who[0] != MARK]


def sessions(rows: Iterable[Mapping[str, Any]]) -> list[Session]:
    """Return the sessions in the rows of :data:`SESSIONS`."""
    return [
        Session(
            row["id"], row["name"], re.sub(r":\d+$", "", row["client"]).strip("[]").lower(), bool(row["tls"])
        )
        for row in rows
        if row["kind"] == "session"
    ]


def spelt(flavour: str, privileges: Iterable[str]) -> set[str]:
    """Return privileges as a server of this flavour lists them. USAGE is the word for none."""
    renamed = {"REPLICATION CLIENT": "BINLOG MONITOR"} if flavour == "mariadb" else {}
    return {renamed.get(one, one) for one in privileges} - {"USAGE", ""}


class Authentication(TypedDict):
    """How an account logs in. ``open``: it needs no password."""

    plugin: str
    open: bool


class Summary(Authentication):
    """See :func:`summary`."""

    locked: bool
    local: bool
    tls: bool
    grants: dict[str, list[str]]
    more: bool


def summary(account: Held) -> Summary:
    """Return an account as plain data, without any password. ``more`` says that it has what no pillar can say."""
    whole = {one.database: one.words() for one in account.grants.values() if not one.part}
    plugins = {one.plugin for one in account.methods}
    has_more = account.roles or account.proxies or len(whole) < len(account.grants) or len(plugins) > 1
    return {
        "plugin": account.plugin,
        "open": account.needs_no_password,
        "locked": account.is_locked,
        "local": account.is_local,
        "tls": bool(account.tls),
        "grants": whole,
        "more": bool(has_more) or account.tls not in ("", "ANY"),
    }


def _grantee(text: str) -> tuple[str, str]:
    """Return name and host of ``'nova'@'%'``, whatever is in the name."""
    name, _, host = text[1:-1].rpartition("'@'")
    return name, host


def _grants(table: str, database: str, columns: Sequence[Mapping[str, Any]]) -> str:
    rights = [row["name"] for row in columns if row.get("table") == table]
    pairs = ", ".join(f"{db_sql.text(name)}, {db_sql.identifier(name)} = 'Y'" for name in rights)
    return (
        f"SELECT JSON_OBJECT('kind', 'grant', 'name', User, 'host', Host, 'database', {database}, "
        f"'rights', JSON_OBJECT({pairs})) FROM mysql.{table};\n"
    )


def _held(flavour: str, name: str, host: str, rows: Iterable[Mapping[str, Any]]) -> Held:
    account = Held(name, host)

    def add(on: str, grant: Grant, words: Iterable[str]) -> None:
        if privileges := spelt(flavour, words):
            there = account.grants.setdefault(on, grant)
            there.privileges |= privileges
            there.is_all |= grant.is_all

    for row in rows:
        if row["kind"] == "account":
            account.methods, account.tls = _methods(row), row["tls"] or ""
            account.is_locked, account.is_expired = bool(row["locked"]), bool(row["expired"])
        elif row["kind"] == "right":
            add("*.*", Grant(db_sql.EVERYWHERE), [row["right"]])
        elif row["kind"] == "grant":
            pattern, rights = row["database"], row["rights"]
            is_all = all(given for column, given in rights.items() if column != "Grant_priv")
            database = db_sql.EVERYWHERE if pattern is None else re.sub(r"\\([_%])", r"\1", pattern)
            on = "*.*" if pattern is None else f"{db_sql.quoted(pattern)}.*"
            add(on, Grant(database, is_all=is_all), (_privilege(one) for one in rights if rights[one]))
        elif row["kind"] == "object":
            on = f"{row['type']} {db_sql.quoted(row['database'])}.{db_sql.quoted(row['object'])}"
            add(on, Grant(row["database"], part=row["object"]), map(_privilege, row["rights"].split(",")))
        elif row["kind"] == "proxy":
            account.proxies.add((row["for"], row["of"]))
        elif row["role"] == MARK:
            # MariaDB gives a role to whoever creates it.
            account.is_marked, account.gives_mark = name != "root", name == "root"
        else:
            account.roles.add((row["role"], row["of"]))
    return account


def _methods(row: Mapping[str, Any]) -> tuple[Method, ...]:
    first = Method(row["plugin"] or "", bytes.fromhex(row["stored"] or ""))
    if row.get("second"):
        return first, Method(first.plugin, bytes.fromhex(row["second"]))
    also = json.loads(row["also"]) if isinstance(row.get("also"), str) else row.get("also") or ()
    # In MariaDB's list an empty entry stands for that method.
    listed = [
        Method(one["plugin"], one.get("authentication_string", "").encode()) if one else first for one in also
    ]
    return tuple(listed) or (first,)


def _privilege(word: str) -> str:
    plain = word.removesuffix("_priv").replace("_", " ").upper()
    return _PRIVILEGES.get(plain, plain)
