"""Units of systemd: one question where all is well, Salt's own service state for everything else."""

from __future__ import annotations

import pytest
from salt.state import STATE_INTERNAL_KEYWORDS
from salt.utils.args import format_call

from hadb_core.host import Host
from hadb_core.ops import units
from support import load

WELL = "LoadState=loaded\nActiveState=active\nUnitFileState=enabled\nNeedDaemonReload=no\n"


def host(out: str, retcode: int = 0) -> Host:
    """Return a node with what ``systemctl show`` answers."""
    told = {"retcode": retcode, "stdout": out, "stderr": ""}
    return Host(run_all=lambda argv, **_: told)


@pytest.mark.parametrize(
    ("change", "enabled", "running"),
    [(("", ""), True, True), (("=active", "=inactive"), True, False), (("=enabled", "=disabled"), False, False),
     (("=loaded", "=not-found"), False, False), (("Reload=no", "Reload=yes"), False, False)],
)  # fmt: skip
def test_a_unit_is_well_when_systemd_says_so_of_its_files_of_today(
    change: tuple[str, str], enabled: bool, running: bool
) -> None:
    found = units.is_enabled(host(WELL.replace(*change)), "corosync", running=True)
    # systemd answers what it is asked for.
    asked = "".join(line for line in WELL.replace(*change).splitlines(True) if "ActiveState" not in line)
    assert (units.is_enabled(host(asked), "corosync"), found) == (enabled, running)


def test_without_systemd_nothing_is_known_to_be_well() -> None:
    assert units.is_enabled(host("", retcode=1), "corosync") is False


@pytest.mark.parametrize("well", [True, False])
def test_only_what_is_not_well_is_left_to_salt(well: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(units, "is_enabled", lambda *_, **__: well)
    states = load("_states/hadb_unit.py")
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


@pytest.mark.parametrize("test", [True, False])
def test_a_unit_gets_its_signal_unless_it_is_a_test_run_and_need_not_run(test: bool) -> None:
    ran = []
    stopped = Host(run_all=lambda argv, **_: ran.append(argv) or {"retcode": 1})
    assert load("_states/hadb_unit.py", opts={"test": test}, host=stopped).told("systemd-logind")["result"]
    assert ran == ([] if test else [["systemctl", "kill", "--signal=HUP", "systemd-logind"]])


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
