"""The interfaces that hadb cannot judge: it knows cards, bonds, and what passes on to one."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from hadb_core.checks import network
from hadb_core.effects import netlink
from hadb_core.findings import Finding, finding

# The kernel names no kind for hardware. A veth is a container's card.
_CARDS = ("", "veth")
_ON_ONE_NIC = ("vlan", "macvlan", "macvtap", "ipvlan", "ipvtap", "macsec")
_OPEN_VSWITCH = "ovs-system"


def unwatched(nics: Sequence[str]) -> Iterator[Finding]:
    """Yield the interfaces that may have several cables or a path that hadb cannot see."""
    kinds = dict(netlink.kinds())
    # A missing interface is another finding.
    for nic in sorted(one for one in set(nics) if (network.NICS / one).exists()):
        for what in _unknown_under(nic, kinds):
            found = f"hadb cannot watch the link {nic}: {what}, so a lost cable or a slow failover may go unnoticed"
            remedy = "monitor it by other means, and keep hadb:corosync:token above the time of its failover"
            yield finding("link-unwatched", found, remedy)


def _unknown_under(nic: str, kinds: Mapping[str, str]) -> Iterator[str]:
    kind, lower = kinds.get(nic), network.lower_of(nic)
    if kind in _CARDS or (network.NICS / nic / "device").exists():
        return
    if (network.NICS / nic / "bridge").is_dir():
        lower = [port for port in lower if kinds.get(port) not in network.GUEST_KINDS]
        if len(lower) > 1:
            yield f"the bridge {nic} has several uplinks ({', '.join(lower)})"
            return
    elif not (network.NICS / nic / "bonding").is_dir() and not (
        kind in (*_ON_ONE_NIC, None) and len(lower) == 1
    ):
        yield f"{nic} is {f'of the kind {kind}' if kind else 'neither a card nor a bond'}{_of_open_vswitch(kind)}"
        return
    for one in lower:
        yield from _unknown_under(one, kinds)


def _of_open_vswitch(kind: str | None) -> str:
    """The kernel lists the cards of all its bridges together, so none can be said to carry a certain link."""
    cards = network.lower_of(_OPEN_VSWITCH) if kind in ("openvswitch", None) else []
    lost = [
        card for card in cards if network.has_had_link(card) and network.attribute(card, "carrier") != "1"
    ]
    return f" (of Open vSwitch's ports, {', '.join(lost)} had a link and lost it)" if lost else ""
