"""Making this site's server what its stored role says. The monitor always does, so any step may be cut off."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from hadb_core.database import db_roles
from hadb_core.database.db_roles import Role, Seen
from hadb_core.effects import site_role
from hadb_core.errors import CommandFailed
from hadb_core.sites import state
from hadb_core.sites.link import Link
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
        return Seen(self.own.term, self.other.term if self.other else None, self.own.asker)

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
    with site_role.changing():
        if not (role := site_role.read(servers.link.datadir)):
            return None
        sight = look(servers, role)
        if due := db_roles.due(role, sight.seen, sight.own.server_id):
            change, role = due
            site_role.write(servers.link.datadir, role)
            note(f"this site {'writes' if role.is_writer else 'is the standby'} from now on: {change.value}")
            sight = sight._replace(role=role)
        conform(servers, sight)
        return sight


def conform(servers: Servers, sight: Sight) -> None:
    """Give the server the stored role. The order is what keeps two sites from writing."""
    role, own = sight.role, sight.own
    if role.is_writer and own.channel:
        servers.stop_following()
    if own.runs_events and not role.is_writer:
        servers.run_events(False)
    # A site that was promoted without this one has a row of its own, and would lack a second.
    is_awaited = role.is_writer or (sight.other is not None and sight.other.term < role.term)
    owes_row = is_awaited and db_roles.owes_row(role, own.term)
    is_to_be_closed = own.is_closed or not role.is_writer
    # MySQL lets even root write only after that.
    if is_to_be_closed and (owes_row or not own.is_shut):
        servers.close()
    if owes_row:
        servers.announce(role.term, own)
    if role.is_writer and own.is_closed:
        servers.open()
        if servers.link.runs_events:
            servers.run_events(True)
    if _is_to_follow(sight, servers.link):
        servers.follow()


def _is_to_follow(sight: Sight, link: Link) -> bool:
    """Return whether the replication is to be set up. One that has stopped, by an error or by hand, is left alone."""
    role, own, other = sight.role, sight.own, sight.other
    # Only a server that was closed before it was asked has named all its commits. One that is not seeded has no term.
    if role.is_writer or not (own.is_shut and own.term.number) or sight.unreplicated:
        return False
    if not other or other.term < role.term or other.is_closed:
        return False
    # The pillar may have changed, and the other site has just answered by the new one.
    return not own.channel or own.channel.is_refused or own.channel.address != (link.address, link.port)
