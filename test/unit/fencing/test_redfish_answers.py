"""What a BMC says over Redfish, read; the answers are those of sushy-tools' emulator."""

from __future__ import annotations

import io
import json
import urllib.error
import urllib.request
from email.message import Message
from types import SimpleNamespace
from typing import Any
from urllib.response import addinfourl

import pytest

from hadb_core.effects import redfish
from hadb_core.errors import Unreadable
from hadb_core.fencing.ipmi_refusal import PASSWORD, SILENT, SYSTEM, LoginFailed

ACCOUNT = {
    "node": "db1", "address": "10.20.0.101", "username": "hadb", "password": "never-shown", "cipher": "17", "privlvl": "OPERATOR",
    "system": "/redfish/v1/Systems/1",
}  # fmt: skip
MACHINE = {"Id": "1", "PowerState": "On", "UUID": "4C4C4544-0042-3510-8052-b4c04f4e4d32"}


@pytest.fixture
def bmc(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """What is answered next, and what was asked."""
    state = SimpleNamespace(answer=MACHINE, asked=[])

    def answered(request: urllib.request.Request, timeout: float) -> io.BytesIO:
        state.asked.append(request)
        if isinstance(state.answer, Exception):
            raise state.answer
        return io.BytesIO(json.dumps(state.answer).encode())

    monkeypatch.setattr(urllib.request, "build_opener", lambda *_: SimpleNamespace(open=answered))
    return state


@pytest.mark.parametrize(
    ("said", "power"), [("On", "on"), ("Off", "off"), ("PoweringOn", "on"), ("PoweringOff", "on")]
)
def test_a_machine_is_off_only_when_its_bmc_says_so(bmc: SimpleNamespace, said: str, power: str) -> None:
    bmc.answer = {**MACHINE, "PowerState": said}
    assert redfish.power(ACCOUNT) == power
    assert bmc.asked[0].full_url == "https://10.20.0.101/redfish/v1/Systems/1"


def test_a_power_that_is_not_told_is_no_power(bmc: SimpleNamespace) -> None:
    for answer in ({**MACHINE, "PowerState": None}, []):
        bmc.answer = answer
        with pytest.raises(Unreadable):
            redfish.power(ACCOUNT)


def test_an_identity_is_told_or_unknown(bmc: SimpleNamespace) -> None:
    assert redfish.guid(ACCOUNT) == "4c4c454400423510 8052b4c04f4e4d32".replace(" ", "")
    bmc.answer = {**MACHINE, "UUID": None}
    assert redfish.guid({**ACCOUNT, "address": "fd00::1"}) == "0" * 32
    assert bmc.asked[-1].full_url.startswith("https://[fd00::1]/")


def test_a_path_without_the_slash_that_an_ilo_wants_is_followed(monkeypatch: pytest.MonkeyPatch) -> None:
    class Ilo(urllib.request.HTTPSHandler):
        def https_open(self, req: urllib.request.Request) -> Any:
            moved = not req.selector.endswith("/")
            headers = Message()
            headers["Location"] = f"{req.selector}/"
            answer = addinfourl(
                io.BytesIO(json.dumps(MACHINE).encode()), headers, req.full_url, 308 if moved else 200
            )
            answer.msg = "said"
            return answer if req.get_header("Authorization") else None

    monkeypatch.setattr(urllib.request, "HTTPSHandler", Ilo)
    # As Python 3.10 has it.
    monkeypatch.delattr(urllib.request.HTTPRedirectHandler, "http_error_308", raising=False)
    assert redfish.power(ACCOUNT) == "on"


@pytest.mark.parametrize(
    ("code", "cause"), [(401, PASSWORD), (403, PASSWORD), (404, SYSTEM), (503, SILENT), (0, SILENT)]
)
def test_a_refusal_names_its_cause_and_no_password(bmc: SimpleNamespace, code: int, cause: str) -> None:
    bmc.answer = (
        urllib.error.HTTPError("url", code, "said", None, None) if code else TimeoutError("timed out")
    )
    with pytest.raises(LoginFailed) as failed:
        redfish.power(ACCOUNT)
    assert (failed.value.cause, "never-shown" in str(failed.value)) == (cause, False)
    assert "hadb:nodes:db1:bmc" in failed.value.remedy and "IPMI" not in failed.value.remedy
