"""The manual is complete, describes today's product, has the measured figures, and builds as a site."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from collections.abc import Iterator, Mapping

import manual_figures
import pytest
from documented import pages

from documents import ROOT
from hadb_core import findings, notices, timeouts
from hadb_core.checks import table
from hadb_core.orch import takeover
from hadb_core.pacemaker import cib_objections
from hadb_core.status import headline
from hadb_core.storage import sbd_plan

RUNBOOK = (ROOT / "docs/runbook.md").read_text(encoding="utf-8")
README = (ROOT / "README.md").read_text(encoding="utf-8")
FIRST_SCREEN = " ".join(README.partition("\n## ")[0].split())
# Every expression in the source that gives a code and is not a literal, with its values. Empty: it passes one on.
COMPUTED = {
    "CODE": {sbd_plan.CODE},
    "MINION": {findings.MINION},
    "NO_GATEWAY": {notices.NO_GATEWAY},
    "STEP": {takeover.STEP},
    "one.get('code', STEP)": {takeover.STEP},
    "IN_FORCE": {cib_objections.IN_FORCE},
    "_CODE": {"volume-untakeable"},
    "_UNSTARTABLE": {"server-unstartable"},
    "one.get('code', 'fencing')": {"fencing"},
    "hold.code": {"standby", "maintenance", "held"},
    "one.code": {one.code for one in (*timeouts.OF_SBD, *timeouts.OF_VOLUME)},
    "kind": {"user", "group"},
    "wait_code": {"commits-stalled", "rows-blocked", "writes-blocked"},
    **{name: set() for name in ("code", "step", "one['code']", "parts[1]", "parts[2]")},
}
HASH = re.compile(r"(?<![\w:.-])(?!ed25519)(?=\w*\d)(?=\w*[a-f])(?:[0-9a-f]{7}|[0-9a-f]{40})(?![\w-])")
TRACEBACK = re.compile(r'Traceback \(|AssertionError|File ".*", line \d')
FIGURE = re.compile(r"(?<![\w.])\d[\d.,]* (?:%|(?:ms|s|min|seconds|minutes|times)\b)")


def values(code: ast.expr) -> set[str]:
    if isinstance(code, ast.Constant):
        return {code.value}
    if isinstance(code, ast.IfExp):
        return values(code.body) | values(code.orelse)
    if isinstance(code, ast.BoolOp):
        return set().union(*map(values, code.values))
    return COMPUTED[ast.unparse(code)]


def codes(makers: Mapping[str, int]) -> Iterator[str]:
    for path in ROOT.glob("_*/**/*.py"):
        for call in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(call, ast.Call) and call.args:
                position = makers.get(ast.unparse(call.func).rpartition(".")[2])
                if position is not None:
                    yield from values(call.args[position])


def test_the_runbook_has_an_entry_for_every_code_and_for_no_other() -> None:
    entries = re.findall(r"(?m)^### (.+)\n\w", RUNBOOK.partition("\n## Codes\n")[2].replace("`", ""))
    assert sorted(entries) == sorted(set(codes({"finding": 0, "Finding": 1})))


def test_every_code_that_a_node_finds_has_a_row() -> None:
    # The preflight's objections go straight to the operator.
    assert {code for code in codes({"finding": 0}) if not table.row(code)} == {"configuration", "in-force"}


@pytest.mark.parametrize("where", ["stopped", "unknown: last seen on db1", "db1"])
def test_the_status_points_to_an_entry(where: str) -> None:
    cluster = {"nodes": {"db1": {}, "db2": {}}, "resources": {}}
    obstacle = table.returned(findings.finding("port-taken", "a port is taken", "free it"))
    line = headline.line(cluster, where, {"node": "db2", "ready": False, "obstacles": [obstacle]}, [])
    (entry,) = re.findall(r"\(docs/runbook\.md#(.+)\)$", line)
    assert f"# {entry.replace('-', ' ')}\n" in re.sub(r"[`()]", "", RUNBOOK.lower().replace("-", " "))


def test_no_page_has_a_commit_hash_or_a_traceback() -> None:
    texts = {page.name: page.read_text(encoding="utf-8") for page in pages()}
    # Sites pin a release by its commit.
    texts["CHANGELOG.md"] = re.sub(r"(?m)^Commit `\w+`\.$", "", texts["CHANGELOG.md"])
    found = [
        (name, one) for name, text in texts.items() for one in HASH.findall(text) + TRACEBACK.findall(text)
    ]
    assert found == []


def test_a_log_of_runs_would_be_noticed() -> None:
    log = "| upgrade from 1c51678 | AssertionError: it has moved |"
    assert HASH.findall(log) == ["1c51678"] and TRACEBACK.search(log)


def test_the_figures_are_the_measured_ones() -> None:
    for (name, _), block in manual_figures.blocks().items():
        assert block in (ROOT / name).read_text(encoding="utf-8"), f"{name}: run `make docs`"


def test_every_figure_of_the_readme_is_in_the_table_that_it_links_to() -> None:
    assert "(docs/performance.md#expected-downtime)" in FIRST_SCREEN
    figures = "".join(manual_figures.blocks()["docs/performance.md", mark] for mark in ("downtime", "cloud"))
    assert set() < set(FIGURE.findall(README)) <= set(FIGURE.findall(figures))
    assert (
        set()
        < set(re.findall(r"[\d.]+ s \([\d.-]+\)", FIRST_SCREEN))
        <= set(re.findall(r"[\d.]+ s \([\d.-]+\)", figures))
    )
    (moves,) = (one for one in manual_figures.cloud().values() if one.get("where") == "containers")
    cuts = manual_figures.cloud()["power cut, a cloud with kolla-ansible's pools"]
    assert (
        f"{moves['boots']} servers through {len(moves['pauses'])} of them, and {moves['stuck'] or 'none'} got"
        in FIRST_SCREEN
    )
    slow = manual_figures.cloud()["planned switchover, a cloud with kolla-ansible's pools"]
    assert f"{len(slow['pauses'])} switchovers left {slow['stuck']} of {slow['boots']} stuck" in FIRST_SCREEN
    assert f"{len(cuts['pauses'])} power cuts left {cuts['stuck']} of {cuts['boots']} servers" in FIRST_SCREEN


def test_the_readme_gives_the_commands_before_any_figure() -> None:
    places = [FIRST_SCREEN.index(one) for one in ("make demo", "make test", "(#install-and-run)", " s (")]
    assert places == sorted(places)


def test_what_a_removal_deletes_is_listed_as_installed() -> None:
    page = (ROOT / "docs/on-a-node.md").read_text(encoding="utf-8")
    paths = re.findall(r'"(/(?:etc|usr|var|run)/[^"]*[^"/])"', (ROOT / "hadb/removed.sls").read_text("utf-8"))
    of_earlier_releases = ("hadb-fitness.service", "hadb-log.path")
    of_engines = ("/var/lib/pacemaker/cib", "/etc/systemd/network")
    listed = tuple(f"{one}/" for one in re.findall(r"`(/[^`]+)`", page))
    missing = [
        path
        for path in paths
        if not f"{path}/".startswith(listed)
        and f"`{path.rpartition('/')[2]}`" not in page
        and not path.endswith(of_earlier_releases + of_engines)
    ]
    assert missing == []


def test_the_site_builds_strictly_and_loads_nothing_from_elsewhere(tmp_path) -> None:
    build = [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", tmp_path]
    done = subprocess.run(build, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "key-differs" in (tmp_path / "search/search_index.json").read_text(encoding="utf-8")
    home = (tmp_path / "index.html").read_text(encoding="utf-8")
    assert re.findall(r'<(?:script|link|img)[^>]*"(?:https?:)?//[^>]*', home) == []
