"""What a pair more costs its Salt master: real minions on which hadb's steps have no effect.

``python -m bench.pairs [PAIRS]`` measures with one pair and with so many, and puts the table into test/results/performance.md.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import Any

import pretended
import psutil
import yaml
from pages import filled
from scenario.results import clock

from bench.document import PAGE
from documents import load

PAIRS = 10
_NODES = ("db1", "db2")
_ROUNDS = 3
_READY_SECONDS = 300
_BIN = Path(sys.executable).parent
# What an operator asks; the first is about all pairs, the others name one.
_VERBS = {
    "`hadb.status` of all": ("hadb.status",),
    "`hadb.status` of one": ("hadb.status", "pair1"),
    "`hadb.verify` of one": ("hadb.verify", "pair1"),
    "`hadb.deploy` that changes nothing": ("hadb.deploy", "cluster=pair1"),
}
MEMORY = "memory of the master, MiB"


class Master:
    """A master of its own on loopback, with its minions; all of it ends with :meth:`close`."""

    def __init__(self, place: Path) -> None:
        self.place, self.pretend = place, place / "pretend"
        self._running: list[subprocess.Popen[bytes]] = []
        pretended.formula(place / "roots")
        (place / "pillar").mkdir()
        self._pairs(0)
        self._config("master", {
            "interface": "127.0.0.1", "publish_port": 14605, "ret_port": 14606, "auto_accept": True, "worker_threads": 4,
            "timeout": 30, "gather_job_timeout": 30,
            "file_roots": {"base": [str(place / "roots")]}, "pillar_roots": {"base": [str(place / "pillar")]}})  # fmt: skip
        self._master = self._start("salt-master", "master")

    def grow(self, pairs: int) -> None:
        """Let the master have so many pairs in all, each a cluster that is built."""
        here = (len(self._running) - 1) // 2
        self._pairs(pairs)
        for number in range(here + 1, pairs + 1):
            for minion in _minions(number):
                self._config(
                    minion, {"id": minion, "master": "127.0.0.1", "publish_port": 14605, "master_port": 14606}
                )
                self._start("salt-minion", minion)
        deadline = time.monotonic() + _READY_SECONDS
        while len(self.run("manage.up")) < 2 * pairs:
            if time.monotonic() > deadline:
                raise TimeoutError(f"of {2 * pairs} minions some do not answer: see {self.place}")
        self.run("saltutil.sync_all")
        for number in range(1, pairs + 1):
            self.run("hadb.deploy", f"cluster=pair{number}")

    def run(self, *words: str) -> Any:
        """Return what ``salt-run`` answers."""
        argv = [_BIN / "salt-run", "-c", self.place / "master", "--out=json", "--log-level=quiet", *words]
        done = subprocess.run(argv, capture_output=True, text=True, check=False)
        return json.loads(done.stdout or "null")

    def memory(self) -> float:
        """Return what the master's processes have of the machine's memory, in MiB."""
        master = psutil.Process(self._master.pid)
        return float(
            round(
                sum(one.memory_full_info().pss for one in (master, *master.children(recursive=True))) / 2**20
            )
        )

    def close(self) -> None:
        """End the minions and the master."""
        for process in reversed(self._running):
            process.terminate()
        for process in self._running:
            process.wait()

    def _pairs(self, pairs: int) -> None:
        """Write the pillars, and what the nodes say of themselves."""
        top = {f"pair{number}-*": [f"pair{number}"] for number in range(1, pairs + 1)}
        (self.place / "pillar/top.sls").write_text(yaml.safe_dump({"base": top}), encoding="utf-8")
        for number in range(1, pairs + 1):
            settings = load("test/lab/pillar.sls")
            settings["hadb"]["cluster_name"] = f"pair{number}"
            for node, minion in zip(_NODES, _minions(number), strict=True):
                settings["hadb"]["nodes"][node]["minion_id"] = minion
            (self.place / f"pillar/pair{number}.sls").write_text(yaml.safe_dump(settings), encoding="utf-8")
        every = range(1, pairs + 1)
        pretended.blank(
            self.pretend, {m: n for number in every for m, n in zip(_minions(number), _NODES, strict=True)}
        )

    def _config(self, name: str, settings: dict[str, Any]) -> None:
        directory = self.place / name
        directory.mkdir()
        kind = "master" if name == "master" else "minion"
        common = {"root_dir": str(directory), "grains": {"hadb_pretend": str(self.pretend)}, "log_level_logfile": "error", "user": "root",
                  "pki_dir": str(directory / "pki"), "sock_dir": str(directory / "s"), "cachedir": str(directory / "cache"),
                  "log_file": str(directory / "log"), "pidfile": str(directory / "pid")}  # fmt: skip
        (directory / kind).write_text(yaml.safe_dump({**common, **settings}), encoding="utf-8")

    def _start(self, program: str, name: str) -> subprocess.Popen[bytes]:
        argv = [_BIN / program, "-c", self.place / name]
        process = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self._running.append(process)
        return process


def _minions(number: int) -> tuple[str, str]:
    return f"pair{number}-a", f"pair{number}-b"


@contextmanager
def _running() -> Iterator[Master]:
    # Short: the paths of Salt's sockets must fit into 107 bytes.
    place = Path(tempfile.mkdtemp(prefix="p"))
    master = Master(place)
    try:
        yield master
    finally:
        master.close()
        shutil.rmtree(place, ignore_errors=True)


def measured(master: Master) -> dict[str, float]:
    """Return the memory and the median time of each verb, in seconds."""
    found: dict[str, float] = {}
    for name, words in _VERBS.items():
        took = []
        for _ in range(_ROUNDS):
            began = time.monotonic()
            master.run(*words)
            took.append(time.monotonic() - began)
        found[name] = round(median(took), 1)
    return {MEMORY: master.memory(), **found}


def table(columns: dict[int, dict[str, float]]) -> str:
    """Return the figures, a column for each number of pairs."""
    rows = [("", *(f"{pairs} pair{'s' * (pairs > 1)}" for pairs in columns)), ("---",) * (len(columns) + 1)]
    for name in next(iter(columns.values())):
        unit = "" if name == MEMORY else " s"
        rows.append((name, *(f"{found[name]:g}{unit}" for found in columns.values())))
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def cost(columns: dict[int, dict[str, float]]) -> str:
    """Return what a pair more costs the master's memory, and what a hundred would need if it goes on like that."""
    (few, before), *_, (many, after) = columns.items()
    each = (after[MEMORY] - before[MEMORY]) / max(1, many - few)
    return f"A pair more costs the master {each:.0f} MiB; a hundred would need {(before[MEMORY] + 99 * each) / 1024:.1f} GiB if that goes on."


def main(words: list[str]) -> None:
    """Measure, and write the table."""
    # Ended from outside it takes its minions with it.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    began, columns = time.monotonic(), {}
    with _running() as master:
        for pairs in (1, int(words[0]) if words else PAIRS):
            master.grow(pairs)
            columns[pairs] = measured(master)
            print(f"{clock(time.monotonic() - began)} {pairs}: {columns[pairs]}", flush=True)
    text = f"{os.cpu_count()} cores, {time.strftime('%Y-%m-%d', time.gmtime())}. {cost(columns)}\n\n{table(columns)}"
    PAGE.write_text(filled(PAGE.read_text(encoding="utf-8"), "pairs", text), encoding="utf-8")


if __name__ == "__main__":
    main(sys.argv[1:])
