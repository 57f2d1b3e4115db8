"""hadb_core.settings says what the schema says, and what real pillars give."""

import runpy

import pytest
from pillars import EXAMPLES, SMALL, document, with_
from shapes import mismatches

from documents import ROOT, load
from hadb_core.pillar.document import redacted
from hadb_core.settings import Document

PILLARS = ["pillar.example", "test/lab/pillar.sls", *(str(path.relative_to(ROOT)) for path in EXAMPLES)]


def test_is_up_to_date():
    tool = runpy.run_path(str(ROOT / "tools/settings_types.py"))
    assert tool["TARGET"].read_text() == tool["source"](), "run: make docs"


@pytest.mark.parametrize("path", PILLARS)
def test_a_real_document_has_each_key_and_no_other(path):
    merged = document(load(path)["hadb"])
    assert mismatches(merged, Document) == []
    assert mismatches(redacted(merged), Document) == []


def test_a_wrong_document_is_noticed():
    wrong = document(with_("storage:luns", [{"wwn": "36001405", "retire": "soon"}], SMALL))
    assert mismatches(wrong, Document) == [
        ":storage:luns:0:wwid: missing",
        ":storage:luns:0:wwn: unknown",
        ":storage:luns:0:retire: str",
    ]
