"""Coverage of the code that the tool tests run on Debian's Python, in a chroot or from a resource agent."""

from __future__ import annotations

import functools
import os
import shlex
import shutil
from pathlib import Path

import coverage

from documents import ROOT

_IN_A_CHROOT = Path("/mnt")
# The C tracer loads only into the venv's version of Python, and an agent would log the warning as its own.
_SETTINGS = "[run]\nbranch = true\nparallel = true\ndisable_warnings = no-ctracer\n"


def python(checkout: Path = _IN_A_CHROOT) -> list[str]:
    """Return how Python is started: under coverage.py where that is asked for.

    pytest-cov merges these data files with its own when the run ends.
    """
    if not os.environ.get("HADB_COVERAGE"):
        return ["python3"]
    library = checkout / _library()
    options = [
        f"--rcfile={library}/settings",
        f"--include={checkout}/_*/**",
        f"--data-file={checkout}/build/coverage/data",
    ]
    return ["env", f"PYTHONPATH={library}", "/usr/bin/python3", "-m", "coverage", "run", *options]


def count_agents(programs: Path, checkout: Path = _IN_A_CHROOT) -> None:
    """Where coverage is asked for, measure what the agents start. ``programs`` is the first folder of their PATH."""
    if not os.environ.get("HADB_COVERAGE"):
        return
    # The agents call `python3 -ES -m MODULE VERB`. A launch becomes another program, and would save nothing.
    counted = f'[ "$1 $2" != "-ES -m" ] || [ "$4" = launch ] || {{ shift; exec {shlex.join(python(checkout))} "$@"; }}'
    (programs / "python3").write_text(f'#!/bin/sh\n{counted}\nexec /usr/bin/python3 "$@"\n')
    (programs / "python3").chmod(0o755)


@functools.cache
def _library() -> Path:
    """Copy coverage.py alone into the checkout: the product must find no other package."""
    folder = Path(f"build/coverage/library-{os.getpid()}")
    shutil.copytree(Path(coverage.__file__).parent, ROOT / folder / "coverage", dirs_exist_ok=True)
    (ROOT / folder / "settings").write_text(_SETTINGS)
    return folder
