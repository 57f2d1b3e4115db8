"""The verdict of `make check`, `make test` and their like, with real make and real pytest."""

from __future__ import annotations

import os
import re
import subprocess
import sys

import pytest

from documents import ROOT

STEPS = [sys.executable, str(ROOT / "test/steps.py")]
MAKEFILE = f"""
PYTEST = {sys.executable} -m pytest -q -p no:cacheprovider --junit-xml=build/$@.xml test_one.py
good: ; $(PYTEST) -k 'passes or elsewhere'
bad: ; $(PYTEST)
empty: ; $(PYTEST) -k nothing
idle: ; $(PYTEST) -k elsewhere
uncovered: ; $(PYTEST) -k passes; false
truncated: ; mkdir -p build; echo '<testsuites><testsuite' >build/$@.xml
lint venv: ; false
old: ; {" ".join(STEPS)} --skip 'no Python of its time' $@
"""
TESTS = """
import pytest

@pytest.fixture
def broken():
    raise OSError("no such device")

def test_passes(): pass
def test_is_wrong(): assert 1 + 1 == 3
def test_needs_what_is_broken(broken): pass
@pytest.mark.skip(reason="no sid here")
def test_elsewhere(): pass
"""


@pytest.fixture
def steps(tmp_path):
    """Make some targets; return the exit code and the summary, its times as N."""
    (tmp_path / "Makefile").write_text(MAKEFILE)
    (tmp_path / "test_one.py").write_text(TESTS)
    env = {"PATH": os.environ["PATH"], "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}

    def run(*targets):
        done = subprocess.run([*STEPS, *targets], cwd=tmp_path, env=env, capture_output=True, text=True)
        lines = done.stdout.rpartition("\n\n")[2].splitlines()
        return done.returncode, [re.sub(r"^\d+ s ", "N s ", " ".join(line.split())) for line in lines]

    return run


def test_a_green_run_ends_with_each_steps_time_and_counts_its_skips(steps):
    assert steps("good", "old") == (
        0,
        [
            "N s good ok 1 passed",
            "1 skipped: no sid here",
            "N s old ok 0 passed",
            "1 skipped: no Python of its time",
            "N s in all",
            "1 passed, 0 failed, 2 skipped",
        ],
    )


def test_every_step_runs_and_whatever_failed_is_named(steps):
    code, lines = steps("lint", "bad", "empty", "idle", "uncovered", "truncated")
    assert code == 1
    assert lines[lines.index("Failed:") + 1 :] == [
        "`make lint` exited with 2",
        "test_one.py::test_is_wrong: assert (1 + 1) == 3",
        'test_one.py::test_needs_what_is_broken: failed on setup with "OSError: no such device"',
        "`make empty` exited with 2",
        "build/idle.xml: every test was skipped",
        "`make uncovered` exited with 2",
        "build/truncated.xml: the report is truncated",
        "2 passed, 7 failed, 2 skipped",
    ]


def test_the_report_of_an_earlier_run_proves_nothing(steps, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build/lint.xml").write_text("<testsuite><testcase name='test_old'/></testsuite>")
    assert steps("lint")[1][-1] == "0 passed, 1 failed, 0 skipped"


def test_nothing_runs_without_the_tools(steps):
    assert steps("venv", "good") == (
        1,
        [
            "N s venv FAILED",
            "N s in all",
            "Failed:",
            "`make venv` exited with 2",
            "0 passed, 1 failed, 0 skipped",
        ],
    )
