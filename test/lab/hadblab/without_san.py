"""What the formula leaves out where the database nodes are containers, which have neither paths nor device-mapper."""

from __future__ import annotations

import re
from pathlib import Path

_STATES = Path(__file__).resolve().parent.parent / "container/halvm_states.py"
# By file: the line of a check that asks for a SAN, and what takes its place.
_CHECKS = {
    "_utils/hadb_core/orch/preflight.py": (rb"(?m)^ +_same_luns,\n", b""),
    "_utils/hadb_core/orch/proofs.py": (rb'"volume": _volume,', b'"volume": lambda *_: iter(()),'),
}


def content(name: str, original: bytes) -> bytes:
    """Return a file of the formula, by its path in the checkout, as containers get it."""
    if name == "_states/halvm.py":
        return _STATES.read_bytes()
    return re.sub(*_CHECKS[name], original) if name in _CHECKS else original
