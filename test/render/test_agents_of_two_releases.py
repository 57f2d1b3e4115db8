"""Files are replaced one by one while the monitors go on: no agent may meet another release's common part."""

import re
import runpy
from pathlib import Path

import pytest
from scenario.formula import released

from documents import load
from hadb_core import VERSION

SOURCED = re.compile(r'\. "\$\{HADB_LIB:-([^}]+)\}(/\w+\.sh)"')


def sourced(file: Path, version: str = VERSION) -> set[str]:
    text = file.read_text().replace("$hadb_release", version)
    return {folder + name for folder, name in SOURCED.findall(text)}


def common_parts(formula: Path) -> set[str]:
    files = [file for file in (formula / "hadb/files").rglob("*") if file.is_file() and file.suffix != ".pyc"]
    version = runpy.run_path(str(formula / "_utils/hadb_core/__init__.py"))["VERSION"]
    return {part for file in files for part in sourced(file, version)}


def test_the_common_parts_are_in_a_folder_of_this_release():
    assert {Path(part).parent.name for part in common_parts(released.CHECKOUT)} == {VERSION}


@pytest.mark.parametrize("release", released.COMMITS)
def test_no_release_replaces_what_the_agents_of_another_one_read(tmp_path, minion, release):
    try:
        theirs = common_parts(released.unpack(tmp_path, release))
    except released.NotThereError as error:
        pytest.skip(str(error))
    touched = {one["name"] for one in minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", "hadb")}
    assert len(theirs) == 3
    assert not theirs & (touched | common_parts(released.CHECKOUT))


@pytest.mark.parametrize(("sls", "readers"), [("hadb.fencing.agent", 8), ("hadb.pacemaker.fitness", 5)])
def test_what_a_file_reads_is_installed_before_it(minion, sls, readers):
    states = minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", sls)
    there, reads = set(), []
    for one in sorted((one for one in states if "source" in one), key=lambda one: one["order"]):
        if parts := sourced(released.CHECKOUT / one["source"].removeprefix("salt://")):
            reads.append(one["name"])
            assert parts <= there, one["name"]
        there.add(one["name"])
    assert len(reads) == readers


def test_salt_installs_each_file_with_the_version_and_no_other_change(minion, tmp_path: Path) -> None:
    node = minion(load("test/lab/pillar.sls"))
    states = node.cmd("state.show_low_sls", "hadb.fencing.agent,hadb.pacemaker.fitness")
    versioned = 0
    for state in (one for one in states if "source" in one):
        raw = (released.CHECKOUT / state["source"].removeprefix("salt://")).read_text()
        target = tmp_path / Path(state["name"]).name
        arguments = {key: state[key] for key in ("source", "template", "context") if key in state}
        result = node.cmd("state.single", "file.managed", str(target), **arguments)
        assert target.exists(), result
        assert target.read_text() == raw.replace("{{ release }}", VERSION), state["name"]
        versioned += f"hadb_release='{VERSION}'" in target.read_text()
    assert versioned == 7
