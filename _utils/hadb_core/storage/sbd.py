"""SBD as the pillar wants it: its device, its configuration file, and the header of its LUN. Pure."""

from __future__ import annotations

import re
import struct
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, TypedDict

from hadb_core import timeouts

KEY = "hadb:fencing:sbd"
AGENT = "fence_hadb_sbd"
AGENTS = (AGENT, "fence_sbd", "external/sbd")
CONFIG = "/etc/default/sbd"
SOFTDOG = "softdog"
# hadb's udev rule makes this link: softdog's own number depends on which other drivers load first.
SOFTDOG_DEVICE = "/dev/watchdog-softdog"
_MAPS = "/dev/disk/by-id/dm-uuid-mpath-"
_MANAGED = "# Managed by Salt (hadb); changes by hand are overwritten.\n"
SWITCHED_OFF = f"{_MANAGED}# Without a device, sbd.service does not start.\n"
_SETTING = re.compile(r"""^(\w+)=["']?([^"'\n]*)""", re.MULTILINE)

# struct sector_header_s: magic, version, slots, sector size, and the timeouts watchdog, allocate, loop and msgwait.
_HEADER = struct.Struct(">8sBBxxIIIII")
_MAGIC = b"SBD_SBD_"
METADATA_BYTES = 2 * 2**20
"""Enough for the header and 255 slots with their mailboxes, in sectors of 4 KiB."""


class Header(TypedDict):
    """The timeouts on SBD's LUN in seconds, and the nodes that have a slot."""

    timeout: int
    msgwait: int
    slots: list[str]


class SbdLun(TypedDict):
    """SBD's header on a LUN, and what else is on it or uses it."""

    header: Header | None
    content: list[str]


class Watchdog(TypedDict):
    """What the kernel says of a watchdog, see :func:`hadb_core.effects.watchdog.described`."""

    software: bool
    nowayout: bool
    no_reset: str
    pretimeout: int
    min_timeout: int
    max_timeout: int
    holder: str


class _SbdStatus(TypedDict):
    wwid: str


class SbdStatus(_SbdStatus, total=False):
    """How a node stands with SBD. ``wwid`` is the LUN that hadb has set sbd up for, or ``""``."""

    # Where sbd is set up or wanted. `active`: the database's volume is active on this node.
    running: bool
    active: bool
    # Where it is set up, and no longer wanted.
    holds_pacemaker: bool
    # Where it is wanted.
    corosync: bool
    configured: bool
    other_device: str
    own_watchdog: str
    watchdog: Watchdog | None
    watchdog_in_use: bool
    path_failover: int
    lun: SbdLun | None
    write_error: str


@dataclass(frozen=True)
class Wanted:
    """What follows from ``hadb:fencing:sbd``.

    watchdog
        The watchdog's device file.
    allows_software
        The site has named softdog, or reservations keep a node that wakes from writing.
    timeout
        The watchdog timeout for a new header, in seconds; 0 where it follows from the nodes' timers.
    timers
        Those that the pillar decides.
    """

    wwid: str
    watchdog: str
    allows_software: bool
    nodes: tuple[str, ...]
    timeout: int = 0
    timers: timeouts.Timers = timeouts.Timers()

    @property
    def device(self) -> str:
        """The LUN's multipath map, whatever the site calls its maps."""
        return _MAPS + self.wwid

    @property
    def loads_softdog(self) -> bool:
        """Whether the watchdog is the kernel's own."""
        return self.watchdog == SOFTDOG_DEVICE


def wanted(document: Mapping[str, Any]) -> Wanted | None:
    """Return what the merged pillar says of SBD, None where it has none."""
    given = document["fencing"].get("sbd")
    if not given:
        return None
    watchdog = given.get("watchdog", "/dev/watchdog")
    return Wanted(
        given["wwid"],
        SOFTDOG_DEVICE if watchdog == SOFTDOG else watchdog,
        watchdog == SOFTDOG or bool(document["fencing"].get("reservations")),
        tuple(sorted(document["nodes"])),
        given.get("timeout", 0),
        timeouts.of_pillar(document),
    )


def config(sbd: Wanted) -> str:
    """Return the text of :data:`CONFIG`. sbd takes its timeouts from the header."""
    return f"""\
{_MANAGED}SBD_DEVICE={sbd.device}
SBD_WATCHDOG_DEV={sbd.watchdog}
# A node that sees its peer outlives a pause of the array.
SBD_PACEMAKER=yes
SBD_STARTMODE=always
# A node that boots quickly must not rejoin while its peer still waits for the fencing to end.
SBD_DELAY_START=yes
# A flush would hang with the LUNs.
SBD_TIMEOUT_ACTION=noflush,reboot
SBD_MOVE_TO_ROOT_CGROUP=auto
# Only diskless SBD needs the handshake. Without it, sbd can start and stop beside a running Pacemaker.
SBD_SYNC_RESOURCE_STARTUP=no
# After a blackout the array may be slower than the servers: wait a day for the LUN.
SBD_OPTS="-s 86400"
"""


def configured_device(text: str) -> str:
    """Return ``SBD_DEVICE`` of a configuration file, ``""`` where it has none."""
    return str(dict(_SETTING.findall(text)).get("SBD_DEVICE", ""))


def configured_watchdog(text: str) -> str:
    """Return ``SBD_WATCHDOG_DEV`` of a configuration file, or its default."""
    return str(dict(_SETTING.findall(text)).get("SBD_WATCHDOG_DEV", "/dev/watchdog"))


def own_watchdog(text: str) -> str:
    """Return the watchdog of an SBD that the site has set up itself; ``""`` where there is none, or it is hadb's."""
    is_own = configured_device(text) and not text.startswith(_MANAGED)
    return configured_watchdog(text) if is_own else ""


def configured_wwid(text: str) -> str:
    """Return the LUN in a configuration file that hadb has written; ``""`` for a site's own, which is left alone."""
    return configured_device(text).removeprefix(_MAPS) if text.startswith(_MANAGED) else ""


def wwid_in(device: str) -> str:
    """Return the WWID in the name of a whole LUN's device file, ``""`` where the name has none."""
    found = re.fullmatch(
        r"/dev/(?:mapper/|disk/by-id/(?:scsi-|dm-name-|dm-uuid-mpath-))(3[0-9a-f]{16,32})", device
    )
    return found[1] if found else ""


def header(metadata: bytes) -> Header | None:
    """Return ``{"timeout", "msgwait", "slots": [node, ...]}`` from the start of a LUN, None without an SBD header.

    The preflight reads it on nodes that have no ``sbd`` yet.
    """
    if not metadata.startswith(_MAGIC) or len(metadata) < _HEADER.size:
        return None
    _, _, count, sector, timeout, _, _, msgwait = _HEADER.unpack_from(metadata)
    # Each slot is a sector with a flag and the node's name, followed by the sector of its mailbox.
    starts = range(sector, (1 + 2 * count) * sector, 2 * sector or 1)
    slots = (metadata[start : start + 65] for start in starts)
    names = [slot[1:].partition(b"\0")[0].decode(errors="replace") for slot in slots if slot[:1].strip(b"\0")]
    return {"timeout": timeout, "msgwait": msgwait, "slots": names}


def spare_sector(metadata: bytes) -> tuple[int, int] | None:
    """Return offset and size of the last slot's mailbox, which two nodes never reach; None without an SBD header."""
    if not header(metadata):
        return None
    _, _, count, sector, *_ = _HEADER.unpack_from(metadata)
    return 2 * count * sector, sector


def message(listed: str, node: str) -> str:
    """Return what ``sbd list`` shows in a node's mailbox, such as ``clear``; ``""`` where it has no slot."""
    found = re.search(rf"^\d+\t{re.escape(node)}\t(\w+)", listed, re.MULTILINE | re.IGNORECASE)
    return found[1] if found else ""
