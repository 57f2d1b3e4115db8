"""The keys by which this node recognises Redfish BMCs. Another key gets no password, and is not believed."""

from __future__ import annotations

import functools
import socket

from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import Refused
from hadb_core.fencing import bmc_keys, ipmi_access
from hadb_core.host import Host, remote
from hadb_core.ops import bmc as bmc_ops


@remote("ipmitool.known_keys")
def known_keys(host: Host) -> dict[str, str]:
    """Return by what this node recognises each node's Redfish BMC: the fingerprint of its key, or ``a CA``."""
    return {node: bmc_keys.described(known.trust) for node, known in known_bmcs.read().items()}


@remote("ipmitool.accept_key")
def accept_key(host: Host, node: str, fingerprint: str | None = None, test: bool = False) -> dict[str, str]:
    """Recognise a Redfish BMC by a new key, as ``salt-run hadb.rotate bmc=NODE`` does from the master.

    The BMC has to show that key, let the account in, and pass the checks of its identity. The key of this node's own
    BMC is only noted, as a copy for its peer.

    **Safety:** whoever has that key gets the BMC's password, and is believed when it says that the node is off.

    node
        Whose BMC it is.
    fingerprint
        Of the key, as the finding has it. Without one, nothing changes and no password is sent.
    test
        Dry run: nothing changes, and no password is sent.

    Returns the fingerprints ``{"old": ..., "new": ...}``.
    """
    settings = host.document()
    bmc = settings["nodes"].get(node, {}).get("bmc")
    if not bmc or not ipmi_access.speaks_redfish(settings["fencing"]):
        raise Refused(f"the pillar has no Redfish BMC for {node}", "only those have a key")
    if "ca" in bmc:
        raise Refused(
            f"the BMC of {node} is recognised by hadb:nodes:{node}:bmc:ca, not by its key",
            "give it a certificate of that CA, or take that line out first",
        )
    if fingerprint and not bmc_keys.FINGERPRINT.fullmatch(str(fingerprint)):
        raise Refused(f"{fingerprint!r} is no fingerprint", f"{bmc_keys.command(node)} shows the BMC's")
    old, is_own = known_keys(host).get(node, "none"), node == socket.gethostname()
    new = fingerprint if is_own and fingerprint else redfish.key(node, bmc["address"], "")
    if fingerprint and new != fingerprint:
        reason, remedy = bmc_keys.other_key(node, fingerprint, new, "was to accept")
        raise Refused(f"BMC {bmc['address']} of {node}: {reason}", remedy)
    if fingerprint and not test:
        if is_own:
            known_bmcs.record(node, bmc["address"], new)
        else:
            known_bmcs.admit(functools.partial(bmc_ops.access, host), node, bmc["address"], new)
    return {"old": old, "new": new}
