"""Making this site's server what its stored role says. The monitor always does, so any step may be cut off."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from hadb_core.errors import CommandFailed
from hadb_core.sites import record, roles, state
from hadb_core.sites.roles import Role, Seen
from hadb_core.sites.servers import Servers
from hadb_core.sites.state import State


class Sight(NamedTuple):
    """Both sites at one moment; ``silence`` is why the other has not answered."""

    role: Role
    own: State
    other: State | None
    silence: str

    @property
    def seen(self) -> Seen:
        """The same as the rules of roles take it."""
        return Seen(self.own.term, self.other.term if self.other else None, bool(self.own.asker))

    @property
    def unreplicated(self) -> list[str]:
        """The GTIDs that only this site has, once the other writes in the term that is stored here."""
        if (
            self.role.is_writer
            or not self.own.term.number
            or not self.other
            or self.other.is_closed
            or self.other.term < self.role.term
        ):
            return []
        return state.beyond(self.own.commits, self.other.commits)


def look(servers: Servers, role: Role) -> Sight:
    """Return both sites. The other is asked last, so that it has all that a standby was seen to have."""
    own = servers.own()
    try:
        return Sight(role, own, servers.other(), "")
    except CommandFailed as error:
        return Sight(role, own, None, error.err)


def keep(servers: Servers, note: Callable[[str], object]) -> Sight | None:
    """Take all steps that are due, and return what was seen before them; None for a site without a role."""
    with record.changing():
        if not (role := record.read(servers.link.datadir)):
            return None
        sight = look(servers, role)
        if due := roles.due(role, sight.seen, sight.own.server_id, sight.own.asker):
            change, role = due
            record.write(servers.link.datadir, role)
            note(f"this site {'writes' if role.is_writer else 'is the standby'} from now on: {change.value}")
            sight = sight._replace(role=role)
        conform(servers, sight)
        return sight


def conform(servers: Servers, sight: Sight) -> None:
    """Give the server the stored role. The order is what keeps two sites from writing."""
    role, own, other = sight.role, sight.own, sight.other
    if role.is_writer and own.channel:
        servers.stop_following()
    owes_row = roles.owes_row(role, own.term)
    # Also where it seems to be closed: that may have been cut off, and the row has to be the last commit.
    if (owes_row and own.is_closed) or (not role.is_writer and (owes_row or not own.is_closed)):
        servers.close()
    if owes_row:
        servers.announce(role.term, own)
    if role.is_writer and own.is_closed:
        servers.open()
    # A site that has not been seeded has no term.
    is_other_writing = own.term.number and other and other.term >= role.term and not other.is_closed
    # Only a server that has been closed before it was asked has named all its commits.
    if not (role.is_writer or own.channel or sight.unreplicated) and is_other_writing and sight.own.is_closed:
        servers.follow()
