"""Test Kitchen on the lab's nodes, as people type it. Needs Ruby and the gems of the Gemfile: `bundle install`."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hadb_core.orch.proofs import TOPICS
from scenario.lab import CHECKOUT, Lab
from scenario.session import Session, up

pytestmark = pytest.mark.faults

_SECONDS = 1800


def kitchen(*words: str, lab: str = "") -> subprocess.CompletedProcess[str]:
    """Type a command of Kitchen's in the project's root; ``lab`` is another one than the scenarios'."""
    return subprocess.run(
        ["bundle", "exec", "kitchen", *words],
        cwd=CHECKOUT,
        env={**os.environ, **({"HADB_LAB": lab} if lab else {})},
        capture_output=True,
        text=True,
        timeout=_SECONDS,
        check=False,
    )


@pytest.fixture(scope="module", autouse=True)
def installed() -> None:
    """Nothing else here needs Ruby, so it may be missing."""
    if not shutil.which("bundle") or kitchen("version").returncode != 0:
        pytest.skip("Test Kitchen is not installed here: docs/development.md has the two commands")


@pytest.fixture
def whole(converged: Lab) -> Iterator[Lab]:
    """The lab with a whole cluster; Kitchen forgets its nodes afterwards and leaves the lab, which it has not begun."""
    yield converged
    done = kitchen("destroy")
    assert done.returncode == 0, done.stdout
    assert converged.power("db1") == "on", "Kitchen ended a lab that it had not begun"
    for node in converged.nodes:
        left = converged.ask(node, "ls -A /root/kitchen || true").stdout
        assert left == "", f"on {node} is still the pillar: {left}"


def test_converge_changes_nothing_of_a_built_pair_and_verify_proves_it(whole: Lab, session: Session) -> None:
    session.touched()
    before = _untouched(whole)
    done = kitchen("converge")
    assert done.returncode == 0, done.stdout[-4000:]
    assert len(re.findall(r"Failed:\s+0\b", done.stdout)) == len(whole.nodes), done.stdout[-4000:]
    assert "(changed=" not in done.stdout, done.stdout[-4000:]
    for node in whole.nodes:
        assert whole.ask(node, "stat -c %a /root").stdout.strip() == "700", "others can read the pillar"
    assert _untouched(whole) == before
    assert kitchen("verify").returncode == 0
    whole.ask(whole.nodes[0], "crm --wait resource stop db", timeout=180)
    assert kitchen("verify").returncode != 0, "nobody notices that the database is stopped"
    whole.ask(whole.nodes[0], "crm --wait resource start db", timeout=180)
    session.settled()


def test_from_nothing_a_pair_is_built_proven_and_taken_down(session: Session) -> None:
    """README's line as it stands, in a lab that Kitchen begins. Two cores carry one, so the scenarios' rests."""
    readme = (CHECKOUT / "README.md").read_text(encoding="utf-8")
    (line,) = re.findall(r"^bundle exec kitchen (test \S+)", readme, re.MULTILINE)
    session.touched()
    session.lab.verb("down")
    try:
        done = kitchen(*line.split(), lab="kitchen")
    finally:
        up(session.lab)
    assert done.returncode == 0, done.stdout[-4000:]
    assert done.stdout.count("proven") == len(TOPICS.keys() - {"sbd"}), done.stdout[-4000:]
    assert not Path("/run/netns/hadb-kitchen").exists(), "the lab that Kitchen began is still there"


def _untouched(lab: Lab) -> list[object]:
    """Return what no run may change: the cluster's configuration and the server's process."""
    return [lab.epoch(), *(lab.ask(node, "pidof mariadbd mysqld || true").stdout for node in lab.nodes)]
