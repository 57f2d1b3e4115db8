"""The rule that moves the database off a node without the client network, judged by each release's scheduler."""

from __future__ import annotations

import itertools
import tempfile
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from pathlib import Path

import pytest
from cib_bench import Bench

from hadb_core import notices
from hadb_core.effects import cluster
from hadb_core.notices import BAD, DEGRADED, GOOD, HEALTH, PEER_HEALTH
from hadb_core.pacemaker import cib_change, cib_health
from hadb_core.pacemaker.cib_wanted import wanted

ABSENT = ""
OTHER = {"db1": "db2", "db2": "db1"}


@pytest.fixture(scope="module", params=["bookworm", "trixie", "sid"])
def built(request) -> Iterator[Bench]:
    # Below /tmp, which the chroots share.
    with tempfile.TemporaryDirectory(prefix="hadb-tool-", dir="/tmp") as directory:
        made = Bench(request.param, "hadb", Path(directory))
        made.two_nodes_online()
        made.apply(made.document())
        made.let_pacemaker_work()
        yield made


def published(own, peer):
    """Return the attributes of a node whose monitor finds itself and its peer so. One that does not run has none."""
    return {HEALTH: own, **({PEER_HEALTH: BAD} if peer == BAD else {})} if own else {}


def fate(bench, root, active, of_active, of_passive):
    """Return what becomes of the database: ``stays``, ``moves``, or the actions of anything else."""
    both = {active: published(of_active, of_passive), OTHER[active]: published(of_passive, of_active)}
    service = wanted(bench.document()).service()
    planned = cluster.simulated(bench.run_all, cib_health.with_attributes(root, both))
    actions = {
        (one.what, one.target, one.to) for one in planned if one.target in service or one.what == "fence"
    }
    if actions == {("move", name, OTHER[active]) for name in service}:
        return "moves"
    return actions or "stays"


def preferring(root, node, score):
    ET.SubElement(
        root.find("configuration/constraints"), "rsc_location", id="site", rsc="db", node=node, score=score
    )
    return root


def expired_move(root, node):
    """Add what `crm_resource --move --lifetime` leaves behind."""
    location = ET.SubElement(
        root.find("configuration/constraints"), "rsc_location", id="cli-prefer-db", rsc="db"
    )
    rule = ET.SubElement(location, "rule", id="cli-prefer-rule-db", score="INFINITY")
    ET.SubElement(rule, "expression", id="cli-prefer-expr-db", attribute="#uname", operation="eq", value=node)
    ET.SubElement(
        rule, "date_expression", id="cli-prefer-lifetime-end-db", operation="lt", end="2020-01-01 00:00:00"
    )
    return root


# What an operator has done, and whether the database may still leave a bad node for a good one.
HOLDS = {
    "nothing": (lambda root, active: root, True),
    "the passive node is banned": (lambda root, active: cib_change.ban(root, "db", OTHER[active]), False),
    "the passive node is in standby": (
        lambda root, active: cib_change.standby(root, OTHER[active], True),
        False,
    ),
    "maintenance mode": (lambda root, active: cib_change.maintenance(root, True), False),
    "a move to the active node": (lambda root, active: cib_change.move(root, "db", active), False),
    "an expired move to the active node": (expired_move, True),
    "a preference of 10000 for the active node": (
        lambda root, active: preferring(root, active, "10000"),
        True,
    ),
    "a preference of 100 for the passive node": (
        lambda root, active: preferring(root, OTHER[active], "100"),
        True,
    ),
}


@pytest.mark.parametrize("hold", HOLDS)
def test_the_database_moves_only_from_a_bad_node_to_a_good_one_and_is_never_stopped(built, hold):
    held, may_move = HOLDS[hold]
    active = built.module.where()
    root = held(built.root(), active)
    values = (GOOD, DEGRADED, BAD, ABSENT) if hold == "nothing" else (GOOD, BAD, ABSENT)
    found = {pair: fate(built, root, active, *pair) for pair in itertools.product(values, repeat=2)}
    assert {pair: one for pair, one in found.items() if one != "stays"} == (
        {(BAD, GOOD): "moves"} if may_move else {}
    )


def test_an_operators_move_wins_also_to_a_bad_node(built):
    active = built.module.where()
    assert fate(built, cib_change.move(built.root(), "db", OTHER[active]), active, GOOD, BAD) == "moves"


def test_a_node_that_is_left_alone_runs_the_database_whatever_its_health(built):
    active = built.module.where()
    assert fate(built, cib_change.standby(built.root(), active, True), active, GOOD, BAD) == "moves"


def _without_rule(root, _):
    constraints = root.find("configuration/constraints")
    constraints.remove(constraints.find(f"*[@id='{cib_health.CONSTRAINT}']"))
    return root


@pytest.mark.parametrize(
    ("held", "code", "remedy"),
    [
        (expired_move, None, None),
        (lambda root, active: cib_change.move(root, "db", active), "pinned", "`crm resource clear db`"),
        (
            lambda root, active: preferring(root, active, "INFINITY"),
            "pinned",
            "`crm_simulate -sL` shows the scores",
        ),
        (_without_rule, "rule-missing", "`salt-run hadb.deploy`"),
        (
            lambda root, active: cib_health.with_attributes(root, {active: {HEALTH: GOOD}}),
            "monitor-stopped",
            None,
        ),
    ],
    ids=["expired move", "move", "preference", "no rule", "no attribute"],
)
def test_what_would_keep_the_database_on_a_bad_node_is_named_beforehand(
    built, monkeypatch, tmp_path, held, code, remedy
):
    (tmp_path / "settings").write_text('{"backup": {}}')
    monkeypatch.setattr(notices, "OF_SERVICE", str(tmp_path / "settings"))
    # No attribute manager runs beside a file.
    monkeypatch.setattr("hadb_core.status.reports.asked", lambda *_: notices.WELL)
    before, active = built.cib.read_bytes(), built.module.where()
    root = held(cib_health.with_attributes(built.root(), dict.fromkeys(OTHER, {HEALTH: GOOD})), active)
    built.cib.write_bytes(ET.tostring(root))
    try:
        foreseen = built.module.takeover()
    finally:
        built.cib.write_bytes(before)
    assert foreseen["ready"]
    assert [one["code"] for one in foreseen["findings"]] == ([code] if code else [])
    assert not remedy or foreseen["findings"][0]["remedy"] == remedy
