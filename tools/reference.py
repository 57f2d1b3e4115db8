"""Write docs/reference/ from the docstrings of `_modules`, `_states` and `_runners`: `python tools/reference.py`.

A page for each name that Salt gives them, and a README.md that lists everything. Functions whose docstring begins
with "Internal." are left out. Nothing is imported: the files are read.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parent.parent
PAGES = ROOT / "docs/reference"
# Salt's folder -> what its functions are, and where they are called; in the order of the pages.
KINDS = {
    "_runners": ("Runners", "on the master: `salt-run NAME`"),
    "_modules": ("Functions", "on a node: `salt MINION NAME`, or `salt-call NAME` there"),
    "_states": ("States", "in an SLS file"),
}
INTERNAL = "Internal. "
MADE = "<!-- Made from the docstrings by tools/reference.py: `make docs`. -->"
HEAD = f"""{MADE}
# Reference

hadb's runners, functions and states. They keep working in later releases, or the changelog has the upgrade step:
see [compatibility](../guarantees.md#compatibility).

`salt db1 sys.doc pacemaker` shows the same text on a node. It also lists functions marked "Internal.", which are for
hadb itself and can change in any release.
"""


class Entry(NamedTuple):
    """One function that Salt publishes."""

    kind: str
    name: str
    arguments: str
    text: str
    internal: bool


class Part(NamedTuple):
    """One loader file."""

    kind: str
    name: str
    text: str
    entries: tuple[Entry, ...]


def read(path: Path) -> Part:
    """Return what a loader file publishes, and what it says about it."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    set_to = {
        target.id: node.value
        for node in tree.body
        if isinstance(node, ast.Assign)
        for target in node.targets
        if isinstance(target, ast.Name)
    }
    name = _constant(set_to, "__virtualname__", path.stem)
    called = _constant(set_to, "__func_alias__", {})
    kind = path.parent.name
    entries = (
        Entry(
            kind,
            f"{name}.{called.get(node.name, node.name)}",
            _arguments(node.args, set_to),
            ast.get_docstring(node) or "",
            (ast.get_docstring(node) or "").startswith(INTERNAL),
        )
        for node in tree.body
        if isinstance(node, ast.FunctionDef) and not node.name.startswith("_")
    )
    return Part(kind, name, ast.get_docstring(tree) or "", tuple(entries))


def pages(root: Path = ROOT) -> dict[str, str]:
    """Return every page by its file name."""
    parts = [read(path) for kind in KINDS for path in sorted((root / kind).glob("*.py"))]
    parts = [part._replace(entries=tuple(one for one in part.entries if not one.internal)) for part in parts]
    names = sorted({part.name for part in parts if part.entries})
    made = {f"{name}.md": _page(name, [part for part in parts if part.name == name]) for name in names}
    return {"README.md": _index(parts), **made}


def markdown(text: str) -> str:
    """Return a docstring, which Salt wants in reStructuredText, in Markdown."""
    done: list[str] = []
    lines = iter([*text.splitlines(), ""])
    line = next(lines)
    for following in lines:
        if block := re.fullmatch(r"\.\. code-block:: (\w+)", line):
            code, following = _indented(lines)
            done += [f"```{block[1]}", *code, "```", ""]
        elif line.endswith("::") and not line.startswith(" "):
            code, following = _indented(lines)
            done += [_inline(line[:-1]), "", "```", *code, "```", ""]
        elif re.fullmatch(r"[\w*]+(, [\w*]+)*", line) and following.startswith("    "):
            done.append(f"- `{line.replace(', ', '`, `')}`: {_inline(following.strip())}")
            following = next(lines, "")
            while following.startswith("    "):
                done.append(f"  {_inline(following.strip())}")
                following = next(lines, "")
        elif line != "CLI Example:":
            done.append(_inline(line))
        line = following
    return re.sub(r"\n{3,}", "\n\n", "\n".join(done)).strip()


def write(folder: Path = PAGES) -> None:
    """Write the pages, and remove those of files that are gone."""
    folder.mkdir(exist_ok=True)
    made = pages()
    for page in folder.glob("*.md"):
        if page.name not in made:
            page.unlink()
    for name, text in made.items():
        (folder / name).write_text(text, encoding="utf-8")


def _page(name: str, parts: list[Part]) -> str:
    lines = [MADE, f"# {name}", ""]
    for kind, (title, where) in KINDS.items():
        these = [part for part in parts if part.kind == kind]
        if not any(part.entries for part in these):
            continue
        lines += [f"## {title}", "", f"Called {where}.", ""]
        # The first file introduces the module. The others say how its source is split.
        lines += [markdown(these[0].text), ""]
        lines += _entries(entry for part in these for entry in part.entries)
    return "\n".join(lines)


def _entries(entries: Iterable[Entry]) -> list[str]:
    return [
        f"### {entry.name}\n\n`{entry.name}({entry.arguments})`\n\n{markdown(entry.text)}\n"
        for entry in sorted(entries)
    ]


def _index(parts: list[Part]) -> str:
    lines = [HEAD]
    entries = sorted(entry for part in parts for entry in part.entries)
    for kind, (title, where) in KINDS.items():
        lines += [f"## {title}", "", f"Called {where}.", "", "| name | what |", "|---|---|"]
        for entry in (one for one in entries if one.kind == kind):
            page = entry.name.partition(".")[0]
            lines.append(
                f"| [`{entry.name}`]({page}.md#{entry.name.replace('.', '')}) | {_first(entry.text)} |"
            )
        lines.append("")
    return "\n".join(lines)


def _first(text: str) -> str:
    """Return the first sentence of a docstring, for a cell of a table."""
    paragraph = " ".join(text.partition("\n\n")[0].split())
    return re.split(r"(?<=[.?]) (?=[A-Z])", _inline(paragraph))[0].replace("|", "\\|")


def _inline(text: str) -> str:
    return re.sub(r":\w+:`~?(?:[\w.]+\.)?(\w+)`", r"`\1`", text).replace("``", "`")


def _indented(lines: Iterator[str]) -> tuple[list[str], str]:
    """Return the indented block that follows, and the line after it."""
    block: list[str] = []
    for line in lines:
        if line and not line.startswith("    "):
            break
        block.append(line[4:])
    else:
        line = ""
    return "\n".join(block).strip("\n").splitlines(), line


def _constant(set_to: dict[str, ast.expr], name: str, otherwise: Any) -> Any:
    return ast.literal_eval(set_to[name]) if name in set_to else otherwise


def _arguments(arguments: ast.arguments, set_to: dict[str, ast.expr]) -> str:
    """Return a function's arguments without their types; a default that is set elsewhere is ``...``."""
    for one in (*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs):
        one.annotation = None
    arguments.defaults = [_default(one, set_to) for one in arguments.defaults]
    return ast.unparse(arguments)


def _default(value: ast.expr, set_to: dict[str, ast.expr]) -> ast.expr:
    value = set_to.get(value.id, value) if isinstance(value, ast.Name) else value
    try:
        ast.literal_eval(value)
    except ValueError:
        return ast.Constant(...)
    return value


if __name__ == "__main__":
    write()
