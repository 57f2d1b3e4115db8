"""Two masters exclude each other by the nodes' leases, whatever becomes of a node or of the holder."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from facts import READY, cluster
from fake_master import SILENT, FakeMaster, both, healthy

import hadb_interrupts
import hadb_turn
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import leases, moves
from hadb_core.orch import lease, progress
from hadb_pair import Pair
from support import imported_by

SETTLED = {"settled": True, "lacking": []}
LEFT: lease.LeftJob = {"function": "dbbackup.restore", "jid": "42", "who": "hadb.restore on the master one"}


def claim(lock: str = "theirs", number: float = 1.0, **flags: bool) -> Any:
    return {
        "who": f"{lock} {number}",
        "lock": lock,
        "number": number,
        "has_begun": False,
        "is_urgent": False,
        **flags,
    }


def held(by: lease.Claim) -> lease.Lease:
    return {"claim": by, "at": 1000.0, "is_given_back": False}


@pytest.mark.parametrize(
    ("asking", "after", "is_granted"),
    [
        (claim("mine"), lease.SECONDS - 1, False),
        (claim("mine", is_urgent=True), 1, False),
        (claim("mine"), lease.SECONDS, True),
        (claim(number=2.0), 1, True),
        (claim(number=0.5), 1, False),
    ],
    ids=["other master", "emergency", "expired", "next run of that master", "late job of its run before"],
)
def test_who_gets_a_lease_that_another_run_has(asking: lease.Claim, after: float, is_granted: bool) -> None:
    kept, answer = lease.claimed(held(claim()), asking, [], 1000 + after)
    assert answer["is_granted"] is is_granted
    assert kept and kept["claim"] == (asking if is_granted else claim())


def test_only_its_holder_gives_a_lease_back_and_a_late_renewal_does_not_take_it_again() -> None:
    begun = claim(has_begun=True)
    assert lease.given_back(held(begun), claim("mine"), 1001) == held(begun)
    after = lease.claimed(lease.given_back(held(begun), begun, 1001), begun, [], 1002)[0]
    assert lease.claimed(after, claim("mine"), [], 1003)[1]["is_granted"]


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(leases, "_file", lambda: tmp_path / "lease")
    return tmp_path / "lease"


def test_a_node_keeps_its_lease_from_job_to_job(file: Path) -> None:
    assert leases.turn(Host(), claim())["is_granted"]
    assert leases.turn(Host(), claim())["was_kept"]
    assert leases.turn(Host(), claim("mine"))["rival"]["who"] == "theirs 1.0"
    leases.turn(Host(), claim(), give_back=True)
    assert leases.turn(Host(), claim("mine"))["is_granted"]


def test_a_node_finds_the_jobs_of_other_runs_by_their_mark(file: Path) -> None:
    jobs: Any = [
        {"fun": "test.sleep", "jid": "1", "pid": 1, "metadata": "a site's own"},
        {"fun": "dbbackup.restore", "jid": "42", "pid": 2, "metadata": {lease.JOB_MARK: LEFT["who"]}},
    ]
    assert leases.turn(Host(jobs=lambda: jobs), claim())["job"] == LEFT
    assert leases.turn(Host(jobs=lambda: jobs[:1]), claim())["is_granted"]


def test_a_renewal_loads_neither_the_pillars_code_nor_other_operations() -> None:
    loaded = imported_by("_modules/hadb_lease.py")
    assert [name for name in loaded if name.startswith(("hadb_core.ops.", "hadb_core.pillar"))] == [
        "hadb_core.ops.leases"
    ]


@pytest.mark.parametrize("given", ["x", {}, claim(number="1"), claim("x" * 600), claim(more=True)])
def test_what_is_no_claim_is_not_kept(file: Path, given: Any) -> None:
    with pytest.raises(Refused, match="is no claim"):
        leases.turn(Host(), given)
    assert not file.exists()


def test_a_lease_that_cannot_be_written_is_not_granted(file: Path) -> None:
    file.mkdir()
    assert list(leases.turn(Host(), claim())) == ["error"]


@pytest.fixture
def nodes(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeMaster]:
    monkeypatch.setattr(hadb_turn, "_POLL", 0)
    answers = {"pacemaker_standby": both(SETTLED), "pacemaker_takeover": both(READY), "test_ping": both(True)}
    with hadb_turn.scope("hadb.drill"):
        yield healthy(monkeypatch, **answers)


@pytest.fixture
def opts(tmp_path: Path) -> dict[str, str]:
    return {"cachedir": str(tmp_path), "master_id": "one"}


def holders(nodes: FakeMaster) -> list[str]:
    return [
        one["claim"]["lock"].split()[0] for one in nodes.leases.values() if one and not one["is_given_back"]
    ]


def test_the_turn_comes_with_the_first_question_marks_changes_and_ends_with_the_command(nodes, opts) -> None:
    with hadb_turn.scope("hadb.backup"):
        Pair(opts, None).do(moves.standby)("db2")
        assert nodes.questions == ["hadb.facts", "pacemaker.standby"]
        assert nodes.asked[1][2]["metadata"][lease.JOB_MARK].startswith(
            "hadb.drill on the master one (process "
        )
        assert holders(nodes) == ["one", "one"]
    assert holders(nodes) == []


@pytest.mark.parametrize(("node", "has_begun"), [("db1", False), ("db1", True), ("db2", True)])
def test_one_node_that_refuses_is_enough_and_the_other_is_let_go(
    nodes, opts, node: str, has_begun: bool
) -> None:
    nodes.turn(node, claim(has_begun=has_begun))
    with pytest.raises(Refused, match="under way: theirs 1.0"), hadb_turn.scope("hadb.drill"):
        Pair(opts, None)
    assert holders(nodes) == ["theirs"]


def test_of_two_that_have_a_node_each_the_one_with_the_first_goes_on_with_new_facts(
    nodes, opts, monkeypatch
) -> None:
    nodes.turn("db2", claim())
    monkeypatch.setattr("hadb_core.waiting.time.sleep", lambda _: nodes.turn("db2", claim(), give_back=True))
    Pair(opts, None)
    assert (holders(nodes), nodes.questions) == (["one", "one"], ["hadb.facts"] * 2)


def test_an_orchestration_waits_without_keeping_a_node(nodes, opts, monkeypatch) -> None:
    nodes.turn("db2", claim(has_begun=True))
    meanwhile = []

    def pause(_seconds: float) -> None:
        meanwhile.extend(holders(nodes))
        nodes.turn("db2", claim(has_begun=True), give_back=True)

    monkeypatch.setattr("hadb_core.waiting.time.sleep", pause)
    nodes.master.take_turn(opts, within=60)
    assert "turn" not in nodes.master.facts(["cluster"])["db1"]
    assert (meanwhile, holders(nodes)) == (["theirs"], ["one", "one"])


def test_a_dead_node_is_not_needed(nodes, opts) -> None:
    nodes.answers["hadb_facts"] = {"db1": {"cluster": cluster(), "takeover": READY}, "db2": SILENT}
    assert Pair(opts, None).do(moves.standby)("db2") == SETTLED


@pytest.mark.parametrize("has_begun", [False, True])
def test_a_slow_node_that_refuses_is_heard_before_the_first_change(nodes, opts, has_begun: bool) -> None:
    known = {"cluster": cluster(), "takeover": READY}
    nodes.answers["hadb_facts"] = [{"db1": SILENT, "db2": known}, both(known)]
    nodes.turn("db1", claim(has_begun=has_begun))
    with pytest.raises((Refused, hadb_interrupts.Interrupted), match="theirs 1.0"):
        Pair(opts, None).do(moves.standby)("db2")
    assert "pacemaker.standby" not in nodes.questions
    assert nodes.leases["db2"] and not nodes.leases["db2"]["claim"]["has_begun"], (
        "it must not stop the holder"
    )


def test_who_watches_a_run_is_told_what_it_waits_for() -> None:
    view, refused = progress.View(), lease.claimed(held(claim()), claim("mine"), [], 1001)[1]
    list(view.lines("salt/job/1/new", {"fun": "hadb.look", "minions": ["db1"]}))
    (line,) = view.lines(
        "salt/job/1/ret/db1", {"fun": "hadb.look", "return": {"turn": refused}, "retcode": 0}
    )
    assert line == "look at everything: db1 waits for theirs 1.0"


def test_a_change_is_not_sent_before_the_nodes_were_asked(nodes, opts) -> None:
    nodes.turn("db1", claim())
    with pytest.raises(Refused, match="under way"):
        Pair(opts, None, asks=False).do(moves.standby, "db2")("db2")
    assert nodes.asked == []


def test_only_an_emergency_goes_on_beside_the_job_of_a_run_that_has_ended(nodes, opts) -> None:
    nodes.left_jobs["db2"] = [LEFT]
    with pytest.raises(Refused, match="dbbackup.restore still runs on db2"), hadb_turn.scope("hadb.drill"):
        Pair(opts, None)
    assert Pair(opts, None, is_emergency=True).do(moves.standby)("db2") == SETTLED


def test_the_turn_lasts_through_the_reboot_of_one_node_after_the_other(nodes, opts) -> None:
    pair = Pair(opts, None)
    for node in ("db2", "db1"):
        del nodes.leases[node]
        # Another master tries at that moment, and steps back.
        nodes.turn(node, claim())
        pair.wait_able(node)
        nodes.turn(node, claim(), give_back=True)
        pair.wait_able(node)
        assert holders(nodes) == ["one", "one"]
    assert pair.do(moves.standby)("db2") == SETTLED


@pytest.mark.parametrize("rival", ["tries", "runs", "has run", "none"])
def test_a_run_that_was_stalled_goes_on_only_if_nobody_had_the_turn(
    nodes, opts, monkeypatch, rival: str
) -> None:
    pair = Pair(opts, None)
    monkeypatch.setattr(lease, "SECONDS", 600)
    later = hadb_turn.time.monotonic() + 600
    monkeypatch.setattr("time.monotonic", lambda: later)
    if rival == "none":
        assert pair.do(moves.standby)("db2") == SETTLED
        return
    other = claim(has_begun=rival != "tries")
    nodes.turn("db1", other)
    if rival == "has run":
        nodes.turn("db1", other, give_back=True)
    with pytest.raises(hadb_interrupts.Interrupted) as end:
        pair.do(moves.standby)("db2")
    assert "has lost its turn to theirs 1.0" in json.dumps(end.value.result)
    assert "pacemaker.standby" not in nodes.questions
