"""What a support case needs to know of this node, in one archive."""

from __future__ import annotations

import base64
import io
import json
import pathlib
import tarfile
import time
from collections.abc import Iterator
from typing import Any

from hadb_core import files
from hadb_core.errors import CommandFailed
from hadb_core.host import Host, remote
from hadb_core.orch import support_case
from hadb_core.pillar import document as documents
from hadb_core.process import run, without

# Kept until the next one: Salt carries an answer of this size, not a whole archive.
ARCHIVE = "/var/lib/hadb/report.tar.gz"
PART = 512 << 10
_LOG = 5 << 20  # bytes of the server's log
_SECONDS = 300


@remote("hadb.collect")
def collect(host: Host, hours: int = 24) -> dict[str, int]:
    """Put what a support case needs to know of this node into an archive here; no secret of the pillar is in it.

    hours
        How much of the journal.

    Returns ``{"files": ..., "bytes": ...}``. ``salt-run hadb.report`` joins both nodes' archives.
    """
    hidden = {text for _, text in documents.secrets(host.pillar.get("hadb") or {})}
    packed, count = io.BytesIO(), 0
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=6) as archive:
        for name, text in _texts(host, int(hours)):
            data = without(support_case.cleaned(text), hidden).encode()
            about = tarfile.TarInfo(name)
            about.size, about.mtime, about.mode = len(data), int(time.time()), 0o600
            archive.addfile(about, io.BytesIO(data))
            count += 1
    files.replace(ARCHIVE, packed.getvalue(), mode=0o600)
    return {"files": count, "bytes": len(packed.getvalue())}


@remote("hadb.collected")
def collected(host: Host, offset: int = 0) -> str:
    """Return a part of what ``collect`` has put together, as base64; nothing behind its end.

    offset
        Where the part begins, in bytes.
    """
    with pathlib.Path(ARCHIVE).open("rb") as file:
        file.seek(int(offset))
        return base64.b64encode(file.read(PART)).decode("ascii")


def _texts(host: Host, hours: int) -> Iterator[tuple[str, str]]:
    """Yield each file of the archive; a command that fails leaves what it said."""
    settings: dict[str, Any] = host.document()
    yield "settings.json", json.dumps(settings, indent=1)
    yield "version.json", json.dumps(__salt__["hadb.version"](), indent=1)
    for name, argv in support_case.COMMANDS.items():
        try:
            done = run(host.run_all, [word.format(hours=hours) for word in argv], timeout=_SECONDS)
            yield name, done.out + done.err
        except CommandFailed as error:
            yield name, f"{error}\n{error.out}"
    for path in (settings["database"]["config_file"], *support_case.FILES):
        text = files.read(path)
        if text is not None:
            yield f"files{path}", text
    log = pathlib.Path(settings["database"]["error_log"])
    if log.is_file():
        yield f"files{log}", files.end(log, _LOG)
