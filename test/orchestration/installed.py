"""A machine with a Salt master on which the README's installation is typed as it stands.

As in conftest.py the master, its minions and Salt are real, and what they are asked about their machines is pretended.
"""

from __future__ import annotations

import contextlib
import fnmatch
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pretended
import salt.utils.event
import yaml
from documented import words

from documents import ROOT, load

RUN_SECONDS = 900
TAG = "v0.0.0"
SECTION = (
    (ROOT / "README.md").read_text(encoding="utf-8").partition("## Install and run")[2].partition("\n## ")[0]
)
BLOCKS = re.findall(r"```(\w+)\n(.*?)```", SECTION, re.DOTALL)
COMMANDS = [line for kind, block in BLOCKS if kind == "sh" for line in block.splitlines()]


def added(own: Any, more: Any) -> Any:
    """Return a site's YAML with the keys and items of ``more`` that it lacks."""
    if isinstance(own, dict):
        return own | {key: added(own.get(key), value) for key, value in more.items()}
    return own + [one for one in more if one not in own] if isinstance(own, list) else more


class Installed:
    """Its /srv is a folder. ``nodes`` has each node's minion id."""

    def __init__(self, scratch: Path, factories: Any, stack: contextlib.ExitStack, **nodes: str) -> None:
        self.scratch, self.factories, self.stack = scratch, factories, stack
        self.nodes = {"db1": "db1", "db2": "db2", **nodes}
        self.pretend, self.repository = scratch / "pretend", scratch / "roots"
        self.master: Any = None
        self.minions: dict[str, Any] = {}
        self.blank()
        pretended.formula(self.repository)
        (self.repository / "top.sls").unlink()
        shutil.copytree(ROOT / "docs/examples", self.repository / "docs/examples")
        for place in ("srv/salt", "srv/pillar", "srv/formulas"):
            (scratch / place).mkdir(parents=True)
        git = ["git", "-C", self.repository, "-c", "user.name=hadb", "-c", "user.email=hadb@example.org"]
        for line in ("init -q -b main", "add -A", "commit -q -m hadb", f"tag -a -m hadb {TAG}"):
            subprocess.run([*git, *line.split()], check=True)

    def blank(self) -> None:
        """Make both nodes blank again."""
        pretended.blank(self.pretend, {minion: node for node, minion in self.nodes.items()})

    def applied(self) -> list[list[str]]:
        """Return the minion and the SLS of each pretended step that was done."""
        return [line.split()[2:] for line in (self.pretend / "log").read_text().splitlines()]

    def here(self, text: str) -> str:
        """Return a text of the README with this machine's places and minions in it."""
        text = re.sub(
            r"\$\{HADB_URL:\?}|https://git\.example\.org/\S+\.git", f"file://{self.repository}", text
        )
        text = re.sub(r"(--branch|- base:) \S+", rf"\1 {TAG}", text)
        return text.replace("/srv/", f"{self.scratch}/srv/").replace("db1,db2", ",".join(self.nodes.values()))

    def write(self, name: str, content: Any) -> None:
        """Write a file below /srv: a text, or data as YAML."""
        path = Path(self.here(name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else yaml.safe_dump(content))

    def lines(self, having: str) -> Any:
        """Return the README's diff with a certain word, as the YAML that it results in."""
        (block,) = [block for kind, block in BLOCKS if kind == "diff" and having in block]
        return yaml.safe_load(self.here(re.sub(r"(?m)^[ +]", "", block)))

    def describe(self, **changes: Any) -> dict[str, Any]:
        """Write the site's pillar, with other values for keys of the database, and return it."""
        pillar = load("test/lab/pillar.sls")
        pillar["hadb"]["nodes"]["db2"]["minion_id"] = self.nodes["db2"]
        pillar["hadb"]["database"] |= changes
        self.write("/srv/pillar/hadb.sls", pillar)
        return pillar

    def configure(self, settings: dict[str, Any]) -> None:
        """Make the master with a site's own settings; it does not run yet."""
        usual = {
            "interface": "127.0.0.1",
            "auto_accept": True,
            "worker_threads": 3,
            "file_roots": {"base": [self.here("/srv/salt")]},
            "pillar_roots": {"base": [self.here("/srv/pillar")]},
        }
        self.master = self.factories.salt_master_daemon("salt_master", overrides=self._with(usual | settings))

    def add(self, lines: dict[str, Any]) -> None:
        """Add to the master's configuration."""
        file = Path(self.master.config_file)
        file.write_text(yaml.safe_dump(added(yaml.safe_load(file.read_text()), lines)))

    def start(self, *minions: str, **settings: Any) -> None:
        """Start the master, unless it runs, and minions that have nothing of hadb yet."""
        if not self.master.is_running():
            self.stack.enter_context(self.master.started())
        for minion in minions:
            self.minions[minion] = self.master.salt_minion_daemon(minion, overrides=self._with(settings))
            self.stack.enter_context(self.minions[minion].started())

    def restart(self) -> None:
        """Restart the master, and the minions, which would take long to find it again."""
        with contextlib.ExitStack() as stopped:
            for daemon in (*self.minions.values(), self.master):
                stopped.enter_context(daemon.stopped())

    def _with(self, settings: dict[str, Any]) -> dict[str, Any]:
        return {"grains": {"hadb_pretend": str(self.pretend)}, "log_level_logfile": "error", **settings}

    def run(self, *argv: str) -> Any:
        """Run ``salt-run``, and return its ``returncode``, ``data`` and ``stderr``."""
        return self.master.salt_run_cli(timeout=RUN_SECONDS).run(*argv)

    def salt(self, target: str, *argv: str) -> Any:
        """Run ``salt`` as :meth:`run` does; with the id of one minion, ``data`` is its answer alone."""
        return self.master.salt_cli(timeout=RUN_SECONDS).run("--timeout=30", *argv, minion_tgt=target)

    def type(self, line: str) -> Any:
        """Do what a command line does, and return what it printed."""
        program, *rest = words(self.here(line))
        if program in ("git", "install"):
            printed = subprocess.run([program, *rest], check=True, capture_output=True, text=True).stdout
            if program == "install":
                self.describe()
            return printed
        if program == "systemctl":
            return self.restart() if self.master.is_running() else self.start(*self.nodes.values())
        options = [rest.pop(0)] if rest[0] == "-L" else []
        done = self.run(*rest) if program == "salt-run" else self.salt(rest[0], *options, *rest[1:])
        assert done.returncode == 0, f"{line}\n{done.data or done}"
        return done.data

    @contextlib.contextmanager
    def bus(self) -> Iterator[Bus]:
        """Listen to the master's events."""
        config = self.master.config
        with salt.utils.event.get_master_event(config, config["sock_dir"], listen=True) as events:
            yield Bus(events)


class Bus:
    """The master's events. ``jobs`` are the functions that it was seen to send to minions."""

    def __init__(self, events: Any) -> None:
        self.jobs: list[str] = []
        self.fire = events.fire_event
        self._events = events

    def next(self, tag: str, fits: Callable[[Any], object] = bool) -> Any:
        """Return the data of the next event that has such a tag, and fits."""
        deadline = time.monotonic() + RUN_SECONDS / 3
        while time.monotonic() < deadline:
            if event := self._events.get_event(wait=1, full=True):
                if fnmatch.fnmatch(event["tag"], "salt/job/*/new"):
                    self.jobs.append(event["data"]["fun"])
                if fnmatch.fnmatch(event["tag"], tag) and fits(event["data"]):
                    return event["data"]
        raise AssertionError(f"no event {tag}")

    def end_of(self, runner: str) -> Any:
        """Return the data of the event with which a runner ends."""
        return self.next("salt/run/*/ret", lambda data: data["fun"] == f"runner.{runner}")
