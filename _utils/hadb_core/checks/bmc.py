"""Whether this node recognises the Redfish BMC by which it would fence its peer."""

from __future__ import annotations

from collections.abc import Iterator

from hadb_core.checks.node import Node
from hadb_core.effects import known_bmcs, redfish
from hadb_core.fencing.ipmi_refusal import KEY, NO_CONNECTION, OLD_TLS, SILENT, UNKNOWN, LoginFailed
from hadb_core.findings import Finding, finding


def recognised(node: Node) -> Iterator[Finding]:
    """Look at the BMC's key in a handshake. That is no login, so it can be done often."""
    if not node.redfish:
        return
    peer, address = node.other, node.redfish["address"]
    known = known_bmcs.read().get(peer)
    if not known:
        found = f"{node.name} does not know the key of BMC {address} of {peer} yet, and trusts whoever answers there"
        yield finding("bmc-unpinned", found, "`salt-run hadb.deploy`")
        return
    try:
        redfish.key(peer, address, known.trust, node.run_all)
    except LoginFailed as error:
        # Pacemaker's monitor of the device reports a BMC that cannot be asked.
        if error.cause in (SILENT, NO_CONNECTION, OLD_TLS, UNKNOWN):
            return
        if error.cause != KEY:
            raise
        why = f"because BMC {address} is not recognised: {error.reason}"
        if node.redfish["is_only_level"]:
            yield finding("bmc-key", f"{node.name} cannot fence {peer}, {why}", error.remedy)
        else:
            found = f"{node.name} could fence {peer} only by the next level, {why}"
            yield finding("bmc-key-bypassed", found, error.remedy)
