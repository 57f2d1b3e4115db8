"""`make test` plays every step whatever becomes of the others, and ends red if one did. The programs that it runs are stand-ins."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import summary

ROOT = Path(__file__).resolve().parents[3]
# Writes the report that it is asked for; the suite that the file `red` names has a failure.
PYTEST = """#!/bin/sh
for word; do case $word in --junit-xml=*) report=${word#*=};; esac; done
suite=$(basename "$report" .xml)
test="<testcase classname='test.x' name='test_of_$suite'>"
if grep -qx "$suite" red; then failures=1 found="<failure message='it broke'/>"; else failures=0 found=; fi
echo "<testsuites><testsuite tests='2' failures='$failures' errors='0' skipped='0' time='1'>$test$found</testcase></testsuite></testsuites>" >"$report"
exit $failures
"""


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    for name in ("Makefile", "test/step", "test/beside", "test/summary.py"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    for name in ("setup-host", "setup-venv", "newer"):
        _program(tmp_path / "test" / name, "#!/bin/sh\n")
    for name in ("requirements", "requirements-common", "requirements-3006", "constraints"):
        (tmp_path / f"test/{name}.txt").touch()
    for venv in ("venv", "venv-3006"):
        (tmp_path / "cache" / venv / "bin").mkdir(parents=True)
        _program(tmp_path / "cache" / venv / "bin/pytest", PYTEST)
        for name in ("ruff", "yamllint", "vermin", "mypy"):
            _program(tmp_path / "cache" / venv / "bin" / name, f"#!/bin/sh\n! grep -qx {name} red\n")
    _program(tmp_path / "cache/venv/bin/shellcheck", "#!/bin/sh\n")
    (tmp_path / "test/older").mkdir()
    (tmp_path / "test/older/shell.txt").touch()
    (tmp_path / "red").touch()
    return tmp_path


def _program(path: Path, text: str) -> None:
    path.write_text(text)
    path.chmod(0o755)


def make_test(checkout: Path) -> tuple[int, list[str]]:
    argv = ["make", "test", f"CACHE={checkout}/cache", "LAB=true", f"PY={sys.executable}"]
    # A `make` that is started by another says where it works, and takes its options.
    env = {
        name: value for name, value in os.environ.items() if not name.startswith("MAKE") and name != "MFLAGS"
    }
    env["PATH"] = f"{checkout}/cache/venv/bin:{env['PATH']}"
    done = subprocess.run(argv, cwd=checkout, env=env, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.splitlines()


def test_all_steps_pass(checkout: Path) -> None:
    code, lines = make_test(checkout)
    assert (code, lines[-1]) == (0, f"{2 * len(summary.SUITES)} passed, 0 failed, 0 skipped")


def test_what_fails_keeps_nothing_else_from_being_tested(checkout: Path) -> None:
    (checkout / "red").write_text("yamllint\norchestration\nunit\nscenario\n")
    # Of an earlier run, and no proof of anything.
    (checkout / "build").mkdir()
    (checkout / "build/tool.xml").write_text("<testsuites>")
    code, lines = make_test(checkout)
    assert code != 0
    assert lines[lines.index("Failed:") + 1 :] == [
        "  test/x.py::test_of_unit: it broke",
        "  test/x.py::test_of_orchestration: it broke",
        "  test/x.py::test_of_scenario: it broke",
        "  `make lint` ended with exit code 2",
        f"{2 * len(summary.SUITES) - 3} passed, 4 failed, 0 skipped",
    ]


def test_what_make_test_plays_in_the_lab_is_chosen() -> None:
    """Whoever adds a file to the scenarios says whether `make test` has the time for it."""
    conftest = (ROOT / "test/scenario/conftest.py").read_text(encoding="utf-8")
    there = {path.name for path in (ROOT / "test/scenario").glob("test_*.py")}
    assert {name for name in there if f'"{name}"' not in conftest} == {"test_build.py", "test_faults.py"}


def test_files_that_run_together_have_names_of_their_own() -> None:
    names = [
        path.name for folder in ("unit", "render") for path in (ROOT / "test" / folder).rglob("test_*.py")
    ]
    assert sorted(names) == sorted(set(names))
