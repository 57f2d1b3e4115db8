"""Every function of every module, called for real through Salt on a whole cluster (``function_table.py``)."""

from __future__ import annotations

import json
import re
from contextlib import closing

import pytest

from scenario import results
from scenario.formula import digest, pillars
from scenario.formula.salt_calls import Salt
from scenario.functions.function_player import Player
from scenario.functions.function_table import CALLS
from scenario.lab import Lab
from scenario.session import Session
from scenario.stage import home_of, wait_whole

pytestmark = pytest.mark.faults

# What useradd and multipath leave behind: copies of what they change, and the WWIDs that ever had a map.
_COPY = re.compile(r".*/etc/((passwd|group|shadow|gshadow|subuid|subgid)-|multipath/wwids)( |$)")
# With the checksum before it; owner and mode are a line of their own.
_KEY = "  /etc/corosync/authkey"


def test_every_function_does_what_it_says_and_is_put_back(converged: Lab, session: Session) -> None:
    session.touched()
    results.BUILD.mkdir(parents=True, exist_ok=True)
    home = home_of(converged)
    before = {node: _lasting(converged, node) for node in converged.nodes}
    pillars.refresh(converged)
    with closing(Salt(converged)) as salt:
        player = Player(converged, salt, home, results.BUILD)
        findings = player.play(CALLS)
    (results.BUILD / "functions.json").write_text(json.dumps(player.record, indent=1) + "\n", encoding="utf-8")
    assert findings == [], "\n" + "\n".join(findings)
    # One node was fenced last: it has come back by itself, and the database is where it was.
    assert wait_whole(converged).home("db-server") == home
    player.close()
    after = {node: _lasting(converged, node) for node in converged.nodes}
    for node in converged.nodes:
        assert {one for one in set(after[node]) ^ set(before[node]) if _KEY not in one} == set(), f"{node} is not as it was"
    # One row replaces it for good.
    (key,) = {one for lines in after.values() for one in lines if _KEY in one}
    assert key not in before[home]
    session.settled()


def _lasting(lab: Lab, node: str) -> list[str]:
    return [line for line in digest.node(lab, node) if not _COPY.match(line)]
