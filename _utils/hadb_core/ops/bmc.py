"""Ask and command the nodes' BMCs over IPMI 2.0 (LAN+) with ipmitool.

Where ``hadb:fencing`` says Redfish, power and identity are asked over Redfish; what only IPMI has is refused.

No password is ever on a command line: it comes from the pillar and goes to ipmitool in a file
that only root can read.

Every function takes the address of a BMC as in ``hadb:nodes:*:bmc:address`` of the pillar and finds
the account there. It raises :class:`~hadb_core.errors.CommandFailed` when the BMC does not answer or
refuses the account, :class:`~hadb_core.errors.Unreadable` when the answer is not understood, and
:class:`~hadb_core.errors.Refused` when the pillar has no such BMC.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from hadb_core import secret_values
from hadb_core.checks import table
from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import CommandFailed, HadbError, Invalid, NotProven, Refused
from hadb_core.fencing import ipmi_access, ipmi_answers, ipmi_passwords
from hadb_core.fencing.ipmi_refusal import BUSY, PASSWORD, PRIVILEGE, SILENT, LoginFailed, cause
from hadb_core.host import Host, remote
from hadb_core.ops import bmc_passwords, corosync
from hadb_core.pillar import document
from hadb_core.process import Result, naming_version, run

# Seconds that ipmitool waits for one answer (-N) and how often it asks (-R). A BMC on its own LAN answers
# within 0.2 s (lab) to 1 s. One that is dead is reported after 18 s.
_PATIENCE = ("-N", "2", "-R", "3")
# The fence agent's own, for asking whether it would get in: a quick session, then a patient one.
_LIKE_THE_AGENT = ("-N", "1", "-R", "2")
_AGAIN = ("-N", "6", "-R", "1")

# For asking where silence is an expected answer: a request a second. By itself ipmitool goes on for 9 s; whoever has not
# answered three requests within 3 s, and a proper login in less before and after, does not want to.
_IMPATIENCE = ("-N", "1", "-R", "1")
_SILENCE = 3
_TIMED_OUT = 124  # timeout(1)
_NOT_INSTALLED = 127

_ACTIONS = ("on", "off", "cycle", "reset", "soft", "diag")
_DEVICE = Path("/dev/ipmi0")
# There once a driver of the kernel has found a BMC; the device for programs is a module that nothing loads by itself.
_DRIVER = Path("/sys/module/ipmi_msghandler")


def power_status(host: Host, address: str) -> str:
    """Return whether the machine of this BMC has power: ``on`` or ``off``.

    address
        The BMC's address.
    """
    return _login(host, _account(host, address))


def login(
    host: Host, address: str, password: str = "password", directory: str = ipmi_passwords.DIRECTORY
) -> dict[str, Any]:
    """Try to log in and return what came of it; nothing is raised when the BMC refuses or does not answer.

    ``{"power": "on", "cause": "", "reason": "", "remedy": ""}``. Without a login ``power`` is None, ``reason`` and
    ``remedy`` are sentences, and ``cause`` is one of ``password``, ``account``, ``cipher``, ``privilege``, ``busy``
    and ``silent``; over Redfish also ``system``, ``forbidden``, ``key`` and ``error``. ``privilege`` includes a BMC
    that lets the account in, but says that it would not cut the power.

    address
        The BMC's address.
    password
        ``password`` or ``new_password`` of the pillar, or ``file``: what this node's fence agent uses.
    directory
        Where the password files are.
    """
    account = _account(host, address)
    if password == "file":
        account["password"] = Path(directory, address).read_text(encoding="utf-8").rstrip("\n")
    elif password == "new_password":
        account["password"] = document.secret(host.pillar, f"hadb:nodes:{account['node']}:bmc:new_password")
    elif password != "password":
        raise Refused(f"unknown password {password!r}", "write password, new_password or file")
    try:
        power = _login(host, account, _LIKE_THE_AGENT)
    except LoginFailed as error:
        return {"power": None, "cause": error.cause, "reason": error.reason, "remedy": error.remedy}
    objection = redfish.objection(account) if "system" in account else None
    if objection:
        return {"power": None, "cause": PRIVILEGE, "reason": objection.reason, "remedy": objection.remedy}
    return {"power": power, "cause": "", "reason": "", "remedy": ""}


def power(host: Host, address: str, action: str | bool, test: bool = False) -> dict[str, str] | None:
    """Control the power of this BMC's machine.

    **Safety:** Pacemaker does not know of it; a node of the cluster is fenced with ``stonith_admin``.

    action
        ``on``, ``off``, ``cycle``, ``reset``, ``soft`` (asks the operating system) or ``diag`` (NMI).
    address
        The BMC's address.
    test
        Dry run: only say what would be done.
    """
    if isinstance(action, bool):
        # Salt reads a command line as YAML, where these two words are booleans.
        action = "on" if action else "off"
    if action not in _ACTIONS:
        raise Refused(f"{action!r} is not a power action", f"one of {', '.join(_ACTIONS)}")
    account = _account(host, address)
    if test:
        return {"would": f"send `chassis power {action}` to {address}"}
    _ask(host, account, "chassis", "power", action)
    return None


def chassis_status(host: Host, address: str) -> dict[str, str]:
    """Return what the BMC says about the chassis: power, faults, power restore policy.

    address
        The BMC's address.
    """
    return _read(host, ipmi_answers.pairs, _account(host, address), "chassis", "status")


def mc_info(host: Host, address: str) -> dict[str, str]:
    """Return what the BMC says about itself: firmware, manufacturer, IPMI version.

    address
        The BMC's address.
    """
    return _read(host, ipmi_answers.pairs, _account(host, address), "mc", "info")


def lan(host: Host, address: str, channel: int = 1) -> dict[str, str]:
    """Return the BMC's LAN settings: address, VLAN, cipher suites and their privilege levels.

    channel
        LAN channel of the BMC.
    address
        The BMC's address.
    """
    return _read(host, ipmi_answers.pairs, _account(host, address), "lan", "print", str(channel))


def sel(host: Host, address: str) -> list[str]:
    """Return the BMC's event log, one line per event, oldest first.

    address
        The BMC's address.
    """
    # An empty log prints nothing on standard output ("SEL has no entries" goes to standard error).
    return _ask(host, _account(host, address), "sel", "list").out.splitlines()


def identity(host: Host, address: str) -> dict[str, Any]:
    """Return whether this BMC is the one of **this** machine, by the identity that both have.

    ``{"guid": ..., "own_uuid": ..., "is_own": "same" | "different" | "unknown"}``; unknown where
    the machine has no DMI or nobody set the GUID.

    address
        The BMC's address.
    """
    # Get System GUID (IPMI 2.0, 22.14) as it is sent: `mc guid` guesses an order of the bytes since 1.8.19.
    account = _account(host, address)
    guid = (
        redfish.guid(account)
        if "system" in account
        else _read(host, ipmi_answers.guid, account, "raw", "0x06", "0x37")
    )
    try:
        own = Path("/sys/class/dmi/id/product_uuid").read_text(encoding="ascii").strip()
    except FileNotFoundError:
        own = None
    return {"guid": guid, "own_uuid": own, "is_own": ipmi_answers.same_machine(guid, own)}


def users(host: Host, address: str, channel: int = 1) -> list[dict[str, Any]]:
    """Return the BMC's accounts: ``[{"id", "name", "callin", "link_auth", "messaging", "privilege"}]``.

    ``messaging`` is whether the account may log in over IPMI. Slots without a name that may not are left out;
    one without a name that may lets anybody in who knows its password.

    address
        The BMC's address.
    channel
        LAN channel of the BMC.
    """
    return _read(host, ipmi_answers.users, _account(host, address), "-c", "user", "list", str(channel))


def cipher_zero_refused(host: Host, address: str) -> bool:
    """Return whether the BMC refuses cipher suite 0, which asks for no password at all.

    A BMC says so or stays silent. Silence counts only when a proper login succeeds before and after it with as
    little patience, so that neither the network nor a slow BMC can be its reason. Takes 0.3 s where the BMC
    answers, 4 s where it is silent.

    address
        The BMC's address.

    Raises :class:`~hadb_core.errors.CommandFailed` when the BMC does not answer a proper login either.
    """
    account = _account(host, address)
    _login(host, account)
    if "system" in account:
        return True  # Redfish has no such door
    # Not the real password: who lets anybody in must not be told it. The lowest level that may ask for the
    # power: a BMC that lets strangers in at all is found.
    stranger = {**account, "cipher": "0", "password": "cipher-zero-test", "privlvl": "USER"}
    asked = _ask(
        host,
        stranger,
        "chassis",
        "power",
        "status",
        answers=(0, 1, _TIMED_OUT),
        patience=_IMPATIENCE,
        within=_SILENCE,
    )
    if asked.code == 0:
        ipmi_answers.power(asked.out)
        return False
    if not ipmi_answers.refuses_session(asked.err):
        _login(host, account, _IMPATIENCE)
    return True


@remote("ipmitool.change_password")
def change_password(host: Host, address: str, channel: int = 1) -> dict[str, Any]:
    """Give the account that the pillar names another password, prove it by a login, or put the old one back.

    The old password is ``hadb:nodes:NODE:bmc:password``, the new one ``...:bmc:new_password``. Needs
    ``hadb:fencing:privlvl: administrator``, and the cluster's other node should be well: until every node
    has the new password in its file, that node cannot fence.

    On success this node's password file gets the new one as well, so that its fence agent goes on working.
    Then make ``new_password`` the ``password`` in the pillar and run ``state.apply hadb`` on both nodes.

    address
        The BMC's address.
    channel
        LAN channel of the BMC.

    Returns ``{"user_id": number, "proven": True, "file": whether this node's file was replaced}``.

    Raises :class:`~hadb_core.errors.NotProven` when the BMC does not let the new password in; the message
    says whether the old one counts again. Many BMCs keep only 16 characters of a longer one.
    """
    old = _account(host, address)
    key = f"hadb:nodes:{old['node']}:bmc:new_password"
    new = {**old, "password": document.secret(host.pillar, key)}
    if new["password"] == old["password"]:
        raise Refused(f"{key} is the password that the BMC has already", "put another one there")
    if secret_values.is_example(new["password"]):
        raise Refused(f"{key} is the example value, which is public", "write a secret of your own")
    known = _read(host, ipmi_answers.users, old, "-c", "user", "list", str(channel))
    number = ipmi_answers.user_id(known, old["username"])
    failure = _set_password(host, old, number, new["password"])
    if not _lets_in(host, new):
        _take_back(host, old, new, number, failure)
    file = Path(ipmi_passwords.DIRECTORY, address).exists()
    if file:
        bmc_passwords.write_password(host, address, key)
    return {"user_id": number, "proven": True, "file": file}


def _take_back(
    host: Host, old: dict[str, str], new: dict[str, str], number: int, failure: CommandFailed | None
) -> None:
    """Make the old password count again and raise; there is always something to raise here."""
    done = f"the password of {old['username']} in the BMC {old['address']} was set"
    shortened = {**new, "password": new["password"][: ipmi_passwords.SHORT]}
    if not _lets_in(host, old):
        if _lets_in(host, shortened):
            _set_password(host, shortened, number, old["password"])
        if not _lets_in(host, old):
            raise NotProven(
                done, "it accepts neither the new password nor the old one, or does not answer any more",
                f"set it at the machine itself (`ipmitool user set password {number}`) or in the BMC's web page, "
                "at once: until then this node cannot be fenced",
            )  # fmt: skip
    if failure:
        raise failure
    raise NotProven(
        done, "it rejects the new password; the old one still works",
        f"choose one of at most {ipmi_passwords.SHORT} characters" if len(new["password"]) > ipmi_passwords.SHORT
        else "check the password rules in the BMC's web interface",
    )  # fmt: skip


def _set_password(host: Host, account: dict[str, str], number: int, password: str) -> CommandFailed | None:
    """Tell the BMC a password; return the failure instead of raising it: only a login tells what came of it."""
    with _private_file(ipmi_passwords.set_command(number, password)) as script:
        try:
            _ask(host, account, "exec", script)
        except CommandFailed as error:
            return error
    return None


def _lets_in(host: Host, account: dict[str, str]) -> bool:
    """Return whether a login succeeds; False also when the BMC is silent."""
    return _ask(host, account, "chassis", "power", "status", answers=(0, 1)).code == 0


def _login(host: Host, account: dict[str, str], patience: tuple[str, ...] = _PATIENCE) -> str:
    if "system" in account:
        return redfish.power(account)
    try:
        # Only with -v it says why a BMC opens no session.
        return _read(host, ipmi_answers.power, account, "-v", "chassis", "power", "status", patience=patience)
    except CommandFailed as error:
        if error.code == _NOT_INSTALLED:
            raise
        # A slow login looks like a wrong password, or like silence. The agent tries a busy BMC again too.
        if patience != _AGAIN and cause(error.err) in (PASSWORD, SILENT, BUSY):
            return _login(host, account, _AGAIN)
        raise LoginFailed(error, account) from None


def _account(host: Host, address: str) -> dict[str, str]:
    """Return everything that a login needs, from the pillar and its defaults."""
    # hadb.document has the defaults merged in, and no secrets.
    settings = host.document()
    for name, node in settings["nodes"].items():
        if node.get("bmc", {}).get("address") == address:
            over_redfish = ipmi_access.speaks_redfish(settings["fencing"])
            return {
                **(
                    {"system": node["bmc"]["system"], "trust": known_bmcs.trust(name, node["bmc"])}
                    if over_redfish
                    else {}
                ),
                "node": name,
                "address": address,
                "username": node["bmc"]["username"],
                "password": document.secret(host.pillar, f"hadb:nodes:{name}:bmc:password"),
                "cipher": str(settings["fencing"]["cipher"]),
                "privlvl": settings["fencing"]["privlvl"].upper(),
            }
    raise Refused(f"the pillar has no BMC with the address {address}", "correct hadb:nodes:*:bmc:address")


@contextlib.contextmanager
def _private_file(text: str) -> Iterator[str]:
    handle, path = tempfile.mkstemp(prefix="hadb-bmc-")  # 0600 from the first byte
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(f"{text}\n")
        yield path
    finally:
        Path(path).unlink(missing_ok=True)


def _read(host: Host, reader: Callable[[str], Any], account: dict[str, str], *words: str, **how: Any) -> Any:
    """Return what a reader makes of an answer; when it cannot, the error names ipmitool's version."""
    with naming_version(host.run_all):
        return reader(_ask(host, account, *words, **how).out)


def _ask(
    host: Host,
    account: dict[str, str],
    *words: str,
    answers: tuple[int, ...] = (0,),
    patience: tuple[str, ...] = _PATIENCE,
    within: int | None = None,
) -> Result:
    """Run ipmitool; ``within`` so many seconds, or it ends with the code of timeout(1)."""
    if "system" in account:
        raise Refused(
            f"`ipmitool {' '.join(words[:2])}` needs IPMI, and this site's BMCs use Redfish",
            "use the BMC's web interface",
        )
    if not host.find("ipmitool"):
        raise CommandFailed(["ipmitool", *words], _NOT_INSTALLED, err="ipmitool is not installed")
    with _private_file(account["password"]) as file:
        argv = [
            *(("timeout", str(within)) if within else ()),
            "ipmitool", "-I", "lanplus", "-H", account["address"], "-U", account["username"], "-f", file,
            "-C", account["cipher"], "-L", account["privlvl"], *patience, *words,
        ]  # fmt: skip
        # A hung BMC must not hang the caller; -N and -R end before this.
        return run(host.run_all, argv, answers=answers, timeout=60)


def access(host: Host, address: str) -> dict[str, Any]:
    """Return whether this node could fence the machine of a BMC, and everything that would prevent it.

    It logs in as the fence agent does, with the password in this node's file; without a file, with the pillar's.

    address
        The address of the *other* node's BMC.

    ``{"power": "on" | "off" | "unknown", "faults": [{"code": ..., "found": ..., "remedy": ..., "warning": False}]}``. A fault with
    ``warning`` does not prevent fencing. One with ``"for": node`` is about what that node could not do.
    """
    bmcs = {name: node["bmc"]["address"] for name, node in host.document()["nodes"].items()}
    if address not in bmcs.values():
        raise Refused(f"the pillar has no BMC with the address {address}", "correct hadb:nodes:*:bmc:address")
    peer = next(name for name in bmcs if bmcs[name] == address)
    here = next(name for name in bmcs if name != peer)
    file = bmc_passwords.passwords(host, {address: f"hadb:nodes:{peer}:bmc:password"})[address]
    login = login(host, address, "file" if file else "password")
    identity = _identity(host, address) if login["power"] else None
    own = identity and identity["is_own"] == ipmi_answers.SAME
    found = {
        "login": login,
        "file": file,
        "accepted": _accepted(host, address, ["password"] if file else [])
        if login["cause"] == PASSWORD
        else "",
        "running": login["power"] == "off" and peer in corosync.membership(host).get("members", ()),
        "identity": identity,
        "other_guid": (_identity(host, bmcs[here]) or {}).get("guid") if own else None,
        "local": local_address(host),
    }
    faults = [
        table.returned(one) | ({"for": one.node} if one.node else {})
        for one in ipmi_access.faults(here, peer, bmcs, found)
    ]
    return {"power": login["power"] or "unknown", "faults": faults}


def _identity(host: Host, address: str) -> dict[str, Any] | None:
    """Return what a BMC says about its machine; None when it does not: not every BMC has an identity."""
    try:
        return dict(identity(host, address))
    except HadbError:
        return None


def _accepted(host: Host, address: str, candidates: list[str]) -> str:
    """Return which password of the pillar lets in, ``""`` when none does or there is no other one."""
    for name in (*candidates, "new_password"):
        with contextlib.suppress(Invalid):  # the pillar has no new_password
            if login(host, address, name)["power"]:
                return name
    return ""


def unfit(host: Host, document: dict[str, Any]) -> list[dict[str, Any]]:
    """Return every reason why this node could not fence the other one, for the check ``takeover``.

    document
        The merged settings, as ``hadb.document`` returns them.

    The ``faults`` of :func:`access`; nothing means that it could.
    """
    peer = next(name for name in document["nodes"] if name != socket.gethostname())
    return access(host, document["nodes"][peer]["bmc"]["address"])["faults"]


def local_address(host: Host) -> str | None:
    """Return the address that this machine's own BMC has, asked inside the machine; None where it cannot be asked.

    Loads the kernel's module ``ipmi_devintf`` where the machine has a BMC and nobody has loaded it yet.
    """
    if not shutil.which("ipmitool"):
        return None
    if not _DEVICE.exists() and _DRIVER.exists():
        _said(host, ["modprobe", "ipmi_devintf"])
    if not _DEVICE.exists():
        return None
    said = _said(host, ["timeout", "5", "ipmitool", "-I", "open", "lan", "print"])
    return ipmi_answers.pairs(said.out).get("IP Address") if said.code == 0 else None


def _said(host: Host, argv: list[str]) -> Result:
    return run(host.run_all, argv, answers=range(256))
