"""`make faults` with real runs of pytest on small shards: what runs, what is kept, and the verdict."""

from __future__ import annotations

import os
import re
from dataclasses import replace
from functools import partial

import pytest
from scenario import product
from scenario.gate import __main__ as gate
from scenario.gate import run, tries
from scenario.gate.report import Report
from scenario.gate.shards import Shard
from scenario.gate.tries import Try
from scenario.lab import CHECKOUT
from scenario.results import Result

from hadb_core import VERSION

PASSES, FAILS = "def test_passes(): pass\n", "def test_fails(): assert False, 'a row is lost'\n"
# As Ctrl-C does. It then waits for the interrupt to be passed on.
INTERRUPTS = "import os, signal\ndef test_long():\n    os.kill(os.getppid(), signal.SIGINT); signal.pause()\n"
TRY = Try("a", "code1", "abc1234", "2027-01-03", 60, passed=1)


class Suite:
    """The shards a and b, a product with a hash that can be set, and a file of tries."""

    def __init__(self, folder):
        self.folder, self.product, self.file = folder, "code1", folder / "faults.jsonl"

    def write(self, **texts):
        for name, text in texts.items():
            (self.folder / f"test_{name}.py").write_text(text)

    def make(self, *words):
        """Return the exit status, and the shards that were tried."""
        before = len(tries.read())
        return gate.main(list(words)), [one.shard for one in tries.read()[before:]]


@pytest.fixture
def suite(tmp_path, monkeypatch):
    made = Suite(tmp_path)
    made.write(a=PASSES, b=PASSES)
    environment = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONDONTWRITEBYTECODE": "1"}
    shards = {name: Shard(name, (str(tmp_path / f"test_{name}.py"),), (), environment) for name in "ab"}
    monkeypatch.setattr(gate, "_BY_NAME", shards)
    monkeypatch.setattr(gate.long_run, "prepare", lambda name: None)
    monkeypatch.setattr(gate.figures, "fill_faults", lambda: None)
    monkeypatch.setattr(gate.manual_figures, "main", lambda: None)
    monkeypatch.setattr(product, "fingerprint", lambda: made.product)
    monkeypatch.setattr(run, "_REPORTS", tmp_path)
    monkeypatch.setattr(run.results, "BUILD", tmp_path)
    monkeypatch.setattr(run.results, "KERNELS", tmp_path / "kernels.txt")
    monkeypatch.setattr(tries.read, "__defaults__", (made.file,))
    monkeypatch.setattr(tries, "add", partial(tries.add, file=made.file))
    return made


def test_it_goes_on_after_an_interrupt_and_repeats_nothing(suite):
    suite.write(b=INTERRUPTS)
    assert suite.make() == (130, ["a", "b"])
    suite.write(b=PASSES)
    assert suite.make() == (0, ["b"])
    assert suite.make() == (0, [])


def test_an_interrupt_takes_no_failure_back(suite, capsys):
    suite.write(a=FAILS + INTERRUPTS)
    assert suite.make() == (130, ["a"])
    assert suite.make() == (1, ["b"])
    assert re.search("a has failed: .*a row is lost", capsys.readouterr().err)


def test_a_fix_replays_what_has_failed_and_the_rest_is_called_other_code(suite, capsys):
    suite.write(a=FAILS)
    assert suite.make() == (1, ["a", "b"])
    suite.write(a=PASSES)
    assert suite.make() == (1, []), "the same code gets no second try by itself"
    suite.product = "code2"
    capsys.readouterr()
    assert suite.make() == (0, ["a"])
    printed = capsys.readouterr().out
    assert re.search(r"\| b \| passed .* other: code1", printed) and "Tries that failed: 1." in printed
    assert suite.make("--shards", "outdated") == (0, ["b"])


def test_a_failed_try_has_one_row_however_many_tests_failed():
    page = Report("a", [replace(TRY, failures=["a row is lost", "a table is lost"])], "code1").markdown()
    assert "| a | code1 | 2 | a row is lost |" in page and "a table is lost" not in page


def test_no_further_shard_begins_that_would_end_too_late(suite):
    assert suite.make("--minutes", "20") == (1, ["a"])
    assert suite.make("--minutes", "20", "--shards", "b,a") == (0, ["b", "a"]), "a is known to be quick"


@pytest.mark.parametrize(
    "text", ["", "import gone", "import pytest\ndef test_not(): pytest.skip('no lab')\n"]
)
def test_a_shard_that_tests_nothing_has_failed(suite, text):
    suite.write(a=text)
    assert suite.make("--shards", "a") == (1, ["a"])


@pytest.mark.parametrize(
    ("command", "said"), [("false", "`false` fails"), ("absent-tool check", "absent-tool is not installed")]
)
def test_a_shard_without_its_programs_stays_without_a_result(suite, capsys, command, said):
    gate._BY_NAME["a"] = replace(gate._BY_NAME["a"], needs=(command,))
    assert suite.make() == (1, ["b"])
    assert f"a cannot run: {said}" in capsys.readouterr().out
    gate._BY_NAME["a"] = replace(gate._BY_NAME["a"], needs=("true",))
    assert suite.make() == (0, ["a"])


def test_a_result_of_an_earlier_release_stays_until_there_is_another_and_does_not_count(tmp_path):
    file, old = tmp_path / "faults.jsonl", replace(TRY, release="0.9")
    for one in (old, replace(old, shard="b"), TRY):
        tries.add(one, file)
    assert [(one.shard, one.release) for one in tries.read(file)] == [("b", "0.9"), ("a", TRY.release)]
    assert Report("ab", tries.read(file), "code1").problems() == ["no result yet: b"]


@pytest.mark.parametrize(("named", "problems"), [(9, 0), (8, 1)])
def test_nine_causes_of_ten_must_be_named(named, problems):
    causes = ["was killed (signal 9)"] * named + ["nothing"]
    played = replace(TRY, scenarios=[Result("server killed", 1.0, [], cause=one) for one in causes])
    assert len(Report("a", [played], "code1").problems()) == problems


def test_the_products_hash_follows_its_files_but_not_the_version_or_the_tests(tmp_path):
    def after(name, text):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
        return product.fingerprint(tmp_path)

    first = after("_utils/version.py", "VERSION = ")
    assert after("_utils/version.py", f'VERSION = "{VERSION}"') == after("test/test_a.py", PASSES) == first
    assert after("hadb/init.sls", "") != first


def test_the_tests_of_the_lab_run_jobs_through_lab_job():
    files = (file for file in (CHECKOUT / "test/scenario").rglob("*.py") if file.name != "lab.py")
    assert [os.fspath(file) for file in files if re.search(r'verb\(\s*"salt",', file.read_text())] == []
