"""``python -m bench.commands [COMMIT] [--running]``: the README's commands, each beside its bare tool or a ping.

One pair of containers grows from a small site to ten times its size. The table goes into test/results/performance.md.
"""

from __future__ import annotations

import argparse
import shlex
import sys
import time
from collections.abc import Iterable
from statistics import median
from typing import NamedTuple

import pages
from scenario import containers, file_server, long_run, results
from scenario.cloud import events
from scenario.formula import pillars, released
from scenario.lab import ORCHESTRATION_SECONDS, Lab
from scenario.session import build, down

from bench import document
from bench.stand import machine
from hadblab import ssh

_FOLDER = results.BUILD / "commands"
_MASTER, _ROUNDS = "salt", 3
_SCRATCH = "/var/tmp/bare"


class Site(NamedTuple):
    """A size. The rows are those of all tables."""

    accounts: int
    tables: int
    rows: int
    binlogs: int


class Command(NamedTuple):
    """What is timed: ``words`` on the master, or with ``on_node`` on the active node.

    bare
        What it is compared with; default: a ping.
    codes
        The exit codes with which it has done its work.
    says
        What its output then has.
    """

    name: str
    words: str
    rounds: int = _ROUNDS
    bare: tuple[Command, ...] = ()
    codes: tuple[int, ...] = (0,)
    says: str = ""
    on_node: bool = False


def _runner(
    words: str,
    note: str = "",
    rounds: int = _ROUNDS,
    bare: tuple[Command, ...] = (),
    codes: tuple[int, ...] = (0,),
) -> Command:
    return Command(f"`hadb.{words}`{note}", f"salt-run hadb.{words}", rounds, bare, codes)


def _tool(name: str, words: str) -> Command:
    return Command(name, words, rounds=1, on_node=True)


SMALL, TENFOLD = Site(10, 50, 20_000, 10), Site(100, 500, 200_000, 100)
MANY_ACCOUNTS = TENFOLD._replace(accounts=300)

PING = Command("`test.ping`", "salt db* test.ping")
# A finding is a result too.
STATUS = _runner("status", codes=(0, 1))._replace(says="can take over")
VERIFY = _runner("verify", codes=(0, 1))._replace(says="clients:\n    proven")
ORCH = Command(
    "`hadb.orch` without changes", "salt-run state.orchestrate hadb.orch", says="Nothing to do, and"
)

_TARGET = f"--target-dir={_SCRATCH}/backup"
_HOT_COPY = (
    _tool("`mariadb-backup`", f"mariadb-backup --defaults-file=/etc/hadb/my.cnf --backup {_TARGET}"),
    _tool("`--prepare`", f"mariadb-backup --prepare {_TARGET}"),
)
_COPY_BACK = (_tool("`--copy-back`", f"mariadb-backup --copy-back {_TARGET} --datadir={_SCRATCH}/data"),)
_RESTIC = f"restic --repo=sftp:vault@{file_server.ADDRESS}:bare --password-file=/etc/hostname"
_SENDING = (
    _tool("`restic backup`", f"{_RESTIC} backup /backup"),
    _tool("`check`", f"{_RESTIC} check"),
)
_BACKUP = _runner("backup", rounds=1, bare=_HOT_COPY)
# In this order: the commands about the past need an outage.
_AFTER_A_BACKUP = (
    _runner("offsite", rounds=1, bare=_SENDING),
    _runner("copy until=now", rounds=1, bare=_COPY_BACK),
    _runner("copy remove=True", rounds=1),
    _runner("restore until=now replace=True", rounds=1, bare=_COPY_BACK),
    # There and back, because each node has its own backup directory.
    _runner("switchover", rounds=2),
)
_SHORT = (
    PING,
    STATUS,
    VERIFY,
    _runner("check", codes=(0, 1))._replace(says="preflight"),
    ORCH,
    Command("`state.apply hadb`", "salt db* state.apply hadb"),
    _runner("activity"),
    _runner("history"),
    _runner("why"),
    _runner("pending"),
    _runner("accounts"),
    _runner("rotate"),
    _runner("maintain test=True", ", a dry run"),
    _runner("drill", ", the plan"),
    _runner("promote test=True", ", refused without a second site", codes=(1,)),
)
_ALL = (*_SHORT, _BACKUP, *_AFTER_A_BACKUP)

Times = dict[Command, list[float]]


class Bench:
    """The commands on one lab. ``failed`` has the output of those that have not done their work."""

    def __init__(self, lab: Lab) -> None:
        self.lab, self._tell = lab, long_run.progress()
        self._active = ""
        self.failed: dict[Command, str] = {}

    def in_turns(self, commands: Iterable[Command]) -> Times:
        """Time commands that change nothing, round by round: the machine's speed drifts."""
        found: Times = {command: [] for command in commands}
        for _ in range(_ROUNDS):
            for command, some in found.items():
                some.append(self._timed(command))
        return found

    def of_site(self, site: Site) -> Times:
        """Let the site grow to a size, and time all commands."""
        self.give_accounts(site)
        self._fill(site)
        self.lab.ask(self._active, f"rm -rf {_SCRATCH}; mkdir -p {_SCRATCH}/data")
        self.lab.ask(self.lab.array, "rm -rf /home/vault/bare")
        self.lab.ask(self._active, f"{_RESTIC} init", timeout=ORCHESTRATION_SECONDS)
        found = self._of_changing([_BACKUP])
        self._sql("INSERT INTO glance.t0 (c) VALUES ('later'); FLUSH BINARY LOGS;" * site.binlogs)
        found |= self._of_changing(_AFTER_A_BACKUP)
        events.ready(self.lab)
        return found | self.in_turns(_SHORT)

    def give_accounts(self, site: Site) -> None:
        """Build the cluster with so many accounts, or add those that it lacks."""
        self._tell(f"hadb.orch for {site.accounts} accounts")
        more = {
            f"hadb:database:accounts:user{number}": {
                "password": f"lab-only-{number}",
                "grants": {"glance": "SELECT"},
            }
            for number in range(len(self.lab.database["accounts"]), site.accounts)
        }
        pillars.send(self.lab, more)
        build(self.lab)
        self._active = events.ready(self.lab)

    def _fill(self, site: Site) -> None:
        rows = f"SELECT REPEAT('c', 200) AS c FROM seq_1_to_{site.rows // site.tables}"
        tables = (
            f"CREATE TABLE IF NOT EXISTS t{number} (id SERIAL PRIMARY KEY, c CHAR(200)) AS {rows};"
            for number in range(site.tables)
        )
        self._sql("USE glance;" + "".join(tables))

    def _sql(self, statements: str) -> None:
        ssh.call(self.lab.run, self._active, "mariadb", input=statements, timeout=ORCHESTRATION_SECONDS)

    def _of_changing(self, commands: Iterable[Command]) -> Times:
        found: Times = {}
        for command in commands:
            for one in (command, *(tool for tool in command.bare if tool not in found)):
                for _ in range(one.rounds):
                    self._active = events.ready(self.lab)
                    found.setdefault(one, []).append(self._timed(one))
        return found

    def _timed(self, command: Command) -> float:
        # Not by the lab's front end, whose own start would be counted.
        where, words = self._active if command.on_node else _MASTER, shlex.split(command.words)
        began = time.monotonic()
        done = ssh.call(self.lab.run, where, *words, check=False, timeout=ORCHESTRATION_SECONDS)
        took = time.monotonic() - began
        if done.returncode not in command.codes or command.says not in done.stdout:
            self.failed[command] = f"{command.words}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
        self._tell(f"{command.words}: {took:.2f} s")
        return took


def _cells(command: Command, found: Times) -> tuple[str, str]:
    """Return a command's seconds, and their ratio to the bare tools'."""
    bare = sum(median(found[tool]) for tool in command.bare or [PING])
    return pages.spread(found[command], 2), f"{median(found[command]) / bare:.1f}"


def table(small: Times, tenfold: Times, many: Times) -> str:
    """Return the table of both sites, and that of many accounts."""
    head = ("seconds", "beside", "small", "ratio", "tenfold", "ratio", "tenfold / small")
    rows = [
        (
            command.name,
            " and ".join(tool.name for tool in command.bare) or "ping",
            *_cells(command, small),
            *_cells(command, tenfold),
            f"{median(tenfold[command]) / median(small[command]):.1f}",
        )
        for command in _ALL
    ]
    grown = [
        (command.name, pages.spread(some, 2), f"{median(some) / median(small[command]):.1f}")
        for command, some in many.items()
    ]
    of_many = ("seconds", f"{MANY_ACCOUNTS.accounts} accounts", f"to {SMALL.accounts} accounts")
    return f"{pages.table(head, rows)}\n\n{pages.table(of_many, grown)}"


def _keep(name: str, bench: Bench, tables: str, is_of_checkout: bool = True) -> list[str]:
    """Print tables, and return what has failed. The page gets only a run in which nothing has."""
    print(tables)
    if is_of_checkout and not bench.failed:
        heading = "Measured {when} at commit {commit}, with Salt {salt}. {machine}."
        document.put(name, f"{heading.format(**machine(bench.lab))}\n\n{tables}")
    return list(bench.failed.values())


def _in_containers(commit: str) -> list[str]:
    backup = file_server.PILLAR["hadb:backup"]
    # No copy by the timer while another command is timed.
    lab = containers.described(
        _FOLDER, {"hadb:backup": backup | {"offsite": backup["offsite"] | {"every": 86400}}}
    )
    with released.in_place(released.copy(_FOLDER / "formula", commit)):
        try:
            containers.start(lab)
            file_server.give_keys(lab)
            for node in lab.nodes:
                lab.ask(node, f"mkdir /backup; echo 'IdentityFile {file_server.KEY}' >/root/.ssh/config")
            bench = Bench(lab)
            small, tenfold = bench.of_site(SMALL), bench.of_site(TENFOLD)
            bench.give_accounts(MANY_ACCOUNTS)
            many = bench.in_turns([PING, VERIFY, ORCH])
            return _keep("commands", bench, table(small, tenfold, many), not commit)
        finally:
            down(lab)


def _in_the_running_lab() -> list[str]:
    bench = Bench(Lab())
    # That brings the checkout's code, after which a run has nothing to change.
    build(bench.lab)
    found = bench.in_turns([PING, STATUS, ORCH])
    rows = [(command.name, *_cells(command, found)) for command in found]
    return _keep("commands in the lab", bench, pages.table(("", "seconds", "to ping"), rows))


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when everything was measured."""
    parser = argparse.ArgumentParser(prog="commands", description="Times the commands that the README lists.")
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("commit", nargs="?", default="", help="measure its formula, and only print the table")
    choice.add_argument("--running", action="store_true", help="ping, status and orch in the lab that is up")
    chosen = parser.parse_args(words)
    if chosen.running:
        return long_run.carry_out("commands", _in_the_running_lab)
    long_run.prepare("commands")
    try:
        return long_run.carry_out("commands", lambda: _in_containers(chosen.commit))
    except released.NotThereError as error:
        return long_run.say("commands", str(error), long_run.USAGE)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
