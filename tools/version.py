"""Write ``hadb_core.VERSION`` into the two files that cannot read it.

``spm build`` takes FORMULA as plain YAML. hadb/release.jinja says which release the SLS files are of,
and a file root may hold them without ``_utils``.
"""

from __future__ import annotations

import re
import runpy
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
SOURCE = "_utils/hadb_core/__init__.py"
# Each pattern matches the version and nothing around it.
COPIES = {
    "FORMULA": re.compile(r"(?m)(?<=^version: ')[^']*"),
    "hadb/release.jinja": re.compile(r'(?<=set release = ")[^"]*'),
}


def write(root: Path) -> None:
    """Update the copies in the checkout at ``root``. Exits when one has no single place for the version."""
    version = runpy.run_path(str(root / SOURCE))["VERSION"]
    for name, pattern in COPIES.items():
        path = root / name
        text, count = pattern.subn(version, path.read_text(encoding="utf-8"))
        if count != 1:
            raise SystemExit(f"{name}: expected one match of {pattern.pattern}, found {count}")
        path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    write(ROOT)
