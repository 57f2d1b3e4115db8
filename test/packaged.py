"""hadb as a Python package: its wheel, and the step of the manual that gives a master the formula in it."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# For pip to fetch setuptools and to build.
_BUILD_SECONDS = 600


def build_wheel(folder: Path, python: str | Path = sys.executable, root: Path = ROOT) -> Path:
    """Build a checkout's wheel in ``folder`` and return its path. Needs a package index."""
    # From a copy, because setuptools leaves its work beside the source.
    ignored = shutil.ignore_patterns(".*", "__pycache__", "*.egg-info", "build", "test", "docs")
    source = shutil.copytree(root, folder / "source", ignore=ignored)
    pip = [str(python), "-m", "pip", "wheel", "--quiet", "--no-deps"]
    subprocess.run([*pip, "--wheel-dir", str(folder), str(source)], check=True, timeout=_BUILD_SECONDS)
    (wheel,) = folder.glob("*.whl")
    return wheel


def formula_files() -> set[str]:
    """Return the names that a file server has for the files of hadb/, such as ``hadb/init.sls``."""
    files = (path for path in (ROOT / "hadb").rglob("*") if path.is_file() and path.suffix != ".pyc")
    return {str(path.relative_to(ROOT)) for path in files}


def master_step(pip: str) -> str:
    """Return the manual's shell commands for the master, with ``pip`` in the place of ``salt-pip``.

    The tests' Salt is in a venv, where ``salt-pip`` refuses to run.
    """
    manual = (ROOT / "docs/howto/install.md").read_text(encoding="utf-8")
    blocks: list[str] = re.findall(r"```sh\n(.*?)```", manual, re.DOTALL)
    (step,) = (block for block in blocks if "ln -s" in block)
    return "set -e\n" + step.replace("salt-pip", pip)
