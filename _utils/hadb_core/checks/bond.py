"""The bond that the whole heartbeat depends on, as the kernel has it."""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.checks import network
from hadb_core.errors import Unreadable
from hadb_core.timeouts import Bond

_FIXED_MISSED_MAX = 2  # Linux has the option since 5.17


def under_all(links: Sequence[str]) -> list[Bond]:
    """Return the bonds that carry every one of these interfaces. A link that avoids a bond outlives its failover."""
    under_each = [set(network.bonds_under(link)) for link in links]
    return [_read(name) for name in sorted(set.intersection(*under_each))] if links else []


def _read(name: str) -> Bond:
    has_missed_max = (network.NICS / name / "bonding/arp_missed_max").exists()
    mode = _option(name, "mode")
    return Bond(
        name,
        mode,
        arp_interval=int(_option(name, "arp_interval")),
        arp_missed_max=int(_option(name, "arp_missed_max")) if has_missed_max else _FIXED_MISSED_MAX,
        lacp_rate=_option(name, "lacp_rate") if mode == "802.3ad" else "",
        miimon=int(_option(name, "miimon")),
        downdelay=int(_option(name, "downdelay")),
    )


def _option(bond: str, option: str) -> str:
    """Return an option's first word; sysfs adds the number to a name, as in ``802.3ad 4``."""
    if words := network.attribute(bond, f"bonding/{option}").split():
        return words[0]
    raise Unreadable("sysfs", f"the bond {bond} does not report its {option}")
