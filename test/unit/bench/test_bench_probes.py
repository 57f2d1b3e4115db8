"""What the bench sends to the nodes, run here."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest
from bench import timing_probe


def timed(argv: list[str], *, hook: bool) -> dict[str, object]:
    program = Path(timing_probe.__file__).read_text(encoding="utf-8")
    done = subprocess.run([sys.executable, "-c", program, json.dumps({"argv": argv, "hook": hook})],
                          capture_output=True, text=True, check=True)  # fmt: skip
    found: dict[str, object] = json.loads(done.stdout)
    return found


STARTS = "import os, subprocess; subprocess.run(['true']); subprocess.run('exit 0', shell=True); os.system(':'); print('said')"


def test_every_program_that_python_starts_is_counted() -> None:
    found = timed([sys.executable, "-c", STARTS], hook=True)
    assert found["programs"] == {"true": 1, "sh": 2, "exit": 1, ":": 1}
    assert (found["exit"], found["out"]) == (0, "said\n")


def test_timed_run_is_done_without_the_hook_and_counts_at_least_its_processes() -> None:
    found = timed([sys.executable, "-c", STARTS], hook=False)
    assert found["programs"] == {}
    assert isinstance(found["processes"], int) and found["processes"] >= 3


def test_failure_of_the_command_is_told() -> None:
    found = timed([sys.executable, "-c", "import sys; sys.exit('no')"], hook=False)
    assert (found["exit"], found["error"]) == (1, "no\n")


def test_command_whose_python_took_no_hook_is_an_error_not_a_zero() -> None:
    with pytest.raises(subprocess.CalledProcessError):
        timed(["true"], hook=True)
