"""Coverage of the backup code, which runs on a chroot's own Python beside a real server."""

from __future__ import annotations

import functools
import os
import shutil
from pathlib import Path

import coverage

from documents import ROOT


def python(function: str) -> list[str]:
    """Return how a chroot starts Python for a Salt function: under coverage.py where that is asked for.

    Unit tests cover the other functions, so those are spared the time.
    """
    if not os.environ.get("HADB_COVERAGE") or not function.startswith("dbbackup"):
        return ["python3"]
    options = ["--branch", "--parallel-mode", "--include=/mnt/_*/**", "--data-file=/mnt/build/coverage/data"]
    return ["env", f"PYTHONPATH=/mnt/{_library()}", "python3", "-m", "coverage", "run", *options]


@functools.cache
def _library() -> Path:
    """Copy coverage.py alone into the checkout: the product must find no other package in a chroot."""
    folder = Path(f"build/coverage/library-{os.getpid()}")
    shutil.copytree(Path(coverage.__file__).parent, ROOT / folder / "coverage", dirs_exist_ok=True)
    return folder
