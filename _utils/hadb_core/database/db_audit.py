"""Who has access that the pillar does not explain, and that no run closes by itself."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TypedDict

from hadb_core.database import db_access, db_accounts, db_hosts, db_password, db_settings, db_sql
from hadb_core.database.db_access import Facts, fault
from hadb_core.database.db_accounts import Held
from hadb_core.database.db_content import OTHERS, Wanted
from hadb_core.findings import Finding, Objection, finding, first_few

PILLAR, ADMINISTRATOR, OTHER, UNKNOWN, LOCKED = (
    "pillar",
    "administrator",
    "other_accounts",
    "unknown",
    "locked",
)
_BY_SOCKET_ONLY = frozenset(("root", "mysql"))
_TRIGGER_NOT_TRUSTED = "ERROR 1419 "
_NAMELESS = "DELETE FROM mysql.db WHERE User = ''; FLUSH PRIVILEGES"


class Report(TypedDict):
    """The result of ``dbcontent.access``. ``accounts`` is a :func:`listing`."""

    accounts: dict[str, dict[str, str]]
    changes: dict[str, dict[str, object]]
    failures: list[str]
    warnings: list[str]


class Fault(Objection):
    """Access that is not as the pillar says. A ``warning`` does not fail ``hadb.verify``."""

    warning: bool


def keepers(accounts: Sequence[Held], target: Wanted) -> dict[str, list[Held]]:
    """Return the accounts by who answers for them. The server's own local ones are left out."""
    ours = {*(one.name for one in target.accounts), *(one.name for one in accounts if one.is_marked)}
    found: dict[str, list[Held]] = {keeper: [] for keeper in (PILLAR, ADMINISTRATOR, OTHER, UNKNOWN, LOCKED)}
    for one in accounts:
        if not one.methods or (one.is_local and one.name not in ours):
            continue
        if one.is_locked:
            keeper = LOCKED
        elif one.name in target.others:
            keeper = OTHER
        elif one.name in ours:
            keeper = PILLAR
        else:
            # No deployment tool needs a second root.
            keeper = ADMINISTRATOR if target.has_admin and one.name not in db_accounts.SYSTEM else UNKNOWN
        found[keeper].append(one)
    return found


def working(
    restored: Sequence[Held], live: Sequence[Held], in_use: Collection[str], target: Wanted
) -> set[str]:
    """Return the names that a restore leaves open: not the pillar's, in use, and with no other host or password."""
    kept = keepers(live, target)
    theirs = [one for one in (*kept[ADMINISTRATOR], *kept[UNKNOWN]) if one.name not in target.close]
    logins = {(str(one), one.methods) for one in theirs}
    opened = (one for one in restored if one.methods and not (one.is_locked or one.is_local))
    revived = {one.name for one in opened if (str(one), one.methods) not in logins}
    return {one.name for one in theirs if one.name in in_use} - revived


def listing(accounts: Sequence[Held], target: Wanted) -> dict[str, dict[str, str]]:
    """Return what each account may do, by who answers for it."""
    kept = keepers(accounts, target)
    return {keeper: {str(one): _rights(one) for one in some} for keeper, some in kept.items() if some}


def unexplained(accounts: Sequence[Held], target: Wanted) -> Iterator[Finding]:
    """Yield the accounts and grants of which an auditor would not learn from the pillar."""
    keeper = {one.sql: whose for whose, some in keepers(accounts, target).items() for one in some}
    for one in accounts:
        if one.needs_no_password and keeper.get(one.sql) != PILLAR:
            mend = f"DROP USER {one.sql}" if not one.is_local else f"ALTER USER {one.sql} ACCOUNT LOCK"
            # Only MariaDB has an empty password beside the socket, and a root without the socket is `root-unusable`.
            if (one.name, one.host) == ("root", db_hosts.LOCAL):
                mend = f"ALTER USER {one.sql} IDENTIFIED VIA unix_socket"
            yield fault(f"account {one} needs no password", f"give it one, or run `{mend}`")
        elif one.is_local and one.name in _BY_SOCKET_ONLY - target.others and _has_password(one):
            yield fault(
                f"account {one} has a password, of which the pillar says nothing",
                f"run `ALTER USER {one.sql} IDENTIFIED VIA unix_socket`, or list it in {OTHERS}",
            )
        elif keeper.get(one.sql) == UNKNOWN and one.name not in target.close:
            by_hand = one.name in db_accounts.SYSTEM or not one.name.isidentifier()
            lock = (
                f"ALTER USER {one.sql} ACCOUNT LOCK"
                if by_hand
                else f"salt-run hadb.accounts apply=True close={one.name}"
            )
            yield fault(
                f"account {one} is not in the pillar, and can log in",
                f"`{lock}` locks it; to keep it, add it to the pillar's accounts or to {OTHERS}",
            )
        elif not one.methods and one.name in ("", "PUBLIC") and (one.grants or one.roles):
            mend = "REVOKE ALL PRIVILEGES, GRANT OPTION FROM PUBLIC" if one.name else _NAMELESS
            yield fault(f"every account has {_rights(one)}", f"run `{mend}`")


def root(accounts: Iterable[Held]) -> Iterator[Finding]:
    """Yield why hadb could not use root after the grant tables are read again, and how to mend that before."""
    there = next((one for one in accounts if (one.name, one.host) == ("root", db_hosts.LOCAL)), Held("", ""))
    everywhere = there.grants.get("*.*")
    faults = {
        "is missing": not there.methods,
        "cannot log in by its socket": not any(one.plugin in db_accounts.BY_SOCKET for one in there.methods),
        "is locked": there.is_locked,
        "has expired": there.is_expired,
        "requires TLS": bool(there.tls),
        "lacks privileges": not (
            everywhere and everywhere.is_all and db_sql.GRANT_OPTION in everywhere.privileges
        ),
    }
    if wrong := next((words for words, holds in faults.items() if holds), ""):
        yield finding(
            "root-unusable",
            f"in the grant tables root@localhost {wrong}, so hadb cannot work after the server's next start",
            "do not restart the server or flush its privileges; docs/runbook.md#root-unusable has the statements",
        )


def in_memory_only(facts: Facts, target: Wanted) -> Iterator[Finding]:
    """Yield others' accounts in use that would lose access when the server reads its tables, as before any change."""
    in_use = {one.name for one in facts.sessions} - {one.name for one in target.accounts} - target.close
    if losing := [one for one in facts.unflushed if one.name in in_use]:
        yield fault(
            f"the grant tables lack access that open sessions use, and the next start ends it: {first_few(losing)}",
            "restore those tables; or run `FLUSH PRIVILEGES` to end it now, and then give it anew",
        )


def stale_cells(facts: Facts, target: Wanted, addresses: Collection[str]) -> Iterator[Finding]:
    """Yield the cells that this server would refuse. ``addresses`` are its own; a cell may be on another server."""
    passwords = {one.name: one.passwords.values() for one in target.accounts}
    for cell in facts.cells:
        is_refused = not any(one.accepts(cell.password) for one in facts.accounts if one.name == cell.user)
        is_ours = cell.host in (*addresses, "{hostname}") and cell.user in passwords
        if is_ours and is_refused and cell.password not in passwords[cell.user]:
            found = f"Nova's {cell} holds a password that {cell.user} does not have"
            yield fault(found, f"run {cell.remedy} and restart Nova's services")


def spared(facts: Facts, target: Wanted) -> Iterator[Finding]:
    """Yield the accounts in ``close`` whose sessions all stay: an earlier run may have set the new password."""
    ending = {one.name for change in db_access.plan(facts, target).changes for one in change.cuts or ()}
    for name in sorted(target.close & {one.name for one in facts.sessions} - ending):
        yield fault(
            f"the sessions of {name} stay open, since this run takes nothing from them",
            "if some may have logged in with a leaked password, write another new one and run this again",
        )


def undone(changes: Iterable[db_access.Change]) -> Iterator[Finding]:
    """Yield what a run would change of anybody's access."""
    for one in changes:
        if one.does is not db_access.Does.MARK:
            yield fault(f"not as the pillar says: {one}", "`salt-run hadb.accounts apply=True`")


def faults(
    found: Iterable[Finding], rehearsed: Iterable[Finding], settings: Mapping[str, str]
) -> list[Fault]:
    """Return the findings of a survey and of a rehearsal, each with whether it is only a warning.

    settings
        Of the option file that the pillar describes.
    """
    # kolla-ansible switches that on for its migrations, and off behind them. It must not leave verify failing.
    is_trusted = not db_settings.is_off(settings.get("log_bin_trust_function_creators", "OFF"))
    rated = [(one, False) for one in found]
    rated += [(one, is_trusted and _TRIGGER_NOT_TRUSTED in one.found) for one in rehearsed]
    return [{"found": one.found, "remedy": one.remedy, "warning": warning} for one, warning in rated]


def _has_password(account: Held) -> bool:
    """Return whether it has one in MariaDB, whose installer stores ``invalid``."""
    passwords = [
        one for one in account.methods if one.plugin not in db_accounts.BY_SOCKET and one.stored != b"invalid"
    ]
    return bool(passwords) and not account.is_locked and account.plugin != db_password.SHA2


def _rights(account: Held) -> str:
    places: dict[str, list[str]] = {}
    for grant in account.grants.values():
        places.setdefault(", ".join(grant.words()), []).append(
            ".".join(filter(None, (grant.database, grant.part)))
        )
    said = [f"{words} on {', '.join(some)}" for words, some in places.items()]
    said += [f"role {role}" for role, _ in sorted(account.roles)]
    said += [f"proxy for {name}@{host}" for name, host in sorted(account.proxies)]
    return "; ".join([*(said or ["no privileges"]), *(["TLS only"] if account.tls else [])])
