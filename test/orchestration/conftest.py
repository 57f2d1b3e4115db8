"""A real master and two real minions on loopback, on which hadb's steps have no effect outside a folder of the test.

Real: `hadb/orch`, its Jinja, the states that run on the master, the runner, the sync, `hadb.document`, `hadb.version`,
targeting, queueing and Salt itself. Pretended: the SLS files that are applied to nodes, facts, and Corosync's key.
"""

from __future__ import annotations

import contextlib
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pretended
import pytest
import salt._logging.impl
import salt.version
import yaml

from documents import load

# Salt buffers its log until a console handler is set up, and writes it at exit to a stream that pytest has closed.
salt._logging.impl.shutdown_temp_handler()

NODES = ("db1", "db2")
# Seconds; a busy machine takes long to answer, and a minion that is down is waited for as long.
ANSWER = 15
RUN_SECONDS = 900


class Site:
    """The master, its minions and the folder in which they pretend."""

    nodes, steps, facts = NODES, pretended.STEPS, staticmethod(pretended.known)
    name = load("test/lab/pillar.sls")["hadb"]["cluster_name"]

    def __init__(self, scratch: Path) -> None:
        self.scratch, self.pretend = scratch, scratch / "pretend"
        self.formula()
        self.master: Any = None
        # What hadb.orch said before anything was synced.
        self.unsynced: Any = None
        self.minions: dict[str, Any] = {}

    def formula(self) -> None:
        """Copy the formula, with the pretended parts in place of the real ones."""
        pretended.formula(self.scratch / "roots")
        (self.scratch / "pillar").mkdir()
        self.top("*")
        self.pillar(load("test/lab/pillar.sls"))

    def top(self, target: str) -> None:
        """Say who gets the pillar."""
        (self.scratch / "pillar/top.sls").write_text(yaml.safe_dump({"base": {target: ["hadb"]}}))

    def pillar(self, pillar: Any) -> None:
        """Give all minions and the master this pillar; nobody is told."""
        (self.scratch / "pillar/hadb.sls").write_text(yaml.safe_dump(pillar))

    def reset(self) -> None:
        """Make both nodes blank again."""
        pretended.blank(self.pretend, {node: node for node in NODES})

    def tell(self, when: str, known: dict[str, Any]) -> None:
        """Set the facts of both nodes, for ``blank`` or ``built``."""
        pretended.tell(self.pretend, when, known)

    def fail(self, node: str, step: str) -> None:
        """Make a step fail on one node."""
        (self.pretend / "fail" / f"{node} {step}").touch()

    def log(self) -> list[tuple[float, float, str, str]]:
        """Return what ran: from, to, node, step."""
        rows = [line.split(" ") for line in (self.pretend / "log").read_text().splitlines()]
        return [(float(row[0]), float(row[1]), row[2], row[3]) for row in rows]

    def ran(self) -> list[str]:
        """Return the steps that ran, each once, in their order."""
        return list(dict.fromkeys(step for *_, step in self.log()))

    def run(self, *words: str, seconds: int = RUN_SECONDS) -> Any:
        """Run `salt-run` and return its result: `returncode`, `data`, `stdout`."""
        return self.master.salt_run_cli(timeout=seconds).run(*words)

    def typed(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Run `salt-run` on a terminal; its log is left out."""
        cli = self.master.salt_run_cli()
        line = shlex.join([sys.executable, cli.script_name, f"--config-dir={cli.config_dir}", *words])
        argv = ["script", "--quiet", "--return", "--command", f"{line} 2>/dev/null", "/dev/null"]
        return subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=RUN_SECONDS)

    def orchestrate(self, *words: str, seconds: int = RUN_SECONDS) -> tuple[int, dict[str, dict[str, Any]]]:
        """Run hadb.orch; return the exit code and the states by their ids."""
        done = self.run("state.orchestrate", "hadb.orch", *words, seconds=seconds)
        return done.returncode, states(done.data)


def states(data: Any) -> dict[str, dict[str, Any]]:
    """Return an orchestration's states by their ids."""
    (result,) = data["data"].values()
    assert isinstance(result, dict), result
    return {one["__id__"]: one for one in result.values()}


@pytest.fixture(scope="session")
def scratch(tmp_path_factory) -> Path:
    # Short: the paths of Salt's sockets must fit into 107 bytes.
    return tmp_path_factory.mktemp("o")


@pytest.fixture(scope="session")
def salt_factories_config(scratch) -> dict[str, Any]:
    return {"root_dir": scratch / "salt", "start_timeout": 180, "log_server_level": "error"}


@pytest.fixture(scope="session")
def running(scratch, salt_factories) -> Iterator[Site]:
    site = Site(scratch)
    grains = {"hadb_pretend": str(site.pretend)}
    common = {"grains": grains, "file_ignore_glob": ["*.pyc"], "log_level_logfile": "error"}
    site.master = salt_factories.salt_master_daemon(
        "master",
        overrides={**common, "interface": "127.0.0.1", "auto_accept": True, "worker_threads": 4, "timeout": ANSWER,
                   "gather_job_timeout": ANSWER, "file_roots": {"base": [str(site.scratch / "roots")]},
                   "pillar_roots": {"base": [str(site.scratch / "pillar")]}},
    )  # fmt: skip
    site.reset()
    with contextlib.ExitStack() as stack:
        stack.enter_context(site.master.started())
        for node in NODES:
            site.minions[node] = site.master.salt_minion_daemon(node, overrides={**common, "state_events": True})
            stack.enter_context(site.minions[node].started())
        site.unsynced = site.run("state.orchestrate", "hadb.orch")
        synced = site.run("saltutil.sync_all")
        assert synced.returncode == 0, synced
        yield site


@pytest.fixture
def site(running) -> Site:
    """The site with two blank nodes."""
    running.reset()
    return running


def pytest_report_header() -> str:
    return f"Salt {salt.version.__version__}"
