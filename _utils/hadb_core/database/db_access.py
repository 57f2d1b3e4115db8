"""The steps after which the pillar's accounts have exactly the pillar's access, and those that have left it none.

A step that would cut a client off is held back until the operator names the account in ``close``.
"""

from __future__ import annotations

import enum
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from hadb_core.database import db_accounts, db_hosts, db_password, db_sql
from hadb_core.database.db_accounts import MARK, Grant, Held, Session
from hadb_core.database.db_cells import Cell
from hadb_core.database.db_content import ACCOUNTS, OTHERS, Account, Wanted
from hadb_core.database.db_hosts import Fate
from hadb_core.database.db_sql import GRANT_OPTION
from hadb_core.findings import Finding, first_few
from hadb_core.plan import Step

_TLS = {
    "": "optional",
    "ANY": "required",
    "X509": "a client certificate",
    "SPECIFIED": "certain certificates",
}


class Does(str, enum.Enum):
    """The kinds of steps, in their order: a client's new way in exists before the old one closes."""

    CLEAR = "clear"
    CREATE = "create"
    MARK = "mark"
    GRANT = "grant"
    PASSWORD = "password"
    RESTRICT = "restrict"
    UNLOCK = "unlock"
    DROP = "drop"
    CLOSE = "close"


_CLOSING = (Does.DROP, Does.CLOSE)


@dataclass(frozen=True)
class Facts:
    """What a server has.

    unread_cells
        Why Nova's cells could not be read.
    definers
        The accounts that a view, trigger, routine or event runs as.
    mark
        The role that all of the pillar's accounts have.
    unflushed
        The accounts that have more in the server's memory than in its tables.
    """

    flavour: str
    accounts: Sequence[Held]
    sessions: Sequence[Session] = ()
    cells: Sequence[Cell] = ()
    unread_cells: str = ""
    definers: Collection[str] = ()
    has_tls: bool = True
    mark: Held = field(default_factory=lambda: Held(MARK, ""))
    unflushed: Sequence[Held] = ()


@dataclass(frozen=True)
class Change:
    """One step for one account.

    cuts
        The sessions that may use what it takes away; ``None`` if it takes nothing away.
    """

    does: Does
    account: Held
    path: str
    old: object
    new: object
    sql: str = field(repr=False)
    cuts: Sequence[Session] | None = None

    def __str__(self) -> str:
        return in_words(self.path, self.old, self.new)

    @property
    def takes_away(self) -> bool:
        """Whether somebody can do less afterwards."""
        return self.cuts is not None

    @property
    def step(self) -> Step:
        """The same for a state's changes."""
        return Step(self.does.value, self.path, self.old, self.new)


class Access(NamedTuple):
    """What is to be done, and why other things are not."""

    changes: list[Change]
    held_back: list[Finding]


def plan(facts: Facts, target: Wanted, former: Collection[str] = ()) -> Access:
    """Return the changes. ``former`` are names that count as the pillar's, beside those that have the mark."""
    by_name: dict[str, list[Held]] = defaultdict(list)
    for one in facts.accounts:
        by_name[one.name].append(one)
    marked = {*former, *(one.name for one in facts.accounts if one.is_marked)}
    named = {account.name: account for account in target.accounts}
    changes = list(_of_the_server(facts))
    held_back: list[Finding] = []
    for name in sorted({*named, *marked, *target.close}):
        sessions = [one for one in facts.sessions if one.name == name]
        its = replace(facts, accounts=by_name[name], sessions=sessions)
        if name in target.others:
            changes += (_unmarking(one) for one in its.accounts if one.is_marked)
            continue
        if name in named:
            decided = _for_named(its, named[name], name in marked, name in target.close)
        else:
            decided = _unless_in_use(list(_closings(its, ())), name, name in target.close)
            # One that the operator has closed can come back like any other that has left.
            changes += (_marking(one) for one in its.accounts if one.methods and name not in marked)
        changes += decided.changes
        held_back += decided.held_back
    changes += _for_root(facts)
    return Access(sorted(changes, key=lambda one: list(Does).index(one.does)), held_back)


def fault(found: str, remedy: str) -> Finding:
    """Return something that is wrong with access."""
    return Finding("", "access", "", found, remedy)


def in_words(path: str, old: object, new: object) -> str:
    """Return a change as one line."""
    sides = (", ".join(one) if isinstance(one, list) else str(one or "none") for one in (old, new))
    return f"{path}: {' -> '.join(sides)}"


def _word(name: str) -> str:
    """Return how the operator has an account's access closed although it is in use."""
    return f"`salt-run hadb.accounts apply=True close={name}`, or `close: [{name}]` under hadb:database"


def locking(account: Held) -> Change:
    """Return the change that locks an account."""
    return Change(Does.CLOSE, account, f"account {account}", "open", "locked", db_sql.lock(account.sql, True))


def _of_the_server(facts: Facts) -> Iterator[Change]:
    """Yield what takes away the access that no account's own rows show."""
    for one in facts.unflushed:
        # Before any change the server reads its tables again.
        yield Change(Does.CLEAR, one, f"access of {one}", "more than in the grant tables", "as in those", "")
    yield from _grants(facts.flavour, Account(MARK, ()), facts.mark, ())
    # MySQL's roles are locked accounts without a password.
    if facts.mark.methods and not facts.mark.is_locked:
        yield locking(facts.mark)


def _for_root(facts: Facts) -> Iterator[Change]:
    """Yield what lets root grant the mark again. A root that is made anew lacks that, and no GRANT gives it."""
    if facts.flavour == "mariadb" and any(one.is_marked for one in facts.accounts):
        for one in facts.accounts:
            if (one.name, one.host) == ("root", db_hosts.LOCAL) and not one.gives_mark:
                row = f"'localhost', 'root', '{MARK}', 'Y'"
                sql = f"INSERT INTO mysql.roles_mapping VALUES ({row});\nFLUSH PRIVILEGES;\n"
                yield Change(Does.CLEAR, one, f"role {MARK} of {one}", None, "granted", sql)


def _for_named(facts: Facts, wanted: Account, is_marked: bool, has_word: bool) -> Access:
    existing = [one for one in facts.accounts if one.methods]
    if obstacles := list(_obstacles(facts, wanted, is_marked)):
        return Access([], obstacles)
    new = [Held(wanted.name, host) for host in wanted.hosts if all(one.host != host for one in existing)]
    # Also on the hosts that are locked: the server finds a client's grants by its address, whatever account it has.
    changes = [change for one in (*new, *existing) for change in _alignment(facts, wanted, one)]
    changes += _closings(facts, wanted.hosts)
    if has_word:
        # Whoever has logged in with a password that no longer works loses the session too.
        ending = [
            replace(one, cuts=facts.sessions) if _drops_password(one, wanted) else one for one in changes
        ]
        return Access(ending, [])
    allowed, held_back = _unless_in_use(changes, wanted.name, has_word=False)
    # A new host would take the clients of the old ones, and give them what is held back there.
    is_restricted = any(one.does is Does.RESTRICT and one.cuts for one in changes)
    if in_cells := list(_in_cells(facts, wanted, changes)):
        allowed = [one for one in allowed if one.does is not Does.PASSWORD]
    if in_cells or is_restricted:
        allowed = [one for one in allowed if one.account.methods and not (new and one.does in _CLOSING)]
    if is_restricted:
        # The server goes by one grant alone, the most specific. A smaller one would hide that which is held back.
        allowed = [one for one in allowed if one.does is not Does.GRANT or one.new == [db_sql.ALL]]
    defining = [one for one in allowed if one.does is Does.DROP and str(one.account) in facts.definers]
    held_back += [*in_cells, *(_is_definer(one.account, wanted) for one in defining)]
    return Access([one for one in allowed if one not in defining], held_back)


def _is_definer(there: Held, wanted: Account) -> Finding:
    return fault(
        f"account {there} is not closed: a lock might refuse clients from {', '.join(wanted.hosts)} too, "
        "and views, triggers, routines or events run as this account",
        f"write hosts that cover {there.host} wholly or not at all; or drop it with {_word(there.name)}",
    )


def _obstacles(facts: Facts, wanted: Account, is_marked: bool) -> Iterator[Finding]:
    """Yield why nothing of an account is changed. The operator's word does not help here."""
    path = f"{ACCOUNTS}:{wanted.name}"
    for key in wanted.examples:
        if not any(one.accepts(wanted.passwords[key]) for one in facts.accounts):
            yield fault(f"{path}:{key} is a password of the examples", "write one of your own")
    if wanted.tls and not facts.has_tls and any(one.tls == "" for one in facts.accounts or [Held("", "")]):
        yield fault(
            f"the running server has no TLS, so nobody could log in as {wanted.name} with `tls: true`",
            "set hadb:database:tls, `salt 'db*' state.apply hadb`, `salt-run hadb.pending apply=True`, "
            "then run this again",
        )
    # What hadb meets for the first time is not opened wider in silence.
    for one in () if is_marked else facts.accounts:
        if one.is_locked and db_hosts.fate(one.host, wanted.hosts) is Fate.OPEN:
            yield fault(
                f"account {one} is locked, although the pillar gives that host",
                f"take it out of the pillar, or run `ALTER USER {one.sql} ACCOUNT UNLOCK`",
            )
        if wanted.tls is not False and one.tls not in ("", "ANY" if wanted.tls else ""):
            yield fault(
                f"TLS of {one} is {_TLS[one.tls]}, which the pillar does not say",
                f"write `tls: true` or `tls: false` under {path}"
                if one.tls == "ANY"
                else f"move the account to {OTHERS}, or run `ALTER USER {one.sql} REQUIRE SSL`",
            )


def _alignment(facts: Facts, wanted: Account, there: Held) -> Iterator[Change]:
    """Yield what gives an account on one host the pillar's passwords, TLS and grants."""
    flavour, who, passwords = facts.flavour, there.sql, list(wanted.passwords.values())
    users = [one for one in facts.sessions if there.methods and db_hosts.may_admit(there.host, one.client)]
    plugin = wanted.plugin or (there.plugin if there.plugin == db_password.ED25519 else "")
    is_other_plugin = bool(plugin) and plugin != there.plugin
    if not there.methods:
        stored = _stored(flavour, plugin, passwords)
        sql = db_sql.create_account(flavour, who, *stored, plugin=plugin)
        yield Change(Does.CREATE, there, f"account {there}", None, "present", sql)
    elif (is_other := not _has_only(there, passwords)) or is_other_plugin or there.is_expired:
        stored = _stored(flavour, plugin, passwords)
        sql = db_sql.alter_account(flavour, who, *stored, plugin=plugin)
        if is_other or there.is_expired:
            old = "not as in the pillar" if is_other else "expired"
            yield Change(Does.PASSWORD, there, f"password of {there}", old, "as in the pillar", sql)
        else:
            yield Change(Does.PASSWORD, there, f"plugin of {there}", there.plugin, plugin, sql)
    if not there.is_marked:
        yield _marking(there)
    if there.tls != (tls := "ANY" if wanted.tls else ""):
        in_clear = [one for one in users if not one.has_tls] if not there.tls else None
        sql = db_sql.require_tls(who, bool(wanted.tls))
        yield Change(Does.RESTRICT, there, f"TLS of {there}", _TLS[there.tls], _TLS[tls], sql, in_clear)
    yield from _grants(flavour, wanted, there, users)
    if there.is_locked and db_hosts.fate(there.host, wanted.hosts) is Fate.OPEN:
        yield Change(Does.UNLOCK, there, f"account {there}", "locked", "open", db_sql.lock(who, False))


def _grants(flavour: str, wanted: Account, there: Held, users: Sequence[Session]) -> Iterator[Change]:
    given = {database: db_accounts.spelt(flavour, rights) for database, rights in wanted.grants.items()}
    scopes = {db_sql.scope(database): database for database in given}
    for on in dict.fromkeys((*scopes, *there.grants)):
        held = there.grants.get(on) or Grant(scopes[on])
        rights = given[scopes[on]] if on in scopes else set()
        # A pattern that has no escapes, such as nova_api, is another grant than the pillar's.
        name = held.database if on in scopes else on.replace("`", "")
        shown = (f"grant of {there} on {name}", held.words() or None, sorted(rights) or None)
        if missing := rights - held.privileges - ({db_sql.ALL} if held.is_all else set()):
            # In MySQL the option covers only the privileges that are granted with it.
            sql = db_sql.grant(there.sql, on, rights if GRANT_OPTION in rights else missing)
            yield Change(Does.GRANT, there, *shown, sql)
        if extra := _beyond(held.privileges, rights):
            elsewhere = given.get(held.database, set()) | given.get(db_sql.EVERYWHERE, set())
            cuts = users if _beyond(extra, elsewhere) else None
            yield Change(Does.RESTRICT, there, *shown, db_sql.revoke(there.sql, on, extra), cuts)
    for role, host in sorted(there.roles):
        sql = db_sql.revoke_role(there.name, there.host, role, host)
        yield Change(Does.RESTRICT, there, f"role {role} of {there}", "granted", None, sql, users)
    for name, host in sorted(there.proxies):
        sql = f"REVOKE PROXY ON {Held(name, host).sql} FROM {there.sql};\n"
        yield Change(Does.RESTRICT, there, f"proxy of {there} for {name}@{host}", "granted", None, sql, users)


def _closings(facts: Facts, hosts: Sequence[str]) -> Iterator[Change]:
    """Yield what closes an account to all but these hosts."""
    outside = [one for one in facts.sessions if not any(db_hosts.admits(host, one.client) for host in hosts)]
    left = [one for one in outside if not any(db_hosts.may_admit(host, one.client) for host in hosts)]
    for there in facts.accounts:
        fate, drop = db_hosts.fate(there.host, hosts), f"DROP USER {there.sql};\n"
        cuts = [one for one in outside if db_hosts.may_admit(there.host, one.client)]
        if not there.methods:
            yield Change(Does.CLEAR, there, f"grants of the missing account {there}", "present", None, drop)
        elif fate is Fate.DROPPED:
            yield Change(Does.DROP, there, f"account {there}", "present", None, drop, cuts)
        elif fate is Fate.LOCKED and not there.is_locked:
            yield replace(locking(there), cuts=cuts)
        else:
            continue
        left = [one for one in left if one not in cuts or not there.methods]
    # A lock ends no session, and a run may have been interrupted after it.
    for client in sorted({one.client for one in left}):
        cuts = [one for one in left if one.client == client]
        there = Held(cuts[0].name, client)
        yield Change(Does.CLOSE, there, f"sessions of {there.name} from {client}", "open", "ended", "", cuts)


def _unless_in_use(changes: Sequence[Change], name: str, has_word: bool) -> Access:
    in_use = [] if has_word else [one for one in changes if one.cuts]
    allowed = [one for one in changes if has_word or not one.cuts]
    if not in_use:
        return Access(allowed, [])
    sessions = {session for one in in_use for session in one.cuts or ()}
    count = f"{len(sessions)} open session{'s' * (len(sessions) > 1)}"
    clients = first_few(sorted({one.client for one in sessions}))
    found = f"{name} has {count}, from {clients}, so this is not done: {'; '.join(map(str, in_use))}"
    remedy = f"correct the pillar; or have it done, and those sessions ended, with {_word(name)}"
    return Access(allowed, [fault(found, remedy)])


def _in_cells(facts: Facts, wanted: Account, changes: Sequence[Change]) -> Iterator[Finding]:
    """Yield the cells that would lose their password."""
    losing = [one.account for one in changes if _drops_password(one, wanted)]
    anyway = f"To go on without that: {_word(wanted.name)}"
    if losing and facts.unread_cells:
        found = f"{wanted.name} keeps its password, since Nova's cells cannot be read: {facts.unread_cells}"
        yield fault(found, f"run this again. {anyway}")
    for cell in facts.cells:
        is_given_up = (
            cell.user in (wanted.name, "{username}") and cell.password not in wanted.passwords.values()
        )
        if is_given_up and any(one.accepts(cell.password) for one in losing):
            found = f"{wanted.name} keeps its password, since Nova's {cell} still holds it"
            yield fault(found, f"run {cell.remedy} and restart Nova's services. {anyway}")


def _drops_password(change: Change, wanted: Account) -> bool:
    passwords = wanted.passwords.values()
    return change.does is Does.PASSWORD and any(
        not any(db_password.matches(*method, one) for one in passwords) for method in change.account.methods
    )


def _stored(flavour: str, plugin: str, passwords: Sequence[str]) -> list[bytes]:
    first, *before = passwords
    return [db_password.stored(flavour, first, plugin), *(db_password.stored(flavour, one) for one in before)]


def _has_only(there: Held, passwords: Sequence[str]) -> bool:
    if there.plugin == db_password.ED25519:
        stored, *before = _stored("mariadb", there.plugin, passwords)
        return there.methods == (
            *((db_password.NATIVE, one) for one in before),
            (db_password.ED25519, stored),
        )
    is_uniform = all(one.plugin == there.plugin for one in there.methods)
    return is_uniform and db_password.all_match(
        there.plugin, [one.stored for one in there.methods], passwords
    )


def _marking(there: Held) -> Change:
    sql = f"CREATE ROLE IF NOT EXISTS {MARK};\nGRANT {MARK} TO {there.sql};\n"
    return Change(Does.MARK, there, f"keeper of {there}", None, "the pillar", sql)


def _unmarking(there: Held) -> Change:
    return Change(
        Does.MARK, there, f"keeper of {there}", "the pillar", None, f"REVOKE {MARK} FROM {there.sql};\n"
    )


def _beyond(held: Iterable[str], given: Collection[str]) -> set[str]:
    return {one for one in held if one not in given and (db_sql.ALL not in given or one == GRANT_OPTION)}
