"""Reading the file in which a node keeps what ``pillar/services.py`` returns."""

from __future__ import annotations

import json
from typing import Any

from hadb_core import files, notices
from hadb_core.errors import Refused


def read() -> dict[str, Any]:
    """Return the settings; none on a node without hadb's services."""
    return dict(json.loads(files.read(notices.OF_SERVICE) or "{}"))


def lack_backups() -> bool:
    """Return whether they are of a release that kept those of backups elsewhere, as they are early in an upgrade."""
    settings = read()
    return bool(settings) and "backup" not in settings


def of_backups() -> dict[str, Any]:
    """Return those of backups; none on a site without them. Raises Refused where they do not tell."""
    if lack_backups():
        raise Refused(f"{notices.OF_SERVICE} is of an earlier release", "run `salt-run hadb.deploy`")
    return dict(read().get("backup", {}))
