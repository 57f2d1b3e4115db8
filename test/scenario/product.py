"""Which code a site would install from this checkout."""

from __future__ import annotations

import hashlib
from pathlib import Path

from hadb_core import VERSION
from scenario.lab import CHECKOUT, PRODUCT


def fingerprint(checkout: Path = CHECKOUT) -> str:
    """Return a hash of the product's files, committed or not.

    The version is left out, so the commit of a release keeps the results that it rests on.
    """
    digest = hashlib.sha256()
    for file in sorted(file for tree in PRODUCT for file in checkout.glob(f"{tree}/**/*") if file.is_file()):
        if "__pycache__" not in file.parts:
            content = file.read_bytes().replace(f'"{VERSION}"'.encode(), b"")
            digest.update(f"{file.relative_to(checkout)} {len(content)} ".encode() + content)
    return digest.hexdigest()[:10]
