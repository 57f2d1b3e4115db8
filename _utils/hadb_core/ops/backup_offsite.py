"""The site's restic repository: a node's credentials for it, and snapshots sent to it and fetched from it."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import TypedDict

from hadb_core import files
from hadb_core.backup import offsite as offsite_job
from hadb_core.backup.remote import fetching, known_repository, restic
from hadb_core.backup.routes import recovery
from hadb_core.backup.store import settings, share
from hadb_core.backup.store.progress import teller
from hadb_core.effects import turn
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.pillar import document
from hadb_core.plan import Plan, Step

_PILLAR_KEY = "hadb:backup:offsite"
_ROOT_ONLY = 0o600


class Sent(TypedDict, total=False):
    """A line for each snapshot by its id, and the id that was ``saved``; a dry run has ``warnings`` instead."""

    saved: str
    warnings: list[str]
    snapshots: dict[str, str]


class Fetched(TypedDict, total=False):
    """The snapshot in words, and the backups that came from it. Only a dry run has ``bytes``."""

    snapshot: str
    backups: list[str]
    bytes: int
    warnings: list[str]


@remote("dbbackup.offsite")
@share.errors_as_messages()
@turn.scope()
def offsite(host: Host, test: bool = False, new_repository: bool = False) -> Sent:
    """Make a snapshot now, as the timer's job does, and list all of them."""
    site = settings.read()
    with restic.opened(site.cluster) as repository:
        result: Sent
        if test:
            _, snapshots, warnings = offsite_job.listed(repository, site)
            result = {"warnings": warnings}
        else:
            restorable = recovery.of(host.run_all, site.directory, site.datadir, note=False)
            result = {"saved": offsite_job.send(repository, restorable, by_hand=True, is_new=new_repository)}
            snapshots = repository.snapshots()
        return {**result, "snapshots": {one.id: offsite_job.line(one) for one in snapshots}}


@remote("dbbackup.fetch")
@share.errors_as_messages()
@turn.scope()
def fetch(host: Host, snapshot: str = "", test: bool = False, progress: bool = False) -> Fetched:
    """Add to the backup directory what it lacks of a snapshot, by default the newest."""
    site = settings.read()
    with restic.opened(site.cluster) as repository:
        directory = share.catalog(site.directory).directory
        identity, snapshots, warnings = offsite_job.listed(repository, site)
        chosen = offsite_job.chosen(snapshots, str(snapshot), identity.url)
        job = fetching.Fetch(repository, chosen, directory)
        description = f"{chosen.id} ({offsite_job.line(chosen)})"
        if test:
            return {
                "snapshot": description,
                "backups": [],
                "bytes": job.size(),
                "warnings": warnings + job.shortage(),
            }
        turn.take(Path(fetching.LOCK), within=0)
        fetched = job.carry_out(teller(host, progress))
        # A rebuilt cluster knows from here on that it has a repository.
        if not known_repository.read(site):
            known_repository.record(site, identity)
        return {"snapshot": description, "backups": fetched, "warnings": warnings}


def credentials(
    host: Host,
    repository: str,
    keep_days: int,
    environment: Sequence[str],
    ssh_key: bool,
    ssh_host_key: str,
    append_only: bool,
) -> str:
    """Return the text of the node's file for a repository. It has the pillar's secrets, so it goes into no result."""
    variables = {one: _secret(host, f"environment:{one}") for one in environment}
    password = _secret(host, "password")
    key = _ssh_key(host) if ssh_key else ""
    wanted = restic.Remote(repository, password, keep_days, variables, key, ssh_host_key, append_only)
    return json.dumps(wanted._asdict(), sort_keys=True)


def plan_credentials(text: str) -> Plan:
    """Return whether the file has to be written, without a word of what is in it."""
    path = Path(restic.PATH)
    present = files.read(path)
    if present == text and path.stat().st_mode & 0o777 == _ROOT_ONLY:
        return Plan()
    return Plan((Step("write", str(path), present and "not as in the pillar", "as in the pillar"),))


def write_credentials(text: str) -> None:
    """Write the file, for root alone."""
    files.replace(Path(restic.PATH), text, mode=_ROOT_ONLY)


def _secret(host: Host, key: str) -> str:
    return document.secret(host.pillar, f"{_PILLAR_KEY}:{key}")


def _ssh_key(host: Host) -> str:
    key_or_path = _secret(host, "ssh_key")
    key = files.read(key_or_path) if key_or_path.startswith("/") else key_or_path
    if key is None:
        raise Refused(
            f"{_PILLAR_KEY}:ssh_key names a file that this node lacks",
            "put it there, or the key in the pillar",
        )
    # ssh reads no key that is indented, or has the line ends of Windows.
    return "\n".join(line.strip() for line in key.strip().splitlines())
