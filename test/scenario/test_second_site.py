"""A source and its standby, each a pair of containers, under a writer that offers rows to both."""

from __future__ import annotations

import itertools
import random
import re
import time

import pytest

from hadb_core.sites import state
from scenario import results
from scenario.at_once import of_each
from scenario.cloud import events
from scenario.session import down
from scenario.site_pair import PATIENCE, Sites
from scenario.stage import home_of
from scenario.wait import until

pytestmark = pytest.mark.faults

_EVENTS = {"mariadb": 40, "mysql": 10}
_IS_STANDBY = """grep -q '"is_writer": false' /dbmnt/.hadb-role"""
_OF_ROLE = "flock /run/hadb-role.lock sleep 600"
_OF_ROW = "mysql -e 'LOCK TABLES hadb_sites.terms READ; DO SLEEP(600)'"
_IS_ASKED = "mysql -Ne 'SELECT 1 FROM hadb_sites.requests WHERE at > UNIX_TIMESTAMP() - 5' | grep -q 1"
_IS_ANNOUNCED = (
    "mysql -Ne 'SELECT writer != @@server_id FROM hadb_sites.terms ORDER BY number DESC LIMIT 1' | grep -q 1"
)
# Whether it is held at the source, by what, and what shows there that the hand-over has come so far.
_STEPS = {
    "asked": (True, _OF_ROLE, _IS_ASKED),
    "decided": (True, _OF_ROW, _IS_STANDBY),
    "announced": (False, _OF_ROLE, _IS_ANNOUNCED),
}


@pytest.fixture(scope="module", params=_EVENTS)
def sites(request):
    folder = results.BUILD / "second-site"
    made = Sites(folder, request.param)
    try:
        made.start()
        made.build()
        yield made
    finally:
        down(made.lab)


def switchover(sites, chance):
    name = chance.choice(sorted(sites.labs))
    events.ready(sites.labs[name])
    assert "outage" in (done := sites.runner(name, "switchover")), done


def power_cut(sites, chance):
    lab = sites.labs[chance.choice(sorted(sites.labs))]
    lab.verb("power", events.ready(lab), "off")
    time.sleep(chance.uniform(5, 15))
    lab.verb("mend")
    home_of(lab)
    lab.wait_minions()


def cut_link(sites, chance):
    with sites.cut():
        time.sleep(chance.uniform(3, 20))


def promotion(sites, _):
    name = sites.other(sites.source)
    assert (done := sites.runner(name, "promote")).get("result") == f"{name} takes the writes", done
    sites.source = name


def interrupted_promotion(sites, chance):
    """Hold a hand-over at one of its steps, cut the power of either active node there, and run the command again.

    Unheld it takes a fifth of a second, and the power would go after it.
    """
    name = sites.other(sites.source)
    source, standby = (events.ready(sites.labs[one]) for one in (sites.source, name))
    step, (is_at_source, hold, reached) = chance.choice(sorted(_STEPS.items()))
    holder, victim, ask = source if is_at_source else standby, chance.choice((source, standby)), sites.lab.ask
    ask(holder, f"systemd-run --collect --unit=hold {hold}; sleep 1")
    ask(standby, "systemd-run --collect $(command -v salt-call) dbsite.promote")
    until(lambda: ask(source, reached, check=False).returncode == 0, PATIENCE, f"never {step}", 0.1)
    assert ask(standby, _IS_STANDBY, check=False).returncode == 0, "the hand-over was not held"
    sites.lab.verb("power", victim, "off")
    if holder != victim:
        ask(holder, "systemctl stop hold")
    print(f"{step}; {victim} of the {'source' if victim == source else 'standby'} is off", flush=True)
    lab = sites.labs[sites.source if victim == source else name]
    time.sleep(10)
    lab.verb("mend")
    home_of(lab)
    lab.wait_minions()
    until(lambda: "result" in sites.runner(name, "promote"), PATIENCE, lambda: sites.status(name), 3)
    sites.source = name


def assert_one_writer(taken, changes):
    """Return the pauses between the sites' turns, of which there is one for each promotion."""
    turns = [list(some) for _, some in itertools.groupby(sorted(taken), lambda one: one[3])]
    assert len(turns) == changes + 1, [(some[0][3], len(some)) for some in turns]
    return [after[0][1] - before[-1][1] for before, after in itertools.pairwise(turns)]


def test_no_row_is_lost_and_one_site_writes_through_a_seeded_sequence(sites):
    chance, changes = random.Random(130), 0
    kinds = [switchover, power_cut, cut_link, promotion, interrupted_promotion]
    order = kinds * (_EVENTS[sites.lab.database["flavour"]] // len(kinds))
    chance.shuffle(order)
    with sites.writing() as taken:
        for event in order:
            before, began = sites.source, time.monotonic()
            event(sites, chance)
            changes += sites.source != before
            sites.wait_following()
            since = time.monotonic()
            until(lambda since=since: taken and taken[-1][0] > since, PATIENCE, "no site takes a write", 0.2)
            print(f"{event.__name__}: {time.monotonic() - began:.0f} s, {sites.source} writes", flush=True)
    print("pauses of the promotions:", [round(one, 1) for one in assert_one_writer(taken, changes)])
    sites.wait_following()
    north, south = map(sites.rows, sites.labs)
    assert north == south >= {row for _, _, row, _ in taken}


def test_a_lost_source_returns_as_the_standby_and_its_last_commits_are_kept(sites):
    old, new = sites.source, sites.other(sites.source)
    lost = sites.labs[old]
    with sites.writing() as taken:
        until(lambda: len(taken) > 20, PATIENCE, "no writes")
        with sites.cut():
            count = len(taken)
            until(lambda: len(taken) > count + 20, PATIENCE, "no writes")
            of_each(lost.nodes, lambda node: lost.verb("power", node, "off"))
        assert "force=True" in sites.runner(new, "promote")["error"]
        arrived = sites.rows(new)
        done = sites.runner(new, "promote", "force=True")
        sites.source = new
        lost.verb("mend")
        until(lambda: "#standby-diverged" in sites.status(old), 2 * PATIENCE, lambda: sites.status(old), 2)
    assert_one_writer(taken, 1)
    only_there = {row for _, _, row, name in taken if name == old} - arrived
    assert only_there and only_there <= sites.rows(old) and not only_there & sites.rows(new)
    # Each row is a commit, so the report leaves out as many as only the old source has.
    is_mysql = lost.database["flavour"] == "mysql"
    commits = sites.sql(old, f"SELECT @@GLOBAL.{'gtid_executed' if is_mysql else 'gtid_binlog_state'}")
    (beyond,) = state.beyond(commits.replace("\\n", "").strip(), done["has all commits up to"])
    first, last = map(int, re.findall(r"\d+", beyond)[-2:])
    assert last - first + 1 == len(sites.rows(old) - arrived) and arrived <= sites.rows(new)
    lost.wait_minions()
    sites.pass_backup()
    seeded = sites.runner(old, "restore", "standby=True", "replace=True")
    kept = lost.ask(home_of(lost), f"cat {seeded['unreplicated']}").stdout
    assert all(f"@1={row}" in kept for row in only_there) and not any(f"@1={row}" in kept for row in arrived)
    sites.wait_following()
    assert sites.rows(old) == sites.rows(new)
    promotion(sites, None)
    sites.wait_following()


def test_both_sites_verify_and_make_backups(sites):
    for name in sites.labs:
        assert "error" not in (made := sites.runner(name, "backup")), made
        until(
            lambda name=name: sites.status(name).startswith("OK"),
            PATIENCE,
            lambda name=name: sites.status(name),
            2,
        )
        sites.orchestrate(name)
        verified = sites.runner(name, "verify")
        assert (verified["access"], verified["clients"]) == ("proven", "proven"), verified
        role = "the source; its standby is " if name == sites.source else "the standby, and is "
        assert re.fullmatch(rf"{role}(at most )?\d+ s behind", sites.runner(name, "status")["site"])
