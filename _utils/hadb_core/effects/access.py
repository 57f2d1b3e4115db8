"""What an account may do with a file, by its owner and mode. Trying it as that account would start a program."""

from __future__ import annotations

import contextlib
import os
import stat
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

# A directory of mode 1733 cannot be listed, and still takes temporary files.
_USE_FILE, _USE_DIRECTORY, _PASS = 0o6, 0o3, 0o1


def closed(paths: Collection[str], user: Mapping[str, Any]) -> list[str]:
    """Return those of the paths that an account cannot write, and the directories above them that it cannot enter.

    A path that is absent is left out, and so is one with an access control list, which may allow more than its mode.
    """
    groups = os.getgrouplist(user["name"], user["gid"])
    wanted = {above: _PASS for path in paths for above in Path(path).parents}
    wanted |= {Path(path): _USE_DIRECTORY if Path(path).is_dir() else _USE_FILE for path in paths}
    found = []
    for path, bits in wanted.items():
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            seen = path.stat()
            shift = 6 if seen.st_uid == user["uid"] else 3 if seen.st_gid in groups else 0
            if stat.S_IMODE(seen.st_mode) >> shift & bits != bits and not _has_acl(path):
                found.append(str(path))
    return sorted(found)


def _has_acl(path: Path) -> bool:
    return "system.posix_acl_access" in os.listxattr(path)
