"""The programs that may manage a node's network, and which of them gets the direct cables. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from hadb_core.errors import Refused
from hadb_core.heartbeat import heartbeat_ifupdown, heartbeat_networkd
from hadb_core.heartbeat.heartbeat_wanted import Interface

IFUPDOWN, NETPLAN, NETWORKD = "ifupdown", "Netplan", "systemd-networkd"


class Manager(NamedTuple):
    """How hadb's files for one are written and read back, and how an operator removes a bond.

    unit
        Returns the file that networkd has to apply to an interface; none where it has to leave them alone.
    """

    render: Callable[[Sequence[Interface]], dict[str, str]]
    parse: Callable[[str], tuple[Interface, ...]]
    remove_bond: str
    unit: Callable[[str], str] | None = None


MANAGERS = {
    NETPLAN: Manager(
        heartbeat_networkd.for_netplan,
        heartbeat_networkd.parse,
        "ip link delete",
        heartbeat_networkd.netplan_unit,
    ),
    IFUPDOWN: Manager(
        lambda interfaces: {heartbeat_ifupdown.PATH: heartbeat_ifupdown.render(interfaces)},
        heartbeat_ifupdown.parse,
        "ifdown --force",
    ),
    NETWORKD: Manager(
        heartbeat_networkd.for_networkd,
        heartbeat_networkd.parse,
        "ip link delete",
        heartbeat_networkd.networkd_unit,
    ),
}


def chosen(
    usable: Collection[str], ours: Mapping[str, object], declared: Mapping[str, Mapping[str, str]]
) -> str:
    """Return who gets the cables: the one that has them, else the one that configures other interfaces, else any.

    usable
        Those that are installed and would run at boot.
    ours, declared
        For each: hadb's own files, and the interfaces that the site's files describe.
    """
    names = [name for name in MANAGERS if name in usable]
    if not names:
        raise Refused(
            "this node's network is managed by none of ifupdown, Netplan and systemd-networkd",
            "configure the direct cables by hand and set hadb:heartbeat:manage to false",
        )
    return max(names, key=lambda name: (bool(ours[name]), bool(declared[name].keys() - {"lo"})))
