"""What a node needs for its backups beside units and packages."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.backup.remote import restic
from hadb_core.errors import Refused
from hadb_core.outcome import converge
from hadb_core.pillar import document
from hadb_core.plan import Plan, Step

__virtualname__ = "dbbackup"

_WHERE = "hadb:backup:offsite"
_MODE = 0o600


def __virtual__() -> str:
    return __virtualname__


def offsite_configured(
    name: str,
    keep_days: int = 30,
    environment: Sequence[str] = (),
    ssh_key: bool = False,
    ssh_host_key: str = "",
    append_only: bool = False,
) -> dict[str, Any]:
    """Ensure that this node knows the restic repository and its credentials, readable by root only.

    name
        The repository.
    keep_days
        For how many days it keeps a snapshot of each.
    environment, ssh_key
        The names of the variables, and whether there is a key. These and the password are read from
        ``hadb:backup:offsite``, and never shown.
    ssh_host_key
        The public key of an SFTP server.
    append_only
        Never forget or prune.

    .. code-block:: yaml

        s3:https://s3.example.org/nova-db:
          dbbackup.offsite_configured:
            - environment: [AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY]
    """
    path = Path(restic.PATH)

    def wanted() -> str:
        variables = {one: document.secret(__pillar__, f"{_WHERE}:environment:{one}") for one in environment}
        password = document.secret(__pillar__, f"{_WHERE}:password")
        remote = restic.Remote(
            name, password, keep_days, variables, _key() if ssh_key else "", ssh_host_key, append_only
        )
        return json.dumps(remote._asdict(), sort_keys=True)

    def plan() -> Plan:
        text, there = wanted(), files.read(path)
        if there == text and path.stat().st_mode & 0o777 == _MODE:
            return Plan()
        return Plan((Step("write", str(path), there and "not as in the pillar", "as in the pillar"),))

    return converge(
        name,
        plan=plan,
        apply=lambda _: files.replace(path, wanted(), mode=_MODE),
        test=__opts__["test"],
        done=f"{path} has the repository and its credentials",
    )


def _key() -> str:
    written = document.secret(__pillar__, f"{_WHERE}:ssh_key")
    key = files.read(written) if written.startswith("/") else written
    if key is None:
        raise Refused(
            f"{_WHERE}:ssh_key names a file that this node lacks", "put it there, or the key in the pillar"
        )
    # ssh reads no key that is indented, or has the line ends of Windows.
    return "\n".join(line.strip() for line in key.strip().splitlines())
