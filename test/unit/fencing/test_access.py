"""Whether a node could fence the other one, and the reasons against it."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.errors import CommandFailed, Invalid, Refused
from hadb_core.fencing.ipmi_refusal import explain
from hadb_core.host import Host
from hadb_core.ops import bmc, bmc_passwords, corosync

BMCS = {"db1": "10.20.0.101", "db2": "10.20.0.102"}
DOCUMENT = {"nodes": {node: {"bmc": {"address": address}} for node, address in BMCS.items()}}
UUIDS = {"db1": "01020304-0506-0708-090a-0b0c0d0e0f10", "db2": "11121314-1516-1718-191a-1b1c1d1e1f20"}


class Pair:
    """What db1 can ask: two BMCs, its own password file, Corosync, and its own BMC from inside."""

    def __init__(self) -> None:
        # Address -> the machine whose BMC answers there; None: nobody does.
        self.wired: dict[str, str | None] = {address: node for node, address in BMCS.items()}
        self.uuids: dict[str, str | None] = dict(UUIDS)
        self.power, self.members = "on", ["db1", "db2"]
        # How the file compares with the pillar, and which passwords the BMCs take.
        self.file: str | None = "the pillar's password"
        self.takes, self.refusal = {"file", "password"}, "password"
        self.inside: str | None = None

    def login(self, _host: Host, address: str, password: str = "password") -> dict[str, Any]:
        if password == "new_password" and "new_password" not in self.takes:
            raise Invalid(["hadb:nodes:db2:bmc:new_password is not set in the pillar"])
        refusal = "silent" if self.wired[address] is None else "" if password in self.takes else self.refusal
        if not refusal:
            return {"power": self.power, "cause": "", "reason": "", "remedy": ""}
        account = {"node": "db2", "username": "hadb", "cipher": "17", "privlvl": "OPERATOR"}
        reason, remedy = explain(refusal, account)
        return {"power": None, "cause": refusal, "reason": reason, "remedy": remedy}

    def identity(self, _host: Host, address: str) -> dict[str, Any]:
        uuid = self.uuids[self.wired[address] or ""]
        if uuid is None:
            raise CommandFailed(["ipmitool"], 1, err="Invalid command")
        return {"guid": uuid.replace("-", ""), "is_own": "same" if uuid == self.uuids["db1"] else "different"}

    def ask(self, monkeypatch: pytest.MonkeyPatch, address: str = BMCS["db2"]) -> dict[str, Any]:
        membership = {"running": bool(self.members), "members": self.members}
        monkeypatch.setattr(corosync, "membership", lambda _: membership)
        monkeypatch.setattr(bmc_passwords, "passwords", lambda _, wanted: dict.fromkeys(wanted, self.file))
        monkeypatch.setattr(bmc, "login", self.login)
        monkeypatch.setattr(bmc, "identity", self.identity)
        monkeypatch.setattr(bmc, "local_address", lambda _: self.inside)
        return bmc.access(Host(document=lambda: DOCUMENT), address)


@pytest.fixture
def pair() -> Pair:
    return Pair()


def test_a_healthy_pair_has_nothing_against_it(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.inside = BMCS["db1"]
    assert pair.ask(monkeypatch) == {"power": "on", "faults": []}


def test_exchanged_addresses_are_found_by_the_identity_of_the_machines(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.wired = {BMCS["db1"]: "db2", BMCS["db2"]: "db1"}
    assert pair.ask(monkeypatch)["faults"] == snapshot(
        [
            {
                "code": "bmc-of-another",
                "warning": False,
                "found": "10.20.0.102 is the BMC of db1 itself, not of db2: fencing db2 would power db1 off",
                "remedy": "exchange `hadb:nodes:db1:bmc:address` and `hadb:nodes:db2:bmc:address`, or the BMCs' cables",
            }
        ]
    )


def test_exchanged_addresses_are_found_where_the_identity_says_nothing(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.uuids = dict.fromkeys(UUIDS, None)
    pair.inside = BMCS["db2"]
    (fault,) = pair.ask(monkeypatch)["faults"]
    assert fault["found"].startswith("10.20.0.102 is the BMC of db1 itself")


@pytest.mark.parametrize("uuids", [dict.fromkeys(UUIDS, UUIDS["db1"]), dict.fromkeys(UUIDS, None)])
def test_machines_that_share_an_identity_or_have_none_are_not_taken_for_exchanged(
    pair: Pair, monkeypatch: pytest.MonkeyPatch, uuids: dict[str, str | None]
) -> None:
    pair.uuids = uuids
    assert pair.ask(monkeypatch)["faults"] == []


def test_a_bmc_that_is_off_while_its_node_runs_is_another_machines(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.power = "off"
    assert pair.ask(monkeypatch) == snapshot(
        {
            "power": "off",
            "faults": [
                {
                    "code": "bmc-of-another",
                    "warning": False,
                    "found": "BMC 10.20.0.102 says that its machine is off, but db2 is running: it is another machine's BMC",
                    "remedy": "correct `hadb:nodes:db2:bmc:address`; until then fencing db2 would prove nothing",
                }
            ],
        }
    )
    pair.members = ["db1"]  # it may really be off
    assert pair.ask(monkeypatch) == {"power": "off", "faults": []}


def test_another_address_inside_the_machine_is_worth_a_look(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.inside = "10.20.0.77"
    assert pair.ask(monkeypatch)["faults"] == snapshot(
        [
            {
                "code": "bmc-address",
                "for": "db2",
                "warning": True,
                "found": "the BMC of db1 says that its address is 10.20.0.77, the pillar has 10.20.0.101",
                "remedy": "make sure that 10.20.0.101 leads to db1 and to no other machine, or correct `hadb:nodes:db1:bmc:address`",
            }
        ]
    )


@pytest.mark.parametrize(
    ("file", "takes", "text"),
    [
        (
            "the pillar's password",
            {"new_password"},
            snapshot(
                [
                    {
                        "code": "bmc-login",
                        "warning": False,
                        "found": "BMC 10.20.0.102 of db2: the BMC has a different password: the pillar's new_password",
                        "remedy": "make `hadb:nodes:db2:bmc:new_password` the `hadb:nodes:db2:bmc:password`, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`",
                    }
                ]
            ),
        ),
        (
            "another password",
            {"password"},
            snapshot(
                [
                    {
                        "code": "bmc-login",
                        "warning": False,
                        "found": "BMC 10.20.0.102 of db2: the BMC has a different password than /etc/hadb/bmc/10.20.0.102 on db1; the pillar's is right",
                        "remedy": "`salt db1 state.apply hadb.fencing`",
                    }
                ]
            ),
        ),
        (
            "another password",
            set(),
            snapshot(
                [
                    {
                        "code": "bmc-login",
                        "warning": False,
                        "found": "BMC 10.20.0.102 of db2: the BMC has a different password",
                        "remedy": "set `hadb:nodes:db2:bmc:password` to the BMC's password, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`",
                    }
                ]
            ),
        ),
        (
            None,
            set(),
            snapshot(
                [
                    {
                        "code": "bmc-login",
                        "warning": False,
                        "found": "BMC 10.20.0.102 of db2: the BMC has a different password",
                        "remedy": "set `hadb:nodes:db2:bmc:password` to the BMC's password, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`",
                    }
                ]
            ),
        ),
    ],
)
def test_a_refused_password_is_told_with_what_would_be_right(
    pair: Pair, monkeypatch: pytest.MonkeyPatch, file: str | None, takes: set[str], text: Any
) -> None:
    pair.file, pair.takes = file, takes
    found = pair.ask(monkeypatch)
    assert found["power"] == "unknown"
    assert found["faults"] == text


def test_a_password_change_that_is_not_finished_is_a_warning(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    pair.file, pair.takes = "the pillar's new_password", {"file", "new_password"}
    assert pair.ask(monkeypatch) == snapshot(
        {
            "power": "on",
            "faults": [
                {
                    "code": "bmc-password-changing",
                    "warning": True,
                    "found": "the password change of BMC 10.20.0.102 is not finished: the pillar still has the old password",
                    "remedy": "make `hadb:nodes:db2:bmc:new_password` the `hadb:nodes:db2:bmc:password`, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`",
                }
            ],
        }
    )


def test_silence_is_told_once(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.wired[BMCS["db2"]] = None
    assert [fault["found"] for fault in pair.ask(monkeypatch)["faults"]] == snapshot(
        ["BMC 10.20.0.102 of db2: the BMC does not answer"]
    )


def test_an_address_that_is_not_in_the_pillar_is_refused(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(Refused, match=r"10\.20\.0\.109"):
        pair.ask(monkeypatch, "10.20.0.109")
