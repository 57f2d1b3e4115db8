"""The password files that the fence agent of this node reads, one per BMC, for root only.

The passwords come from the pillar; no function takes or returns one.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from hadb_core import files
from hadb_core.errors import Invalid
from hadb_core.fencing import ipmi_passwords
from hadb_core.host import Host, remote
from hadb_core.pillar import document


@remote("ipmitool.passwords")
def passwords(
    host: Host, wanted: dict[str, str], directory: str = ipmi_passwords.DIRECTORY
) -> dict[str, str | None]:
    """Return how each file compares with the pillar, in the words of ``ipmi_passwords``; the directory is ``"."``.

    wanted
        Address -> the pillar key of its password.
    """
    folder = Path(directory)
    if not folder.is_dir():
        return dict.fromkeys((".", *wanted))
    is_private = _is_private(folder, ipmi_passwords.DIRECTORY_MODE)
    found: dict[str, str | None] = {".": ipmi_passwords.EQUAL if is_private else ipmi_passwords.EXPOSED}
    for address in {*wanted, *(file.name for file in folder.iterdir())}:
        found[address] = _compare(host, folder / address, wanted.get(address))
    return found


def make_directory(host: Host, directory: str = ipmi_passwords.DIRECTORY) -> None:
    """Make the directory of the files, for root only."""
    Path(directory).mkdir(mode=ipmi_passwords.DIRECTORY_MODE, parents=True, exist_ok=True)
    Path(directory).chmod(ipmi_passwords.DIRECTORY_MODE)
    os.chown(directory, 0, 0)


def write_password(
    host: Host, address: str, pillar_key: str, directory: str = ipmi_passwords.DIRECTORY
) -> None:
    """Write the password at ``pillar_key`` into the file of this address."""
    text = f"{document.secret(host.pillar, pillar_key)}\n"
    files.replace(Path(directory, address), text, mode=ipmi_passwords.FILE_MODE)


def remove_password(host: Host, address: str, directory: str = ipmi_passwords.DIRECTORY) -> None:
    """Remove the file of a BMC that has left the pillar."""
    Path(directory, address).unlink(missing_ok=True)


def _compare(host: Host, file: Path, pillar_key: str | None) -> str | None:
    try:
        content = file.read_text(encoding="utf-8")
        is_private = _is_private(file, ipmi_passwords.FILE_MODE)
    except FileNotFoundError:
        return ipmi_passwords.ABSENT
    if pillar_key is None:
        return ipmi_passwords.OTHER
    if content == f"{document.secret(host.pillar, pillar_key)}\n":
        return ipmi_passwords.EQUAL if is_private else ipmi_passwords.EXPOSED
    with contextlib.suppress(Invalid):  # no change of the password is under way
        if content == f"{document.secret(host.pillar, ipmi_passwords.new_key(pillar_key))}\n":
            return ipmi_passwords.NEXT if is_private else ipmi_passwords.NEXT_EXPOSED
    return ipmi_passwords.OTHER


def _is_private(path: Path, mode: int) -> bool:
    status = path.stat()
    return status.st_mode & 0o7777 == mode and status.st_uid == 0
