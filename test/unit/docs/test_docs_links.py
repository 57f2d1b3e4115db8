"""Links between pages lead somewhere, and the pages that the source names exist."""

from __future__ import annotations

import re

from documented import pages
from test_walls import DOORS

from documents import ROOT

SOURCES = ("_modules", "_states", "_runners", "_utils", "hadb", "tools", "test")


def anchors(text: str) -> set[str]:
    """Return the anchors that a page's headings have on GitHub and GitLab."""
    heads = re.findall(r"(?m)^#+ +(.+?)\s*$", text)
    return {re.sub(r"[^\w\- ]", "", head.lower()).replace(" ", "-") for head in heads}


def test_every_link_leads_to_a_file_and_a_heading() -> None:
    broken = []
    for page in pages():
        for target in re.findall(
            r"\]\(([^)\s]+)\)", re.sub(r"`[^`\n]*`", "", page.read_text(encoding="utf-8"))
        ):
            if re.match(r"https?:", target):
                continue
            path, _, anchor = target.partition("#")
            file = (page.parent / path) if path else page
            if not file.exists() or (anchor and anchor not in anchors(file.read_text(encoding="utf-8"))):
                broken.append(f"{page.relative_to(ROOT)}: {target}")
    assert broken == []


def test_every_page_that_the_source_names_exists() -> None:
    gone = []
    for path in (file for folder in SOURCES for file in (ROOT / folder).rglob("*") if file.is_file()):
        text = path.read_text(encoding="utf-8", errors="replace")
        for name in set(re.findall(r"docs/(?:decisions/\d{4}|[\w/-]+\.(?:md|json|svg))", text)):
            if not list(ROOT.glob(f"{name}*")) and name != "docs/a.md":
                gone.append(f"{path.relative_to(ROOT)}: {name}")
    assert gone == []


def test_an_operator_finds_the_words_of_the_field_in_headings() -> None:
    manual = [page for page in pages() if page.parent.name not in ("decisions", "reference")]
    prose = "".join(re.sub(r"(?s)```.*?```", "", page.read_text(encoding="utf-8")) for page in manual)
    headings = " ".join(re.findall(r"(?m)^#+ (.+)", prose)).lower()
    terms = (
        "failover",
        "switchover",
        "vip",
        "stonith",
        "split brain",
        "quorum",
        "binlog",
        "point-in-time recovery",
    )
    terms += ("retention", "tls", "firewall", "rolling upgrade")
    assert [term for term in terms if not re.search(rf"\b{term}\b", headings)] == []


def test_every_decision_is_listed_by_its_title() -> None:
    index = (ROOT / "docs/decisions/README.md").read_text(encoding="utf-8")
    for page in (ROOT / "docs/decisions").glob("0*.md"):
        number, _, title = page.read_text(encoding="utf-8").partition("\n")[0][2:].partition(": ")
        assert f"| [{number}]({page.name}) | {title} |" in index, (
            f"{page.name} is not in docs/decisions/README.md"
        )


def test_the_rooms_of_the_core_are_those_of_the_architecture_page() -> None:
    text = (ROOT / "docs/architecture.md").read_text(encoding="utf-8")
    rooms = re.findall(r"(?m)^\| `(\w+)/` \| .* \| (.*) \|$", text)
    told = {room: set(re.findall(r"`(\w+)`", doors)) for room, doors in rooms if room in DOORS}
    assert told == {**DOORS, "ops": set()}, "the row of `ops` says: all"
