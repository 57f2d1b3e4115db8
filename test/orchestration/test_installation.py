"""The README's installation, typed as it stands: a clone or gitfs, minions that were never synced, short and full host names.

As in conftest.py the master, its minions and Salt are real, and what they are asked about their machines is pretended.
"""

from __future__ import annotations

import contextlib
import importlib.util
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from documented import words

from documents import ROOT, load

spec = importlib.util.spec_from_file_location("hadb_site", Path(__file__).with_name("conftest.py"))
assert spec and spec.loader
hadb_site = importlib.util.module_from_spec(spec)
spec.loader.exec_module(hadb_site)

# Seconds that the master waits for a minion on a busy machine; one that answers costs nothing of it.
PATIENCE = 90
# The second minion's id is its full name.
MINIONS = {"db1": "db1", "db2": "db2.example.org"}
SECTION = (
    (ROOT / "README.md").read_text(encoding="utf-8").partition("## Install and run")[2].partition("\n## ")[0]
)
BLOCKS = re.findall(r"```(\w+)\n(.*?)```", SECTION, re.DOTALL)
COMMANDS = [line for kind, block in BLOCKS if kind == "sh" for line in block.splitlines()]


class Installed:
    """A machine on which the README's commands are typed; its /srv is a folder."""

    def __init__(self, scratch: Path, factories: Any, stack: contextlib.ExitStack) -> None:
        self.scratch, self.factories, self.stack, self.master = scratch, factories, stack, None
        site = hadb_site.Site(scratch)
        site.reset()
        site.tell(
            "blank",
            {MINIONS[node]: site.facts(node, built=False) | {"configuration": []} for node in MINIONS},
        )
        self.common = {"hadb_pretend": str(site.pretend), "log_level_logfile": "error"}
        self.repository = scratch / "roots"
        shutil.copytree(ROOT / "docs/examples", self.repository / "docs/examples", dirs_exist_ok=True)
        for place in ("srv/salt", "srv/pillar", "srv/formulas"):
            (scratch / place).mkdir(parents=True)
        git = ["git", "-C", self.repository, "-c", "user.name=hadb", "-c", "user.email=hadb@example.org"]
        for argv in (["init", "-q", "-b", "main"], ["add", "-A"], ["commit", "-q", "-m", "hadb"]):
            subprocess.run([*git, *argv], check=True)

    def here(self, text: str) -> str:
        """Return a text of the README with this machine's places in it."""
        return text.replace("https://.../hadb-formula.git", f"file://{self.repository}").replace(
            "/srv/", f"{self.scratch}/srv/"
        )

    def file(self, name: str, having: str) -> Any:
        """Return a file that the README shows, the one with a certain word."""
        (block,) = [
            block
            for kind, block in BLOCKS
            if kind == "yaml" and block.startswith(f"# {name}") and having in block
        ]
        return yaml.safe_load(self.here(block))

    def type(self, line: str) -> Any:
        """Do what a command line does, and return what it printed."""
        program, *rest = words(self.here(line))
        if program in ("git", "cp"):
            return subprocess.run([program, *rest], check=True, capture_output=True, text=True).stdout
        if program == "systemctl":
            return self.start(self.file("/etc/salt/master.d/hadb.conf", "file_roots"))
        cli = self.master.salt_run_cli if program == "salt-run" else self.master.salt_cli
        target = {} if program == "salt-run" else {"minion_tgt": rest.pop(0)}
        done = cli(timeout=hadb_site.RUN_SECONDS).run(*rest, **target)
        assert done.returncode == 0, f"{line}\n{done.data or done}"
        return done.data

    def start(self, configuration: dict[str, Any], *minions: str) -> None:
        """Start the master with a configuration, and minions that have nothing of hadb yet."""
        pillar = load("test/lab/pillar.sls")
        pillar["hadb"]["nodes"]["db2"]["minion_id"] = MINIONS["db2"]
        (self.scratch / "srv/pillar/hadb.sls").write_text(yaml.safe_dump(pillar))
        (environment,) = configuration.get("pillar_roots", ["base"])
        top = {environment: self.file("/srv/pillar/top.sls", "compound")["base"]}
        (self.scratch / "srv/pillar/top.sls").write_text(yaml.safe_dump(top))
        roots = {
            "file_roots": {"base": [self.here("/srv/salt")]},
            "pillar_roots": {"base": [self.here("/srv/pillar")]},
        }
        settings = {
            "interface": "127.0.0.1",
            "auto_accept": True,
            "worker_threads": 3,
            "timeout": PATIENCE,
            "gather_job_timeout": PATIENCE,
        }
        self.master = self.factories.salt_master_daemon(
            "salt_master", overrides={**self.common, **settings, **roots, **configuration}
        )
        self.stack.enter_context(self.master.started())
        for minion in minions or MINIONS.values():
            self.stack.enter_context(self.master.salt_minion_daemon(minion, overrides=self.common).started())


@pytest.fixture
def machine(tmp_path_factory, salt_factories) -> Iterator[Installed]:
    with contextlib.ExitStack() as stack:
        yield Installed(tmp_path_factory.mktemp("i"), salt_factories, stack)


@pytest.mark.old_salt
def test_a_clone_and_the_commands_until_the_check_work(machine: Installed) -> None:
    checks = [line for line in COMMANDS if "hadb.check" in line]
    # What follows is hadb.orch, which test_orchestration.py runs.
    for line in COMMANDS[: COMMANDS.index(checks[0])]:
        machine.type(line)
    assert machine.type(checks[0])["pillar"] == "valid"


@pytest.mark.faults
def test_gitfs_brings_the_modules_to_master_and_minion(machine: Installed) -> None:
    machine.start(machine.file("/etc/salt/master.d/hadb.conf", "gitfs"), MINIONS["db1"])
    # What hadb.check does for the minions.
    for line in [*(line for line in COMMANDS if "sync_all" in line), "salt 'db*' saltutil.sync_all"]:
        brought = machine.type(line)
        brought = brought.get(MINIONS["db1"], brought)
        assert {"modules.halvm", "modules.pacemaker"} <= set(brought["modules"]), line
        assert "utils.hadb_core.storage.lvm_report" in brought["utils"], line


@pytest.mark.faults
def test_formula_and_pillar_may_be_in_another_environment(machine: Installed) -> None:
    roots = {"base": [machine.here("/srv/salt")], "prod": [str(machine.repository)]}
    machine.start({"file_roots": roots, "pillar_roots": {"prod": [machine.here("/srv/pillar")]}})
    machine.type("salt-run saltutil.sync_all saltenv=base,prod")
    assert machine.type("salt-run hadb.deploy test=True")["result"] == "predicted"
