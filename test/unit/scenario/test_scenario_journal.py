"""Journal entries are parsed and placed on the host's clock."""

from __future__ import annotations

import frozen_run
import pytest
from scenario.timeline import journal
from scenario.timeline.clock import Delivery, offsets
from scenario.timeline.journal import Entry

LINE = (frozen_run.DIRECTORY / "db2.jsonl").read_text(encoding="utf-8").splitlines()[0]


def test_entry_is_read_with_its_time_by_both_clocks() -> None:
    entry = journal.parse("db2", LINE)
    assert (entry.node, entry.speaker, entry.priority) == ("db2", "corosync", 6)
    assert entry.text == "  [KNET  ] link: host: 1 link: 0 is down"
    assert entry.wall == pytest.approx(1795688394.581406, abs=1e-6)
    assert entry.at == pytest.approx(23.050291)


@pytest.mark.parametrize("line", ["nonsense", "[]", '{"MESSAGE": "no time"}', '{"__MONOTONIC_TIMESTAMP": "x"', "{}"])
def test_line_that_is_no_entry_is_an_error(line: str) -> None:
    with pytest.raises(ValueError):
        journal.parse("db1", line)


def entry(**fields: str) -> Entry:
    known = {"__MONOTONIC_TIMESTAMP": "5000000", "__REALTIME_TIMESTAMP": "100000000", "_BOOT_ID": "b", "__CURSOR": "c"}
    body = ", ".join(f'"{key}": {value}' for key, value in {**{k: f'"{v}"' for k, v in known.items()}, **fields}.items())
    return journal.parse("db1", f"{{{body}}}")


def test_entry_that_the_journal_read_late_is_placed_when_it_was_said() -> None:
    assert entry(_SOURCE_REALTIME_TIMESTAMP='"97500000"').at == pytest.approx(2.5)


def test_wall_clock_that_was_set_meanwhile_moves_no_entry() -> None:
    assert entry(_SOURCE_REALTIME_TIMESTAMP='"3700000000"').at == 5.0
    assert entry(_SOURCE_REALTIME_TIMESTAMP='"1"').at == 5.0


def test_quickest_delivery_of_a_boot_places_its_clock() -> None:
    heard = [Delivery("db1", "a", 10.0, 110.5), Delivery("db1", "a", 20.0, 120.1), Delivery("db1", "b", 1.0, 130.0)]
    assert offsets(heard) == {("db1", "a"): pytest.approx(100.1), ("db1", "b"): 129.0}


def test_entries_are_placed_by_their_boot_and_an_unheard_one_by_its_wall_clock() -> None:
    said = [Entry("db1", "b", 1.0, 1030.0, "x", 6, "new"), Entry("db1", "a", 20.0, 1020.5, "x", 6, "old"),
            Entry("db1", "z", 3.0, 1025.0, "x", 6, "between")]  # fmt: skip
    found = journal.placed(said, {("db1", "a"): 100.0, ("db1", "b"): 129.0}, -900.0)
    assert [(one.text, one.at) for one in found] == [("old", 120.0), ("between", 125.0), ("new", 130.0)]
