"""One backup, from its turn to the rehearsal. ``hadb-backup.service`` runs this file, without Salt."""

from __future__ import annotations

import contextlib
import sys
from pathlib import Path
from typing import TypedDict

from hadb_core.backup.restore import rehearsal, side_copy, staging
from hadb_core.backup.save import expiring, making
from hadb_core.backup.store import attempts, instance, manifest, progress, settings
from hadb_core.effects import db_client, turn
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll, directly

_VERSION = "SELECT JSON_OBJECT('version', VERSION());\n"


class Made(TypedDict, total=False):
    """A new backup, the names of those that were ``removed``, and a line for each of its ``damaged`` tables.

    rehearsal
        What came of replaying the archive up to it; ``""`` where binlogs are not archived.
    """

    name: str
    bytes: int
    seconds: float
    removed: list[str]
    damaged: list[str]
    rehearsal: str


def back_up(run_all: RunAll, site: settings.Settings, tell: progress.Tell) -> Made:
    """Back up the server at the site's socket, and return the result of ``dbbackup.make``."""
    volume = instance.running(run_all, site.socket)
    turn.take(Path(settings.LOCK), within=0)
    with attempts.recorded(volume.datadir):
        staging.discard(volume.datadir)
        server = db_client.query(run_all, _VERSION, site.socket)[0]["version"]
        removed = expiring.make_room(site, volume, tell)
        made = making.make(run_all, site, volume, site.config, server, tell)
        removed += expiring.expire(site, volume, max(1, site.keep))
    # The backup is on record by now, so nothing that happens to the rehearsal makes it a failed one.
    is_archived = site.log and volume.basename
    rehearsed = rehearsal.rehearse(run_all, site, volume, made["name"], tell) if is_archived else ""
    return {
        "name": made["name"],
        "bytes": made["bytes"],
        "seconds": made["seconds"],
        "removed": removed,
        "damaged": manifest.damage(made),
        "rehearsal": rehearsed,
    }


def main() -> None:
    """Remove a copy whose server has ended, and back up the database if it runs on this node."""
    site = settings.read()
    # Without the turn, a copy may just be in the making.
    with contextlib.suppress(Refused):
        turn.take(Path(settings.LOCK), within=0)
        if not side_copy.SERVER.pids():
            side_copy.remove()
    if not site.server():
        print("skipped: the database does not run on this node")
        return
    try:
        made = back_up(directly, site, print)
    except (HadbError, OSError) as error:
        sys.exit(str(error))
    verdict = "is kept, with damaged tables" if made["damaged"] else "is verified"
    print(f"{made['name']} {verdict}: {made['bytes'] >> 20} MiB in {made['seconds']} s")
    for line in made["damaged"]:
        print(f"damaged: {line}")
    for name in made["removed"]:
        print(f"{name} has expired and is removed")
    if made["rehearsal"]:
        print(f"rehearsal: {made['rehearsal']}")


if __name__ == "__main__":
    main()
