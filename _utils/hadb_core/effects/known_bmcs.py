"""The files by which this node recognises Redfish BMCs.

Each has its BMC's address as name. The first line is the node's name, the rest a fingerprint or a CA's certificates.
``hadb/files/redfish`` reads them.
"""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Iterator, Mapping
from contextvars import ContextVar
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.database import pem
from hadb_core.errors import Refused
from hadb_core.fencing.bmc_keys import Known, is_key

# Not beside the passwords, where hadb removes every file that is none.
DIRECTORY = Path("/etc/hadb/redfish")
# The node whose BMC is being admitted, and by what it is recognised meanwhile. The fence agent knows nothing of it.
_ON_TRIAL: ContextVar[tuple[str, str]] = ContextVar("on_trial", default=("", ""))


def read() -> dict[str, Known]:
    """Return what is on record, by node."""
    # A name with a dot in front is a file that is being written. Of two files for one node the later counts.
    found = sorted(DIRECTORY.glob("[!.]*"), key=files.changed)
    parts = {file.name: files.text(file).partition("\n") for file in found}
    return {
        node: Known(address, trust.strip()) for address, (node, _, trust) in parts.items() if trust.strip()
    }


def write(directory: Path, node: str, known: Known) -> None:
    """Write the file of one BMC."""
    files.replace(directory / known.address, f"{node}\n{known.trust}\n")


def record(node: str, address: str, trust: str) -> None:
    """Recognise a node's BMC by this from now on. A former address keeps its file: the CIB may still name it."""
    write(DIRECTORY, node, Known(address, trust))


def forget(node: str) -> None:
    """Remove what is on record about a node's BMC."""
    for file in DIRECTORY.glob("[!.]*"):
        if files.text(file).startswith(f"{node}\n"):
            file.unlink()


@contextlib.contextmanager
def on_trial(node: str, trust: str) -> Iterator[None]:
    """Let hadb's checks recognise a node's BMC by a key or a CA that is not on record, until this ends."""
    token = _ON_TRIAL.set((node, trust))
    try:
        yield
    finally:
        _ON_TRIAL.reset(token)


def authority(node: str, bmc: Mapping[str, Any]) -> str:
    """Return the certificates that the pillar has as a BMC's ``ca``, ``""`` where it has none."""
    given = str(bmc.get("ca", ""))
    is_file = given.startswith("/")
    found = pem.certificates(files.read(given) or "" if is_file else given)
    if given and not found:
        where = f"{given} on {socket.gethostname()}" if is_file else "the text"
        raise Refused(
            f"hadb:nodes:{node}:bmc:ca: there is no certificate in {where}",
            "write the CA's certificate as PEM, or the path of a file with it that both nodes have",
        )
    return "".join(found).strip()


def trust(node: str, bmc: Mapping[str, Any]) -> str:
    """Return by what hadb's checks recognise a node's BMC, ``""`` at the first contact.

    bmc
        What the pillar says of it.
    """
    admitted, tried = _ON_TRIAL.get()
    if node == admitted:
        return tried
    if ca := authority(node, bmc):
        return ca
    known = {name: one.trust for name, one in read().items()}
    own = known.get(node, "")
    if node != socket.gethostname() or (own and not is_key(own)):
        return own
    # The peer's key counts too: only a login here shows that the two BMCs' cables or addresses were swapped.
    return ";".join(filter(is_key, known.values()))
