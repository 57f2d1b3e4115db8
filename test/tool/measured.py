"""Coverage of the database and backup modules, which run on a chroot's own Python beside a real server."""

from __future__ import annotations

import functools
import os
import shutil
from pathlib import Path

import coverage

from documents import ROOT


def python() -> list[str]:
    """Return how a chroot starts Python: under coverage.py where that is asked for.

    pytest-cov merges these data files with its own when the run ends.
    """
    if not os.environ.get("HADB_COVERAGE"):
        return ["python3"]
    options = ["--branch", "--parallel-mode", "--include=/mnt/_*/**", "--data-file=/mnt/build/coverage/data"]
    return ["env", f"PYTHONPATH=/mnt/{_library()}", "python3", "-m", "coverage", "run", *options]


@functools.cache
def _library() -> Path:
    """Copy coverage.py alone into the checkout: the product must find no other package in a chroot."""
    folder = Path(f"build/coverage/library-{os.getpid()}")
    shutil.copytree(Path(coverage.__file__).parent, ROOT / folder / "coverage", dirs_exist_ok=True)
    return folder
