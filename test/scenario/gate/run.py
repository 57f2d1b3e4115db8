"""One try of one shard."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from datetime import datetime, timezone
from pathlib import Path
from typing import BinaryIO

import steps

from scenario import containers, product, results
from scenario.gate.shards import Lane, Shard
from scenario.gate.tries import Try
from scenario.lab import CHECKOUT, commit

_REPORTS = CHECKOUT / "build/faults"
_NICEST = 19
# What a caller's shell has of these would make the shard another one.
_CLEARED = (
    *("SITE", "DISTRO", "SALT", containers.CHOSEN),
    *("PYTEST_ADDOPTS", "HADB_RELEASE", "HADB_SCENARIO_KEEP", "PYTHONPATH"),
)


def lacking(shard: Shard) -> str:
    """Return why this machine cannot run a shard; nothing if it can."""
    if not _pytest_of(shard).exists():
        return f"there is no {_pytest_of(shard)}"
    for command in shard.needs:
        argv = command.split()
        if not shutil.which(argv[0]):
            return f"{argv[0]} is not installed"
        if subprocess.run(argv, cwd=CHECKOUT, capture_output=True, check=False).returncode:
            return f"`{command}` fails"
    return ""


def _pytest_of(shard: Shard) -> Path:
    return Path(sys.prefix).with_name(shard.venv) / "bin/pytest"


class Running:
    """A shard whose pytest has been started. One of the background writes to ``log``, others to the terminal."""

    def __init__(self, shard: Shard) -> None:
        self.shard, self.log = shard, _REPORTS / f"{shard.name}.log"
        self._report = _REPORTS / f"{shard.name}.xml"
        self._report.unlink(missing_ok=True)
        self._code, self._commit, self._began = product.fingerprint(), commit(), time.monotonic()
        self._is_interrupted = False
        if shard.lane is Lane.BACKGROUND:
            _REPORTS.mkdir(parents=True, exist_ok=True)
            with self.log.open("wb") as log:
                self._pytest = self._start(log)
            _give_way(self._pytest.pid)
        else:
            for stale in (_played(), results.KERNELS):
                stale.unlink(missing_ok=True)
            self._pytest = self._start(None)

    def interrupt(self) -> None:
        """Tell pytest, once. It takes the lab down, and records no failure that the interrupt has caused."""
        if not self._is_interrupted:
            print(f"\ninterrupted: waiting for {self.shard.name} to clean up", flush=True)
            self._pytest.send_signal(signal.SIGINT)
        self._is_interrupted = True

    def ended(self) -> Try | None:
        """Return what it has found, also until an interrupt; None while it runs."""
        if (exit_code := self._pytest.poll()) is None:
            return None
        found = steps.read(self._report) if self._report.exists() else steps.Report()
        failures = list(found.failures)
        if not self._is_interrupted and not failures and (exit_code or not found.passed):
            failures.append(f"pytest exited with {exit_code}, after {found.passed} tests")
        had_lab = self.shard.lane is not Lane.BACKGROUND
        return Try(
            self.shard.name,
            # The lab pushes the checkout before each run of Salt, so the result may be of neither version.
            self._code if product.fingerprint() == self._code else f"{self._code}, edited meanwhile",
            self._commit,
            f"{datetime.now(timezone.utc):%Y-%m-%d}",
            round(time.monotonic() - self._began),
            found.passed,
            found.skips.total(),
            failures,
            self._is_interrupted,
            kernels=results.kernels() if had_lab else [],
            scenarios=results.read(_played()) if had_lab and _played().exists() else [],
        )

    def _start(self, output: BinaryIO | None) -> subprocess.Popen[bytes]:
        inherited = {name: value for name, value in os.environ.items() if name not in _CLEARED}
        # In a session of its own, Ctrl-C reaches neither pytest nor its programs.
        return subprocess.Popen(
            [_pytest_of(self.shard), "-q", f"--junit-xml={self._report}", *self.shard.arguments],
            cwd=CHECKOUT,
            env={**inherited, "HADB_FAULTS": "all", **self.shard.environment},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )


def _played() -> Path:
    return results.BUILD / "results.json"


def _give_way(pid: int) -> None:
    os.setpriority(os.PRIO_PROCESS, pid, _NICEST)
    # A kernel that has this file shares the processors among sessions first.
    with contextlib.suppress(FileNotFoundError):
        Path(f"/proc/{pid}/autogroup").write_text(str(_NICEST), encoding="ascii")
