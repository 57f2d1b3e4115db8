"""The server's directories, logs and key files on this node: what is there, and making what is not."""

from __future__ import annotations

import contextlib
import functools
import grp
import hashlib
import os
import pwd
import shutil
import stat
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.database import db_config, db_directories, db_paths
from hadb_core.database.db_directories import Entry
from hadb_core.database.db_paths import Use
from hadb_core.effects import places
from hadb_core.plan import Plan
from hadb_core.process import RunAll, run
from hadb_core.resources import CIB_FILE

ABSENT = "absent"


def configured(config: str) -> dict[str, str]:
    """Return the settings of ``[mysqld]`` in an option file; none where there is no such file."""
    return dict(_parsed(files.read(config) or ""))


# Several checks of the monitor ask every few seconds.
_parsed = functools.lru_cache(maxsize=1)(db_config.of_server)


def is_private(config: str, user: str) -> bool:
    """Return whether an option file is root's, and only the group of the server's account can read it too."""
    try:
        found, group = Path(config).stat(), pwd.getpwnam(user).pw_gid
    except (FileNotFoundError, KeyError):
        return False
    return (stat.S_IMODE(found.st_mode), found.st_uid, found.st_gid) == (db_config.MODE, 0, group)


def is_made(datadir: Path) -> bool:
    """Return whether there is an instance: on the volume, or on the other node by what the cluster manages."""
    return places.has_instance(datadir) or f'"{datadir}"' in (files.read(CIB_FILE) or "")


def in_force(config: str) -> list[Use]:
    """Return the paths that the pair's database has already, as far as this node knows."""
    settings = configured(config)
    return db_paths.uses(settings) if "datadir" in settings and is_made(Path(settings["datadir"])) else []


def digests(uses: Sequence[Use]) -> dict[str, str]:
    """Return what tells each option's file from another one, or :data:`ABSENT`."""
    found = {}
    for one in uses:
        try:
            # Resolved, because secret stores keep links.
            found[one.option] = hashlib.sha256(untrusted.content(Path(one.path).resolve())).hexdigest()[:16]
        except OSError:
            found[one.option] = ABSENT
    return found


def entries(uses: Sequence[Use]) -> dict[str, Entry]:
    """Return those of the uses' directories and logs that exist."""
    paths = {one.directory for one in uses} | {one.path for one in uses if one.role == db_paths.LOG}
    return {path: _entry(Path(path)) for path in paths if os.path.lexists(path)}


def carry_out(plan: Plan) -> None:
    """Do what ``db_directories.plan`` says."""
    for step in plan.steps:
        if step.do == "tmpfiles":
            files.replace(db_directories.TMPFILES, step.args["text"])
            continue
        path, wanted = Path(step.args["path"]), step.args["wanted"]
        if step.do == "directory":
            files.make_directory(path)
        else:
            untrusted.touch(path)
        # Debian has /var/run as a link, and a site may have its log directory as one. A log is never one.
        handle = os.open(path, os.O_RDONLY | (os.O_DIRECTORY if step.do == "directory" else os.O_NOFOLLOW))
        try:
            os.fchown(handle, pwd.getpwnam(wanted.owner).pw_uid, grp.getgrnam(wanted.group).gr_gid)
            os.fchmod(handle, wanted.mode)
        finally:
            os.close(handle)


def make_on_volume(directories: Sequence[str], account: pwd.struct_passwd) -> None:
    """Make directories for the server, with their parents; those that are there stay as they are."""
    for directory in map(Path, directories):
        for one in reversed([one for one in (directory, *directory.parents) if not os.path.lexists(one)]):
            one.mkdir(mode=0o750)
            shutil.chown(one, account.pw_uid, account.pw_gid)


def unusable(run_all: RunAll, settings: Mapping[str, str], volume: str) -> Iterator[tuple[str, str]]:
    """Yield each option whose path the server could not use after hadb's states, and why."""
    user = settings.get("user", "mysql")

    def can(test: str, path: str) -> bool:
        become = ["setpriv", f"--reuid={user}", f"--regid={pwd.getpwnam(user).pw_gid}", "--init-groups"]
        return run(run_all, [*become, "test", test, path], answers=(0, 1)).code == 0

    for one in db_paths.site_files(settings, volume):
        if not can("-r", one.path):
            yield one.option, f"user {user} cannot read {one.path}"
    # The trial leaves this path out, so it would not show.
    for one in db_paths.uses(settings):
        if (
            one.option == "innodb_temp_tablespaces_dir"
            and one.is_in(settings["datadir"])
            and Path(one.path).name != "#innodb_temp"
        ):
            yield one.option, "MySQL takes no such directory below its data directory"
    for one in db_directories.local(settings, volume):
        directory = Path(one.directory)
        if db_directories.is_own(one.directory) or (directory.parent.is_dir() and not directory.exists()):
            continue
        if one.role == db_paths.LOG and Path(one.path).exists():
            if not can("-w", one.path):
                yield one.option, f"user {user} cannot write to {one.path}"
        elif one.role == db_paths.LOG and one.option in db_paths.ROLES and directory.is_dir():
            continue
        elif not can("-w", one.directory):
            yield one.option, f"user {user} cannot write to directory {one.directory}"


def _entry(path: Path) -> Entry:
    found = path.stat() if path.is_dir() else path.lstat()
    owner, group, has_strangers = str(found.st_uid), str(found.st_gid), False
    with contextlib.suppress(KeyError):
        owner = pwd.getpwuid(found.st_uid).pw_name
    with contextlib.suppress(KeyError):
        group = grp.getgrgid(found.st_gid).gr_name
    # Temporary files come and go.
    with contextlib.suppress(FileNotFoundError):
        if found.st_uid and path.is_dir():
            has_strangers = any(one.lstat().st_uid not in (0, found.st_uid) for one in path.iterdir())
    return Entry(owner, group, stat.S_IMODE(found.st_mode), has_strangers)
