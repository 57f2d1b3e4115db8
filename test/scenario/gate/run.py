"""One try of one shard."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import time
from datetime import datetime, timezone
from pathlib import Path

import steps

from scenario import containers, product, results
from scenario.gate.shards import Shard
from scenario.gate.tries import Try
from scenario.lab import CHECKOUT, FAST_KERNEL, commit

_REPORTS = CHECKOUT / "build/faults"
# What a caller's shell has of these would make the shard another one.
_CLEARED = (
    *("SITE", "DISTRO", "SALT", containers.CHOSEN, FAST_KERNEL),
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


def try_once(shard: Shard) -> Try:
    """Run a shard with its output on the terminal. After an interrupt, return what it had found until then."""
    report, played = _REPORTS / f"{shard.name}.xml", results.BUILD / "results.json"
    for stale in (report, played, results.KERNELS):
        stale.unlink(missing_ok=True)
    code, last_commit, began = product.fingerprint(), commit(), time.monotonic()
    exit_code, is_interrupted = _run(
        [str(_pytest_of(shard)), "-q", f"--junit-xml={report}", *shard.arguments], shard
    )
    found = steps.read(report) if report.exists() else steps.Report()
    failures = list(found.failures)
    if not is_interrupted and not failures and (exit_code or not found.passed):
        failures.append(f"pytest exited with {exit_code}, after {found.passed} tests")
    if product.fingerprint() != code:
        # The lab pushes the checkout before each run of Salt, so the result is of neither version.
        code = f"{code}, edited meanwhile"
    return Try(
        shard.name,
        code,
        last_commit,
        f"{datetime.now(timezone.utc):%Y-%m-%d}",
        round(time.monotonic() - began),
        found.passed,
        found.skips.total(),
        failures,
        is_interrupted,
        kernels=results.kernels(),
        scenarios=results.read(played) if played.exists() else [],
    )


def _run(argv: list[str], shard: Shard) -> tuple[int, bool]:
    inherited = {name: value for name, value in os.environ.items() if name not in _CLEARED}
    environment = {**inherited, "HADB_FAULTS": "all", **shard.environment}
    # In a session of its own, Ctrl-C reaches pytest once and its programs never. It then takes the lab down, and
    # records no failure that the interrupt has caused.
    pytest = subprocess.Popen(
        argv, cwd=CHECKOUT, env=environment, stdin=subprocess.DEVNULL, start_new_session=True
    )
    is_interrupted = False
    while True:
        try:
            return pytest.wait(), is_interrupted
        except KeyboardInterrupt:
            if not is_interrupted:
                print("\ninterrupted: taking the lab down", flush=True)
                pytest.send_signal(signal.SIGINT)
            is_interrupted = True
