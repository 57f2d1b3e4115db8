"""Units of systemd: one question where all is well, Salt's own service state for everything else."""

from __future__ import annotations

from typing import Any

import pytest
from salt.state import STATE_INTERNAL_KEYWORDS
from salt.utils.args import format_call

from support import load

WELL = "LoadState=loaded\nActiveState=active\nUnitFileState=enabled\nNeedDaemonReload=no\n"


def module(out: str, retcode: int = 0) -> Any:
    """Return the module with what ``systemctl show`` answers."""
    told = {"retcode": retcode, "stdout": out, "stderr": ""}
    return load("_modules/hadb_unit.py", salt={"cmd.run_all": lambda argv, **_: told})


@pytest.mark.parametrize(
    ("change", "enabled", "running"),
    [(("", ""), True, True), (("=active", "=inactive"), True, False), (("=enabled", "=disabled"), False, False),
     (("=loaded", "=not-found"), False, False), (("Reload=no", "Reload=yes"), False, False)],
)  # fmt: skip
def test_a_unit_is_well_when_systemd_says_so_of_its_files_of_today(
    change: tuple[str, str], enabled: bool, running: bool
) -> None:
    found = module(WELL.replace(*change)).well("corosync", running=True)
    # systemd answers what it is asked for.
    asked = "".join(line for line in WELL.replace(*change).splitlines(True) if "ActiveState" not in line)
    assert (module(asked).well("corosync"), found) == (enabled, running)


def test_without_systemd_nothing_is_known_to_be_well() -> None:
    assert module("", retcode=1).well("corosync") is False


@pytest.mark.parametrize("well", [True, False])
def test_only_what_is_not_well_is_left_to_salt(well: bool) -> None:
    states = load("_states/hadb_unit.py", salt={"hadb_unit.well": lambda name, running=False: well})
    states.__salt__["service.systemctl_reload"] = lambda: True
    states.__states__ = {
        f"service.{function}": lambda name, function=function, **how: {"by": function, **how}
        for function in ("enabled", "running")
    }
    for function, how in (("enabled", {}), ("running", {"enable": True})):
        done = getattr(states, function)("corosync")
        assert (
            done == {"by": function, **how} if not well else (done["result"], done["changes"]) == (True, {})
        )


def test_what_it_watches_has_changed_and_salt_calls_for_a_restart() -> None:
    states = load("_states/hadb_unit.py")
    states.__states__ = {"service.mod_watch": lambda name, sfun: {"by": "mod_watch", "sfun": sfun}}
    low = {
        "state": "hadb_unit",
        "name": "corosync",
        "fun": "mod_watch",
        "sfun": "running",
        "__reqs__": {"watch": []},
    }
    call = format_call(states.mod_watch, low, expected_extra_kws=STATE_INTERNAL_KEYWORDS)
    assert states.mod_watch(*call["args"], **call["kwargs"]) == {"by": "mod_watch", "sfun": "running"}
