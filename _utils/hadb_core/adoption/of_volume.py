"""How the old pair keeps its volume group to one node. hadb does that by LVM's system ID alone."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from hadb_core.adoption.items import Item, kept, refused

HOWTO = "docs/howto/adopt.md#give-the-volume-group-a-system-id"


class Guards(NamedTuple):
    """What LVM's metadata says of a volume group. Each is empty where the group has none."""

    system_id: str = ""
    lock_type: str = ""
    tags: tuple[str, ...] = ()


def items(vg: str, guards: Guards, nodes: Collection[str]) -> Iterator[Item]:
    """Yield whether the group belongs to one of the nodes."""
    name = f"volume group {vg}"
    if guards.system_id in nodes:
        yield kept(f"{name} system ID", guards.system_id)
    elif guards.system_id:
        found = f"has the system ID {guards.system_id}, which is not the name of a node"
        yield refused(name, found, way_to_system_id(vg, guards))
    else:
        by_lock = [f"the lock type {guards.lock_type}"] if guards.lock_type else []
        instead = " and ".join([*by_lock, *(f"the tag {tag}" for tag in guards.tags)])
        yield refused(
            name, "has no system ID" + (instead and f", but {instead}"), way_to_system_id(vg, guards)
        )


def way_to_system_id(vg: str, guards: Guards) -> str:
    """Return the steps after which the group has a system ID, and its resource goes by that."""
    if guards.lock_type:
        return f"LVM takes a group from its lock manager only while the database is stopped; follow {HOWTO}"
    # Once the node goes by its name, a group with its former system ID is foreign to it.
    allowing = f"--config 'local/extra_system_ids=[\"{guards.system_id}\"]' " if guards.system_id else ""
    steps = (
        "`crm configure property maintenance-mode=true`",
        'on both nodes set `system_id_source = "uname"` in the section `global` of lvm.conf, '
        "or of lvmlocal.conf if that has it",
        f"where the database runs `vgchange --yes {allowing}--systemid $(uname -n) {vg}`",
        *(f"there `vgchange --deltag {tag} {vg}`" for tag in guards.tags),
        "on both nodes take any `volume_list` out of LVM's configuration, then `update-initramfs -u`",
        "with `crm configure edit` make the group's resource "
        f"`ocf:heartbeat:LVM-activate params vgname={vg} vg_access_mode=system_id`",
        # Pacemaker would restart a resource whose history has other parameters.
        "`crm_resource --refresh --force`",
        "when `crm_mon -1` shows the resources again, `crm configure property maintenance-mode=false`",
    )
    numbered = "; ".join(f"({number}) {step}" for number, step in enumerate(steps, 1))
    return f"give it the node's system ID while the database runs: {numbered}; see {HOWTO}"
