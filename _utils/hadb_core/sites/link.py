"""How this site reaches the other. The settings have a password, so they are a file of their own, for root alone."""

from __future__ import annotations

import json
from typing import NamedTuple

from hadb_core import files

FILE = "/etc/hadb/other-site.json"


class Link(NamedTuple):
    """The other site's VIP, with the account and the CA for it; and this site's own server.

    is_plain, is_moving_in
        The other site is a server without hadb; and it is this site's source, not its replica.
    runs_events
        Whether the server is to run scheduled events while this site writes.
    """

    address: str
    port: int
    account: str
    password: str
    ca: str
    flavour: str
    socket: str
    datadir: str
    is_plain: bool = False
    is_moving_in: bool = False
    runs_events: bool = False


def read() -> Link | None:
    """Return them; None where the pillar names no other site."""
    text = files.read(FILE)
    return Link(**json.loads(text)) if text else None
