"""The bond that the whole heartbeat depends on, as the kernel has it."""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.checks import network
from hadb_core.errors import Unreadable
from hadb_core.timeouts import Bond

_FIXED_MISSED_MAX = 2  # Linux has the option since 5.17
_SHORT_TIMEOUT = 0x02  # a bit of an LACP port's state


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
        lacp_rate=_slower_rate(name) if mode == "802.3ad" else "",
        miimon=int(_option(name, "miimon")),
        downdelay=int(_option(name, "downdelay")),
    )


def _slower_rate(bond: str) -> str:
    """Each end drops a silent cable by its own rate, so a slow switch goes on sending into it."""
    ports = network.attribute(bond, "bonding/slaves").split()
    partners = [network.lacp_state(port, "partner") for port in ports if not network.lacks_partner(port)]
    has_slow_partner = any(state is not None and not state & _SHORT_TIMEOUT for state in partners)
    return "slow" if has_slow_partner else _option(bond, "lacp_rate")


def _option(bond: str, option: str) -> str:
    """Return an option's first word; sysfs adds the number to a name, as in ``802.3ad 4``."""
    if words := network.attribute(bond, f"bonding/{option}").split():
        return words[0]
    raise Unreadable("sysfs", f"the bond {bond} does not report its {option}")
