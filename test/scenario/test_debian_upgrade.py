"""A pair on Debian 12 goes to 13 by docs/howto/upgrade-debian.md, while a client writes."""

from __future__ import annotations

import shlex
import time
from itertools import pairwise
from pathlib import Path

import pytest
import yaml
from plain_server import blocks

from scenario import budgets, debian
from scenario.client.writer import Writer
from scenario.formula import pillars
from scenario.lab import UP_SECONDS, Lab, document
from scenario.session import build, down
from scenario.wait import until

pytestmark = pytest.mark.sites

PAGE = "upgrade-debian.md"
_RELEASE_SECONDS = 3600.0
_BACK_SECONDS = 600.0
_BY_NAME = "ln -s apt /srv/bookworm; sed -i s,/srv/apt,/srv/bookworm, /etc/apt/sources.list.d/*"
# Debian 13's fence-agents brings the SDKs of clouds, which a node of the lab would compile for a quarter of an hour.
_NO_BYTECODE = "dpkg-divert --local --rename /usr/bin/py3compile; ln -s /bin/true /usr/bin/py3compile"


def test_debian_12_goes_to_13_node_by_node(tmp_path: Path) -> None:
    lab = Lab()
    lab.verb("down")
    # This Salt brings its own Python, as Salt's packages do.
    lab.verb("up", "--distro=debian12", "--salt=3006.24", "--no-state-events", timeout=UP_SECONDS)
    try:
        (settings,) = blocks(PAGE, "yaml")
        told = yaml.safe_load(settings)["hadb"]["database"]["settings"]
        pillars.send(lab, {"hadb:backup:directory": "/backup", "hadb:database:settings": told})
        build(lab)
        lab.runner("switchover", "db1")
        debian.offer(lab, "trixie", "dist-upgrade")
        for node in lab.nodes:
            lab.ask(node, f"{_BY_NAME}; {_NO_BYTECODE}")
        _follow_the_page(lab, Writer(lab, "debian upgrade", tmp_path))
    finally:
        down(lab)


def _follow_the_page(lab: Lab, writer: Writer) -> None:
    standby, move, other = blocks(PAGE, "sh")
    mixed, moved, done = (text.strip().removesuffix(" ...") for text in blocks(PAGE, "text"))
    began = time.monotonic()
    writer.start()
    try:
        _type(lab, standby)
        _wait_status(lab, mixed)
        for refused in (
            ["switchover"],
            ["switchover", "force=True"],
            ["maintain", "db1"],
            ["drill", "yes=True"],
        ):
            assert "nothing was moved" in lab.runner(*refused)["error"]
        (switched,) = _type(lab, move)
        assert switched["system tables"] == "upgraded" and "verified" in switched["backup"]
        _wait_status(lab, moved)
        assert [one for one in lab.events(began) if one.get("source") == "bmc"] == []

        cut = time.monotonic()
        lab.verb("power", "db2", "off")
        refusal = "crm_mon -1rf | grep 'the data is of MariaDB 11.8, and this node has 10.11'"
        until(
            lambda: not lab.ask("db1", refusal, check=False).returncode,
            _BACK_SECONDS,
            "db1 does not refuse",
            1,
        )
        back = writer.wait_writing(time.monotonic(), _BACK_SECONDS)
        assert lab.status("db2").home("db-server") == "db2"
        lab.wait_minions(["db2"])

        _type(lab, other)
        _wait_status(lab, done)
    finally:
        writer.stop()
    log = writer.read()
    assert set(log.acked) <= set(writer.read_back()["ids"])
    no_outage = budgets.pace_of(lab, {}).seconds(budgets.NO_OUTAGE)
    gaps = [(start, end) for start, end in pairwise(sorted(log.acked.values())) if end - start > no_outage]
    planned = [end - start for start, end in gaps if not (end > cut and start < back)]
    print(f"{len(log.acked)} rows; waits beside the power cut: {planned}; in it: {back - cut:.0f} s")
    assert len(planned) <= 1
    assert [lab.ask(node, "cut -d. -f1 /etc/debian_version").stdout for node in lab.nodes] == ["13\n"] * 2


def _type(lab: Lab, commands: str) -> list[dict]:
    """Run each line on the node that its comment names, or on the master; return what the runners say."""
    answers = []
    for command, _, node in (line.partition("# on ") for line in commands.splitlines()):
        if node:
            lab.ask(node, command)
            continue
        program, *words = shlex.split(command)
        said = lab.verb(program, "--out=json", *words, check=False, timeout=_RELEASE_SECONDS)
        print(command, said.stdout)
        assert said.returncode == 0, said.stdout
        answers.append(document(said))
    return answers


def _wait_status(lab: Lab, line: str) -> None:
    def said() -> str:
        return lab.runner("status")["cluster"]

    until(lambda: said().startswith(line), _BACK_SECONDS, lambda: f"not {line}: {said()}", 1)
