"""The decisions about access. test/tool/test_access.py has them on real servers."""

from __future__ import annotations

import pytest

from documents import document
from hadb_core.database import db_access, db_audit, db_cells, db_hosts, db_password
from hadb_core.database.db_access import Facts
from hadb_core.database.db_accounts import Grant, Held, Method, Session
from hadb_core.errors import Invalid, Refused
from hadb_core.orch import progress, remote, step
from hadb_core.pillar import access, account_faults

HOSTS = [
    "%", "10.%", "10.20.%", "10.20.%.%", "10.20.0.%", "10.20.0.1%", "10.%.0.7", "10.20.0._", "10.20.0.7", "10.30.0.%",
    "10.20.0.0/255.255.255.0", "10.20.0.0/255.255.0.0", "10.20.0.0/255.255.255.128", "localhost", "2001:db8::%",
]  # fmt: skip
CLIENTS = [
    "10.20.0.7",
    "10.20.0.17",
    "10.20.0.200",
    "10.20.1.7",
    "10.30.0.7",
    "11.0.0.1",
    "localhost",
    "2001:db8::7",
]


def held(name="nova", host="%", password="old", **more):
    methods = (Method(db_password.NATIVE, db_password.stored("mariadb", password) if password else b""),)
    return Held(name, host, methods, **{"is_marked": name == "nova", **more})


def wanted(other_accounts=(), close=(), **accounts):
    said = {
        "presets": [],
        "databases": {},
        "accounts": accounts,
        "other_accounts": other_accounts,
        "close": close,
    }
    return access.wanted(said, {"hadb": {"database": said}})


def decided(target, *accounts, **facts):
    changes, held_back = db_access.plan(Facts("mariadb", accounts, **facts), target)
    return list(map(str, changes)), "\n".join(map(str, held_back))


@pytest.mark.parametrize("host", HOSTS)
def test_a_host_stays_open_only_within_the_pillars_and_is_locked_only_where_it_is_wider(host):
    for given in HOSTS:
        mine, theirs = (
            {one for one in CLIENTS if db_hosts.admits(pattern, one)} for pattern in (host, given)
        )
        fate = db_hosts.fate(host, [given])
        assert fate is not db_hosts.Fate.OPEN or mine <= theirs, given
        assert (
            fate is not db_hosts.Fate.LOCKED or not mine & theirs or (theirs <= mine and "/" not in host)
        ), given


def test_a_name_may_be_any_address():
    assert db_hosts.fate("ctl1.example.org", ["10.20.0.%"]) is db_hosts.Fate.DROPPED
    target = wanted(nova={"password": "old", "hosts": ["10.20.0.%"]})
    assert "from ctl1" in decided(target, held(), sessions=[Session(1, "nova", "ctl1")])[1]


def test_sessions_from_hosts_that_stay_need_no_word():
    target = wanted(nova={"password": "old", "hosts": ["10.20.0.%"]})
    changes, held_back = decided(target, held(), sessions=[Session(1, "nova", "10.20.0.7")])
    assert (changes[0], changes[-1]) == (
        "account nova@10.20.0.%: none -> present",
        "account nova@%: open -> locked",
    )
    assert held_back == ""


def test_a_session_that_has_outlived_its_lock_is_still_named():
    facts = {"sessions": [Session(1, "nova", "10.0.0.1")]}
    assert "sessions of nova from 10.0.0.1" in decided(wanted(), held(is_locked=True), **facts)[1]
    assert decided(wanted(close=["nova"]), held(is_locked=True), **facts) == (
        ["sessions of nova from 10.0.0.1: open -> ended"],
        "",
    )


@pytest.mark.parametrize("has_tls", [True, False])
def test_tls_is_required_without_a_word_where_all_sessions_have_it(has_tls):
    target = wanted(nova={"password": "old", "tls": True})
    changes, held_back = decided(target, held(), sessions=[Session(1, "nova", "10.0.0.1", has_tls)])
    assert bool(changes) == has_tls != bool(held_back)
    assert "has no TLS" in decided(target, held(), has_tls=False)[1]
    assert decided(wanted(nova={"password": "old"}), held(tls="ANY"))[0] == [
        "TLS of nova@%: required -> optional"
    ]


def test_an_account_that_was_locked_before_hadb_knew_it_is_not_opened():
    target = wanted(nova={"password": "old"})
    assert decided(target, held(is_locked=True, is_marked=False))[0] == []
    assert decided(target, held(is_locked=True)) == (["account nova@%: locked -> open"], "")


def test_a_grant_that_another_covers_goes_without_a_word():
    grants = {"`a\\_b`.*": Grant("a_b", {"SELECT"}), "TABLE `a_b`.`t`": Grant("a_b", {"SELECT"}, part="t")}
    target = wanted(nova={"password": "old", "grants": {"a_b": "SELECT"}})
    assert decided(target, held(grants=grants), sessions=[Session(1, "nova", "10.0.0.1")]) == (
        ["grant of nova@% on TABLE a_b.t: SELECT -> none"],
        "",
    )


def test_a_definer_is_not_dropped_without_the_word():
    said = {"nova": {"password": "old", "hosts": ["10.20.0.%"]}}
    there, facts = (held(host="10.%.0.7"), held(host="10.20.0.%")), {"definers": {"nova@10.%.0.7"}}
    changes, held_back = decided(wanted(**said), *there, **facts)
    assert changes == [] and "run as this account" in held_back
    assert decided(wanted(close=["nova"], **said), *there, **facts)[0] == [
        "account nova@10.%.0.7: present -> none"
    ]


def cells(*urls):
    return list(db_cells.with_passwords({"database": "nova_api", "uuid": "c", "url": url} for url in urls))


def test_a_cell_is_read_as_nova_does():
    found = cells(
        "mysql+pymysql://nova:a/b#%40@[::1]:3306/nova?x=1", "{scheme}://{username}:{password}@h/nova", None
    )
    assert [(one.user, one.password, one.host, one.place) for one in found] == [
        ("nova", "a/b#@", "::1", "[::1]:3306/nova")
    ]
    assert "a/b" not in repr(found)


def test_no_new_host_takes_a_cells_clients_from_their_password():
    target = wanted(nova={"password": "new", "hosts": ["10.%"]})
    changes, held_back = decided(target, held(), cells=cells("mysql://nova:old@10.0.0.9/nova"))
    assert changes == [] and "still holds it" in held_back
    changes, held_back = decided(target, held(), unread_cells="ERROR 1205")
    assert changes == [] and "ERROR 1205" in held_back
    assert decided(target, held(), cells=cells("mysql://nova:another@10.0.0.9/nova"))[1] == ""


def test_a_cell_of_this_server_with_a_lost_password_is_told():
    facts = Facts(
        "mariadb", [held()], cells=cells("mysql://nova:gone@10.0.0.9/nova", "mysql://nova:own@cell2/nova")
    )
    (told,) = db_audit.stale_cells(facts, wanted(nova={"password": "old"}), ["10.0.0.9"])
    assert "a password that nova does not have" in told.found and "gone" not in str(told)


def test_who_the_pillar_does_not_explain():
    accounts = [
        held(), held("mariadb.sys", "localhost"), held("root", "%"), held("report"), held("heat"),
        held("bare", password=""),
        held("gone", is_locked=True), Held("PUBLIC", "", grants={"`test`.*": Grant("test", {"SELECT"})}),
    ]  # fmt: skip

    def told(**more):
        target = wanted(["report"], nova={"password": "old"}, **more)
        return [one.found for one in db_audit.unexplained(accounts, target)]

    always = ["account bare@% needs no password", "every account has SELECT on test"]
    unknown = [f"account {who} is not in the pillar, and can log in" for who in ("root@%", "heat@%")]
    assert told() == [*unknown, *always]
    assert told(tool={"password": "x", "admin": True, "hosts": ["10.0.0.1"]}) == [unknown[0], *always]


def test_a_password_of_the_servers_own_accounts_is_told():
    (told,) = db_audit.unexplained([held("mysql", "localhost")], wanted())
    assert told.found == "account mysql@localhost has a password, of which the pillar says nothing"
    assert not list(db_audit.unexplained([held("mysql", "localhost")], wanted(["mysql"])))


def test_no_run_flushes_away_the_account_of_a_service_that_is_at_work():
    facts = Facts(
        "mariadb", [], [Session(1, "heat", "10.0.0.1")], unflushed=[Held("heat", "%"), Held("idle", "%")]
    )
    (told,) = db_audit.in_memory_only(facts, wanted())
    assert told.found.endswith(": heat@%")
    assert not list(db_audit.in_memory_only(facts, wanted(close=["heat"])))


@pytest.mark.parametrize("said", ["root", "nova@%", "report", "novs", True])
def test_the_word_is_only_for_an_account_that_hadb_may_close(said):
    there = [held(), held("heat"), held("root"), held("report")]
    assert access.closing(wanted(["report"]), "nova, heat", there).close == {"nova", "heat"}
    with pytest.raises(Refused, match=f"close: {said} .*heat, nova,"):
        access.closing(wanted(["report"]), said, there)


def test_a_word_that_comes_after_the_new_password_says_that_it_ends_no_session():
    facts = Facts("mariadb", [held()], [Session(1, "nova", "10.0.0.1")])
    (told,) = db_audit.spared(facts, wanted(close=["nova"], nova={"password": "old"}))
    assert "sessions of nova stay open" in told.found
    assert not list(db_audit.spared(facts, wanted(close=["nova"], nova={"password": "new"})))


def test_a_restore_locks_no_account_whose_clients_would_go_on_working():
    live = [held(name) for name in ("nova", "keystone", "heat", "idle", "leaked", "wider")]
    restored = [
        held(), held("keystone", grants={"`a`.*": Grant("a", {"SELECT"})}), held("heat", is_marked=True), held("idle"),
        held("leaked", password="before"), held("wider"), held("wider", "10.%"),
    ]  # fmt: skip
    in_use = {one.name for one in live} - {"idle"}
    assert db_audit.working(restored, live, in_use, wanted()) == {"keystone", "heat"}
    assert db_audit.working(restored, live, in_use, wanted(close=["heat"])) == {"keystone"}


def test_a_missing_password_is_named_and_no_password_is_shown():
    with pytest.raises(Invalid, match="accounts:nova:password"):
        wanted(nova={})
    target = wanted(nova={"password": "s3cret"})
    assert "s3cret" not in repr([target, db_access.plan(Facts("mariadb", []), target)])


@pytest.mark.parametrize(
    ("account", "more", "words"),
    [
        ({"admin": True}, {}, "tool:hosts: is missing"),
        ({"admin": True, "hosts": ["10.0.0.1", "%.%"]}, {}, "from named hosts only"),
        (
            {"admin": True, "hosts": ["10.0.0.1"], "grants": {"nova": "SELECT"}},
            {},
            "either `grants` or `admin`",
        ),
        ({}, {"other_accounts": ["tool"]}, "remove it from one of them"),
        ({}, {"close": ["root"]}, "which the server needs"),
    ],
)
def test_faults_of_the_pillar(account, more, words):
    database = document()["database"]
    database = database | more | {"accounts": {**database["accounts"], "tool": {"password": "x", **account}}}
    (fault,) = account_faults.faults(database)
    assert words in fault


def test_a_runs_summary_has_each_closing_and_each_warning():
    state = {
        "result": True,
        "changes": {"account a@%": {"old": "open", "new": "locked"}},
        "warnings": ["b@% is open"],
    }
    answered = remote.Answers(
        found={"db1": {"dbinstance_|-x_|-y_|-content_present": {**state, "comment": ""}}}, failed={}
    )
    shown = progress.summary({"step": step.outcome({"db1": "db1"}, answered, False)})
    assert (shown["access"], shown["warnings"]) == (["account a@%: open -> locked"], ["b@% is open"])


@pytest.mark.parametrize(
    ("settings", "error", "is_warning"),
    [
        ({"log_bin_trust_function_creators": "ON"}, "ERROR 1419 (HY000)", True),
        ({"log_bin_trust_function_creators": "OFF"}, "ERROR 1419 (HY000)", False),
        ({}, "ERROR 1419 (HY000)", False),
        ({"log_bin_trust_function_creators": "ON"}, "ERROR 1044 (42000)", False),
    ],
)
def test_a_refused_trigger_is_a_warning_only_where_the_pillar_allows_triggers(settings, error, is_warning):
    surveyed, rehearsed = db_access.fault(f"a: {error}", "this"), db_access.fault(f"b: {error}", "that")
    assert db_audit.faults([surveyed], [rehearsed], settings) == [
        {"found": f"a: {error}", "remedy": "this", "warning": False},
        {"found": f"b: {error}", "remedy": "that", "warning": is_warning},
    ]
