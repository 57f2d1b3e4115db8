"""What a node needs for its backups beside units and packages."""

from collections.abc import Sequence

from hadb_core.backup.remote import restic
from hadb_core.ops import backup_offsite
from hadb_core.outcome import StateResult, converge
from hadb_minion import host

__virtualname__ = "dbbackup"


def __virtual__() -> str:
    return __virtualname__


def offsite_configured(
    name: str,
    keep_days: int = 30,
    environment: Sequence[str] = (),
    ssh_key: bool = False,
    ssh_host_key: str = "",
    append_only: bool = False,
) -> StateResult:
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

    def wanted() -> str:
        return backup_offsite.credentials(
            host(globals()), name, keep_days, environment, ssh_key, ssh_host_key, append_only
        )

    return converge(
        name,
        plan=lambda: backup_offsite.plan_credentials(wanted()),
        apply=lambda _: backup_offsite.write_credentials(wanted()),
        test=__opts__["test"],
        done=f"{restic.PATH} has the repository and its credentials",
    )
