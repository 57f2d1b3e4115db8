"""What ipmitool really printed (1.8.19 against ipmi_sim), read."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hadb_core.errors import Refused, Unreadable
from hadb_core.fencing.ipmi_answers import guid, pairs, power, refuses_session, same_machine, user_id, users

FIXTURES = Path(__file__).parent / "fixtures"
GUID = "0102030405060708090a0b0c0d0e0f10"


def read(name: str) -> str:
    return (FIXTURES / f"ipmitool-1.8.19/{name}.txt").read_text()


@pytest.mark.parametrize("word", ["on", "off"])
def test_the_power_is_read(word: str) -> None:
    assert power(read(f"power-{word}")) == word


@pytest.mark.parametrize(
    "text", ["", "Chassis Power is unknown\n", "Error: Unable to establish IPMI v2 / RMCP+ session\n"]
)
def test_an_unknown_power_is_neither_on_nor_off(text: str) -> None:
    with pytest.raises(Unreadable):
        power(text)


def test_the_pairs_are_read_and_continued_lists_left_out() -> None:
    info = pairs(read("mc-info"))
    assert info["IPMI Version"] == "2.0"
    assert info["Firmware Revision"] == "9.08"
    assert "Chassis Device" not in info
    assert pairs(read("chassis-status"))["System Power"] == "on"


def test_no_pair_is_no_answer() -> None:
    with pytest.raises(Unreadable):
        pairs("Get Device ID command failed\n")


def test_the_guid_is_read_as_it_was_sent() -> None:
    assert guid(read("guid")) == GUID
    with pytest.raises(Unreadable):
        guid(" 01 02 03\n")


@pytest.mark.parametrize(
    ("own", "verdict"),
    [
        ("01020304-0506-0708-090a-0b0c0d0e0f10", "same"),
        ("04030201-0605-0807-090a-0b0c0d0e0f10", "same"),
        ("100f0e0d-0c0b-0a09-0807-060504030201", "same"),
        ("01020304-0506-0708-090a-0b0c0d0e0f11", "different"),
        (None, "unknown"),
    ],
)
def test_a_machine_is_known_in_every_order_of_bytes(own: str | None, verdict: str) -> None:
    assert same_machine(GUID, own) == verdict


@pytest.mark.parametrize(
    "placeholder", ["03000200-0400-0500-0006-000700080009", "00020003-0004-0005-0006-000700080009"]
)
def test_a_board_makers_placeholder_proves_nothing(placeholder: str) -> None:
    assert same_machine(placeholder.replace("-", ""), f"{placeholder.upper()}\n") == "unknown"


@pytest.mark.parametrize("unset", ["0" * 32, "f" * 32])
def test_a_guid_that_nobody_set_proves_nothing(unset: str) -> None:
    assert same_machine(unset, "01020304-0506-0708-090a-0b0c0d0e0f10") == "unknown"


def test_the_accounts_are_read_without_the_empty_slots() -> None:
    found = users(read("user-list"))
    assert [(user["id"], user["name"], user["messaging"], user["privilege"]) for user in found] == [
        (2, "hadb", True, "OPERATOR")]  # fmt: skip
    assert user_id(found, "hadb") == 2


def test_an_account_without_a_name_that_may_log_in_is_told() -> None:
    assert users("1,,true,false,true,ADMINISTRATOR\n")[0]["id"] == 1


def test_a_name_may_hold_commas() -> None:
    assert users("3,a,b,true,false,true,USER\n")[0]["name"] == "a,b"


@pytest.mark.parametrize("text", ["", "2,hadb,true\n", "ID Name\n", "2,hadb,yes,no,true,USER\n"])
def test_a_list_of_accounts_that_cannot_be_read_is_not_empty(text: str) -> None:
    with pytest.raises(Unreadable):
        users(text)


@pytest.mark.parametrize("name", ["other", "twin"])
def test_an_account_is_taken_only_when_exactly_one_has_the_name(name: str) -> None:
    known = users("3,twin,true,false,true,USER\n4,twin,true,false,true,USER\n")
    with pytest.raises(Refused, match=name):
        user_id(known, name)


def test_a_refusal_is_told_from_silence() -> None:
    assert refuses_session(read("refused-session"))
    assert not refuses_session(read("no-session"))


LONG = "x" * 300
NO_ACCOUNT = "cannot read the output of ipmitool user list: "
NO_LINE = f"{NO_ACCOUNT}a line is not `id,name,callin,link,messaging,privilege`"


@pytest.mark.parametrize(
    ("reader", "text", "words"),
    [
        (power, " on fire \n", "cannot read the output of ipmitool chassis power status: it says neither on nor off (line: 'on fire')"),
        (pairs, f" {LONG}\n", f"cannot read the output of ipmitool: no `Key : value` line in its answer (line: {LONG[:200]!r})"),
        (guid, f" {LONG}\n", f"cannot read the output of ipmitool raw 0x06 0x37: these are not 16 bytes (line: {LONG[:200]!r})"),
        (users, "\n", NO_LINE),
        (users, "2,hadb,true\n", f"{NO_LINE} (line: '2,hadb,true')"),
        (users, "", f"{NO_ACCOUNT}it names no account at all"),
        *((users, line, f"{NO_LINE} (line: {line!r})") for line in (
            "2,hadb,maybe,false,true,USER", "2,hadb,true,maybe,true,USER", "2,hadb,true,false,maybe,USER",
            "two,hadb,true,false,true,USER",
        )),
    ],
)  # fmt: skip
def test_an_answer_that_cannot_be_read_is_shown(reader: Callable[[str], Any], text: str, words: str) -> None:
    with pytest.raises(Unreadable) as error:
        reader(text)
    assert str(error.value) == words


def test_an_account_is_read_whole_each_right_from_its_own_column() -> None:
    assert users("2,a,true,false,false,USER\n3,b,false,true,false,OPERATOR\n4,,false,false,false,\n5,c,false,false,true,ADMIN\n") == [
        {"id": 2, "name": "a", "callin": True, "link_auth": False, "messaging": False, "privilege": "USER"},
        {"id": 3, "name": "b", "callin": False, "link_auth": True, "messaging": False, "privilege": "OPERATOR"},
        {"id": 5, "name": "c", "callin": False, "link_auth": False, "messaging": True, "privilege": "ADMIN"},
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("known", "count"), [([], "no"), ([{"id": 3, "name": "x"}, {"id": 4, "name": "x"}], "2")]
)
def test_why_an_account_is_not_taken(known: list[dict[str, Any]], count: str) -> None:
    with pytest.raises(Refused) as error:
        user_id(known, "x")
    assert str(error.value) == (
        f"the BMC has {count} accounts called x. What to do: check `ipmitool.users` and give exactly one account that name"
    )


def test_a_machine_is_known_when_its_bmc_reverses_the_smbios_order() -> None:
    own = "01020304-0506-0708-090a-0b0c0d0e0f10"
    assert same_machine("100f0e0d0c0b0a09" + "0708" + "0506" + "01020304", own) == "same"
    assert same_machine("100f0e0d0c0b0a09" + "0708" + "0506" + "01020305", own) == "different"
