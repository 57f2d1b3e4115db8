"""ipmitool is called without a password on its command line, and its silence is never taken for an answer."""

from __future__ import annotations

import stat
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import bmc as bmc_ops
from refusal import refused
from support import load

PASSWORD = "never-on-argv"
PILLAR = {
    "hadb": {"nodes": {"db1": {"bmc": {"address": "10.20.0.101", "username": "hadb", "password": PASSWORD}}}}
}
DOCUMENT = {
    "nodes": {"db1": {"bmc": {"address": "10.20.0.101", "username": "hadb", "password": "(hidden)"}}},
    "fencing": {"cipher": 17, "privlvl": "operator"},
}


class Bmc:
    """Answers ipmitool's command lines and looks at the password file at that moment."""

    def __init__(self, answer: Callable[[list[str], str], tuple[int, str]]) -> None:
        self.answer, self.files = answer, []

    def run_all(self, argv: list[str], **_how: Any) -> dict[str, Any]:
        assert not any(PASSWORD in word for word in argv)
        assert "-P" not in argv
        file = Path(argv[argv.index("-f") + 1])
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        self.files.append(file)
        code, out = self.answer(argv, file.read_text())
        return {"retcode": code, "stdout": out, "stderr": ""}


def loaded(run_all: Callable[..., dict[str, Any]], find: Callable[[str], str | None] = str) -> ModuleType:
    host = Host(run_all=run_all, find=find, document=lambda: DOCUMENT, pillar=PILLAR)
    return load("_modules/ipmitool.py", host=host)


def module(answer: Callable[[list[str], str], tuple[int, str]]) -> tuple[ModuleType, Bmc]:
    bmc = Bmc(answer)
    return loaded(bmc.run_all), bmc


def on(argv: list[str], _password: str) -> tuple[int, str]:
    return 0, "Chassis Power is on\n"


def test_the_login_is_the_pillars_and_the_password_file_is_gone_afterwards() -> None:
    def answer(argv: list[str], password: str) -> tuple[int, str]:
        assert password == f"{PASSWORD}\n"
        assert argv[argv.index("-C") + 1] == "17"
        assert argv[argv.index("-L") + 1] == "OPERATOR"
        assert argv[argv.index("-U") + 1] == "hadb"
        return on(argv, password)

    ipmitool, bmc = module(answer)
    assert ipmitool.power_status("10.20.0.101") == "on"
    assert not any(file.exists() for file in bmc.files)


def test_an_address_that_the_pillar_does_not_have_is_refused() -> None:
    ipmitool, _ = module(on)
    with pytest.raises(Refused, match=r"10\.20\.0\.109"):
        ipmitool.power_status("10.20.0.109")


def test_an_unknown_power_action_is_refused() -> None:
    ipmitool, bmc = module(on)
    with pytest.raises(Refused):
        ipmitool.power("10.20.0.101", "explode")
    assert not bmc.files


def test_a_missing_program_is_an_error_and_no_answer() -> None:
    ipmitool = loaded(Bmc(on).run_all, find=lambda _: None)
    with refused(
        CommandFailed,
        "`ipmitool -v chassis power status` exited with code 127: ipmitool is not installed",
    ):
        ipmitool.power_status("10.20.0.101")


FIXTURES = Path(__file__).parent / "fixtures/ipmitool-1.8.19"
READS: list[tuple[str, tuple[Any, ...], str, str]] = [
    ("chassis_status", (), "chassis status", "chassis-status.txt"), ("mc_info", (), "mc info", "mc-info.txt"),
    ("lan", (2,), "lan print 2", "mc-info.txt"), ("sel", (), "sel list", "power-on.txt"),
    ("users", (3,), "-c user list 3", "user-list.txt"), ("identity", (), "raw 0x06 0x37", "guid.txt"),
]  # fmt: skip


@pytest.mark.parametrize(("function", "args", "words", "answer"), READS)
def test_each_question_is_asked_in_ipmitools_words(
    function: str, args: tuple[Any, ...], words: str, answer: str
) -> None:
    asked = []

    def said(argv: list[str], _password: str) -> tuple[int, str]:
        asked.append(" ".join(argv[argv.index("-R") + 2 :]))
        return 0, (FIXTURES / answer).read_text()

    ipmitool, _ = module(said)
    assert getattr(ipmitool, function)("10.20.0.101", *args)
    assert asked == [words]


@pytest.mark.parametrize("own", ["01020304-0506-0708-090a-0b0c0d0e0f10\n", None])
def test_a_bmc_is_proven_to_be_this_machines_or_not_known(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, own: str | None
) -> None:
    ipmitool, _ = module(lambda argv, pw: (0, (FIXTURES / "guid.txt").read_text()))
    if own:
        (tmp_path / "uuid").write_text(own)
    monkeypatch.setattr(bmc_ops, "_OWN_UUID", tmp_path / "uuid")
    assert ipmitool.identity("10.20.0.101")["is_own"] == ("same" if own else "unknown")


def test_power_is_switched_in_the_words_of_the_bmc() -> None:
    asked = []
    ipmitool, _ = module(lambda argv, pw: (asked.append(argv[-3:]), (0, ""))[1])
    for action in ("on", "off", "cycle"):
        ipmitool.power("10.20.0.101", action)
    assert asked == [["chassis", "power", action] for action in ("on", "off", "cycle")]


def test_an_answer_that_cannot_be_read_names_ipmitools_version() -> None:
    run_all = Bmc(lambda argv, pw: (0, "Chassis Power is unknown\n")).run_all

    def with_version(argv: list[str], **how: Any) -> dict[str, Any]:
        version = {"retcode": 0, "stdout": "ipmitool version 1.8.19\n", "stderr": ""}
        return version if argv == ["ipmitool", "-V"] else run_all(argv, **how)

    ipmitool = loaded(with_version)
    with refused(
        Unreadable,
        "cannot read the output of ipmitool chassis power status (ipmitool version 1.8.19): it says neither on nor off (line: 'Chassis Power is unknown')",
    ):
        ipmitool.power_status("10.20.0.101")


def test_a_login_tells_why_it_was_refused_and_raises_nothing(tmp_path: Path) -> None:
    (tmp_path / "10.20.0.101").write_text("in-the-file\n")
    refusal = (FIXTURES / "login-password.txt").read_text()

    def run_all(argv: list[str], **_how: Any) -> dict[str, Any]:
        right = Path(argv[argv.index("-f") + 1]).read_text() == f"{PASSWORD}\n"
        return {
            "retcode": 0 if right else 1,
            "stdout": "Chassis Power is on\n" if right else "",
            "stderr": refusal,
        }

    ipmitool = loaded(run_all)
    assert ipmitool.login("10.20.0.101") == {"power": "on", "cause": "", "reason": "", "remedy": ""}
    found = ipmitool.login("10.20.0.101", "file", str(tmp_path))
    assert (found["power"], found["cause"], found["reason"]) == (
        None,
        "password",
        "the BMC has a different password (RAKP 2 HMAC is invalid)",
    )
    with pytest.raises(Refused, match="unknown password 'pasword'"):
        ipmitool.login("10.20.0.101", "pasword")


@pytest.mark.parametrize(("code", "address"), [(0, "10.20.0.101"), (1, None)])
def test_the_machines_own_bmc_is_asked_from_inside(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, code: int, address: str | None
) -> None:
    said = "Set in Progress         : Set Complete\nIP Address              : 10.20.0.101\n"
    asked = []

    def run_all(argv: list[str], **_how: Any) -> dict[str, Any]:
        asked.append(argv)
        return {"retcode": code, "stdout": said if code == 0 else "", "stderr": ""}

    access = loaded(run_all)
    monkeypatch.setattr(bmc_ops, "_DEVICE", tmp_path / "ipmi0")
    monkeypatch.setattr(bmc_ops, "_DRIVER", tmp_path / "ipmi_msghandler")
    assert access.local_address() is None
    assert asked == []
    (tmp_path / "ipmi0").touch()
    assert access.local_address() == address
    assert asked[0][-4:] == ["-I", "open", "lan", "print"]


def test_the_device_of_a_bmc_that_the_kernel_knows_is_made(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def run_all(argv: list[str], **_how: Any) -> dict[str, Any]:
        if argv == ["modprobe", "ipmi_devintf"]:
            (tmp_path / "ipmi0").touch()
        return {
            "retcode": 0,
            "stdout": "IP Address : 10.20.0.101\n" if "ipmitool" in argv else "",
            "stderr": "",
        }

    access = loaded(run_all)
    monkeypatch.setattr(bmc_ops, "_DEVICE", tmp_path / "ipmi0")
    monkeypatch.setattr(bmc_ops, "_DRIVER", tmp_path)
    assert access.local_address() == "10.20.0.101"
