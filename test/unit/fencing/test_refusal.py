"""Why a BMC lets nobody in: what ipmitool 1.8.19 said of an ipmi_sim, and what is made of it for a human."""

from __future__ import annotations

from pathlib import Path

import pytest
from inline_snapshot import snapshot

from hadb_core.effects import redfish
from hadb_core.errors import CommandFailed
from hadb_core.fencing.ipmi_refusal import LoginFailed, cause, explain

FIXTURES = Path(__file__).parent / "fixtures/ipmitool-1.8.19"
ACCOUNT = {"address": "10.20.0.102", "node": "db2", "username": "hadb", "cipher": "17", "privlvl": "OPERATOR"}
# The other codes of IPMI 2.0, table 13-15, in the words of ipmitool's lanplus.c.
OPEN = "Error in open session response message : "


@pytest.mark.parametrize(
    ("said", "why"),
    [
        *(
            ((FIXTURES / f"login-{name}.txt").read_text(), why)
            for name, why in (
                ("password", "password"),
                ("account", "account"),
                ("suite", "cipher"),
                ("silent", "silent"),
            )
        ),
        (f"{OPEN}no matching cipher suite\n", "cipher"),
        (f"{OPEN}no matching integrity payload\n", "cipher"),
        (f"{OPEN}invalid payload type\n", "refused"),
        (f"{OPEN}insufficient resources for session\n", "busy"),
        ("RAKP 2 message indicates an error : unauthorized role requested\n", "privilege"),
        ("> RAKP 4 message has invalid integrity check value\n", "password"),
        ("Set Session Privilege Level to ADMINISTRATOR failed: Unknown (0x81)\n", "privilege"),
        ("RAKP 4 message indicates an error : inactive session ID\n", "refused"),
        ("Get Auth Capabilities error: Invalid data field in request\n", "refused"),
        ("Get Chassis Power Status failed: Node busy\n", "refused"),
        ("Set Session Privilege Level to OPERATOR failed\n", "unknown"),
        ("> Error: no response from RAKP 1 message\n", "unknown"),
        ("Address lookup for bmc2 failed\nCould not open socket!\n", "unknown"),
    ],
)
def test_the_cause_is_read_from_what_ipmitool_says(said: str, why: str) -> None:
    assert cause(said) == why
    failed = LoginFailed(CommandFailed(["ipmitool"], 1, err=said), ACCOUNT)
    first = next(line for line in said.splitlines() if "IANA" not in line).strip("> ")
    assert first in failed.reason and "IANA" not in failed.reason
    assert ("cable" in str(failed)) == (why == "silent")


@pytest.mark.parametrize(
    ("said", "why"),
    [
        ("curl: (28) Connection timed out after 6001 milliseconds", "silent"),
        (
            "curl: (7) Failed to connect to 10.20.0.102 port 443 after 0 ms: Couldn't connect to server",
            "connection",
        ),
        ("curl: (35) OpenSSL/3.0.17: error:0A000102:SSL routines::unsupported protocol", "tls"),
        ("curl: (35) TLS connect error: error:0A00018A:SSL routines::dh key too small", "tls"),
        ("curl: (35) Recv failure: Connection reset by peer", "unknown"),
        ("curl: (6) Could not resolve host: bmc2", "unknown"),
        ("curl: (52) Empty reply from server", "unknown"),
    ],
)
def test_over_redfish_only_a_timeout_is_silence(monkeypatch: pytest.MonkeyPatch, said: str, why: str) -> None:
    monkeypatch.setattr(redfish, "is_installed", lambda: True)
    with pytest.raises(LoginFailed) as failed:
        redfish.key("db2", "10.20.0.102", "", lambda *_, **__: {"retcode": 7, "stdout": said, "stderr": ""})
    assert failed.value.cause == why and said in failed.value.reason
    assert ("cable" in str(failed.value)) == (why == "silent")


def test_each_cause_names_the_value_and_the_pillar_line() -> None:
    assert {
        why: explain(why, ACCOUNT) for why in ("password", "account", "privilege", "busy", "cipher", "silent")
    } == snapshot(
        {
            "password": (
                "the BMC has a different password",
                "set `hadb:nodes:db2:bmc:password` to the BMC's password, then run `salt '*' saltutil.refresh_pillar` and `salt '*' state.apply hadb`",
            ),
            "account": (
                "the BMC has no account 'hadb'",
                "correct `hadb:nodes:db2:bmc:username`, or add the account in the BMC",
            ),
            "privilege": (
                "the account 'hadb' does not have the privilege operator",
                "give it that privilege in the BMC, or correct `hadb:nodes:db2:bmc:username`",
            ),
            "busy": (
                "the BMC has no free session",
                "wait a minute; if it persists, restart the BMC (`ipmitool mc reset cold`)",
            ),
            "cipher": (
                "the BMC does not support cipher suite 17",
                "set `hadb:fencing:cipher: 3` in the pillar",
            ),
            "silent": (
                "the BMC does not answer",
                "check its cable and `hadb:nodes:db2:bmc:address`, and that IPMI over LAN is enabled in the BMC; one that speaks only Redfish needs `hadb:fencing:protocol: redfish` and `hadb:nodes:db2:bmc:system`",
            ),
        }
    )


def test_a_bmc_with_the_new_suite_only_is_sent_the_other_way() -> None:
    assert explain("cipher", {**ACCOUNT, "cipher": "3"})[1] == snapshot(
        "set `hadb:fencing:cipher: 17` in the pillar"
    )


def test_the_error_says_which_bmc_and_not_which_command() -> None:
    failed = CommandFailed(["ipmitool"], 1, err=(FIXTURES / "login-suite.txt").read_text())
    assert str(LoginFailed(failed, ACCOUNT)) == snapshot(
        "BMC 10.20.0.102 of db2: the BMC does not support cipher suite 17 (Error in open session response message : invalid authentication algorithm). What to do: set `hadb:fencing:cipher: 3` in the pillar"
    )
