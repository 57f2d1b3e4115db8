"""The last lines of `make test`: what failed by name, what took longest, and the sum that CI reads."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
import summary

REPORT = '<testsuites><testsuite tests="{tests}" failures="0" errors="0" skipped="{skipped}" time="1.5">{cases}</testsuite></testsuites>'
SKIP = '<testcase name="test_x"><skipped type="pytest.skip" message="no sid here"/></testcase>'
SUITE = """
import pytest

@pytest.fixture
def broken():
    raise OSError("no such device")

def test_holds(): pass
def test_is_wrong(): assert 1 + 1 == 3
def test_needs_what_is_broken(broken): pass
@pytest.mark.skip(reason="no sid here")
def test_elsewhere(): pass
"""


def write(folder: Path, skips: int = 0, tests: int = 3) -> None:
    for suite in summary.SUITES:
        (folder / f"{suite}.xml").write_text(REPORT.format(tests=tests, skipped=skips, cases=SKIP * skips))
    (folder / "steps").mkdir(exist_ok=True)
    for name, seconds in (("lint", 7), ("scenario", 900)):
        (folder / "steps" / name).write_text(f"0 {seconds}\n")


def run(folder: Path, report: str, *names: str) -> subprocess.CompletedProcess[bytes]:
    """Run tests in a folder with pytest alone: its plugins load Salt."""
    words = ["-q", "-p", "no:cacheprovider", "-c", "/dev/null", "--rootdir=.", f"--junit-xml={report}"]
    return subprocess.run(
        [sys.executable, "-m", "pytest", *words, *names],
        cwd=folder,
        env={**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        check=False,
    )


def told(folder: Path, capsys: pytest.CaptureFixture[str]) -> tuple[int, list[str]]:
    code = summary.main(folder)
    return code, capsys.readouterr().out.splitlines()


def test_everything_passed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write(tmp_path)
    code, lines = told(tmp_path, capsys)
    assert (code, lines[-1]) == (0, f"{3 * len(summary.SUITES)} passed, 0 failed, 0 skipped")
    assert lines[lines.index("What took longest:") + 1 :][:2] == [
        "   900 s  make scenario",
        "     7 s  make lint",
    ]


def test_skips_are_counted_and_their_reasons_shown(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write(tmp_path, skips=2)
    code, lines = told(tmp_path, capsys)
    count = len(summary.SUITES)
    assert (code, lines[-1]) == (0, f"{count} passed, 0 failed, {2 * count} skipped")
    assert lines.count("  skipped 2 x: no sid here") == count


def test_whatever_failed_is_named_in_the_last_lines(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write(tmp_path)
    (tmp_path / "test_one.py").write_text(SUITE)
    done = run(tmp_path, "unit.xml", "test_one.py")
    (tmp_path / "steps/unit-new").write_text(f"{done.returncode} 1\n")
    (tmp_path / "tool.xml").unlink()
    (tmp_path / "harness.xml").write_text("<testsuites><testsuite")
    (tmp_path / "steps/lint").write_text("2 7\n")
    code, lines = told(tmp_path, capsys)
    assert code == 1
    assert lines[lines.index("Failed:") + 1 :] == [
        "  test_one.py::test_is_wrong: assert (1 + 1) == 3",
        '  test_one.py::test_needs_what_is_broken: failed on setup with "OSError: no such device"',
        f"  {tmp_path}/harness.xml: the report is not whole: the suite was ended",
        "  tool: no report; run `make tool`",
        "  `make lint` ended with exit code 2",
        f"{3 * (len(summary.SUITES) - 3) + 1} passed, 5 failed, 1 skipped",
    ]


def test_a_suite_in_which_nothing_ran_is_a_failure(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write(tmp_path, skips=3)
    code, lines = told(tmp_path, capsys)
    assert code == 1 and "  unit-3006: no test was run" in lines


def test_a_step_that_fails_without_a_failed_test_is_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write(tmp_path)
    # Such as coverage that is too low.
    (tmp_path / "steps/unit-new").write_text("1 60\n")
    code, lines = told(tmp_path, capsys)
    assert (code, lines[-2]) == (1, "  `make unit-new` ended with exit code 1")
