"""Which site may write, and what a site has to do about it. Pure.

Each change of the writer begins a term, with a higher number. A site keeps the newest that it knows in a file on its
volume, which decides. The same is a row in the database, which tells the other site. In a planned change that row is
the old writer's last commit, so whoever has applied it has all others.
"""

from __future__ import annotations

import enum
from typing import NamedTuple


class Term(NamedTuple):
    """A number, and the ``server_id`` of the site that writes in it. Of two the higher number counts."""

    number: int
    writer: int


NO_TERM = Term(0, 0)


class Role(NamedTuple):
    """What a site has stored.

    is_announced_here
        The row of this term is this site's to write. That of a term which it has only heard of comes by replication.
    """

    term: Term
    is_writer: bool
    is_announced_here: bool = False


class Seen(NamedTuple):
    """The newest term in this site's database, and in the other's; None where that does not answer.

    asker
        The site that has just asked this one to hand over; 0 if none has.
    """

    own: Term
    other: Term | None
    asker: int = 0


class Change(enum.Enum):
    """Why a site's role changes."""

    HAND_OVER = "the other site has asked to write"
    TAKE_OVER = "the other site has handed over"
    SUPERSEDED = "the other site writes in a later term"


def due(role: Role, seen: Seen, own_id: int) -> tuple[Change, Role] | None:
    """Return the role to be stored next, if it changes."""
    newest = max(seen.own, seen.other or NO_TERM)
    if newest.number > role.term.number and newest.writer != own_id:
        return Change.SUPERSEDED, Role(newest, is_writer=False)
    if role.is_writer and seen.asker:
        return Change.HAND_OVER, Role(
            following(role, seen, seen.asker), is_writer=False, is_announced_here=True
        )
    # Not without the other's word: it may have been promoted again since, while this site was away.
    if not role.is_writer and seen.own.number > role.term.number and seen.other == seen.own:
        return Change.TAKE_OVER, Role(seen.own, is_writer=True, is_announced_here=True)
    return None


def following(role: Role, seen: Seen, writer: int) -> Term:
    """Return a term after all that are known."""
    return Term(max(role.term, seen.own, seen.other or NO_TERM).number + 1, writer)


def owes_row(role: Role, own: Term) -> bool:
    """Return whether the database lacks the stored term's row: after an interruption, or a restore."""
    return role.is_announced_here and own < role.term
