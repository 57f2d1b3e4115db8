"""What would keep the two Corosyncs from finding each other again: links that are down, files that wait."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hadb_core.corosync.corosync_plan import RESTART, Change, impact
from hadb_core.findings import Finding, finding


def links_down(membership: Mapping[str, Any], names: list[str], peer: str) -> Iterator[Finding]:
    """Yield the links that are down while the others carry the cluster.

    membership
        What ``corosync.membership`` returned. A peer that is no member is another finding.
    names
        The links' interfaces.
    """
    links = membership.get("links", []) if peer in membership.get("members", ()) else []
    down = [link for link in links if not link["peers"].get(peer)]
    for link in down:
        name = names[link["id"]] if link["id"] < len(names) else "unknown interface"
        left = len(links) - len(down)
        yield finding(
            "link-down",
            f"heartbeat link {link['id']} ({name}, {link['addr']}) has no connection to {peer}; {left} of {len(links)} links left",
            f"check the cable of {name} on both nodes, then `ip link show {name}`",
        )


def restart_due(changes: Sequence[Change], peer: str) -> Iterator[Finding]:
    """Yield that the file differs from the running Corosync in what only a restart applies."""
    if impact(changes) == RESTART:
        yield finding(
            "corosync-restart-due",
            f"Corosync needs a restart on both nodes for {', '.join(one.path for one in changes)}; a node that restarts alone may not find {peer}",
            "in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`; or take the change back",
        )
