"""After the faults: did `hadb.why` name what was played?"""

from __future__ import annotations

import json
from dataclasses import asdict

import pytest

from scenario import causes, results

pytestmark = [pytest.mark.faults, pytest.mark.position(50)]


def test_why_names_nine_causes_of_ten() -> None:
    answers = causes.answers()
    assert answers, "hadb.why was asked after no scenario: run test_faults.py with HADB_FAULTS=all first"
    kept = json.dumps([asdict(one) for one in answers], indent=1)
    (results.BUILD / "causes.json").write_text(kept + "\n", encoding="utf-8")
    missed = [f"{one.scenario}: {one.said}" for one in answers if not one.named]
    assert causes.enough(len(answers) - len(missed), len(missed)), "\n".join(missed)
