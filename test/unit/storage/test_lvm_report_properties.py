"""A report of LVM that is damaged is never read as one with less in it: what seems absent would be made anew."""

from __future__ import annotations

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from storage_shapes import fixture

from hadb_core.errors import Unreadable
from hadb_core.storage import lvm_report

REPORTS = st.sampled_from(["fullreport.json", "fullreport-active.json", "fullreport-orphan.json"]).map(
    fixture
)
# lvm(8), "VALID NAMES".
NAMES = st.from_regex(r"[a1_.+][a1_.+-]{0,8}", fullmatch=True)


def read(document):
    return lvm_report.parse_report(json.dumps(document), "db1")


@given(REPORTS, st.data())
def test_a_report_that_was_cut_off_is_unreadable(text, data):
    cut = data.draw(st.integers(0, len(text.rstrip()) - 1))
    with pytest.raises(Unreadable):
        lvm_report.parse_report(text[:cut], "db1")


@pytest.mark.parametrize("table", ["vg", "pv", "lv"])
def test_a_group_without_one_of_its_tables_is_unreadable(table):
    document = json.loads(fixture("fullreport.json"))
    del document["report"][0][table]
    with pytest.raises(Unreadable):
        read(document)


@given(REPORTS, st.one_of(st.none(), st.integers(), st.text(), st.lists(st.integers())))
def test_a_section_that_is_none_is_unreadable(text, junk):
    with pytest.raises(Unreadable):
        read({"report": [*json.loads(text)["report"], junk]})


@given(REPORTS, st.text(), st.text())
def test_columns_of_a_newer_lvm_change_nothing(text, name, value):
    document = json.loads(text)
    whole = read(document)
    for section in document["report"]:
        for rows in section.values():
            for row in rows:
                row[f"new_{name}"] = value
    assert read(document) == whole


@given(NAMES, NAMES)
def test_the_name_of_a_device_tells_its_group_and_volume(vg, lv):
    assert lvm_report.split_dm_name(lvm_report.dm_name(vg, lv)) == (vg, lv)
