"""The living server's options and variables, its mount, and each of its accounts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hadb_core import mounts
from hadb_core.adoption.items import Item, changed, kept, refused
from hadb_core.database import db_config, db_content, db_paths, db_pending, db_settings, db_trial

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
_ADDRESS = re.compile(r"[0-9%_.]*(/[0-9.]+)?|.*:.*|localhost")


def settings(living: Mapping[str, Any], config: str, tried: Mapping[str, str]) -> Iterator[Item]:
    """Yield what becomes of each option, and of each variable that would be another.

    living
        ``options`` as the server has read them, its ``variables``, and which of them were ``given``.
    config, tried
        hadb's option file, and the variables of a trial server that was started with it.
    """
    now, written = living["variables"], db_config.of_server(config)
    by_file = db_pending.removed(config, now, living["given"]) | db_pending.pending(config, now)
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


def temporary_files(variables: Mapping[str, str], config: str, tmp: mounts.Mount | None) -> Iterator[Item]:
    """Yield that hadb's agent takes them out of a /tmp that is in memory."""
    if "tmpdir" not in db_config.of_server(config) and tmp and tmp.type == "tmpfs":
        for name in ("tmpdir", "slave_load_tmpdir", "replica_load_tmpdir"):
            if variables.get(name) == "/tmp":
                yield changed(f"server {name}", "/tmp", "/var/tmp", _NEXT_START)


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
    facts: Mapping[str, Any], target: db_content.Wanted, config: str, resolves: bool
) -> Iterator[Item]:
    """Yield what becomes of each account and database.

    facts
        ``dbcontent.content``, with the pillar's passwords compared.
    resolves
        Whether the living server looks up its clients' names.
    """
    steps = db_content.plan(facts, target, {}).steps
    for step in steps:
        if step.path.startswith("password of "):
            where = f"{db_content.ACCOUNTS}:{step.args['name']}"
            way_on = (
                f"write the current one to {where}:password, or leave this account or host out of the pillar"
            )
            yield refused(
                f"account {step.args['name']}@{step.args['host']}",
                "has a different password than the pillar",
                way_on,
            )
        else:
            yield changed(step.path, _words(step.old), _words(step.new))
    touched = {f"{step.args['name']}@{step.args['host']}" for step in steps if "host" in step.args}
    stops = resolves and not db_settings.is_off(db_config.of_server(config).get("skip_name_resolve"))
    for who, there in facts["accounts"].items():
        if stops and not there["locked"] and not _ADDRESS.fullmatch(who.rpartition("@")[2]):
            way_on = f"write `skip_name_resolve: false` under {db_settings.WHERE}"
            yield refused(f"account {who}", "could not log in by its host name", way_on)
        elif who not in touched:
            yield kept(
                f"account {who}",
                (there["plugin"] or "no plugin") + (", TLS required" if there.get("tls") else ""),
            )


def _words(value: Any) -> str | None:
    return None if value is None else ", ".join(value) if isinstance(value, list) else str(value)
