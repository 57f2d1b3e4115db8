"""What a support case needs to know of a node: commands to run there and files to copy, and no secret in any of it."""

from __future__ import annotations

import re
from collections.abc import Mapping

from hadb_core import secret_values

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
_PAIR = re.compile(r'<nvpair(?=[^>]* name="(?P<name>[^"]*)")[^>]* value="(?P<value>[^"]*)')
_SETTING = re.compile(r"^(?P<name>[\w.-]+) *= *(?P<value>.*)", re.MULTILINE)


def cleaned(text: str) -> str:
    """Return a CIB or an option file without its secrets, also those that the pillar does not have."""

    def hide(found: re.Match[str]) -> str:
        if not secret_values.is_secret(found["name"], found["value"]):
            return found[0]
        return found[0][: found.start("value") - found.start()] + secret_values.HIDDEN

    return _SETTING.sub(hide, _PAIR.sub(hide, text))
