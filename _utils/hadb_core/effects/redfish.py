"""Ask a BMC over Redfish, through the fence agent's own client (``hadb/files/redfish``).

An ``account`` is as for a login over IPMI, with ``system``, the machine's path in the BMC, and ``trust``, by what
the BMC is recognised (:func:`hadb_core.effects.known_bmcs.trust`).
"""

from __future__ import annotations

import contextlib
import json
import tempfile
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from hadb_core import process
from hadb_core.effects import known_bmcs
from hadb_core.errors import CommandFailed, NotStarted
from hadb_core.fencing import bmc_keys, redfish_rights
from hadb_core.fencing.ipmi_refusal import (
    ERROR,
    FORBIDDEN,
    KEY,
    NO_CONNECTION,
    PASSWORD,
    SILENT,
    SYSTEM,
    UNKNOWN,
    LoginFailed,
    cause_of_curl,
)
from hadb_core.process import RunAll, directly, run

CLIENT = "/usr/lib/hadb/redfish"
# By the client's exit code.
_CAUSES = {4: PASSWORD, 5: FORBIDDEN, 6: SYSTEM, 8: KEY}
_CURL_FAILED = (3, 7)
# A slow BMC with sixteen accounts would take minutes to show them all.
_SEARCH_SECONDS = 60


def is_installed() -> bool:
    """Return whether this node has the client and curl."""
    return bool(process.find(CLIENT) and process.find("curl"))


def power(account: Mapping[str, str]) -> str:
    """Return ``on`` or ``off``, or raise :class:`~hadb_core.fencing.ipmi_refusal.LoginFailed`."""
    try:
        return _ask(account, "power", account["system"])
    except LoginFailed as error:
        # The agent gives a slow or busy BMC a second try too. A wrong password twice could lock the account.
        if error.cause not in (SILENT, NO_CONNECTION, UNKNOWN, ERROR):
            raise
    return _ask(account, "power", account["system"], "--patient")


def key(node: str, address: str, trust: str, run_all: RunAll = directly) -> str:
    """Return the fingerprint of a BMC's key, without a login. Raises LoginFailed unless ``trust`` covers it."""
    no_login = {"username": "-", "password": "", "cipher": "", "privlvl": "", "system": "/"}
    account = {**no_login, "node": node, "address": address, "trust": trust}
    shown = _ask(account, "key", "/", run_all=run_all)
    if bmc_keys.is_key(trust) and shown not in trust.split(";"):
        raise LoginFailed(CommandFailed([CLIENT], 8), {**account, "shown": shown}, KEY)
    return shown


def guid(account: Mapping[str, str]) -> str:
    """Return the machine's UUID as 32 hexadecimal digits, all zeros where the BMC knows none."""
    told = str(_get(account, account["system"]).get("UUID") or "").replace("-", "").lower()
    return told if len(told) == 32 else "0" * 32


def objection(account: Mapping[str, str]) -> redfish_rights.Objection | None:
    """Return why the BMC would refuse to cut the power; None where it would not, or does not say so."""
    deadline = time.monotonic() + _SEARCH_SECONDS

    def read(path: str) -> dict[str, Any]:
        nonlocal deadline
        if not path.startswith("/") or time.monotonic() >= deadline:
            return {}
        try:
            return _get(account, path)
        except LoginFailed as error:
            # A BMC may count each 401 as a failed login, and then lock the fence agent out.
            if error.cause == PASSWORD:
                deadline = 0
            return {}

    return redfish_rights.objection(read, account)


def _get(account: Mapping[str, str], path: str) -> dict[str, Any]:
    """Return a resource; an empty one where the answer is not a JSON object."""
    try:
        found = json.loads(_ask(account, "get", path))
    except json.JSONDecodeError:
        return {}
    return found if isinstance(found, dict) else {}


def _ask(account: Mapping[str, str], verb: str, path: str, *options: str, run_all: RunAll = directly) -> str:
    argv = [CLIENT, *options, account["address"], account["username"], verb, path]
    if not is_installed():
        raise NotStarted(argv, "it or curl is not installed; apply hadb.package.bmc on this node")
    try:
        with _known(account) as directory:
            return run(
                run_all, argv, stdin=f"{account['password']}\n", env={"HADB_KNOWN_BMCS": directory}
            ).out
    except CommandFailed as error:
        said = (error.out or error.err).strip()
        cause = cause_of_curl(said) if error.code in _CURL_FAILED else _CAUSES.get(error.code, ERROR)
        if cause == KEY and bmc_keys.is_key(account["trust"]):
            account, said = {**account, "shown": key(account["node"], account["address"], "")}, ""
        raise LoginFailed(error, account, cause, said) from None


@contextlib.contextmanager
def _known(account: Mapping[str, str]) -> Iterator[str]:
    """Give a directory in which the client finds the account's ``trust``."""
    known = bmc_keys.Known(account["address"], account["trust"])
    # The usual case writes nothing, so that the monitor's check works on a full disk.
    if known_bmcs.read().get(account["node"]) == known:
        yield str(known_bmcs.DIRECTORY)
        return
    with tempfile.TemporaryDirectory(prefix="hadb-bmc-") as directory:
        if known.trust:
            known_bmcs.write(Path(directory), account["node"], known)
        yield directory
