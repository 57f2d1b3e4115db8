"""The keys by which this node recognises Redfish BMCs. Another key gets no password, and is not believed."""

from __future__ import annotations

import socket

from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import Refused
from hadb_core.fencing import bmc_keys, ipmi_access
from hadb_core.host import Host, remote
from hadb_core.ops import bmc as bmc_ops


@remote("ipmitool.known_keys")
def known_keys(host: Host) -> dict[str, str]:
    """Return, by node, the fingerprint of its BMC's key, or ``a CA``."""
    return {node: bmc_keys.described(known.trust) for node, known in known_bmcs.read().items()}


@remote("ipmitool.accept_key")
def accept_key(
    host: Host, node: str, fingerprint: str | None = None, test: bool = False
) -> bmc_keys.KeyChange:
    """Recognise a node's BMC by a new key. Without a fingerprint, or with ``test``, no password is sent."""
    settings = host.document()
    bmc = settings["nodes"][node].get("bmc") if node in settings["nodes"] else None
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
            admit(host, node, bmc["address"], new)
    return {"old": old, "new": new}


def admit(host: Host, node: str, address: str, trust: str) -> None:
    """Put a key or a CA on record if the BMC passes the checks of login and identity with it, or raise Refused.

    trust
        ``""`` stands for the key that the BMC shows.
    """
    if not trust:
        # Where the pillar gives up a CA, that CA vouches for the key which takes its place.
        former = known_bmcs.read().get(node)
        trust = redfish.key(node, address, former.trust if former else "")
    with known_bmcs.on_trial(node, trust):
        faults = [fault for fault in bmc_ops.access(host, address)["faults"] if not fault["warning"]]
    if faults:
        raise Refused(faults[0]["found"], faults[0]["remedy"])
    known_bmcs.record(node, address, trust)
