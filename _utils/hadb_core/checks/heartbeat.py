"""Checks of Corosync: its links, its file, and the quorum device."""

from __future__ import annotations

import time
from collections.abc import Iterator

from hadb_core import files, notices, timeouts
from hadb_core.checks import bond
from hadb_core.checks.links import unwatched
from hadb_core.checks.node import Node
from hadb_core.corosync import corosync_conf, corosync_ready, corosync_runtime, quorum
from hadb_core.errors import CommandFailed
from hadb_core.findings import Finding, finding
from hadb_core.process import RunAll, run

_TIMEOUT = 10  # s
# Each change of the membership takes the device's vote away for a moment.
VOTE_RETURNS = 5  # s


def links(node: Node) -> Iterator[Finding]:
    """All links are connected. Both ends of a link see the same, so one node looks."""
    stats = cmap(node, "stats", "stats.knet.")
    # Corosync's other map has the names and addresses, and costs twice as much.
    is_any_down = any(key.endswith(".connected") and not value for key, value in stats.items())
    if is_any_down and (settings := cmap(node, "icmap")):
        membership = corosync_runtime.membership(settings, stats, quorate=True)
        yield from corosync_ready.links_down(membership, node.links, node.other)


def configuration(node: Node) -> Iterator[Finding]:
    """The running Corosync does what its file says, and its token outlasts a bond's failover.

    Once it follows the file, it is queried again only after the file has changed.
    """
    text = files.read(notices.OF_COROSYNC)
    if text and text != node.notes.corosync_conf and (settings := cmap(node, "icmap")):
        changes = corosync_runtime.pending(settings, corosync_conf.parse(text))
        node.notes.corosync_conf = "" if changes else text
        node.notes.token = corosync_runtime.token(settings)
        yield from corosync_ready.restart_due(changes, node.other)
    if node.notes.token:
        for one in bond.under_all(node.links):
            yield from timeouts.token_below_bond(one, node.notes.token)


def bond_monitoring(node: Node) -> Iterator[Finding]:
    """hadb knows what carries each link, and a bond under the whole heartbeat notices a silent cable."""
    yield from unwatched([*node.links, *node.nics])
    for one in bond.under_all(node.links):
        if one.silence_ms is None:
            is_lacp = one.mode == "802.3ad"
            fault = (
                "takes 90 s to drop a silent cable"
                if is_lacp
                else "never drops a cable that keeps its carrier"
            )
            options = "`lacp_rate fast`" if is_lacp else "`arp_interval 100` and the peer as `arp_ip_target`"
            places = "both nodes and on their switch ports" if is_lacp else "both nodes"
            yield finding(
                "bond-unwatched",
                f"the heartbeat's {one.mode} bond {one.name} {fault}, so one such cable could get a node fenced, "
                "whatever Corosync's token",
                f"give the bond {options} on {places}, or add a heartbeat link that does not use it",
            )


def quorum_device(node: Node) -> Iterator[Finding]:
    """The quorum device votes, where there is one: without it neither node has quorum alone."""
    if missing_vote(node.run_all):
        time.sleep(VOTE_RETURNS)
        yield from filter(None, [missing_vote(node.run_all)])


def missing_vote(run_all: RunAll) -> Finding | None:
    """Return that the quorum device does not vote at this moment. Raises HadbError where Corosync cannot tell."""
    text = files.read(notices.OF_COROSYNC) or ""
    # Most sites have none, and need not parse the file every few seconds.
    host = "device" in text and corosync_conf.flatten(corosync_conf.parse(text)).get("quorum.device.net.host")
    if not host:
        return None
    if not (
        lacking := quorum.without_vote(
            run(run_all, ["corosync-quorumtool", "-s"], answers=(0, 2), timeout=30).out
        )
    ):
        return None
    return finding(
        "quorum-device",
        f"the quorum device {host} does not vote for {' and '.join(lacking)}, "
        "so the loss of a node would stop the database",
        "`corosync-qdevice-tool -s` there, and corosync-qnetd on the device; or take hadb:corosync:quorum_device out",
    )


def cmap(node: Node, name: str, *prefix: str) -> corosync_runtime.Cmap:
    """Return one of Corosync's maps; nothing where it is stopped, which is another finding."""
    try:
        said = run(node.run_all, ["corosync-cmapctl", "-m", name, *prefix], timeout=_TIMEOUT).out
    except CommandFailed:
        if run(node.run_all, ["pgrep", "-x", "corosync"], answers=(0, 1)).code:
            return {}
        raise
    return corosync_runtime.parse_cmap(said)
