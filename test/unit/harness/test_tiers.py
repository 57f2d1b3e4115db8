"""Every test belongs to a make target. The Makefile and pytest are asked; nothing here lists tests."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

from scenario import containers
from scenario.faults import needs
from scenario.gate.shards import FROM_SNAPSHOT, SHARDS

from documents import ROOT

# test-all includes `make check` and `make test`. The next four are what `make faults` runs in shards.
TARGETS = ("test-all", "faults-played", "upgrade", "orchestration", "tool-everywhere", "sites")
EVERY_TEST = ""


def selections(checkout: Path, targets: tuple[str, ...]) -> dict[str, set[str]]:
    """Return the marker expressions that the targets give pytest, by folder."""
    found: dict[str, set[str]] = defaultdict(set)

    def follow(target: str, variables: dict[str, str]) -> None:
        argv = ["make", "--dry-run", "--no-print-directory", target]
        env = {"PATH": os.environ["PATH"], "HOME": str(Path.home()), **variables}
        printed = subprocess.check_output(argv, cwd=checkout, env=env, text=True)
        for line in printed.splitlines():
            if "test/steps.py" in line and "--skip" not in line:
                before, _, steps = line.partition("test/steps.py")
                for step in steps.split():
                    follow(step, variables | dict(re.findall(r"(\w+)=(\S*)", before)))
            elif "bin/pytest" in line:
                words = shlex.split(line.partition(";")[0])
                markers = words[words.index("-m") + 1] if "-m" in words else EVERY_TEST
                for folder in (word for word in words if re.fullmatch(r"test/\w+", word)):
                    found[folder].add(markers)

    for target in targets:
        follow(target, {})
    return found


def collected(checkout: Path, *words: str) -> set[str]:
    """Return the ids of the tests that pytest selects. Its plugins would load Salt for nothing."""
    argv = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-p", "no:cacheprovider", *words]
    env = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(argv, cwd=checkout, env=env, capture_output=True, text=True, check=False)
    assert done.returncode in (0, 5), done.stdout + done.stderr
    return {line for line in done.stdout.splitlines() if "::" in line}


def never_run(checkout: Path, targets: tuple[str, ...]) -> list[str]:
    """Return the tests, or whole files, that none of the targets runs."""
    files: dict[str, list[str]] = defaultdict(list)
    for path in (checkout / "test").rglob("test_*.py"):
        name = path.relative_to(checkout)
        files["/".join(name.parts[:2])].append(str(name))
    selected, orphans = selections(checkout, targets), []
    for folder, names in files.items():
        if folder not in selected:
            orphans += names
        elif EVERY_TEST not in selected[folder]:
            any_of = " or ".join(f"({markers})" for markers in selected[folder])
            # A file that is named is collected even where a conftest.py ignores it.
            orphans += collected(checkout, *names) - collected(checkout, folder, "-m", any_of)
    return sorted(orphans)


def test_a_target_runs_every_test():
    assert never_run(ROOT, TARGETS) == [], "give each a marker of pyproject.toml; see docs/development.md"


def _is_named(test: str, names: tuple[str, ...]) -> bool:
    return any(test == name or test.startswith((f"{name}/", f"{name}::", f"{name}[")) for name in names)


def test_a_shard_runs_every_test_of_the_lab_and_names_none_that_is_gone():
    tests = collected(ROOT, "test/scenario", "-m", "not sites")
    in_no_shard = {
        test
        for test in tests
        if not any(_is_named(test, one.tests) and not _is_named(test, one.without) for one in SHARDS)
    }
    assert in_no_shard == set(), "add them to test/scenario/gate/shards.py"
    # Another site has scenarios of its own.
    named = (name for one in SHARDS if "SITE" not in one.environment for name in (*one.tests, *one.without))
    of_the_lab = [name for name in named if name.startswith("test/scenario")]
    assert [name for name in of_the_lab if not any(_is_named(test, (name,)) for test in tests)] == []


def test_each_fault_is_played_on_nodes_that_can_have_it():
    played = {
        (test.partition("[")[2].removesuffix("]"), containers.CHOSEN in shard.environment)
        for shard in SHARDS
        for test in shard.tests
        if "test_invariants_hold" in test
    }
    needy = {name.replace(" ", "-") for name in needs.NOT_IN_CONTAINERS}
    assert {(name, False) for name in needy} <= played
    assert not {(name, True) for name in needy} & played


def test_a_shard_from_a_snapshot_has_no_test_for_blank_nodes():
    for shard in (one for one in SHARDS if FROM_SNAPSHOT in one.environment):
        for file in {name.partition("::")[0] for name in shard.tests}:
            assert "blank: Lab)" not in (text := (ROOT / file).read_text()) and "needs_blank" not in text, (
                file
            )


def test_a_test_without_a_target_is_found(tmp_path):
    marked = "import pytest\n@pytest.mark.smoke\ndef test_marked(): pass\n"
    for name, text in {
        "Makefile": "all:\n\tpython3 test/steps.py lab\nlab:\n\tvenv/bin/pytest test/scenario -m smoke\n",
        "test/scenario/conftest.py": "collect_ignore = ['test_ignored.py']\n",
        "test/scenario/test_ignored.py": marked,
        "test/scenario/test_some.py": f"{marked}def test_unmarked(): pass\n",
        "test/elsewhere/test_lost.py": marked,
    }.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert never_run(tmp_path, ("all",)) == [
        "test/elsewhere/test_lost.py",
        "test/scenario/test_ignored.py::test_marked",
        "test/scenario/test_some.py::test_unmarked",
    ]


def test_files_that_run_together_have_names_of_their_own():
    names = [
        path.name for folder in ("unit", "render") for path in (ROOT / "test" / folder).rglob("test_*.py")
    ]
    assert sorted(names) == sorted(set(names))
