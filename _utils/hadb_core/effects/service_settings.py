"""Reading the file in which a node keeps what ``pillar/services.py`` returns."""

from __future__ import annotations

import json
from typing import Any

from hadb_core import files, notices


def read() -> dict[str, Any]:
    """Return the settings; none on a node without hadb's services."""
    return dict(json.loads(files.read(notices.OF_SERVICE) or "{}"))


def of_backups() -> dict[str, Any]:
    """Return those of backups; none on a site without them."""
    settings = read()
    return dict(settings["backup"]) if "backup" in settings else _of_earlier_release()


def _of_earlier_release() -> dict[str, Any]:
    """Read the file of 1.1 and earlier: in an upgrade the modules arrive before the settings."""
    lines = (line.partition("=") for line in (files.read(notices.OF_BACKUP) or "").splitlines())
    kinds: dict[str, Any] = {"nodes": str.split, "log": "False".__ne__}
    kinds |= dict.fromkeys(("keep", "keep_days", "offsite_every"), int)
    return {key: kinds.get(key, str)(value) for key, equals, value in lines if equals}
