"""What the marks in a binlog say about half loaded databases."""

import pytest

from hadb_core.backup.store import loads, timelines
from hadb_core.backup.store.binlog import Commit, Statement

DUMP = "shop-before-2026-01-31T141500Z.sql"
SAVED = timelines.stamped("2026-01-31T141500Z")


def logged(*texts, at=SAVED):
    return [
        Statement(1, Commit(f"0-1-{number}", 0, 0, at), text.removesuffix(";\n"))
        for number, text in enumerate(texts, 1)
    ]


@pytest.mark.parametrize("name", ["shop", "a`b", "größe */ x"])
@pytest.mark.parametrize("exists", [True, False])
def test_a_load_lasts_from_its_first_beginning_to_its_end(name, exists):
    begins = loads.end(name, exists).replace("restore ends", f"restore begins {DUMP}")
    assert loads.after({}, logged(begins, begins)) == {name: loads.Load(DUMP, "0-1-1", is_marked=True)}
    assert loads.after({}, logged(begins, begins, loads.end(name, exists))) == {}


@pytest.mark.parametrize(
    "text",
    [
        "DROP DATABASE IF EXISTS `shop`",
        "CREATE DATABASE IF NOT EXISTS `own` /* `shop` /* hadb restore begins */",
        "CREATE DATABASE IF NOT EXISTS `shop` /* hadb restore begins $(reboot).sql */",
    ],
)
def test_a_clients_statement_begins_no_load(text):
    assert loads.after({}, logged(text)) == {}


def test_a_load_without_marks_is_known_from_the_record_from_its_drop_on():
    live, drop = loads.recorded({"shop": f"/backup/{DUMP}"}), "DROP DATABASE IF EXISTS `shop`"
    assert loads.after({}, logged(drop, at=SAVED - 1), live, SAVED) == {}
    assert loads.after({}, logged(drop), live, SAVED) == live == loads.after({}, [], live, SAVED + 1)
    assert loads.after(live, logged(drop, at=SAVED + 9), {}, SAVED + 10) == {}
