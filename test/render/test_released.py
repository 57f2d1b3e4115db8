"""What a release has published goes on working: public functions with their arguments, states, runners, SLS files, pillar keys.

``released/COMMIT.json`` lists it, as Salt's loader gave it at that commit; an argument with ``=`` may be left out.
The newest release has all names of the earlier ones, so only its list is kept.
"""

from __future__ import annotations

import inspect
import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest
from documented import key_exists, sls

from documents import load

LISTS = sorted((Path(__file__).parent / "released").glob("*.json"))
KINDS = ("functions", "states", "runners")
# Each has its step in the changelog.
GIVEN_UP = {
    "functions: dbbackup.restore: argument accounts is gone",
    "states: hadb.work_found: argument sls is gone",
    "states: hadb.work_found: argument queue is gone",
}


def broken(old: Sequence[str], function: Callable[..., Any]) -> list[str]:
    """Return the calls that worked with the old arguments and would fail with the function as it is."""
    new = inspect.signature(function).parameters
    names = [name.rstrip("=") for name in old]
    required = [name for name, one in new.items() if one.default is one.empty and one.kind != one.VAR_KEYWORD]
    found = [f"argument {name} is gone" for name in names if name not in new]
    found += [f"argument {name} has to be given" for name in required if name not in old]
    # By place too: an argument may only follow those that were there.
    if not found and list(new)[: len(names)] != names:
        found.append(f"the order was {', '.join(names)}")
    return found


@pytest.fixture(scope="module")
def loaded(minion, master) -> dict[str, Any]:
    node = minion(load("test/lab/pillar.sls"))
    return {"functions": node.functions, "states": node.states, "runners": master.runners}


@pytest.mark.parametrize("path", LISTS, ids=lambda path: path.stem)
def test_every_released_function_can_be_called_as_before(loaded, path) -> None:
    released = json.loads(path.read_text(encoding="utf-8"))
    found = []
    for kind in KINDS:
        for name, arguments in released[kind].items():
            why = broken(arguments, loaded[kind][name]) if name in loaded[kind] else ["it is gone"]
            found += [f"{kind}: {name}: {one}" for one in why]
    assert set(found) - GIVEN_UP == set()


@pytest.mark.parametrize("path", LISTS, ids=lambda path: path.stem)
def test_every_released_name_is_there(path) -> None:
    released = json.loads(path.read_text(encoding="utf-8"))
    assert set(released["sls"]) - sls() == set()
    assert [key for key in released["pillar"] if not key_exists(key)] == []


def test_what_breaks_a_caller_is_noticed() -> None:
    old = ("name", "size=")
    assert broken(old, lambda name, size=1, more=2: None) == []
    assert broken(old, lambda name: None) == ["argument size is gone"]
    assert broken(old, lambda name, size: None) == ["argument size has to be given"]
    assert broken(old, lambda name, kind, size=1: None) == ["argument kind has to be given"]
    assert broken(old, lambda name, kind=0, size=1: None) == ["the order was name, size"]
