"""What a power cut left of an installation is finished, in an order that works."""

from __future__ import annotations

from typing import Any

import pytest

from hadb_core.host import Host
from hadb_core.ops import apt, system

_APT = "apt-get --yes --option=DPkg::Lock::Timeout=600 --no-install-recommends"


@pytest.fixture(autouse=True)
def _not_this_machines_locks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(apt, "_LOCKS", ())


@pytest.mark.parametrize(
    ("journal", "audit", "half"), [([], "", False), (["0001"], "", True), ([], "broken: x", True)]
)
def test_a_half_installed_node_is_known_by_dpkg_s_journal_or_audit(
    monkeypatch, tmp_path, journal, audit, half
):
    for name in journal:
        (tmp_path / name).touch()
    monkeypatch.setattr(apt, "_DPKG_JOURNAL", tmp_path)
    host = Host(run_all=lambda _argv, **_: {"retcode": 1 if audit else 0, "stdout": audit})
    assert apt.half_installed(host) is half


@pytest.mark.parametrize("broken", [True, False])
def test_an_interrupted_installation_is_finished(broken: bool) -> None:
    ran: list[list[str]] = []

    def run_all(argv: list[str], **_: Any) -> dict[str, Any]:
        ran.append(argv)
        answers = {
            "dpkg-query": (0, "lvm2 reinstreq\nbash ok\n" if broken else "bash ok\n"),
            f"{_APT} update": (100, "no mirror answers, the old lists have to do"),
        }
        code, out = next(
            (answer for words, answer in answers.items() if " ".join(argv).startswith(words)), (0, "")
        )
        return {"retcode": code, "stdout": out, "stderr": ""}

    apt.finish_installation(Host(run_all=run_all))
    done = [" ".join(word for word in argv if not word.startswith("--force-conf")) for argv in ran]
    wanted = ["dpkg --configure -a", done[1]]
    wanted += ["dpkg --remove --force-remove-reinstreq --force-depends lvm2"] if broken else []
    wanted += [f"{_APT} update", f"{_APT} --fix-broken install"]
    wanted += [f"{_APT} install lvm2"] if broken else []
    assert done == [*wanted, "dpkg --configure -a"]


def test_only_the_nodes_own_filesystems_are_flushed() -> None:
    ran: list[list[str]] = []

    def run_all(argv: list[str], **_: Any) -> dict[str, Any]:
        ran.append(argv)
        return {"retcode": 0, "stdout": "", "stderr": ""}

    system.flush(Host(run_all=run_all))
    assert ran == [["sync", "--file-system", "/boot", "/etc", "/usr", "/var"]]
