"""The Python package has every folder of the code."""

from __future__ import annotations

import sys

from support import ROOT

if sys.version_info >= (3, 11):
    import tomllib
else:
    import tomli as tomllib


def test_every_folder_with_code_is_in_the_package() -> None:
    listed = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]["setuptools"]
    places = {
        listed["package-dir"].get(name, f"_utils/{name.replace('.', '/')}") for name in listed["packages"]
    }
    files = [path.relative_to(ROOT) for folder in ROOT.glob("_*") for path in folder.rglob("*.py")]
    assert {str(path.parent) for path in files} | {"hadb"} == places | {"_utils"}
    assert {path.stem for path in files if str(path.parent) == "_utils"} == set(listed["py-modules"])
