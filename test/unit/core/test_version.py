"""The version is typed in one place, and tools/version.py keeps its two copies current."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

import support
from hadb_core import VERSION

ROOT = support.ROOT
tool = support.load("tools/version.py")
# Manuals, the changelog and tests may name a release, as they speak of that one for good.
SEARCHED = ("hadb/**/*", "_*/**/*.py", "tools/*.py", "FORMULA", "Makefile", "pyproject.toml")


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A copy of the files that the tool reads and writes."""
    for name in (tool.SOURCE, *tool.COPIES):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    return tmp_path


@pytest.mark.parametrize("name", tool.COPIES)
def test_the_copies_are_current(name: str) -> None:
    assert tool.COPIES[name].findall((ROOT / name).read_text()) == [VERSION], "run `make docs`"


def test_the_version_is_typed_nowhere_else() -> None:
    whole = re.compile(rf"(?<![\d.]){re.escape(VERSION)}(?!\.?\d)")
    files = [path for pattern in SEARCHED for path in ROOT.glob(pattern) if path.is_file()]
    files = [path for path in files if path.suffix != ".pyc"]
    found = [str(path.relative_to(ROOT)) for path in files for _ in whole.findall(path.read_text())]
    assert sorted(found) == sorted([tool.SOURCE, *tool.COPIES])


def test_a_new_version_changes_nothing_but_the_version(checkout: Path) -> None:
    (checkout / tool.SOURCE).write_text('VERSION = "9.8.7"\n')
    tool.write(checkout)
    for name in tool.COPIES:
        assert (checkout / name).read_text() == (ROOT / name).read_text().replace(VERSION, "9.8.7")


def test_a_copy_without_a_place_for_the_version_is_an_error(checkout: Path) -> None:
    (checkout / "FORMULA").write_text("name: hadb\n")
    with pytest.raises(SystemExit, match="FORMULA: expected one match"):
        tool.write(checkout)
