"""The pillar's accounts with their passwords, for the process that applies them. Never returned to Salt."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from hadb_core import secret_values
from hadb_core.database import db_accounts, db_content, db_sites
from hadb_core.errors import Invalid, Refused
from hadb_core.pillar import document, other_site


def wanted(database: Mapping[str, Any], pillar: Mapping[str, Any]) -> db_content.Wanted:
    """Return what ``hadb:database`` of the document wants. Raises Invalid, also for a missing password.

    pillar
        ``__pillar__`` itself.
    """
    target = db_content.wanted(database["presets"], database["databases"], database["accounts"])
    accounts = []
    faults: list[str] = []
    for account in target.accounts:
        passwords = {}
        where = (
            other_site.KEY if account.name == db_sites.ACCOUNT else f"{db_content.ACCOUNTS}:{account.name}"
        )
        for key in ("password", "old_password"):
            try:
                passwords[key] = document.secret(pillar, f"{where}:{key}")
            except Invalid as error:
                faults += error.faults if key == "password" else ()
        examples = tuple(key for key, one in passwords.items() if secret_values.is_example(one))
        accounts.append(replace(account, passwords=passwords, examples=examples))
    if faults:
        raise Invalid(faults)
    others, close = (frozenset(map(str, database.get(key, ()))) for key in ("other_accounts", "close"))
    return replace(target, accounts=tuple(accounts), others=others, close=close)


def closing(target: db_content.Wanted, said: object, there: Iterable[db_accounts.Held]) -> db_content.Wanted:
    """Return the same with the names of a command's ``close``. Raises Refused for one that cannot be meant."""
    names = {str(one).strip() for one in (said if isinstance(said, list | tuple) else str(said).split(","))}
    ours = {one.name for one in target.accounts}
    known = (ours | {one.name for one in there} - db_accounts.SYSTEM - {"", "PUBLIC"}) - target.others
    for name in sorted(names - known):
        wrong = f"is in {db_content.OTHERS}" if name in target.others else "is no account that hadb may close"
        raise Refused(f"close: {name} {wrong}", f"name some of {', '.join(sorted(known))}, without a host")
    return replace(target, close=target.close | names)
