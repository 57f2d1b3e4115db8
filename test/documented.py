"""What the pages of the documentation type and quote, and what the project has to answer to it."""

from __future__ import annotations

import ast
import re
import shlex
import sys
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tools"))

import reference  # noqa: E402

from hadb_core.pillar.schema import SCHEMA  # noqa: E402

# Functions of Salt itself that the documentation uses.
SALTS = {
    "grains.get", "grains.item", "pillar.items", "saltutil.refresh_pillar", "saltutil.sync_all", "saltutil.clear_cache",
    "state.apply", "state.orchestrate", "state.sls", "sys.doc", "test.ping", "cmd.run", "pkg.upgrade", "fileserver.update",
    "fileserver.file_list", "system.reboot", "jobs.active", "service.restart", "config.get", "salt.cmd",
    "pillar.clear_pillar_cache", "saltutil.running",
}  # fmt: skip
# Options of salt, salt-run and salt-call that a value follows.
VALUED = {"--out", "--output", "-t", "--timeout", "-l", "--log-level", "-c"}


class Code(NamedTuple):
    """A span or a line of code in a page."""

    page: str
    line: int
    text: str
    block: bool

    def __str__(self) -> str:
        return f"{self.page}:{self.line}: {self.text}"


class Call(NamedTuple):
    """A function of Salt with its arguments, as typed."""

    code: Code
    runner: bool
    name: str
    arguments: tuple[str, ...]


def pages() -> list[Path]:
    """Return the README, the changelog and everything under docs/."""
    return sorted([*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")])


@cache
def code() -> tuple[Code, ...]:
    """Return all code of all pages, one entry for each span and each line of a block."""
    return tuple(
        one for page in pages() for one in code_of(str(page.relative_to(ROOT)), page.read_text("utf-8"))
    )


def code_of(page: str, text: str) -> Iterator[Code]:
    """Yield the code of one page: fenced and indented blocks by lines, and spans, also those over two lines."""
    fenced, prose = False, list[str]()
    before = ""
    for number, line in enumerate(text.splitlines(), 1):
        mark = line.lstrip().startswith("```")
        indented = line.startswith("    ") and (not before.strip() or before.startswith("    "))
        if (fenced or indented) and not mark and line.strip():
            yield Code(page, number, line.strip(), block=True)
        prose.append("" if fenced or indented or mark else line)
        fenced ^= mark
        before = line if not indented or line.strip() else before
    flat = "\n".join(prose)
    for span in re.finditer(r"(`+)(?!`)(.+?)(?<!`)\1(?!`)", flat, re.DOTALL):
        if "\n\n" not in span[2]:
            yield Code(page, flat.count("\n", 0, span.start()) + 1, " ".join(span[2].split()), block=False)


def words(text: str) -> list[str]:
    """Return a command's words, without a comment at its end."""
    try:
        return shlex.split(text, comments=True)
    except ValueError:
        return text.split()


def calls(one: Code) -> Iterator[Call]:
    """Yield the functions that a line calls by salt, salt-run or salt-call."""
    left = words(re.sub(r"\s(\||;|&&)\s", r" \1 ", one.text))
    while left:
        program = left.pop(0).rpartition("/")[2]
        if program not in ("salt", "salt-run", "salt-call"):
            continue
        until = next((at for at, word in enumerate(left) if word in ("|", ";", "&&", ">")), len(left))
        mine, left = left[:until], left[until:]
        bare = [
            word
            for at, word in enumerate(mine)
            if not word.startswith("-") and (not at or mine[at - 1] not in VALUED)
        ]
        bare = bare[1:] if program == "salt" else bare
        if bare and re.fullmatch(r"\w+\.\w+", bare[0]):
            yield Call(one, program == "salt-run", bare[0], tuple(bare[1:]))


@cache
def published() -> Mapping[str, Mapping[str, str]]:
    """Return the arguments of everything that hadb publishes: kind of loader -> name -> arguments."""
    found: dict[str, dict[str, str]] = {kind: {} for kind in reference.KINDS}
    for kind in found:
        for part in map(reference.read, (ROOT / kind).glob("*.py")):
            for entry in part.entries:
                found[kind][f"{part.name}.{entry.name.partition('.')[2]}"] = entry.arguments
    return found


@cache
def sls() -> frozenset[str]:
    """Return the names of all SLS files."""
    names = (
        ".".join(path.relative_to(ROOT).with_suffix("").parts) for path in (ROOT / "hadb").rglob("*.sls")
    )
    return frozenset(name.removesuffix(".init") for name in names)


def unfit(arguments: str, given: tuple[str, ...]) -> str:
    """Return why a function cannot be called like this, '' when it can."""
    takes = ast.parse(f"def function({arguments}): ...").body[0]
    assert isinstance(takes, ast.FunctionDef)
    names = [one.arg for one in (*takes.args.posonlyargs, *takes.args.args)]
    keywords = {word.partition("=")[0] for word in given if re.match(r"[a-z_]\w*=", word)}
    plain = [word for word in given if not re.match(r"[a-z_]\w*=", word)]
    unknown = keywords - {*names, *(one.arg for one in takes.args.kwonlyargs)}
    needed = set(names[: len(names) - len(takes.args.defaults)]) - keywords - set(names[: len(plain)])
    if unknown and not takes.args.kwarg:
        return f"has no argument {', '.join(sorted(unknown))}"
    if len(plain) > len(names) and not takes.args.vararg:
        return f"takes {len(names)} arguments, not {len(plain)}"
    return f"needs {', '.join(sorted(needed))}" if needed else ""


def key_exists(path: str) -> bool:
    """Return whether the schema has a place at a path such as ``hadb:nodes:db1:bmc``."""
    place: Any = SCHEMA
    for key in path.split(":")[1:]:
        below = (
            place.get("properties", {}).get(key) or place.get("additionalProperties") or place.get("items")
        )
        if not isinstance(below, Mapping):
            return False
        place = below
    return True


@cache
def said() -> tuple[str, ...]:
    """Return every text in the source from which a message is made; values are left out."""
    texts = [
        line
        for path in (ROOT / "hadb").rglob("*")
        if path.is_file()
        for line in path.read_text("utf-8", errors="replace").splitlines()
    ]
    for folder in ("_modules", "_states", "_runners", "_utils"):
        for path in (ROOT / folder).rglob("*.py"):
            for node in ast.walk(ast.parse(path.read_text("utf-8"))):
                if isinstance(node, ast.JoinedStr):
                    texts.append(
                        "".join(one.value if isinstance(one, ast.Constant) else "\0" for one in node.values)
                    )
                elif isinstance(node, ast.Constant) and isinstance(node.value, str):
                    texts.append(node.value)
    return tuple(" ".join(text.split()) for text in texts)


def exists(quote: str) -> bool:
    """Return whether one text of the source has a quoted message, with a value in the place of each ``...``."""
    parts = [re.escape(" ".join(part.split())) for part in quote.split("...") if part.strip()]
    whole = re.compile(".*".join(parts))
    return any(whole.search(text) for text in said())
