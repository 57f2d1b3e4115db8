"""A machine that cannot run the lab hears so in one line, before anything is installed."""

from __future__ import annotations

import os
import subprocess
from types import SimpleNamespace

import pytest

from documents import ROOT
from hadblab import machine

GIB = 1 << 30


@pytest.fixture
def capable(monkeypatch, tmp_path):
    """Let this machine look like one that can run the lab."""
    (tmp_path / "tun").touch()
    monkeypatch.setattr(machine, "_TUN", tmp_path / "tun")
    for name, stand_in in {
        "platform": SimpleNamespace(system=lambda: "Linux", machine=lambda: "x86_64"),
        "shutil": SimpleNamespace(which=lambda _: True, disk_usage=lambda _: SimpleNamespace(free=20 * GIB)),
        "subprocess": SimpleNamespace(run=lambda *_, **__: SimpleNamespace(returncode=0)),
    }.items():
        monkeypatch.setattr(machine, name, stand_in)
    monkeypatch.setattr(machine, "_PYTHON", (3, 10))
    monkeypatch.setattr(machine, "_MEMORY_BYTES", 1)
    monkeypatch.setattr(os, "geteuid", lambda: 0)


def test_a_capable_machine_hears_nothing(capable, capsys):
    assert (machine.main(), capsys.readouterr().err) == (0, "")


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("platform.machine", lambda: "aarch64", "needs Linux on x86_64, not Linux on aarch64"),
        ("shutil.which", lambda _: None, "needs apt"),
        ("_PYTHON", (4, 0), "or newer, as on Debian 12 or 13"),
        ("os.geteuid", lambda: 1000, "needs root"),
        ("_TUN", ROOT / "no-tun", "`modprobe tun`"),
        ("_TUN", ROOT, "Is a directory"),
        ("subprocess.run", lambda *_, **__: SimpleNamespace(returncode=1), "unprivileged container"),
        ("_MEMORY_BYTES", 1 << 50, "GiB of memory"),
        ("shutil.disk_usage", lambda _: SimpleNamespace(free=3 * GIB), "and 3.0 are free"),
    ],
)
def test_each_obstacle_is_one_line_that_says_what_does_work(
    capable, monkeypatch, capsys, name, value, reason
):
    monkeypatch.setattr(f"hadblab.machine.{name}", value)
    assert machine.main() == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert reason in line
    assert line.endswith("`make check` runs without it.")


@pytest.mark.parametrize("target", ["test", "test-all", "faults", "demo", "setup", "bench"])
def test_make_asks_before_it_installs(target, tmp_path):
    argv = ["make", "--dry-run", "--no-print-directory", target, f"CACHE={tmp_path}"]
    printed = subprocess.check_output(argv, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True)
    assert printed.splitlines()[0].endswith("hadblab.machine")
