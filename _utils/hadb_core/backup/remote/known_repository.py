"""Which restic repository has a cluster's copies, so that an empty place or another repository is not taken for it.

The record is kept twice. That on the volume follows a failover also where each node has a backup directory of its own,
and that in the backup directory outlives the volume.
"""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.store import records
from hadb_core.backup.store.settings import DATADIR, Settings
from hadb_core.effects import reserve_file

_ON_VOLUME = ".hadb-offsite"


class Identity(NamedTuple):
    """A repository's id, which stays when it is moved, and where it is. The id is empty where there is none."""

    id: str
    url: str


def read(site: Settings) -> Identity | None:
    """Return the repository on record; without an id where only damaged records say that there is one."""
    known = None
    for path in _places(site):
        try:
            return _read(path)
        except FileNotFoundError:
            continue
        except (ValueError, KeyError):
            known = Identity("", "")
    return known


def record(site: Settings, repository: Identity) -> None:
    """Make a repository the one on record."""
    for path in _places(site):
        with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
            if _read(path) == repository:
                continue
        records.write(path, repository._asdict())


def difference(known: Identity | None, found: Identity) -> str:
    """Return why what was found is not the repository on record, ``""`` where it may be."""
    if not known or (found.id and known.id in ("", found.id)):
        return ""
    there = f"repository {found.id[:10]}" if found.id else "no repository"
    place = "there" if known.url == found.url else f"at {known.url}"
    went = f"the copies went to repository {known.id[:10]} {place}" if known.id else "copies are on record"
    return f"{found.url} has {there}, but {went}"


def _read(path: Path) -> Identity:
    said = records.read(path)
    return Identity(said["id"], said["url"])


def _places(site: Settings) -> list[Path]:
    """Return where the record is, the volume first: a node's own backup directory may have missed a change."""
    datadir = Path(site.datadir or DATADIR)
    on_volume = [reserve_file.path_of(datadir).with_name(_ON_VOLUME)] if datadir.is_dir() else []
    return [*on_volume, Path(site.directory, f"repository-{site.cluster}.json")]
