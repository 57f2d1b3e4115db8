"""What a support case needs to know of a node: commands to run there and files to copy, and no secret in any of it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.schema_kinds import Schema

# Name in the archive -> command. `{hours}` is how far to look back.
COMMANDS: Mapping[str, tuple[str, ...]] = {
    "cluster/crm_mon.txt": ("crm_mon", "--one-shot", "--inactive", "--failcounts", "--show-node-attributes", "--fence-history=2"),
    "cluster/cib.xml": ("cibadmin", "--query"),
    "cluster/links.txt": ("corosync-cfgtool", "-s"),
    "cluster/quorum.txt": ("corosync-quorumtool", "-s"),
    "storage/multipath.txt": ("multipath", "-ll"),
    "storage/lsblk.txt": ("lsblk", "--output=NAME,SIZE,TYPE,FSTYPE,MOUNTPOINTS,WWN,MODEL"),
    "storage/pvs.txt": ("pvs", "--foreign", "--all", "--verbose"),
    "storage/vgs.txt": ("vgs", "--foreign", "--options=+vg_systemid,vg_uuid"),
    "storage/lvs.txt": ("lvs", "--foreign", "--all", "--options=+devices"),
    "system/df.txt": ("df", "--human-readable", "--local"),
    "system/memory.txt": ("free", "--mebi"),
    "system/processes.txt": ("ps", "-eo", "pid,ppid,stat,lstart,rss,comm"),
    "system/addresses.txt": ("ip", "address"),
    "system/sockets.txt": ("ss", "--tcp", "--listening", "--numeric", "--processes"),
    "system/clock.txt": ("timedatectl",),
    "system/units.txt": ("systemctl", "list-units", "--failed", "--no-pager"),
    "system/packages.txt": ("dpkg-query", "--show"),
    "journal.txt": ("journalctl", "--since=-{hours}h", "--output=short-iso-precise", "--no-hostname", "--lines=400000"),
}  # fmt: skip
# Copied as they are, besides the server's own; what a node does not have is left out. Passwords and keys are in other files.
FILES = (
    "/etc/hadb/monitor.json",
    "/etc/corosync/corosync.conf",
    "/etc/lvm/lvmlocal.conf",
    "/etc/multipath.conf",
    "/etc/udev/rules.d/90-hadb.rules",
    "/etc/os-release",
    "/proc/cmdline",
)


def secrets(value: Any, schema: Schema = SCHEMA) -> Iterator[str]:
    """Yield every secret of a document, as the schema knows them.

    value
        What stands under ``hadb`` in the pillar.
    """
    if schema.get("secret"):
        yield str(value)
    elif isinstance(value, Mapping):
        known, others = schema.get("properties", {}), schema.get("additionalProperties") or {}
        for key, item in value.items():
            yield from secrets(item, known.get(key, others))
