"""What would keep the two Corosyncs from finding each other again: links that are down, files that wait."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.corosync.corosync_plan import RESTART
from hadb_core.findings import Finding, finding


def unfit(
    membership: Mapping[str, Any], pending: Mapping[str, Any], names: list[str], peer: str
) -> Iterator[Finding]:
    """Yield what is wrong; all of it still leaves the cluster working.

    membership, pending
        What ``corosync.membership`` and ``corosync.pending`` returned. A Corosync that does not run, and a peer that is
        no member, are told by others: a node that boots has nothing wrong with its links.
    names
        The links' interfaces.
    peer
        The other node.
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
    if pending["impact"] == RESTART:
        yield finding(
            "corosync-restart-due",
            f"Corosync needs a restart on both nodes for {', '.join(pending['changes'])}; a node that restarts alone may not find {peer}",
            "in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`; or take the change back",
        )
