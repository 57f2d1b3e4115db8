"""The node's own system and a power cut: flush before the next one."""

from __future__ import annotations

from hadb_core.host import Host

# Where hadb and the packages write on a node, the initramfs too; each may be a filesystem of its own.
_SYSTEM_FOLDERS = ("/boot", "/etc", "/usr", "/var")


def flush(host: Host) -> None:
    """Put on the disk what was written to this node's own system; the database's volume is left alone."""
    host.run("sync", "--file-system", *_SYSTEM_FOLDERS)
