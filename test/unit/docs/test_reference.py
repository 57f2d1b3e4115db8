"""docs/reference/ says what the docstrings say, in Markdown, and lists every public function, state and runner."""

from __future__ import annotations

import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools"))

import reference  # noqa: E402

DOCSTRING = """\
Move a resource; see :class:`~hadb_core.errors.Refused`.

resource, node
    What moves, and ``where``
    to.
timeout
    Seconds.

The answer::

    {"node": "db2"}

CLI Example:

.. code-block:: bash

    salt db1 pacemaker.move db2

    salt db1 pacemaker.move db1

Last words.
"""

MARKDOWN = """\
Move a resource; see `Refused`.

- `resource`, `node`: What moves, and `where`
  to.
- `timeout`: Seconds.

The answer:

```
{"node": "db2"}
```

```bash
salt db1 pacemaker.move db2

salt db1 pacemaker.move db1
```

Last words."""


def test_the_pages_are_those_of_today_s_docstrings() -> None:
    kept = {page.name: page.read_text(encoding="utf-8") for page in reference.PAGES.glob("*.md")}
    old = sorted(name for name, text in reference.pages().items() if kept.pop(name, "") != text)
    assert (old, sorted(kept)) == ([], []), "docs/reference is older than the docstrings: run `make docs`"


def test_a_docstring_becomes_markdown() -> None:
    assert reference.markdown(DOCSTRING) == MARKDOWN


def test_every_function_has_its_place_in_the_index(tmp_path: Path) -> None:
    for kind in reference.KINDS:
        (tmp_path / kind).mkdir()
    module = tmp_path / "_modules/thing_write.py"
    module.write_text(
        '"""Things."""\n__virtualname__ = "thing"\n__func_alias__ = {"set_": "set"}\n'
        'def set_(value, *, force=False):\n    """Set it. Safe."""\ndef _hidden():\n    """No."""\n'
    )
    made = reference.pages(tmp_path)
    assert set(made) == {"README.md", "thing.md"}
    assert "| [`thing.set`](thing.md#thingset) | Set it. |" in made["README.md"]
    assert "`thing.set(value, *, force=False)`" in made["thing.md"]
    assert "hidden" not in made["thing.md"]


def test_a_module_of_several_files_has_one_introduction(tmp_path: Path) -> None:
    (tmp_path / "_modules").mkdir()
    (tmp_path / "_modules/thing.py").write_text('"""Things."""\n')
    (tmp_path / "_modules/thing_more.py").write_text(
        '"""The second half."""\n__virtualname__ = "thing"\ndef move():\n    """Move it."""\n'
    )
    page = reference.pages(tmp_path)["thing.md"]
    assert "Things." in page and "Move it." in page
    assert "The second half." not in page


def test_an_internal_function_is_on_no_page(tmp_path: Path) -> None:
    (tmp_path / "_modules").mkdir()
    internal = 'def wire():\n    """Internal. For the master."""\n'
    (tmp_path / "_modules/thing.py").write_text(f'{internal}def move():\n    """Move it."""\n')
    (tmp_path / "_modules/plumbing.py").write_text(internal)
    made = reference.pages(tmp_path)
    assert set(made) == {"README.md", "thing.md"}
    assert not [name for name, text in made.items() if "wire" in text]
