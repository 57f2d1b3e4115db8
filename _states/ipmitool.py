"""Ensure that the fence agent of this node can log in to every BMC."""

import contextlib
from functools import partial

from hadb_core.errors import CommandFailed, HadbError
from hadb_core.fencing import ipmi_passwords
from hadb_core.fencing.ipmi_refusal import PASSWORD
from hadb_core.host import Host
from hadb_core.ops import bmc, bmc_passwords
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_minion import host

__virtualname__ = "ipmitool"


def __virtual__() -> str:
    return __virtualname__


def passwords_present(name: str, bmcs: dict[str, str]) -> StateResult:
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
    here = host(globals())
    ret = converge(
        name,
        plan=lambda: ipmi_passwords.plan(_compare(here, name, bmcs), bmcs, name),
        apply=partial(carry_out, here, bmc_passwords),
        test=__opts__["test"],
        done=f"The password of every BMC is in {name}",
    )
    try:
        refusals = (
            ipmi_passwords.refusals(_compare(here, name, bmcs), bmcs, name)
            if ret["result"] is not False
            else []
        )
    except HadbError as error:
        refusals = [str(error)]
    return {**ret, "result": False, "comment": "\n".join(refusals)} if refusals else ret


def _compare(here: Host, directory: str, bmcs: dict[str, str]) -> dict[str, str | None]:
    """Return how the files compare with the pillar, and with the BMC where a file would be replaced."""
    found = bmc_passwords.passwords(here, bmcs, directory)
    return {
        address: ipmi_passwords.BETTER
        if comparison == ipmi_passwords.OTHER and _bmc_prefers_file(here, address, bmcs, directory)
        else comparison
        for address, comparison in found.items()
    }


def _bmc_prefers_file(here: Host, address: str, bmcs: dict[str, str], directory: str) -> bool:
    # The secrets of other fence devices are beside those of the BMCs, and simply written.
    if not bmcs.get(address, "").endswith(":bmc:password"):
        return False
    login = partial(bmc.login, here)
    with contextlib.suppress(CommandFailed):  # ipmitool is not installed
        return bool(login(address, "file", directory)["power"]) and login(address)["cause"] == PASSWORD
    return False
