"""The directories and logs that the server needs on a node's own disks: which are its own, and what is done. Pure."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core.database import db_paths
from hadb_core.database.db_paths import Use
from hadb_core.findings import Finding, finding
from hadb_core.plan import Plan, Step

TMPFILES = "/etc/tmpfiles.d/hadb-database.conf"
_NAMED_FOR_IT = re.compile(r"(?!/etc/|/usr/).*/[^/]*(mysql|maria)[^/]*")
_EMPTY_AFTER_BOOT = ("/run/", "/var/run/", "/tmp/", "/dev/shm/")
# With the mode that Debian gives them.
_OF_THE_SYSTEM = {
    **dict.fromkeys(
        ("/", "/etc", "/home", "/mnt", "/opt", "/run", "/srv", "/var", "/var/lib", "/var/log", "/var/run"),
        "755",
    ),
    **dict.fromkeys(("/tmp", "/var/tmp", "/dev/shm"), "1777"),
}


class Entry(NamedTuple):
    """A directory or file that is there; ``has_strangers``: something in it belongs to a third account."""

    owner: str
    group: str
    mode: int
    has_strangers: bool = False


def local(settings: Mapping[str, str], mount_point: str) -> list[Use]:
    """Return what the server writes on the node's own disks, the socket first."""
    found = [
        one for one in db_paths.uses(settings) if one.role != db_paths.READ and not one.is_in(mount_point)
    ]
    return sorted(found, key=lambda one: one.option != "socket")


def is_own(directory: str) -> bool:
    """Return whether a directory is the server's whoever has it at present; its package gives them to others."""
    return bool(_NAMED_FOR_IT.fullmatch(directory))


def plan(
    uses: Sequence[Use], there: Mapping[str, Entry], user: str, group: str, tmpfiles: str | None
) -> Plan:
    """Return the steps to what the server needs. Of a directory that is somebody else's nothing changes.

    there
        Of the uses' directories and logs, those that exist.
    tmpfiles
        The text of :data:`TMPFILES`.
    """
    steps, rules = [], []
    for directory, use in sorted(_first_uses(uses).items()):
        found, wanted = there.get(directory), _wanted(use, user, group)
        is_ours = found is None or is_own(directory)
        # Who may look at temporary files is the site's choice.
        is_kept = found and found.owner == user and use.option not in ("socket", "log_error")
        if is_ours and not is_kept and (not found or found[:3] != wanted[:3]):
            steps.append(_step("directory", directory, found, wanted))
        # Also one that an earlier release has taken: without it the socket has no place after a boot.
        needs_rule = is_ours or (found and found.owner == user and _OF_THE_SYSTEM.get(directory) != "1777")
        if needs_rule and f"{directory}/".startswith(_EMPTY_AFTER_BOOT):
            rules.append(f"d {_quoted(directory)} {wanted.mode:04o} {user} {wanted.group} -\n")
    for use in uses:
        is_foreign = (
            use.directory in there and there[use.directory].owner != user and not is_own(use.directory)
        )
        if use.option in db_paths.ROLES and use.role == db_paths.LOG and is_foreign and use.path not in there:
            steps.append(_step("log", use.path, None, Entry(user, "adm", 0o640)))
    if (tmpfiles or "") != "".join(rules):
        steps.append(Step("tmpfiles", f"file {TMPFILES}", tmpfiles, "".join(rules), {"text": "".join(rules)}))
    return Plan(tuple(steps), tuple(f"{one}." for one in taken(uses, there, user)))


def taken(uses: Sequence[Use], there: Mapping[str, Entry], user: str) -> Iterator[Finding]:
    """Yield the directories of others that belong to the server's account; releases before 1.1 gave them to it."""
    for directory, use in _first_uses(uses).items():
        found = there.get(directory)
        is_shared = directory in _OF_THE_SYSTEM or (found and found.has_strangers and not is_own(directory))
        if found and found.owner == user and is_shared:
            mode = _OF_THE_SYSTEM.get(directory, "755")
            back = f"`chown root:root {directory}; chmod ={mode} {directory}`"
            can_stay = use.role == db_paths.LOG or mode == "1777"
            yield finding(
                "directory-taken",
                f"{directory} belongs to {user} because of {use.option}, which can lock other programs out",
                back
                if can_stay
                else f"move {posixpath.basename(use.path)} to /run/mysqld in the pillar, then {back}",
            )


def _first_uses(uses: Sequence[Use]) -> dict[str, Use]:
    """Return for each directory the use that decides about it: of several, the first."""
    return {one.directory: one for one in reversed(uses)}


def _wanted(use: Use, user: str, group: str) -> Entry:
    if use.role == db_paths.LOG:
        return Entry(user, "adm", 0o2750)
    return Entry(user, group, 0o755 if use.option in ("socket", "pid_file") else 0o750)


def _step(kind: str, path: str, found: Entry | None, wanted: Entry) -> Step:
    old, new = (one and f"{one.owner}:{one.group} {one.mode:04o}" for one in (found, wanted))
    return Step(kind, f"{kind} {path}", old, new, {"path": path, "wanted": wanted})


def _quoted(path: str) -> str:
    escaped = path.replace("%", "%%")
    return f'"{escaped}"' if " " in path else escaped
