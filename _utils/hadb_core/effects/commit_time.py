"""How long the volume takes to store a commit."""

from __future__ import annotations

import re
import tempfile

from hadb_core.errors import CommandFailed
from hadb_core.process import start

# One write for the redo log, and one for the binlog.
_WRITE = ("dd", "if=/dev/zero", "of=/dev/stdout", "oflag=dsync", "bs=4096", "count=2")
_SECONDS = re.compile(rb"copied, (\S+) s")


def measure(directory: str) -> float:
    """Return the seconds for the writes that a commit waits for. Hangs with the disk, and leaves no file.

    A real commit would reach the binlog, the archive and every replica, and would wait for locks too.
    """
    # A child writes: whoever has a file open on a volume that hangs is killed when Pacemaker unmounts it.
    with tempfile.TemporaryFile(dir=directory) as file:
        writer = start(_WRITE, stdout=file)
    _, said = writer.communicate()
    if writer.returncode or not (seconds := _SECONDS.search(said)):
        raise CommandFailed(_WRITE, writer.returncode, err=said.decode(errors="replace"))
    return float(seconds[1])
