"""How far the change of an account's password is, by what the server stores. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TypedDict

from hadb_core.database import db_password
from hadb_core.database.db_accounts import Held
from hadb_core.database.db_content import Wanted
from hadb_core.findings import first_few


class Rotation(TypedDict):
    """What the server accepts. Unless ``is_applied``, that is not what the pillar says."""

    found: str
    is_applied: bool


def under_way(accounts: Sequence[Held], target: Wanted) -> dict[str, Rotation]:
    """Return the pillar's accounts that have two passwords, or other ones than the pillar's."""
    rotations: dict[str, Rotation] = {}
    for wanted in target.accounts:
        its = [one for one in accounts if one.name == wanted.name and one.methods and not one.is_locked]
        if differences := _differences(its, wanted.passwords):
            rotations[wanted.name] = {"found": "; ".join(differences), "is_applied": False}
        elif len(wanted.passwords) > 1:
            rotations[wanted.name] = {"found": "both passwords work", "is_applied": True}
    return rotations


def _differences(accounts: Sequence[Held], passwords: Mapping[str, str]) -> list[str]:
    if not accounts:
        return ["the server has no such account that is open"]
    concerned = {
        f"`{key}` is refused": [one for one in accounts if one.is_expired or not one.accepts(password)]
        for key, password in passwords.items()
    }
    concerned["a login that the pillar does not have works"] = [
        one
        for one in accounts
        for method in one.methods
        if not one.is_expired and not any(db_password.matches(*method, given) for given in passwords.values())
    ]
    return [
        f"{words} for {first_few(sorted({str(one) for one in held}))}"
        for words, held in concerned.items()
        if held
    ]
