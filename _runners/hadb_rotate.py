"""Passwords and keys that are being replaced."""

from __future__ import annotations

from typing import Any

import hadb_interrupts
import hadb_salt
from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.fencing import bmc_keys, ipmi_passwords
from hadb_core.ops import accounts as accounts_ops
from hadb_core.ops import bmc as bmc_ops
from hadb_core.ops import bmc_passwords, bmc_trust, corosync, corosync_key
from hadb_pair import Pair, say

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def rotate(
    cluster: str | None = None,
    apply: bool = False,
    key: bool = False,
    test: bool = False,
    bmc: str | None = None,
    fingerprint: str | None = None,
) -> dict[str, Any]:
    """
    List the password changes in progress, set new BMC passwords, replace the Corosync key, or accept a BMC's new key.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    apply
        Give each BMC its ``new_password`` from the pillar, and verify it with a login. Fencing keeps working
        during the change.
    key
        Only replace the Corosync key, on both nodes. Nothing stops, and no link is lost.
    test
        Dry run, even with ``apply``, ``key`` or ``fingerprint``.
    bmc
        A node: only show the key that hadb knows of its Redfish BMC, and the one that the BMC has now. That node may be dead.
    fingerprint
        With ``bmc``: accept the new key, if it is this one and the BMC passes the checks of login and identity.

    ``accounts`` says which passwords the running server accepts, for each account that has an ``old_password``
    or differs from the pillar. ``hadb.accounts apply=True`` applies those.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.rotate
        salt-run hadb.rotate apply=True
        salt-run hadb.rotate key=True
        salt-run hadb.rotate bmc=db2
    """
    if bmc and (apply or key):
        raise Refused(
            "bmc goes with neither apply nor key", f"{bmc_keys.command(bmc)} shows how to accept its key"
        )
    if bmc:
        # Fencing may be waiting for this, so it waits for no other run and for no cluster.
        return _accept(Pair(__opts__, cluster, bmc, alone=False, asks=False), bmc, fingerprint, test)
    if fingerprint:
        raise Refused("a fingerprint needs the node whose BMC it is", "add bmc=NODE")
    pair = Pair(__opts__, cluster)
    if key:
        return _rekey(pair, test)
    hadb_interrupts.leaves(f"{pair.command('rotate', apply=True)} finishes it")
    bmcs = {
        node: _bmc(pair, node, known["bmc"]["address"], apply and not test)
        for node, known in pair.settings["nodes"].items()
        if "new_password" in known.get("bmc", {})
    }
    accounts = _accounts(pair)
    if not bmcs and not accounts:
        return {"result": "the pillar replaces no password"}
    return {"bmcs": bmcs, "accounts": accounts}


def _accounts(pair: Pair) -> dict[str, str] | str:
    """Return the next step for each account whose password is being changed, or why that is unknown."""
    try:
        pair.require_database()
        if faults := pair.refresh_pillar(pair.active):
            raise Invalid(faults)
        rotations = pair.do(accounts_ops.rotations, pair.active)()
    except HadbError as error:
        # What was done to a BMC is told all the same.
        return f"unknown: {error}"
    apply = pair.command("accounts", apply=True)
    return {
        name: f"{one['found']}; when every client has the new one, take `old_password` out and run {apply}"
        if one["is_applied"]
        else f"not applied: {one['found']}. Run {apply}"
        for name, one in rotations.items()
    }


def _accept(pair: Pair, name: str, fingerprint: str | None, test: bool) -> dict[str, Any]:
    """Show or accept the key of a node's BMC. Only its peer is asked, which is the one that fences by it."""
    node = pair.known(name)
    fencer, is_dry = pair.other(node), test or not fingerprint
    pair.refresh_pillar(fencer)
    keys = pair.do(bmc_trust.accept_key, fencer)(node, fingerprint, test=is_dry)
    if keys["old"] == keys["new"]:
        return {**keys, "result": f"{fencer} knows this key already"}
    if is_dry:
        accept = pair.command("rotate", f"bmc={node}", f"fingerprint={keys['new']}")
        return {**keys, "result": f"nothing was changed; if the new key is the BMC's, run {accept}"}
    return {**keys, "result": f"{fencer} fences {node} with the new key from now on"}


def _rekey(pair: Pair, test: bool) -> dict[str, Any]:
    """Give both nodes a new key for Corosync, and let all of them change to it at once. After an interruption it is simply done again."""
    nodes = sorted(pair.settings["nodes"])
    if "authkey" in pair.settings["corosync"]:
        raise Refused("the key is the pillar's, hadb:corosync:authkey", "take that line out first")
    if absent := sorted(set(nodes) - set(pair.members)):
        raise Refused(
            f"{absent[0]} is not in the cluster and would not receive the key", "`salt-run hadb.status`"
        )
    waiting = {node: pair.do(corosync.pending, node)() for node in nodes}
    if (
        any(one["changes"] for one in waiting.values())
        or len({one["version"] for one in waiting.values()}) > 1
    ):
        raise Refused(
            "Corosync has other changes to make, or is not the same version on both nodes",
            "`salt 'db*' corosync.pending` lists them; run hadb.orch first",
        )
    if test:
        return {"result": f"{' and '.join(nodes)} would get a new Corosync key"}
    hadb_interrupts.leaves(
        f"the nodes may have different keys, so restart neither before {pair.command('rotate', key=True)} has finished it"
    )
    recipients = {node: pair.do(corosync_key.minion_public_key, node)() for node in nodes}
    sealed = pair.do(corosync_key.authkey_new, nodes[0])(recipients)
    say(f"{' and '.join(nodes)} get a new key ...")
    for node in nodes:
        pair.do(corosync_key.authkey_import, node)(sealed[node], replace=True)
    pair.do(corosync.reload, nodes[0])()
    proofs: dict[str, Any] = __salt__["hadb.verify"](pair.name)
    return proofs if "retcode" in proofs else {"result": "Corosync has a new key, and all checks pass"}


def _bmc(pair: Pair, node: str, address: str, apply: bool) -> str:
    """Return how far a BMC is, after it was given its new password if that is wanted."""
    fencer, path = pair.other(node), f"hadb:nodes:{node}:bmc"
    pair.salt(fencer, "saltutil.refresh_pillar", wait=True)
    known = pair.do(bmc_passwords.passwords, fencer)({address: f"{path}:password"})[address]
    if known not in (ipmi_passwords.NEXT, ipmi_passwords.NEXT_EXPOSED):
        if not apply:
            return "has the old password: `salt-run hadb.rotate apply=True`"
        say(f"{fencer} gives the BMC of {node} its new password ...")
        pair.do(bmc_ops.change_password, fencer)(address)
    return f"has the new password: make it `{path}:password`, take `new_password` out, then `salt 'db*' state.apply hadb`"
