"""The private attribute in which a monitor tells its peer what it reaches. That of 1.0.0 reads it too. Pure."""

from __future__ import annotations

from typing import NamedTuple

ATTRIBUTE = "hadb-reach"
OK, LOST, BACK, UNKNOWN = "ok", "lost", "back", "unknown"
NO_SERVER = "-"


class Reach(NamedTuple):
    """What a node tells its peer.

    release
        Of the server that runs there, once it has answered.
    witnesses
        Hosts in the client network, as ``VIP-NAME=ADDRESS``.
    """

    storage: str = ""
    network: str = ""
    release: str = NO_SERVER
    witnesses: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join((self.storage, self.network, self.release, *self.witnesses))


def parse(value: str) -> Reach:
    """Parse the peer's attribute. An empty one means unknown."""
    words = value.split()
    return Reach(words[0], words[1], words[2], tuple(words[3:])) if len(words) > 2 else Reach()
