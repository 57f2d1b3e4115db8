"""Nova from PyPI, configured as its install guide says, through a switchover and a power cut."""

from __future__ import annotations

import subprocess
import time
from pathlib import Path

import pytest

from hadb_core import files
from hadblab.run import run
from scenario.client import client_log, conductor
from scenario.client.api_users import NOVA
from scenario.lab import Lab
from scenario.session import Session
from scenario.stage import wait_whole
from scenario.verdict.invariants import no_client_hangs
from scenario.wait import until

pytestmark = pytest.mark.faults

_SECONDS = 600
_RECORD_CHANGED = 1020


def test_nova_loses_nothing_and_never_hangs(converged: Lab, session: Session, tmp_path: Path) -> None:
    lab, config, log = converged, tmp_path / "nova.conf", tmp_path / "conductor.jsonl"
    session.touched()
    url = (
        f"mysql+pymysql://nova:{lab.pillar['database']['accounts']['nova']['password']}@{lab.vip['address']}"
    )
    queue = "[DEFAULT]\ntransport_url = fake://\n"
    config.write_text(
        f"{queue}[api_database]\nconnection = {url}/nova_api\n[database]\nconnection = {url}/nova\n"
    )
    for words in ("api_db sync", "cell_v2 map_cell0", "db sync"):
        run(lab.inside([f"{NOVA}/nova-manage", f"--config-file={config}", *words.split()]), timeout=_SECONDS)

    def lines(key: str) -> list[dict]:
        every = client_log.records((files.read(log) or "").splitlines(keepends=True))
        return [line for line in every if key in line]

    def all_work(seconds: float) -> None:
        """Wait until each worker has done its work, later than so many seconds from now."""
        since = time.monotonic() + seconds

        def hanging() -> list[str]:
            return no_client_hangs(lines("worker"), len(conductor.COLUMNS), since)

        until(lambda: not hanging(), 120, lambda: f"{hanging()}; {lines('worker')[-1:]}", 0.5)

    workers = subprocess.Popen(
        lab.inside([f"{NOVA}/python", "-P", conductor.__file__, str(config), str(log)])
    )
    try:
        all_work(15)
        assert "outage" in lab.runner("switchover")
        all_work(15)
        lab.verb("power", wait_whole(lab).home("db-server"), "off")
        all_work(15)
    finally:
        workers.kill()
        workers.wait()
    print(f"{sum(not line['error'] for line in lines('worker'))} rounds; server errors: {lines('refused')}")
    assert {"refused": _RECORD_CHANGED} not in lines("refused")
    assert lines("lost") == []
    lab.verb("mend")
    session.settled()
