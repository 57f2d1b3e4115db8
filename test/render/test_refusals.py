"""A refusal reaches the operator as its message and a failing exit code; only a bug prints a traceback."""

from __future__ import annotations

import functools
import importlib
import inspect
import json
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn
from unittest.mock import MagicMock

import pytest
from test_loader import EVERY, LAB

from documents import ROOT, load
from hadb_core import VERSION
from hadb_core.errors import Refused

SYNC = f"does not have the modules of hadb {VERSION} yet, so nothing was changed: `salt-run hadb.check db1`"
# A dry run, so that a broken check cannot configure this machine.
ON_A_NODE = ("test=True", "pillar={hadb: {nodes: {db1: {}}}}")
# The first only reports; the others hand a failure over to Salt's own `service` states.
NEVER_REFUSE = {"hadb.node_reported", "hadb_unit.enabled", "hadb_unit.running"}

OPERATIONS = [
    importlib.import_module(f"hadb_core.ops.{path.stem}")
    for path in ROOT.glob("_utils/hadb_core/ops/[a-z]*.py")
]
OTHER_READERS = (
    "hadb_minion.Minion.document",
    "hadb_minion.Minion.faults",
    "hadb_jobs.Jobs.send",
    "hadb_core.effects.places.apparmor",
    "hadb_core.effects.server_paths.entries",
)

# An execution module. It runs inside salt-call, because pytest may have imported hadb_core before Salt.
PROBE = """
import inspect
from salt.exceptions import CommandExecutionError

def _refuse(*args, **kwargs):
    from hadb_core.errors import Refused
    raise Refused("no")

def refusals(names):
    found = {}
    for name in names:
        function = __salt__[name]
        required = [one for one in inspect.signature(function).parameters.values() if one.default is one.empty]
        inspect.unwrap(function).__code__ = _refuse.__code__
        try:
            function(*["x" for _ in required])
        except CommandExecutionError as error:
            found[name] = str(error)
    return found

def bug():
    return {}["missing"]
"""


def salt_call(home: Path, *words: str, older: str | None = None) -> subprocess.CompletedProcess[str]:
    """Run ``salt-call --local`` with all its files below ``home``.

    older
        The text of a module ``hadb`` that the minion has instead of this checkout's modules.
    """
    for folder in ("extmods", "roots", "more"):
        (home / folder).mkdir()
    (home / "roots/hadb").symlink_to(ROOT / "hadb")
    if older is None:
        for kind in ("modules", "states", "utils"):
            (home / "extmods" / kind).symlink_to(ROOT / f"_{kind}")
    (home / "more/modules").mkdir()
    (home / "more/modules" / ("probe.py" if older is None else "hadb.py")).write_text(
        PROBE if older is None else older
    )
    config = {
        "id": "db1",
        "root_dir": str(home),
        "extension_modules": str(home / "extmods"),
        "module_dirs": [str(home / "more")],
        "file_roots": {"base": [str(home / "roots")]},
        "pillar_roots": {"base": []},
        # Salt would otherwise change the owner of its folders to root.
        "verify_env": False,
    }
    (home / "minion").write_text(json.dumps(config))
    (home / "var/cache/salt/minion").mkdir(parents=True)
    program = Path(sys.executable).with_name("salt-call")
    argv = [str(program), "--local", f"--config-dir={home}", f"--log-file={home}/log", *words]
    return subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)


def test_a_refusal_is_its_message_and_a_failing_exit_code(tmp_path: Path) -> None:
    # A dry run, in case this machine does run Pacemaker.
    done = salt_call(tmp_path, "pacemaker.cleanup", "test=True")
    assert done.returncode == 1
    assert "Error running 'pacemaker.cleanup': cannot do this here: " in done.stderr
    assert "Traceback" not in done.stdout + done.stderr


def test_a_bug_keeps_its_traceback(tmp_path: Path) -> None:
    done = salt_call(tmp_path, "probe.bug")
    assert done.returncode != 0
    assert "Traceback" in done.stderr and "KeyError: 'missing'" in done.stderr


def test_every_execution_function_refuses_with_the_error_that_salt_expects(tmp_path: Path) -> None:
    names = [name for kind, name in EVERY if kind == "modules"]
    done = salt_call(tmp_path, "--out=json", "probe.refusals", json.dumps(names))
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["local"] == dict.fromkeys(names, "no")


@pytest.mark.parametrize("functions", [["release"], ["document"], ["document", "release"]], ids=str)
def test_older_modules_are_refused_without_a_traceback(tmp_path: Path, functions: list[str]) -> None:
    older = "".join(f"def {name}():\n    return '1.0.0'\n" for name in functions)
    done = salt_call(tmp_path, "state.apply", "hadb", *ON_A_NODE, older=older)
    assert done.returncode == 1
    assert SYNC in done.stdout and "Total states run:     1" in done.stdout
    assert "Traceback" not in done.stdout + done.stderr


def test_a_single_sls_on_a_minion_without_modules_returns_the_message(tmp_path: Path) -> None:
    done = salt_call(tmp_path, "--out=json", "state.apply", "hadb.heartbeat", *ON_A_NODE, older="")
    (error,) = json.loads(done.stdout)["local"]
    assert done.returncode == 1
    assert SYNC in error and "Traceback" not in error


def test_a_single_sls_with_a_pillar_without_nodes_returns_its_validation_errors(minion: Any) -> None:
    (error,) = minion({"hadb": {"nodez": {}}}).cmd("state.show_low_sls", "hadb.cluster.cib")
    assert "hadb:nodez: unknown key" in error and "Traceback" not in error


def refuse(*_args: Any, **_kwargs: Any) -> NoReturn:
    raise Refused("no", "this")


def required(function: Callable[..., Any]) -> list[str]:
    """Return the names of the arguments that have no default."""
    return [name for name, one in inspect.signature(function).parameters.items() if one.default is one.empty]


@pytest.fixture(scope="module")
def states(minion: Any) -> Any:
    return minion(load(LAB)).states


# `mod_watch` only calls Salt's own state.
@pytest.mark.parametrize(
    "name", [name for kind, name in EVERY if kind == "states" and "mod_watch" not in name]
)
def test_every_state_returns_a_refusal_as_its_comment(
    states: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, name: str
) -> None:
    # A state that writes before it asks takes its mocked argument for a relative path.
    monkeypatch.chdir(tmp_path)
    function = states[name]
    functions: dict[str, Any] = defaultdict(lambda: refuse)
    for operations in OPERATIONS:
        for one, value in vars(operations).items():
            if inspect.isfunction(value) and value.__module__ == operations.__name__:
                monkeypatch.setattr(operations, one, functools.wraps(value)(lambda *_, **__: refuse()))
    monkeypatch.setattr("hadb_core.ops.units.is_enabled", lambda *_, **__: True)
    for one in OTHER_READERS:
        monkeypatch.setattr(one, refuse)
    for dunder, value in {"__salt__": functions, "__running__": {"one": {"changes": {"a": 1}}}}.items():
        monkeypatch.setitem(inspect.unwrap(function).__globals__, dunder, value)
    types = {name: one.annotation for name, one in inspect.signature(function).parameters.items()}
    anything = MagicMock(**{"__contains__.return_value": True})
    arguments = {one: {str: "x", int: 54321}.get(types[one], anything) for one in required(function)}
    assert function(**arguments)["result"] is (name in NEVER_REFUSE)


@pytest.fixture(scope="module")
def runners(master: Any) -> Any:
    return master.runners


@pytest.mark.parametrize("name", [name for kind, name in EVERY if kind == "runners"])
def test_every_runner_returns_a_refusal_with_a_failing_exit_code(
    runners: Any, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.setattr("hadb_remote.master_for", refuse)
    function = runners[name]
    # Without a cluster `hadb.watch` has nothing to refuse, and never ends.
    named = {"cluster"} & inspect.signature(function).parameters.keys()
    returned = function(**dict.fromkeys([*required(function), *named], "x"))
    assert "What to do: " in returned["error"] and returned["retcode"] == 1
