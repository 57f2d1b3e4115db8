"""Functions of a node that change nothing, and last for as long as the test holds them.

The test appends this file to each module whose functions it has.
"""

import time
from pathlib import Path
from typing import Any

import hadb_lasting
from hadb_core.backup.store import progress, settings
from hadb_core.effects import turn
from hadb_minion import host

_SETTLED = {"settled": True, "lacking": []}


def _last(name: str, tell: bool = False) -> None:
    place = Path(__grains__["hadb_pretend"])
    (place / f"begun {name}").touch()
    while (place / "hold").exists():
        progress.teller(host(globals()), tell)(f"still at the {name}")
        time.sleep(0.5)
    (place / f"ended {name}").touch()


@turn.scope()
def make(*_: Any, **__: Any) -> dict[str, Any]:
    """Hold the turn of backups."""
    hadb_lasting.host(globals())
    turn.take(Path(settings.LOCK), within=0)
    _last("backup")
    return {"name": "2027-01-01T000000Z"}


def restore(*_: Any, progress: bool = False, **__: Any) -> dict[str, Any]:
    """Tell of progress."""
    hadb_lasting.host(globals())
    _last("restore", progress)
    return {"name": "2027-01-01T000000Z"}


def move(*_: Any, **__: Any) -> dict[str, Any]:
    """Move nothing."""
    _last("move")
    return _SETTLED


def standby(*_: Any, **__: Any) -> dict[str, Any]:
    """Empty no node."""
    _last("standby")
    return _SETTLED


def drain(*_: Any, **__: Any) -> None:
    """Find no transaction."""
    if Path(__grains__["hadb_pretend"], "slow drain").exists():
        _last("drain")


def adoption(*_: Any) -> dict[str, Any]:
    """Say that an adoption has begun."""
    return {"goes": [], "under_way": True}
