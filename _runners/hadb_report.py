"""One archive for a support case."""

import base64
import io
import tarfile
import time
from pathlib import Path
from typing import Any

import hadb_clusters
import hadb_remote
import hadb_salt
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import support_data
from hadb_core.orch import remote

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def report(name: str = "", hours: int = 24, cluster: str | None = None) -> dict[str, Any]:
    """
    Collect both nodes' state and logs in one archive for a support case, without the pillar's secrets.

    name
        The archive's name or path, without the extension, such as ``case-123``. Default: ``hadb-`` and the
        time. A cluster's name also selects that cluster.
    hours
        How many hours of the journals to include.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    The archive contains settings, versions, the cluster's configuration and state, storage, network, journals
    and the server's log. hadb reports a node that is missing from it.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.report case-123 hours=2
    """
    if name and not cluster and name in hadb_clusters.known(__opts__).values():
        cluster = name
    name = name or time.strftime("hadb-%Y%m%d-%H%M%S")
    path = Path(f"{name}.tar.gz").absolute()
    hadb_salt.refuse_unwritable(path, f"salt-run hadb.report /var/tmp/{Path(name).name}")
    if path.exists():
        raise Refused(f"{path} is there already", "name another one")
    master = hadb_remote.master_for(__opts__, cluster)
    answered = master.ask_any_release(support_data.collect)(int(hours))
    if not answered.found:
        raise HadbError(remote.describe_failures(answered.failed))
    silent = {node: why["error"] for node, why in answered.failed.items()}
    fetched = {node: _fetched(master, node, made["bytes"]) for node, made in answered.found.items()}
    count, top = 0, path.name.removesuffix(".tar.gz")
    with path.open("xb") as file:
        path.chmod(0o600)
        with tarfile.open(fileobj=file, mode="w:gz") as archive:
            for node, packed in fetched.items():
                count += _add(archive, f"{top}/{node}", packed)
    return {"archive": str(path), "files": count, **({"not in it": silent} if silent else {})}


def _fetched(master: hadb_remote.Master, node: str, size: int) -> bytes:
    """Return a node's archive, part by part."""
    minion = {node: master.nodes()[node]}
    data = b""
    while len(data) < size:
        answered = master.ask_any_release(support_data.read_part, minion)(len(data))
        part = base64.b64decode(answered.found.get(node, ""))
        if not part:
            raise HadbError(
                remote.describe_failures(answered.failed) or f"{node} sent only {len(data)} of {size} bytes"
            )
        data += part
    return data


def _add(archive: tarfile.TarFile, place: str, packed: bytes) -> int:
    """Add the files of a node's archive below a folder, and return how many they are."""
    with tarfile.open(fileobj=io.BytesIO(packed), mode="r:gz") as inner:
        members = inner.getmembers()
        for member in members:
            content = inner.extractfile(member)
            member.name = f"{place}/{member.name}"
            archive.addfile(member, content)
    return len(members)
