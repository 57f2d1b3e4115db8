"""JSON files that carry their own checksum: a manifest or timeline that is damaged must not be believed."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core import files, untrusted

FORMAT = 2
_LARGEST = 1 << 28  # bytes; a manifest has about 200 for each file of the backup


def write(path: Path, record: Mapping[str, Any]) -> None:
    """Replace a record at once."""
    # Never into the empty mount point of a volume or share that has gone.
    path.parent.stat()
    whole = {"format": FORMAT, **record}
    files.replace(path, json.dumps({**whole, "sha256": _digest(whole)}) + "\n", mode=0o600)


def read(path: Path) -> dict[str, Any]:
    """Return a record; those of format 1 have no checksum. Raises OSError, or ValueError for a damaged one."""
    try:
        record = dict(json.loads(untrusted.content(path, _LARGEST)))
    except (ValueError, TypeError, RecursionError, untrusted.Unsafe):
        raise ValueError(f"{path.name} is not valid JSON") from None
    if {"format", "sha256"} & record.keys() and record.pop("sha256", "") != _digest(record):
        raise ValueError(f"{path.name} has a wrong checksum")
    if record.get("format", 1) not in range(FORMAT + 1):
        raise ValueError(f"{path.name} has format {record['format']}, of a later release of hadb")
    return record


def _digest(record: Mapping[str, Any]) -> str:
    return hashlib.sha256(json.dumps(record, sort_keys=True).encode()).hexdigest()
