"""Ensure that the fence agent of this node can log in to every BMC."""

import contextlib
import functools
from typing import Any

from hadb_core.errors import CommandFailed, HadbError
from hadb_core.fencing import ipmi_passwords
from hadb_core.fencing.ipmi_refusal import PASSWORD
from hadb_core.ops import bmc, bmc_passwords
from hadb_core.outcome import carry_out, converge
from hadb_minion import host

__virtualname__ = "ipmitool"


def __virtual__() -> str:
    return __virtualname__


def passwords_present(name: str, bmcs: dict[str, str]) -> dict[str, Any]:
    """Ensure that there is a password file for exactly these BMCs, readable by root only.

    name
        The directory of the files; each has its BMC's address as name.
    bmcs
        Address -> the pillar key of its password. No password is ever shown.

    A file that holds the pillar's ``new_password`` is left alone, because the BMC has that one already. Before another
    password is replaced, the BMC is asked: when it takes that one and refuses the pillar's, the file stays and the
    state fails, because the fence agent would be locked out.

    .. code-block:: yaml

        /etc/hadb/bmc:
          ipmitool.passwords_present:
            - bmcs: {"10.20.0.101": "hadb:nodes:db1:bmc:password"}
    """
    ret = converge(
        name,
        plan=lambda: ipmi_passwords.plan(_found(name, bmcs), bmcs, name),
        apply=lambda steps: carry_out(__salt__, "ipmitool", steps),
        test=__opts__["test"],
        done=f"The password of every BMC is in {name}",
    )
    try:
        kept = ipmi_passwords.refusals(_found(name, bmcs), bmcs, name) if ret["result"] is not False else []
    except HadbError as error:
        kept = [str(error)]
    return ret | {"result": False, "comment": "\n".join(kept)} if kept else ret


def _found(directory: str, bmcs: dict[str, str]) -> dict[str, str | None]:
    """Return how the files compare with the pillar, and with the BMC where a file would be replaced."""
    found = bmc_passwords.passwords(host(globals()), bmcs, directory)
    return {
        address: ipmi_passwords.BETTER
        if what == ipmi_passwords.OTHER and _is_better(address, bmcs, directory)
        else what
        for address, what in found.items()
    }


def _is_better(address: str, bmcs: dict[str, str], directory: str) -> bool:
    # The secrets of other fence devices are beside those of the BMCs, and simply written.
    if not bmcs.get(address, "").endswith(":bmc:password"):
        return False
    login = functools.partial(bmc.login, host(globals()))
    with contextlib.suppress(CommandFailed):  # ipmitool is not installed
        return bool(login(address, "file", directory)["power"]) and login(address)["cause"] == PASSWORD
    return False
