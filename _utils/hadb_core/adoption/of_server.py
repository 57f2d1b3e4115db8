"""The living server's options and variables, its mount, and each of its accounts."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, TypedDict

from hadb_core import mounts
from hadb_core.adoption.items import Item, changed, kept, refused
from hadb_core.database import (
    db_access,
    db_accounts,
    db_config,
    db_content,
    db_hosts,
    db_paths,
    db_pending,
    db_settings,
    db_trial,
)

_NEXT_START = "at the server's next start"
# Another value, and the server could not open its data, or hadb not find the one that runs.
_FIXED = {
    "datadir": "hadb:database:datadir",
    "socket": "hadb:database:socket",
    **{
        name: f"{db_settings.WHERE}:{name}"
        for name in ("lower_case_table_names", "innodb_page_size", "innodb_data_file_path")
    },
}


class ExistingServer(TypedDict, total=False):
    """A running server that hadb did not set up, with its secrets hidden. Empty where none runs.

    options
        Of its files and its command line.
    given, set
        The variables that it has from a file, and those that were set while it ran.
    """

    flavour: str
    options: dict[str, str | list[str] | None]
    variables: dict[str, str]
    given: list[str]
    set: list[str]
    accounts: dict[str, db_accounts.Summary]


def settings(living: Mapping[str, Any], config: str, tried: Mapping[str, str]) -> Iterator[Item]:
    """Yield what becomes of each option, and of each variable that would be another.

    living
        ``options`` as the server has read them, its ``variables``, and which of them were ``given``.
    config, tried
        hadb's option file, and the variables of a trial server that was started with it.
    """
    now, written = living["variables"], db_config.of_server(config)
    by_file = db_pending.removed(config, now, living["given"]) | db_pending.differences(config, now)
    then = {
        name: one["file"] for name, one in by_file.items() if not db_trial.tells(name) or name not in tried
    }
    then |= {
        name: value for name, value in tried.items() if db_trial.tells(name) and now.get(name, value) != value
    }
    for name, value in sorted(then.items()):
        if name in _FIXED:
            yield refused(f"server {name}", now[name], f"the pillar makes it {value}; correct {_FIXED[name]}")
        else:
            yield changed(f"server {name}", now[name], value, _NEXT_START)
    for key, value in living["options"].items():
        name, said = db_settings.canonical(key, value)
        said = (said or "").replace("\n", ",")
        if name in then:
            continue
        if name in now and not db_settings.REPEATED.fullmatch(name):
            yield kept(f"server {name}", now[name])
        elif name in written and db_pending.plain(written[name]) == db_pending.plain(said):
            yield kept(f"server {name}", said)
        else:
            yield changed(f"server {name}", said, written.get(name), _NEXT_START)


def paths(living: Mapping[str, Any], mount_point: str) -> Iterator[Item]:
    """Yield the parts of the instance that are not on the volume."""
    told = db_config.named(living["options"]) | {"datadir": living["variables"]["datadir"]}
    for one in db_paths.misplaced(told, mount_point):
        way_on = f"a failover would leave it behind; move it below {mount_point} first, see {db_paths.HOWTO}"
        yield refused(f"server {one.option}", one.path, way_on)


def temporary_files(variables: Mapping[str, str], config: str) -> Iterator[Item]:
    """Yield that hadb's agent takes them to the volume, and bounds them; see its ``find_limits``."""
    written = db_config.of_server(config)
    if "tmpdir" not in written:
        for name in ("tmpdir", "slave_load_tmpdir", "replica_load_tmpdir"):
            if variables.get(name) == "/tmp" and name not in written:
                yield changed(f"server {name}", "/tmp", f"{written['datadir']}/mysql/.hadb-tmp", _NEXT_START)
    of_tmpdir = () if "tmpdir" in written else ("tmp_disk_table_size", "max_tmp_session_space_usage")
    for name in ("innodb_temp_data_file_path", *of_tmpdir):
        if name in variables and name not in written:
            yield changed(
                f"server {name}", variables[name], "a limit by the volume's free space", _NEXT_START
            )


def instruments(variables: Mapping[str, str], config: str) -> Iterator[Item]:
    """Yield that hadb's agent turns a part of MariaDB's performance schema on; see its ``find_instruments``."""
    is_chosen = {"performance_schema", "skip_performance_schema"} & db_config.of_server(config).keys()
    if variables.get("performance_schema") == "OFF" and not is_chosen:
        yield changed(
            "server performance_schema", "OFF", "ON, only what shows open transactions", _NEXT_START
        )


def mount(
    table: Sequence[mounts.Mount], storage: Mapping[str, Any], devices: Sequence[str]
) -> Iterator[Item]:
    """Yield whether the volume is what the pillar says.

    table, devices
        The node's mounts, and the names of the pillar's logical volume.
    """
    wanted = storage["filesystem"]
    name = f"mount {wanted['mount_point']}"
    there = mounts.at(table, wanted["mount_point"])
    if not there:
        yield refused(name, "nothing", "correct hadb:storage:filesystem:mount_point")
        return
    source, kind = there.source, there.type
    if source not in devices:
        yield refused(
            name, source, f"the pillar has {devices[0]}; correct hadb:storage:vg and hadb:storage:lv"
        )
    elif kind != wanted["type"]:
        yield refused(
            name, kind, f"the pillar has {wanted['type']}; correct hadb:storage:filesystem:type (ext4 or xfs)"
        )
    else:
        yield kept(name, f"{source}, {kind}")
    for row in (row for row in table if row.point.startswith(f"{wanted['mount_point']}/")):
        yield refused(
            f"mount {row.point}",
            row.source,
            "hadb moves one filesystem; bring its files onto the volume first",
        )


def accounts(
    databases: Mapping[str, Any],
    facts: db_access.Facts,
    target: db_content.Wanted,
    config: str,
    resolves: bool,
) -> Iterator[Item]:
    """Yield what becomes of each account and database.

    databases
        As from ``db_facts.databases``.
    resolves
        Whether the living server looks up its clients' names.
    """
    for step in db_content.database_steps(databases, target):
        yield changed(step.path, _words(step.old), _words(step.new))
    # Without its sessions: what is refused must not depend on who is logged in during the preview.
    access = db_access.plan(dataclasses.replace(facts, sessions=()), target)
    yield from (refused("account", one.found, one.remedy) for one in access.held_back)
    marking = (one for one in access.changes if one.does is db_access.Does.MARK and one.new)
    if names := ", ".join(sorted({one.account.name for one in marking})):
        yield changed(
            f"role {db_accounts.MARK}", None, f"granted to {names}", "at once; it has no privileges"
        )
    changes = [one for one in access.changes if one.does is not db_access.Does.MARK]
    for one in changes:
        name = one.account.name
        leave = f"move the account to {db_content.OTHERS}"
        is_given_up = name in target.close or one.account.is_locked or not one.account.methods
        if one.path.startswith("password of ") and not is_given_up:
            way_on = f"write the current one to {db_content.ACCOUNTS}:{name}:password, or {leave}"
            yield refused(f"account {one.account}", "has a different password than the pillar", way_on)
        elif one.takes_away and not is_given_up:
            way_on = f"write it under {db_content.ACCOUNTS}:{name}, or {leave}, or give it up with `close: [{name}]`"
            yield refused(one.path, f"{_words(one.old)} is more than the pillar gives", way_on)
        else:
            yield changed(one.path, _words(one.old), _words(one.new))
    touched = {str(one.account) for one in changes}
    stops = resolves and not db_settings.is_off(db_config.of_server(config).get("skip_name_resolve"))
    for there in (one for one in facts.accounts if one.methods):
        if stops and not there.is_locked and db_hosts.is_name(there.host):
            way_on = f"write `skip_name_resolve: false` under {db_settings.WHERE}"
            yield refused(f"account {there}", "could not log in by its host name", way_on)
        elif str(there) not in touched:
            yield kept(
                f"account {there}", (there.plugin or "no plugin") + (", TLS required" if there.tls else "")
            )


def _words(value: Any) -> str | None:
    return None if value is None else ", ".join(value) if isinstance(value, list) else str(value)
