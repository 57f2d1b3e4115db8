"""What a support case needs to know of this node, in one archive."""

from __future__ import annotations

import base64
import contextlib
import io
import json
import tarfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import TypedDict

from hadb_core import files, process
from hadb_core.errors import CommandFailed, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import activity
from hadb_core.orch import support_case
from hadb_core.pillar import document as documents

# Kept until the next one: Salt carries an answer of PART_BYTES, not a whole archive.
ARCHIVE = "/var/lib/hadb/report.tar.gz"
PART_BYTES = 512 << 10
_MOST_LOG_BYTES = 5 << 20
_TIMEOUT = 300  # s for one command


class ArchiveSize(TypedDict):
    """How many files an archive holds, and its own size."""

    files: int
    bytes: int


@remote("hadb.collect")
def collect(host: Host, hours: int = 24) -> ArchiveSize:
    """Write the archive, with so many hours of the journal and without any secret of the pillar."""
    secrets = {text for _, text in documents.secrets(host.pillar.get("hadb") or {})}
    packed, count = io.BytesIO(), 0
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=6) as archive:
        for name, text in _contents(host, int(hours)):
            data = process.without(support_case.cleaned(text), secrets).encode()
            member = tarfile.TarInfo(name)
            member.size, member.mtime, member.mode = len(data), int(time.time()), 0o600
            archive.addfile(member, io.BytesIO(data))
            count += 1
    files.replace(ARCHIVE, packed.getvalue(), mode=0o600)
    return {"files": count, "bytes": len(packed.getvalue())}


@remote("hadb.collected")
def read_part(host: Host, offset: int = 0) -> str:
    """Return the part of the archive that begins at ``offset``, as base64; nothing behind its end."""
    with Path(ARCHIVE).open("rb") as file:
        file.seek(int(offset))
        return base64.b64encode(file.read(PART_BYTES)).decode("ascii")


def _contents(host: Host, hours: int) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each file of the archive; a command that fails leaves its error."""
    settings = host.document()
    yield "settings.json", json.dumps(settings, indent=1)
    yield "version.json", json.dumps(host.code_version(), indent=1)
    # The passive node has none.
    with contextlib.suppress(Refused):
        yield "activity.json", json.dumps(activity.activity(host), indent=1)
    for name, argv in support_case.COMMANDS.items():
        try:
            done = host.run(*(word.format(hours=hours) for word in argv), timeout=_TIMEOUT)
            yield name, done.out + done.err
        except CommandFailed as error:
            yield name, f"{error}\n{error.out}"
    for path in (settings["database"]["config_file"], *support_case.FILES):
        text = files.read(path)
        if text is not None:
            yield f"files{path}", text
    log = Path(settings["database"]["error_log"])
    if log.is_file():
        yield f"files{log}", files.end(log, _MOST_LOG_BYTES)
