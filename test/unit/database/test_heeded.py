"""Which of a server's own values count as the wanted ones, and whether it gets its open files."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from hadb_core import files
from hadb_core.database import db_heeded, db_open_files
from hadb_core.effects import file_limit, processes

DEFAULTS = {"max_connections": "4096", "open_files_limit": "32768"}


def replaced(name: str, wanted: str, taken: str, limit: str = "500000") -> list[str]:
    reported = {name: taken, "open_files_limit": limit}
    return list(db_heeded.replaced(reported, {name: wanted}, {name: name}, "mariadb").values())


@pytest.mark.parametrize(
    ("wanted", "taken"),
    [
        ("1000000", "999424"),
        ("100M", "109051904"),
        ("10000", "8192"),
        ("0.5", "0.500000"),
        ("0", "900"),
        ("1", "ON"),
    ],
)
def test_a_block_a_spelling_and_the_servers_own_choice_are_no_fault(wanted: str, taken: str) -> None:
    assert replaced("size", wanted, taken) == []


@pytest.mark.parametrize(
    ("wanted", "taken"), [("300", "256"), ("1000", "0"), ("1100M", "1073741824"), ("5", "10")]
)
def test_a_value_far_off_is_a_fault_with_the_line_to_write(wanted: str, taken: str) -> None:
    assert replaced("size", wanted, taken) == [
        f"hadb:database:settings:size: the server takes {taken} instead of {wanted}; write `size: {taken}`"
    ]


def test_a_trial_that_lacks_files_itself_tells_nothing_of_the_table_cache() -> None:
    assert replaced("table_open_cache", "40000", "2033", limit="8192") == []
    assert replaced("table_open_cache", "40000", "2033") != []


def test_hadbs_own_limit_may_be_cut_and_the_sites_may_not() -> None:
    assert db_open_files.faults(DEFAULTS, "mysql", {}, 20000) == []
    keys = {"open_files_limit": "open-files-limit"}
    (fault,) = db_open_files.faults(DEFAULTS | {"open_files_limit": "30000"}, "mysql", keys, 20000)
    assert "write `open-files-limit: 20000`, or" in fault


def test_the_defaults_are_refused_where_they_do_not_fit() -> None:
    (fault,) = db_open_files.faults(DEFAULTS, "mariadb", {}, 4096)
    assert (
        "needs 8126 open files" in fault
        and "write `max_connections: 3266` and `table_open_cache: 400`" in fault
    )


def test_a_running_server_is_judged_also_by_what_was_set_since_its_start() -> None:
    in_force = {"open_files_limit": 20000, "max_connections": 4096, "table_open_cache": 2000}
    assert not list(db_open_files.lacking(DEFAULTS, "mariadb", in_force))
    assert list(db_open_files.lacking(DEFAULTS, "mariadb", in_force | {"max_connections": 19000}))


@pytest.mark.parametrize(
    ("pacemaker", "may_raise", "expected"), [([7], False, 20000), ([7], True, 90000), ([], False, 65536)]
)
def test_the_limit_is_pacemakers_unless_root_may_raise_it(
    monkeypatch: pytest.MonkeyPatch, pacemaker: list[int], may_raise: bool, expected: int
) -> None:
    hard = {"1": 65536, "7": 20000}
    monkeypatch.setattr(processes, "naming", lambda _: pacemaker)
    monkeypatch.setattr(processes, "name", lambda _: "pacemaker-execd")
    monkeypatch.setattr(
        files, "read", lambda path: f"Max open files  1024  {hard[Path(path).parent.name]}  files\n"
    )

    def run_all(_argv: list[str], **_: Any) -> dict[str, Any]:
        return {"retcode": int(not may_raise), "stdout": "", "stderr": ""}

    assert file_limit.granted(run_all, 90000) == expected
