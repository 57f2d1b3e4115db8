"""By what a node recognises a Redfish BMC: its public key, or the site's CA (docs/decisions/0085)."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import NamedTuple, TypedDict

from hadb_core.plan import Plan, Step

FINGERPRINT = re.compile(r"sha256//[A-Za-z0-9+/]{43}=")
"""The hash of a public key, as curl's ``--pinnedpubkey`` takes it."""


class Known(NamedTuple):
    """What a node has on record about a BMC. ``trust`` is a fingerprint, or the certificates of a CA as PEM."""

    address: str
    trust: str


class KeyChange(TypedDict):
    """The fingerprints of the key on record and of the one that follows it."""

    old: str
    new: str


def is_key(trust: str) -> bool:
    """Return whether a BMC is recognised by its key, and not by a CA."""
    return trust.startswith("sha256//")


def described(trust: str) -> str:
    """Return a key's fingerprint, or two words for a CA."""
    return trust if is_key(trust) or not trust else "a CA"


def command(node: str, fingerprint: str = "") -> str:
    """Return the command that accepts a key; without a fingerprint, the one that shows it."""
    return f"`salt-run hadb.rotate bmc={node}{f' fingerprint={fingerprint}' if fingerprint else ''}`"


def other_key(node: str, known: str, shown: str, verb: str = "knows") -> tuple[str, str]:
    """Return ``(reason, remedy)`` for a BMC that shows another key than the known one."""
    return (
        f"it shows the key {shown}, but hadb {verb} {known}",
        f"if you have renewed its certificate or replaced it, run {command(node, shown)}",
    )


def not_certified(node: str, address: str) -> tuple[str, str]:
    """Return ``(reason, remedy)`` for a BMC whose certificate the CA does not vouch for."""
    key = f"hadb:nodes:{node}:bmc:ca"
    return (
        f"its certificate does not pass the check against {key}",
        f"give it a valid one of that CA for the address {address}, or correct `{key}` and run `salt-run hadb.deploy`, "
        f"or take that line out and run {command(node)}",
    )


def plan(here: str, wanted: Mapping[str, Known], known: Mapping[str, Known]) -> Plan:
    """Return what a node has to put on record. No step replaces a key by another key.

    wanted
        By node: the pillar's address of its BMC and its CA, ``""`` without one.
    known
        By node: what is on record.
    """
    steps = []
    for node, (address, ca) in sorted(wanted.items()):
        old = known.get(node, Known("", ""))
        # A key belongs to the BMC, so it follows it to a new address.
        trust = ca or (old.trust if is_key(old.trust) else "")
        path, args = f"BMC of {node}", {"node": node, "address": address, "trust": trust}
        was = f"{described(old.trust)} at {old.address}" if old.trust else None
        if node == here and not trust:
            # A node need not reach its own BMC: it gets that key from its peer.
            steps += [Step("forget", path, was, None, args)] if old.trust else []
        elif old != (address, trust):
            new = f"{'the CA of the pillar' if ca else trust or 'the key that it shows'} at {address}"
            steps.append(Step("record" if node == here or is_key(trust) else "admit", path, was, new, args))
    return Plan(tuple(steps))


def plan_sharing(known: Mapping[str, Mapping[str, str]], with_ca: Collection[str]) -> Plan:
    """Return which keys a node is to get from its peer.

    The node that fences a BMC decides on its key. The other one keeps a copy, in case the first is reinstalled.

    known
        By node: what ``ipmitool.known_keys`` returns there.
    with_ca
        The nodes whose BMC has a CA in the pillar.
    """
    steps = []
    for owner, fencer in (sorted(known), sorted(known, reverse=True)):
        key = known[fencer].get(owner) or known[owner].get(owner, "")
        steps += [
            Step("accept_key", f"BMC of {owner} on {node}", old, key, {"node": node, "owner": owner})
            for node in (fencer, owner)
            if owner not in with_ca and is_key(key) and (old := known[node].get(owner)) != key
        ]
    return Plan(tuple(steps))
