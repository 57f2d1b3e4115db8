"""``multipath.conf``: exactly the shared LUNs, named by WWID on every node, and errors in bounded time."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from hadb_core.errors import Invalid, Refused
from hadb_core.storage.block_devices import Node, holders
from hadb_core.storage.block_lun import Lun, is_emptied

PATH = "/etc/multipath.conf"
_WWID = re.compile(r"[A-Za-z0-9._:-]+")


def shared(document: Mapping[str, Any]) -> list[str]:
    """Return the WWIDs of the volume's LUNs and of SBD's."""
    return [lun["wwid"] for lun in (*document["storage"]["luns"], document["fencing"].get("sbd")) if lun]


def render(wwids: Sequence[str], settings: Mapping[str, Any], key: str = "") -> str:
    """Return the text of ``/etc/multipath.conf``.

    wwids
        The cluster's LUNs.
    settings
        ``polling_interval`` and ``fast_io_fail_tmo`` in seconds, ``no_path_retry`` a number of polling intervals, and
        ``extra_wwids``, the only other LUNs that get a map.
    key
        This node's reservation key, where the LUNs are reserved.
    """
    mapped = [*wwids, *settings.get("extra_wwids", ())]
    bad = [wwid for wwid in mapped if not _WWID.fullmatch(wwid)]
    if bad:
        raise Invalid([f"hadb:storage:luns: {wwid!r} is not a WWID; take it from `salt-call halvm.luns`" for wwid in bad])
    plain = [wwid.replace(".", "[.]") for wwid in sorted(set(mapped))]
    allowed = "\n".join(f'\twwid "^{wwid}$"' for wwid in plain)
    reservation = f"\t\treservation_key {key}\n" if key else ""
    entries = "".join(f"""\
	multipath {{
		wwid {wwid}
		user_friendly_names no
		skip_kpartx no
		no_path_retry {int(settings["no_path_retry"])}
{reservation}	}}
""" for wwid in sorted(set(wwids)))
    return f"""\
# Managed by Salt (hadb); changes by hand are overwritten.
defaults {{
	# A LUN gets its map also when only one path is there, as after booting with a dead fabric.
	find_multipaths no
	polling_interval {int(settings["polling_interval"])}
	# A path that the kernel has failed keeps its interval, which would have grown fourfold: its return would be seen late.
	max_polling_interval {int(settings["polling_interval"])}
	# Nothing else would end the wait for a path.
	queue_without_daemon no
	# For other LUNs, where neither their array's entry nor the site says otherwise.
	no_path_retry {int(settings["no_path_retry"])}
}}
blacklist {{
	wwid ".*"
}}
blacklist_exceptions {{
{allowed}
}}
overrides {{
	fast_io_fail_tmo {int(settings["fast_io_fail_tmo"])}
}}
# These entries win over all other sections. The map is /dev/mapper/WWID on both nodes, and its partition is mapped at boot.
# A node that has lost its storage sees I/O errors, so that Pacemaker can move the database.
multipaths {{
{entries}}}
"""


def others(nodes: Mapping[str, Node], wwids: Collection[str]) -> dict[str, Node]:
    """Return the multipath maps of LUNs other than ``wwids``."""
    maps = {node.dm_uuid.removeprefix("mpath-"): node for node in nodes.values() if node.dm_uuid.startswith("mpath-")}
    return {wwid: node for wwid, node in sorted(maps.items()) if wwid not in wwids}


def left_out(nodes: Mapping[str, Node], wwids: Collection[str], luns: Sequence[Lun] = ()) -> list[str]:
    """Return those of :func:`others` with something built on them, be it only a partition, or which ``luns`` shows as mounted."""
    mounted = {lun["wwid"] for lun in luns if lun["mounts"]}
    return [wwid for wwid, node in others(nodes, wwids).items() if wwid in mounted or holders([node], nodes)]


def check_left_out(left_out: Sequence[str], luns: Sequence[Lun]) -> None:
    """Refuse to leave out a LUN that this host uses through multipath now, such as the one it boots from.

    luns
        What is on them (``halvm.luns``); one that hadb has emptied may go.
    """
    emptied = {lun["wwid"] for lun in luns if is_emptied(lun)}
    if left_out := [wwid for wwid in left_out if wwid not in emptied]:
        raise Refused(
            f"this host uses {', '.join(left_out)} through multipath, and the new multipath.conf would leave "
            "it out",
            "list such LUNs under hadb:storage:multipath:extra_wwids",
        )
