"""A read-only copy of the database beside the live one, to fetch rows from and to rehearse a restore.

It has no file on the volume, so it is in nobody's way when the database moves.
"""

from __future__ import annotations

import os
import shutil
import socket as network
from pathlib import Path

from hadb_core import files
from hadb_core.backup.restore import staging
from hadb_core.backup.routes.recovery import Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import memory, trial
from hadb_core.backup.store import progress, room, share
from hadb_core.backup.tables import swap
from hadb_core.database import db_server
from hadb_core.effects.private_server import PrivateServer
from hadb_core.errors import Refused
from hadb_core.process import RunAll

DIRECTORY = db_server.OF_SIDE_COPY
SERVER = PrivateServer(DIRECTORY)
SOCKET = SERVER.socket
# The copy itself, or a link to it on the share.
ON_NODE = Path(db_server.SIDE_COPY)
REMOVE = "`salt-run hadb.copy remove=True`"
# A tenth of a disk stays free, at most so many bytes: the live server and the cluster write their logs there.
_MOST_RESERVED = 4 << 30
_MEMORY = {"mariadb": 200 << 20, "mysql": 400 << 20}  # bytes that such a server takes
# `read-only` alone lets root write.
_READ_ONLY = ("--read-only", "--transaction-read-only", "--loose-super-read-only")


def place_for(able: Recovery, route: Route, config: str) -> Path:
    """Return where the copy is to be. Raises Refused where its disk or its memory would be missed."""
    if SERVER.pids():
        raise Refused(f"a copy runs on this node already, at {SOCKET}", f"{REMOVE} first")
    spare, needed = memory.spare(config), _MEMORY[trial.flavour()]
    if spare < needed:
        raise Refused(
            f"this node has {max(0, spare) >> 20} MiB of memory beside the live server's buffers, "
            f"and a copy needs {needed >> 20} MiB",
            "make the copy on the other node: node=NAME",
        )
    on_share = able.catalog.directory / f"{share.PARTIAL}copy-{able.site.cluster}-{network.gethostname()}"
    # The next backup has to fit on the share too.
    spare_in = {
        ON_NODE: _room(ON_NODE),
        on_share: _room(on_share) - room.length(able.catalog.directory / route.backup.name),
    }
    size = staging.size_of(able.catalog.directory, route, config)
    for place, free in spare_in.items():
        if free >= size:
            return place
    listed = " and ".join(f"{max(0, free) >> 20} MiB in {place.parent}" for place, free in spare_in.items())
    raise Refused(f"the copy needs {size >> 20} MiB, and this node has {listed} to spare", staging.FREE_SPACE)


def make(
    run_all: RunAll, backup: Path, route: Route, place: Path, config: str, tell: progress.Tell
) -> list[str]:
    """Bring a backup to the end of a route and leave a server running from it; return warnings."""
    remove()
    files.make_directory(ON_NODE.parent)
    if place != ON_NODE:
        ON_NODE.symlink_to(place)
    try:
        place.mkdir(mode=0o700)
        with staging.replayed(
            run_all, backup, route, room.Disk(place, staging.FREE_SPACE), config, tell
        ) as replay:
            warnings = [*replay.finish(), *swap.finish(trial.SOCKET)]
        trial.start(run_all, DIRECTORY, place, config, _READ_ONLY)
    except BaseException:
        remove()
        raise
    return warnings


def exists() -> bool:
    """Return whether this node has a copy, running or not."""
    return os.path.lexists(ON_NODE)


def remove() -> None:
    """End the copy's server and remove its files."""
    SERVER.kill()
    shutil.rmtree(DIRECTORY, ignore_errors=True)
    if exists():
        shutil.rmtree(ON_NODE.resolve(), ignore_errors=True)
    if ON_NODE.is_symlink():
        ON_NODE.unlink()


def _room(place: Path) -> int:
    return files.room(place) - min(shutil.disk_usage(files.nearest(place)).total // 10, _MOST_RESERVED)
