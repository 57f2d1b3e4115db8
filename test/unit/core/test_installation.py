"""The code that a node's services run from: whole, the same from any source, and without Salt."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from hadb_core.host import Host
from hadb_core.process import directly
from support import load


@pytest.fixture
def install(tmp_path):
    def run_all(argv, **how):
        # The whole filesystem of the tests' machine need not be flushed.
        return {"retcode": 0} if argv[0] == "sync" else directly(argv, **how)

    def state(test=False):
        module = load("_states/hadb_code.py", host=Host(run_all=run_all), opts={"test": test})
        return module.code_installed(str(tmp_path / "1.1.0"))

    return state


def test_a_dry_run_foretells_the_installation_and_a_second_run_changes_nothing(install, tmp_path):
    foretold = install(test=True)
    assert (foretold["result"], list(tmp_path.iterdir())) == (None, [])
    done = install()
    assert (done["result"], done["changes"]) == (True, foretold["changes"])
    assert install()["changes"] == {}


def test_pacemakers_account_can_reach_the_agents_files_whatever_the_minions_umask(install, tmp_path):
    usual = os.umask(0o077)
    try:
        install()
    finally:
        os.umask(usual)
    assert (tmp_path / "1.1.0").stat().st_mode & 0o777 == 0o755


@pytest.mark.parametrize("name", ["monitor/service.py", "monitor/of_another_release.py"])
def test_an_edited_or_stray_file_is_put_right(install, tmp_path, name):
    install()
    (tmp_path / "1.1.0/hadb_core" / name).write_text("raise SystemExit\n")
    done = install()
    assert done["result"] and done["changes"]
    assert [path.name for path in (tmp_path / "1.1.0").iterdir()] == ["hadb_core"]


def test_the_services_need_nothing_but_the_standard_library(install, tmp_path):
    install()
    services = (
        "hadb_core.monitor.service, hadb_core.backup.service, hadb_core.backup.job, hadb_core.status.local"
    )
    subprocess.run([sys.executable, "-ES", "-c", f"import {services}"], cwd=tmp_path / "1.1.0", check=True)
    assert install()["changes"] == {}, "bytecode counts as a change"
