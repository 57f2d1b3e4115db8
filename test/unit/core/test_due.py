"""A run leaves its steps out only where nothing is missing and no state would change anything."""

from __future__ import annotations

from typing import Any

import pytest
from core_shapes import whole

from documents import document
from hadb_core.orch import due
from hadb_core.pillar.document import digest

CURRENT = {"digest": digest(document())}
DONE = {"__id__": "one", "result": True, "changes": {}}


def test_a_whole_cluster_lacks_nothing() -> None:
    known = whole()
    for node in known.values():
        node["configuration"] = []
    assert (
        due.lacking(
            document(),
            {
                node: {topic: told[topic] for topic in (*due.TOPICS, "clients")} | CURRENT
                for node, told in known.items()
            },
        )
        == ""
    )


@pytest.mark.parametrize(
    ("topic", "value"), [("luns", []), ("bmc", {"error": "no answer"}), ("cluster", {"error": "none"})]
)
def test_what_a_preflight_or_a_proof_would_find_is_to_be_done(topic: str, value: Any) -> None:
    known = whole()
    known["db2"][topic] = value
    assert due.lacking(document(), {node: told | CURRENT for node, told in known.items()})


@pytest.mark.parametrize(
    ("state", "why"),
    [
        (DONE, ""),
        ({**DONE, "result": None}, "db1: one"),
        ({**DONE, "result": False}, "db1: one"),
        ({**DONE, "changes": {"a": "b"}}, "db1: one"),
    ],
)
def test_a_state_that_would_change_something_is_named(state: dict[str, Any], why: str) -> None:
    assert due.predicted({"db1": {"x": DONE, "y": state}}) == why


def test_an_sls_that_does_not_compile_is_to_be_done() -> None:
    assert due.predicted({"db1": ["Rendering SLS failed"]}) == "db1: ['Rendering SLS failed']"
