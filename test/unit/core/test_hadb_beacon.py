"""The event for reactors: told once, by one node, and not lost with the node that had to tell it."""

from __future__ import annotations

import socket
import subprocess
import sys
from collections.abc import Callable

import pytest
from scenario.formula import released

from support import ROOT, load

HERE = socket.gethostname()
OK, MOVED = "OK: database on db1, db2 can take over", "WARNING: database on db2, db1 cannot take over"


@pytest.fixture
def node(monkeypatch):
    """Return what starts a minion anew."""
    return lambda: _node(monkeypatch)


def _node(monkeypatch) -> Callable[[str, str], list[str]]:
    """Return what a node tells when it sees a line while a node speaks for the cluster."""
    sees = {"line": "", "speaker": ""}
    monkeypatch.setattr("hadb_core.status.local.line", lambda *_: sees["line"])
    monkeypatch.setattr("hadb_core.effects.cluster.last_cib", lambda _run_all: ())
    monkeypatch.setattr("hadb_core.effects.cluster.state", lambda *_: {"cluster": {"dc": sees["speaker"]}})
    monkeypatch.setitem(vars(sys), "_hadb_beacon", {})

    def looks(line: str, speaker: str) -> list[str]:
        sees.update(line=line, speaker=speaker)
        # As after a refresh of the pillar.
        beacon = load("_beacons/hadb.py", opts={"utils_dirs": []}).beacon
        return [event["cluster"] for event in beacon([])]

    return looks


def test_each_change_is_told_once(node) -> None:
    looks = node()
    assert [looks(line, HERE) for line in (OK, OK, MOVED, MOVED, OK)] == [[], [], [MOVED], [], [OK]]


def test_a_fault_that_is_older_than_the_minion_is_told(node) -> None:
    assert node()(MOVED, HERE) == [MOVED]
    assert node()(MOVED, "") == [MOVED], "a node without a cluster speaks for itself"


def test_what_the_lost_speaker_did_not_tell_the_other_one_tells(node) -> None:
    looks = node()
    assert [looks(OK, "other"), looks(MOVED, "other"), looks(MOVED, HERE)] == [[], [], [MOVED]]
    looks = node()
    assert [looks(OK, "other"), looks(MOVED, "other"), looks(MOVED, "other"), looks(MOVED, HERE)] == [[]] * 4


def test_salt_wants_a_list() -> None:
    validate = load("_beacons/hadb.py").validate
    assert validate([{"interval": 30}])[0]
    assert not validate({"interval": 30})[0]


def test_it_works_with_the_core_of_the_previous_release(tmp_path) -> None:
    try:
        utils = released.unpack(tmp_path, released.COMMITS[-1]) / "_utils"
    except released.NotThereError as error:
        pytest.skip(str(error))
    script = f"""import runpy
beacon = runpy.run_path({str(ROOT / "_beacons/hadb.py")!r}, {{"__opts__": {{"utils_dirs": [{str(utils)!r}]}}}})
print(beacon["_look"]()[0])"""
    # Without a PATH of its own that release finds no Pacemaker, whatever this machine has.
    line = subprocess.check_output([sys.executable, "-c", script], env={"PATH": "/nowhere"}, text=True)
    assert line.startswith("UNKNOWN: cannot start `cibadmin")
