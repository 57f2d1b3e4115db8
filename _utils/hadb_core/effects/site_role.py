"""A site's role on its volume. It lies beside the data directory, which a restore exchanges."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.database.db_roles import NO_TERM, Role, Term
from hadb_core.effects import turn
from hadb_core.errors import Refused

# ocf:hadb:server knows this name too.
_NAME = ".hadb-role"
_LOCK = Path("/run/hadb-role.lock")
_PATIENCE = 60  # s


def path_of(datadir: str | Path) -> Path:
    """Return its place. A pair of sites needs a data directory below the mount point."""
    return Path(datadir).parent / _NAME


def read(datadir: str | Path) -> Role | None:
    """Return the role; None for a site that has never had another.

    With a damaged file it is a standby that knows no term, and so learns its role from both databases.
    """
    path = path_of(datadir)
    try:
        path.lstat()
    except FileNotFoundError:
        return None
    try:
        said = json.loads(untrusted.text(path))
        return Role(
            Term(*map(int, said["term"])), said["is_writer"] is True, said["is_announced_here"] is True
        )
    except (ValueError, TypeError, KeyError):
        return Role(NO_TERM, is_writer=False)


def is_standby(datadir: str | Path) -> bool:
    """Return whether the database gets all its changes from another site."""
    role = read(datadir)
    return role is not None and not role.is_writer


def refuse_standby(
    datadir: str | Path, remedy: str = "run this at the source, or `salt-run hadb.promote` first"
) -> None:
    """Raise Refused on a standby."""
    if is_standby(datadir):
        raise Refused("this site is the standby", remedy)


def write(datadir: str | Path, role: Role) -> None:
    """Store a role so that it outlasts a power cut."""
    files.replace(path_of(datadir), json.dumps(role._asdict()) + "\n", mode=0o600)


@contextlib.contextmanager
def changing() -> Iterator[None]:
    """Keep the monitor and a command from changing the role at once."""
    with turn.scope():
        turn.take(_LOCK, within=_PATIENCE, poll=0.02)
        yield
