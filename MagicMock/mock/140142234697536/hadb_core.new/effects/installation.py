"""The copy of ``hadb_core`` that a node's services run from, so that they need neither Salt nor its cache."""

from __future__ import annotations

import hashlib
import shutil
from pathlib import Path

import hadb_core
from hadb_core import files
from hadb_core.process import RunAll, run

SOURCE = Path(hadb_core.__file__).parent


def digest(package: Path) -> str | None:
    """Return a fingerprint of a package's source files; ``None`` where it has none."""
    sources = _sources(package)
    summed = hashlib.sha256()
    for name in sources:
        summed.update(f"{name}\0".encode() + (package / name).read_bytes() + b"\0")
    return summed.hexdigest()[:16] if sources else None


def install(run_all: RunAll, package: Path) -> None:
    """Make ``package`` a copy of the code that runs this. A program that starts meanwhile never sees two releases."""
    draft, old = package.with_suffix(".new"), package.with_suffix(".old")
    for leftover in (draft, old):
        shutil.rmtree(leftover, ignore_errors=True)
    for name in _sources(SOURCE):
        files.make_directory((draft / name).parent)
        shutil.copyfile(SOURCE / name, draft / name)
        (draft / name).chmod(0o644)
    # Renamed before its content is on the disk, a power cut would leave empty files.
    run(run_all, ["sync", "--file-system", str(draft)])
    if package.exists():
        package.rename(old)
    draft.rename(package)
    shutil.rmtree(old, ignore_errors=True)


def _sources(package: Path) -> list[Path]:
    return sorted(path.relative_to(package) for path in package.rglob("*.py"))
