"""Log in to a BMC with the pillar's account, and run ipmitool with it.

No password is ever on a command line: it goes to ipmitool in a file that only root can read.
"""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Callable, Collection, Iterator
from pathlib import Path
from typing import TypeVar

from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import CommandFailed, Refused
from hadb_core.fencing import ipmi_access, ipmi_answers
from hadb_core.fencing.ipmi_refusal import BUSY, PASSWORD, REFUSED, SILENT, UNKNOWN, LoginFailed, cause
from hadb_core.host import NOT_INSTALLED, Host
from hadb_core.pillar import document
from hadb_core.process import Result, naming_version

# `node`, `address`, `username`, `password`, `cipher` and `privlvl`; over Redfish also `system` and `trust`.
# It holds a secret, so no operation returns it to Salt.
Account = dict[str, str]
_Parsed = TypeVar("_Parsed")

# Seconds that ipmitool waits for one answer (-N) and how often it asks (-R). A BMC on its own LAN answers
# within 0.2 s (lab) to 1 s. One that is dead is reported after 18 s.
_USUAL_RETRIES = ("-N", "2", "-R", "3")
# The fence agent's own, for asking whether it would get in: a quick session, then a patient one.
AGENT_RETRIES = ("-N", "1", "-R", "2")
_SLOW_RETRIES = ("-N", "6", "-R", "1")


def account(host: Host, address: str) -> Account:
    """Return everything that a login needs, from the pillar and its defaults."""
    settings = host.document()
    fencing = settings["fencing"]
    for name, node in settings["nodes"].items():
        if "bmc" not in node or node["bmc"]["address"] != address:
            continue
        bmc = node["bmc"]
        over_redfish = ipmi_access.speaks_redfish(fencing)
        return {
            **({"system": bmc["system"], "trust": known_bmcs.trust(name, bmc)} if over_redfish else {}),
            "node": name,
            "address": address,
            "username": bmc["username"],
            # The document has no secrets.
            "password": document.secret(host.pillar, f"hadb:nodes:{name}:bmc:password"),
            "cipher": str(fencing["cipher"]),
            "privlvl": fencing["privlvl"].upper(),
        }
    raise unknown_address(address)


def unknown_address(address: str) -> Refused:
    """Return the error for an address that no BMC of the pillar has."""
    return Refused(f"the pillar has no BMC with the address {address}", "correct hadb:nodes:*:bmc:address")


def is_redfish(account: Account) -> bool:
    """Return whether the account's BMC is asked over Redfish."""
    return "system" in account


def log_in(host: Host, account: Account, retries: tuple[str, ...] = _USUAL_RETRIES) -> str:
    """Return the machine's power, ``on`` or ``off``, or raise LoginFailed."""
    if is_redfish(account):
        return redfish.power(account)
    try:
        # Only with -v it says why a BMC opens no session.
        return read(host, ipmi_answers.power, account, "-v", "chassis", "power", "status", retries=retries)
    except CommandFailed as error:
        if error.code == NOT_INSTALLED:
            raise
        # A slow login looks like a wrong password, a broken session, or silence. The agent tries a busy BMC again too.
        if retries != _SLOW_RETRIES and cause(error.err) in (PASSWORD, SILENT, BUSY, REFUSED, UNKNOWN):
            return log_in(host, account, _SLOW_RETRIES)
        raise LoginFailed(error, account) from None


def read(
    host: Host,
    parse: Callable[[str], _Parsed],
    account: Account,
    *words: str,
    retries: tuple[str, ...] = _USUAL_RETRIES,
) -> _Parsed:
    """Run ipmitool and parse its output. Where that fails, the error names ipmitool's version."""
    with naming_version(host.run_all):
        return parse(ipmitool(host, account, *words, retries=retries).out)


def ipmitool(
    host: Host,
    account: Account,
    *words: str,
    answers: Collection[int] = (0,),
    retries: tuple[str, ...] = _USUAL_RETRIES,
    within: int | None = None,
) -> Result:
    """Run ipmitool; ``within`` so many seconds, or it ends with the code of timeout(1)."""
    if is_redfish(account):
        raise Refused(
            f"`ipmitool {' '.join(words[:2])}` needs IPMI, and this site's BMCs use Redfish",
            "use the BMC's web interface",
        )
    host.require("ipmitool", *words)
    with private_file(account["password"]) as file:
        argv = [
            *(("timeout", str(within)) if within else ()),
            "ipmitool", "-I", "lanplus", "-H", account["address"], "-U", account["username"], "-f", file,
            "-C", account["cipher"], "-L", account["privlvl"], *retries, *words,
        ]  # fmt: skip
        # A hung BMC must not hang the caller; -N and -R end before this.
        return host.run(*argv, answers=answers, timeout=60)


@contextlib.contextmanager
def private_file(line: str) -> Iterator[str]:
    """Give the path of a temporary file with this line, which only its owner can read."""
    handle, path = tempfile.mkstemp(prefix="hadb-bmc-")  # 0600 from the first byte
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(f"{line}\n")
        yield path
    finally:
        Path(path).unlink(missing_ok=True)
