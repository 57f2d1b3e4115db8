"""Ask and command the nodes' BMCs, each named by its address in the pillar.

Over Redfish there are only power and identity; what only IPMI has is refused.
"""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import NoReturn, cast

from hadb_core import secret_values
from hadb_core.checks import table
from hadb_core.effects import redfish
from hadb_core.errors import CommandFailed, HadbError, Invalid, NotProven, Refused
from hadb_core.fencing import ipmi_access, ipmi_answers, ipmi_passwords
from hadb_core.fencing.ipmi_refusal import PASSWORD, PRIVILEGE, LoginFailed
from hadb_core.host import Host, remote
from hadb_core.ops import bmc_passwords, corosync
from hadb_core.ops import bmc_session as session
from hadb_core.ops.bmc_session import Account
from hadb_core.pillar import document

# For asking where silence is an expected answer: a request a second. By itself ipmitool goes on for 9 s; whoever has
# not answered three requests within 3 s, and a proper login in less before and after, does not want to.
_QUICK_RETRIES = ("-N", "1", "-R", "1")
_SILENCE_SECONDS = 3
_TIMED_OUT = 124  # timeout(1)

_POWER_STATUS = ("chassis", "power", "status")
_ACTIONS = ("on", "off", "cycle", "reset", "soft", "diag")
_OWN_UUID = Path("/sys/class/dmi/id/product_uuid")
_DEVICE = Path("/dev/ipmi0")
# There once a driver of the kernel has found a BMC; the device for programs is a module that nothing loads by itself.
_DRIVER = Path("/sys/module/ipmi_msghandler")


def power_status(host: Host, address: str) -> str:
    """Return ``on`` or ``off``."""
    return session.log_in(host, session.account(host, address))


def login(
    host: Host, address: str, password: str = "password", directory: str = ipmi_passwords.DIRECTORY
) -> ipmi_access.Login:
    """Log in as the fence agent does, and return a refusal or silence instead of raising it.

    password
        Which one, never the secret itself: the pillar's ``password`` or ``new_password``, or the agent's ``file``.
    """
    account = session.account(host, address)
    if password == "file":
        account["password"] = Path(directory, address).read_text(encoding="utf-8").rstrip("\n")
    elif password == "new_password":
        account["password"] = document.secret(host.pillar, _new_password_key(account))
    elif password != "password":
        raise Refused(f"unknown password {password!r}", "write password, new_password or file")
    try:
        state = session.log_in(host, account, session.AGENT_RETRIES)
    except LoginFailed as error:
        return {"power": None, "cause": error.cause, "reason": error.reason, "remedy": error.remedy}
    objection = redfish.objection(account) if session.is_redfish(account) else None
    if objection:
        return {"power": None, "cause": PRIVILEGE, "reason": objection.reason, "remedy": objection.remedy}
    return {"power": state, "cause": "", "reason": "", "remedy": ""}


def power(host: Host, address: str, action: str | bool, test: bool = False) -> dict[str, str] | None:
    """Switch a machine's power, without Pacemaker's knowledge. With ``test``, return what would be sent."""
    if isinstance(action, bool):
        # Salt reads a command line as YAML, where these two words are booleans.
        action = "on" if action else "off"
    if action not in _ACTIONS:
        raise Refused(f"{action!r} is not a power action", f"one of {', '.join(_ACTIONS)}")
    account = session.account(host, address)
    if test:
        return {"would": f"send `chassis power {action}` to {address}"}
    session.ipmitool(host, account, "chassis", "power", action)
    return None


def chassis_status(host: Host, address: str) -> dict[str, str]:
    """Return the lines of ``chassis status`` by their labels."""
    return session.read(host, ipmi_answers.pairs, session.account(host, address), "chassis", "status")


def mc_info(host: Host, address: str) -> dict[str, str]:
    """Return the lines of ``mc info`` by their labels."""
    return session.read(host, ipmi_answers.pairs, session.account(host, address), "mc", "info")


def lan(host: Host, address: str, channel: int = 1) -> dict[str, str]:
    """Return the lines of ``lan print`` by their labels."""
    return session.read(
        host, ipmi_answers.pairs, session.account(host, address), "lan", "print", str(channel)
    )


def sel(host: Host, address: str) -> list[str]:
    """Return the lines of the event log."""
    # An empty log prints nothing on standard output ("SEL has no entries" goes to standard error).
    return session.ipmitool(host, session.account(host, address), "sel", "list").out.splitlines()


def identity(host: Host, address: str) -> ipmi_answers.Identity:
    """Compare a BMC's GUID with this machine's UUID."""
    account = session.account(host, address)
    if session.is_redfish(account):
        guid = redfish.guid(account)
    else:
        # Get System GUID (IPMI 2.0, 22.14) as it is sent: `mc guid` guesses an order of the bytes since 1.8.19.
        guid = session.read(host, ipmi_answers.guid, account, "raw", "0x06", "0x37")
    try:
        own_uuid = _OWN_UUID.read_text(encoding="ascii").strip()
    except FileNotFoundError:
        own_uuid = None
    return {"guid": guid, "own_uuid": own_uuid, "is_own": ipmi_answers.same_machine(guid, own_uuid)}


def users(host: Host, address: str, channel: int = 1) -> list[ipmi_answers.User]:
    """Return the BMC's accounts."""
    return _users(host, session.account(host, address), channel)


def cipher_zero_refused(host: Host, address: str) -> bool:
    """Return whether the BMC refuses cipher suite 0, which asks for no password at all.

    Silence counts only between two proper logins, so that neither the network nor a slow BMC can be its reason.
    """
    account = session.account(host, address)
    session.log_in(host, account)
    if session.is_redfish(account):
        return True  # Redfish has no login without a password
    # Not the real password: who lets anybody in must not be told it. The lowest level that may ask for the
    # power: a BMC that lets strangers in at all is found.
    stranger = {**account, "cipher": "0", "password": "cipher-zero-test", "privlvl": "USER"}
    result = session.ipmitool(
        host,
        stranger,
        *_POWER_STATUS,
        answers=(0, 1, _TIMED_OUT),
        retries=_QUICK_RETRIES,
        within=_SILENCE_SECONDS,
    )
    if result.code == 0:
        ipmi_answers.power(result.out)  # raises unless it is an answer
        return False
    if not ipmi_answers.refuses_session(result.err):
        session.log_in(host, account, _QUICK_RETRIES)
    return True


@remote("ipmitool.change_password")
def change_password(host: Host, address: str, channel: int = 1) -> ipmi_passwords.PasswordChange:
    """Give the pillar's account its ``new_password`` and prove it by a login, or put the old one back and raise."""
    old = session.account(host, address)
    key = _new_password_key(old)
    new = {**old, "password": document.secret(host.pillar, key)}
    if new["password"] == old["password"]:
        raise Refused(f"{key} is the password that the BMC has already", "put another one there")
    if secret_values.is_example(new["password"]):
        raise Refused(f"{key} is the example value, which is public", "write a secret of your own")
    user_id = ipmi_answers.user_id(_users(host, old, channel), old["username"])
    failure = _set_password(host, old, user_id, new["password"])
    if not _lets_in(host, new):
        _restore_password(host, old, new, user_id, failure)
    has_file = Path(ipmi_passwords.DIRECTORY, address).exists()
    if has_file:
        bmc_passwords.write_password(host, address, key)
    return {"user_id": user_id, "proven": True, "file": has_file}


def _restore_password(
    host: Host, old: Account, new: Account, user_id: int, failure: CommandFailed | None
) -> NoReturn:
    """Make the old password count again, and raise what went wrong."""
    done = f"the password of {old['username']} in the BMC {old['address']} was set"
    shortened = {**new, "password": new["password"][: ipmi_passwords.SHORT]}
    if not _lets_in(host, old):
        if _lets_in(host, shortened):
            _set_password(host, shortened, user_id, old["password"])
        if not _lets_in(host, old):
            raise NotProven(
                done,
                "it accepts neither the new password nor the old one, or does not answer any more",
                f"set it at the machine itself (`ipmitool user set password {user_id}`) or in the BMC's web page, "
                "at once: until then this node cannot be fenced",
            )
    if failure:
        raise failure
    raise NotProven(
        done,
        "it rejects the new password; the old one still works",
        f"choose one of at most {ipmi_passwords.SHORT} characters"
        if len(new["password"]) > ipmi_passwords.SHORT
        else "check the password rules in the BMC's web interface",
    )


def _set_password(host: Host, account: Account, user_id: int, password: str) -> CommandFailed | None:
    """Tell the BMC a password; return the failure instead of raising it: only a login tells what came of it."""
    with session.private_file(ipmi_passwords.set_command(user_id, password)) as script:
        try:
            session.ipmitool(host, account, "exec", script)
        except CommandFailed as error:
            return error
    return None


def _lets_in(host: Host, account: Account) -> bool:
    """Return whether a login succeeds; False also when the BMC is silent."""
    return session.ipmitool(host, account, *_POWER_STATUS, answers=(0, 1)).code == 0


def _users(host: Host, account: Account, channel: int) -> list[ipmi_answers.User]:
    return session.read(host, ipmi_answers.users, account, "-c", "user", "list", str(channel))


def _new_password_key(account: Account) -> str:
    return f"hadb:nodes:{account['node']}:bmc:new_password"


def access(host: Host, address: str) -> ipmi_access.Access:
    """Return everything that would prevent this node from fencing the other one, whose BMC has this address."""
    bmcs = {name: node["bmc"]["address"] for name, node in host.document()["nodes"].items()}
    if address not in bmcs.values():
        raise session.unknown_address(address)
    peer = next(name for name in bmcs if bmcs[name] == address)
    here = next(name for name in bmcs if name != peer)
    file = bmc_passwords.passwords(host, {address: f"hadb:nodes:{peer}:bmc:password"})[address]
    attempt = login(host, address, "file" if file else "password")
    of_peer = _identity_if_any(host, address) if attempt["power"] else None
    # Without a file the pillar's password has just been refused.
    untried = ("password", "new_password") if file else ("new_password",)
    accepted = _first_accepted(host, address, untried) if attempt["cause"] == PASSWORD else ""
    peer_runs = attempt["power"] == "off" and peer in corosync.membership(host).get("members", ())
    looks_like_own = of_peer and of_peer["is_own"] == ipmi_answers.SAME
    of_here = _identity_if_any(host, bmcs[here]) if looks_like_own else None
    evidence: ipmi_access.Evidence = {
        "login": attempt,
        "file": file,
        "accepted": accepted,
        "running": peer_runs,
        "identity": of_peer,
        "other_guid": of_here["guid"] if of_here else None,
        "local": local_address(host),
    }
    faults = [
        cast(ipmi_access.Fault, {**table.returned(one), **({"for": one.node} if one.node else {})})
        for one in ipmi_access.faults(here, peer, bmcs, evidence)
    ]
    return {"power": attempt["power"] or "unknown", "faults": faults}


def _identity_if_any(host: Host, address: str) -> ipmi_answers.Identity | None:
    """Not every BMC has an identity."""
    try:
        return identity(host, address)
    except HadbError:
        return None


def _first_accepted(host: Host, address: str, passwords: tuple[str, ...]) -> str:
    """Return which of these passwords of the pillar lets in, ``""`` when none does."""
    for name in passwords:
        with contextlib.suppress(Invalid):  # the pillar has no new_password
            if login(host, address, name)["power"]:
                return name
    return ""


def local_address(host: Host) -> str | None:
    """Return the address of this machine's own BMC, asked inside the machine; None where it cannot be asked."""
    if not host.find("ipmitool"):
        return None
    if not _DEVICE.exists() and _DRIVER.exists():
        host.run("modprobe", "ipmi_devintf", answers=range(256))
    if not _DEVICE.exists():
        return None
    result = host.run("timeout", "5", "ipmitool", "-I", "open", "lan", "print", answers=range(256))
    return ipmi_answers.pairs(result.out).get("IP Address") if result.code == 0 else None
