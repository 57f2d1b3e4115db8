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

# The name before these functions belonged to `ipmitool`.
__virtual_aliases__ = ("bmcpasswords",)


@remote("ipmitool.passwords")
def passwords(
    host: Host, wanted: dict[str, str], directory: str = ipmi_passwords.DIRECTORY
) -> dict[str, str | None]:
    """Return how the password files compare with the pillar; never a password.

    wanted
        Address -> the pillar key of its password.
    directory
        Where the files are.

    Address -> ``the pillar's password``, ``the pillar's new_password``, ``another password``, ``readable by others``
    or ``None``; the directory itself under ``"."``.
    """
    folder = Path(directory)
    if not folder.is_dir():
        return dict.fromkeys((".", *wanted))
    private = _is_private(folder, ipmi_passwords.DIRECTORY_MODE)
    found: dict[str, str | None] = {".": ipmi_passwords.EQUAL if private else ipmi_passwords.EXPOSED}
    for address in {*wanted, *(file.name for file in folder.iterdir())}:
        found[address] = _compare(host, folder / address, wanted.get(address))
    return found


def make_directory(host: Host, directory: str = ipmi_passwords.DIRECTORY) -> None:
    """Make the directory of the password files, for root only.

    directory
        Its path.
    """
    Path(directory).mkdir(mode=ipmi_passwords.DIRECTORY_MODE, parents=True, exist_ok=True)
    Path(directory).chmod(ipmi_passwords.DIRECTORY_MODE)
    os.chown(directory, 0, 0)


def write_password(
    host: Host, address: str, pillar_key: str, directory: str = ipmi_passwords.DIRECTORY
) -> None:
    """Write a BMC's password from the pillar into its file, for root only.

    address
        The BMC's address, also the file's name.
    pillar_key
        Where the pillar has the password: ``hadb:nodes:db1:bmc:password``.
    directory
        Where the files are.
    """
    text = f"{document.secret(host.pillar, pillar_key)}\n"
    files.replace(Path(directory, address), text, mode=ipmi_passwords.FILE_MODE)


def remove_password(host: Host, address: str, directory: str = ipmi_passwords.DIRECTORY) -> None:
    """Remove the password file of a BMC that is not in the pillar any more.

    address, directory
        As in :func:`write_password`.
    """
    Path(directory, address).unlink(missing_ok=True)


def _compare(host: Host, file: Path, pillar_key: str | None) -> str | None:
    try:
        content = file.read_text(encoding="utf-8")
        private = _is_private(file, ipmi_passwords.FILE_MODE)
    except FileNotFoundError:
        return ipmi_passwords.ABSENT
    if pillar_key is None:
        return ipmi_passwords.OTHER
    if content == f"{document.secret(host.pillar, pillar_key)}\n":
        return ipmi_passwords.EQUAL if private else ipmi_passwords.EXPOSED
    with contextlib.suppress(Invalid):  # no change of the password is under way
        if content == f"{document.secret(host.pillar, ipmi_passwords.new_key(pillar_key))}\n":
            return ipmi_passwords.NEXT if private else ipmi_passwords.NEXT_EXPOSED
    return ipmi_passwords.OTHER


def _is_private(path: Path, mode: int) -> bool:
    status = path.stat()
    return status.st_mode & 0o7777 == mode and status.st_uid == 0
