"""The password files that the fence agent's ipmitool reads, one per BMC."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypedDict

from hadb_core.plan import Plan, Step

DIRECTORY = "/etc/hadb/bmc"
DIRECTORY_MODE, FILE_MODE = 0o700, 0o600
# Bytes, IPMI 2.0 22.30 "Set User Password": IPMI 1.5's size, and that of 2.0.
SHORT, LONG = 16, 20

# What a file can be, compared with the pillar; the content itself is never handed out.
EQUAL, ABSENT, OTHER, EXPOSED = "the pillar's password", None, "another password", "readable by others"
# The BMC has the new one already (`ipmitool.change_password`), the pillar still names it `new_password`.
NEXT, NEXT_EXPOSED = "the pillar's new_password", "the pillar's new_password, readable by others"
# The BMC refuses the pillar's password and takes this one.
BETTER = "the BMC's password, which the pillar does not have"


class PasswordChange(TypedDict):
    """A password that a BMC has taken; ``file`` is whether this node's file has got it too."""

    user_id: int
    proven: bool
    file: bool


def plan(found: Mapping[str, str | None], wanted: Mapping[str, str], directory: str) -> Plan:
    """Return what has to be done so that exactly the wanted files are there.

    A file with which the BMC can be reached is never replaced by one with which it cannot: the node would be without fencing.

    found
        Address -> one of the words above, for every wanted address and every file that is there;
        the directory itself under ``"."``.
    wanted
        Address -> the pillar key of its password.
    directory
        Where the files are.
    """
    steps = []
    if found["."] != EQUAL:
        steps.append(
            Step(
                "make_directory",
                directory,
                found["."],
                f"mode {DIRECTORY_MODE:04o}",
                {"directory": directory},
            )
        )
    steps += [
        _write(address, found[address], wanted[address], directory)
        for address in sorted(wanted)
        if found[address] not in (EQUAL, NEXT, BETTER)
    ]
    steps += [
        Step("remove_password", f"{directory}/{address}", "password of a BMC that is not in the pillar", None,
             {"address": address, "directory": directory})
        for address in sorted(set(found) - set(wanted) - {"."})
    ]  # fmt: skip
    remarks = tuple(
        _remark(address, wanted[address], directory)
        for address in sorted(wanted)
        if found[address] in (NEXT, NEXT_EXPOSED)
    )
    return Plan(tuple(steps), remarks)


def _write(address: str, found: str | None, key: str, directory: str) -> Step:
    new = found == NEXT_EXPOSED
    args = {"address": address, "pillar_key": new_key(key) if new else key, "directory": directory}
    return Step("write_password", f"{directory}/{address}", found, NEXT if new else EQUAL, args)


def _remark(address: str, key: str, directory: str) -> str:
    return (
        f"{directory}/{address} holds the new password, which the BMC has already, and is left alone. "
        f"To finish the change, make `{new_key(key)}` the `{key}` in the pillar."
    )


def new_key(key: str) -> str:
    """Return the pillar key of the password that is to follow the one of ``key``."""
    return f"{key.rpartition(':')[0]}:new_password"


def refusals(found: Mapping[str, str | None], wanted: Mapping[str, str], directory: str) -> list[str]:
    """Return a sentence for each file that was kept because the BMC refuses the pillar's password."""
    return [
        f"BMC {address} refuses the password in the pillar and takes the one in {directory}/{address}, which was left as it "
        f"is. What to do: correct `{wanted[address]}`"
        for address in sorted(wanted)
        if found[address] == BETTER
    ]


def set_command(user_id: int, password: str) -> str:
    """Return the line for ``ipmitool exec`` that sets a password.

    user_id
        Number of the account in the BMC.
    password
        At most 20 printable ASCII characters. They are given as numbers: ``user set password`` in such a file
        would cut at ``#`` and at quotes.
    """
    size, flag = (LONG, 0x80) if len(password) > SHORT else (SHORT, 0)
    data = password.encode("ascii").ljust(size, b"\0")
    # Network function 6 (application), command 0x47 (Set User Password), operation 2 (set).
    return " ".join(["raw", *(f"{byte:#04x}" for byte in (0x06, 0x47, flag | user_id, 0x02, *data))])
