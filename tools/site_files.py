"""A MkDocs hook that gives the site the layout of the repository.

The README is then the home page, and one relative link works in both places.
"""

from __future__ import annotations

from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parent.parent
_PATTERNS = ("*.md", "LICENSE", "pillar.example", "docs/**/*.*")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Return the theme's files and the manual's, the latter under their paths in the repository."""
    theme = [one for one in files if one.src_dir != config.docs_dir]
    paths = sorted(path.relative_to(ROOT) for pattern in _PATTERNS for path in ROOT.glob(pattern))
    manual = [File(str(path), str(ROOT), config.site_dir, config.use_directory_urls) for path in paths]
    return Files([*theme, *manual])
