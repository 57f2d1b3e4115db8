"""What stands between a node and the fencing of the other one: decided from what their BMCs answer."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, TypedDict

from hadb_core.fencing import ipmi_answers, ipmi_passwords
from hadb_core.fencing.ipmi_refusal import OTHER_PASSWORD, PASSWORD
from hadb_core.findings import Finding, finding


class Login(TypedDict):
    """What came of a login. Where it failed, ``power`` is None and the rest says why."""

    power: str | None
    cause: str
    reason: str
    remedy: str


class Evidence(TypedDict):
    """What :func:`faults` decides from; it explains each key."""

    login: Login
    file: str | None
    accepted: str
    running: bool
    identity: ipmi_answers.Identity | None
    other_guid: str | None
    local: str | None


_AboutNode = TypedDict("_AboutNode", {"for": str}, total=False)


class Fault(_AboutNode):
    """A finding as plain data. One with ``for`` is about what that node could not do."""

    code: str
    found: str
    remedy: str
    warning: bool


class Access(TypedDict):
    """What ``ipmitool.access`` returns."""

    power: str
    faults: list[Fault]


def faults(here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]) -> list[Finding]:
    """Return every reason why ``here`` could not fence ``peer``.

    A finding names ``peer`` where it is that node which could not fence ``here``.

    here, peer
        The node that asked, and the one that it would fence.
    bmcs
        Node -> address of its BMC, as the pillar has it.
    found
        ``login``
            What ``ipmitool.login`` returned for the BMC of ``peer``.
        ``file``
            How the password file of this node compares with the pillar (:mod:`~hadb_core.fencing.ipmi_passwords`).
        ``accepted``
            The password of the pillar that the BMC takes where the file's is refused, ``""`` without one.
        ``running``
            Whether ``peer`` runs for certain, because Corosync has it as a member.
        ``identity``
            What ``ipmitool.identity`` returned for that BMC, None where it does not tell.
        ``other_guid``
            The GUID of the BMC that the pillar has for ``here``, None where it is not known.
        ``local``
            The address that this machine's own BMC says it has, None where it cannot be asked.
    """
    given = (_login, _password_change, _power, _own, _local)
    return [fault for one in given for fault in one(here, peer, bmcs, found)]


def _login(here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]) -> Iterator[Finding]:
    login = found["login"]
    if login["power"]:
        return
    reason, remedy = login["reason"], login["remedy"]
    if login["cause"] == PASSWORD and found["accepted"] == "new_password":
        reason, remedy = f"{OTHER_PASSWORD}: the pillar's new_password", _take_over(peer)
    elif login["cause"] == PASSWORD and found["accepted"]:
        reason = (
            f"{OTHER_PASSWORD} than {ipmi_passwords.DIRECTORY}/{bmcs[peer]} on {here}; the pillar's is right"
        )
        remedy = f"`salt {here} state.apply hadb.fencing`"
    yield finding("bmc-login", f"BMC {bmcs[peer]} of {peer}: {reason}", remedy)


def _password_change(
    _here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]
) -> Iterator[Finding]:
    if found["login"]["power"] and found["file"] == ipmi_passwords.NEXT:
        text = (
            f"the password change of BMC {bmcs[peer]} is not finished: the pillar still has the old password"
        )
        yield finding("bmc-password-changing", text, _take_over(peer))


def _take_over(peer: str) -> str:
    path = f"hadb:nodes:{peer}:bmc"
    return f"make `{path}:new_password` the `{path}:password`, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`"


def _power(_here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]) -> Iterator[Finding]:
    if found["login"]["power"] == "off" and found["running"]:
        yield finding(
            "bmc-of-another",
            f"BMC {bmcs[peer]} says that its machine is off, but {peer} is running: it is another machine's BMC",
            f"correct `hadb:nodes:{peer}:bmc:address`; until then fencing {peer} would prove nothing",
        )


def _own(here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]) -> Iterator[Finding]:
    """Whole series of machines have one UUID: it counts only where the other BMC has another."""
    identity, other = found["identity"], found["other_guid"]
    by_uuid = identity and identity["is_own"] == ipmi_answers.SAME and other not in (None, identity["guid"])
    if by_uuid or found["local"] == bmcs[peer]:
        yield finding(
            "bmc-of-another",
            f"{bmcs[peer]} is the BMC of {here} itself, not of {peer}: fencing {peer} would power {here} off",
            f"exchange `hadb:nodes:{here}:bmc:address` and `hadb:nodes:{peer}:bmc:address`, or the BMCs' cables",
        )


def _local(here: str, peer: str, bmcs: Mapping[str, str], found: Mapping[str, Any]) -> Iterator[Finding]:
    """An address may be translated on the way, so another one is only worth a look."""
    if found["local"] not in (None, "0.0.0.0", bmcs[here], bmcs[peer]):  # noqa: S104
        yield Finding(
            peer,
            "bmc-address",
            "",
            f"the BMC of {here} says that its address is {found['local']}, the pillar has {bmcs[here]}",
            f"make sure that {bmcs[here]} leads to {here} and to no other machine, or correct `hadb:nodes:{here}:bmc:address`",
        )


def speaks_redfish(fencing: Mapping[str, Any]) -> bool:
    """Return whether ``hadb:fencing`` has the BMCs asked over Redfish."""
    return fencing.get("protocol") == "redfish"
