"""Ways in which the passive node becomes unfit to run the database: hadb names each, and a takeover fails only where it said so.

The last ways are harmless ones: they are named too, and the takeover succeeds.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial

from hadblab.errors import LabError
from hadblab.image_salt import PREFIX
from scenario import budgets
from scenario.faults.faults import POLL, RESOURCES, SEEN_SECONDS
from scenario.lab import document
from scenario.scenario import COLD_START, Scenario
from scenario.stage import Stage, home_of
from scenario.wait import until

# Seconds until everybody knows of it: a fencing device is asked once a minute, and again before it counts as failed.
_TOLD = 200.0
_SETTLED = 60
_SERVER = "$(readlink -f /usr/sbin/mysqld)"
_CLEANUP = "crm resource cleanup fence-{active}"
_AGENT = "/usr/lib/ocf/resource.d/hadb/server"
# Until Pacemaker has looked for the server there, and was told that there is no such program.
_LOOKED = f"timeout {_SETTLED} sh -c 'until crm_mon -1 --output-as=xml | grep -qi not.installed; do sleep 0.2; done'"
_HIDE = r"""sed -i /global_filter/d {0}; printf 'devices {{\n\tglobal_filter = ["r|.*|"]\n}}\n' >>{0}"""


def _fenced(stage: Stage) -> None:
    """The lost node is fenced, and the other one has tried whatever it could."""
    stage.wait_fenced(stage.active)
    stage.lab.ask(
        stage.passive, f"crm_resource --wait --timeout={_SETTLED}", check=False, timeout=2 * _SETTLED
    )


def _not_fenced(stage: Stage) -> None:
    """The other one cannot fence the lost node, and knows it."""

    def failed() -> bool:
        view = stage.lab.view(stage.passive)
        return bool(view) and any(
            one.target == stage.active and one.status == "failed" for one in view.fencing
        )

    until(failed, _TOLD, "fencing does not fail", POLL)


def _gone(stage: Stage) -> None:
    """There is no cluster that could do anything."""


@dataclass(frozen=True)
class Way:
    """One way. In scripts and words ``{active}`` and ``{passive}`` are the nodes' names.

    harm, mend
        Scripts, run on the passive node.
    told
        What ``hadb.verify`` has to say, and ``hadb.status`` in its first line; a pattern.
    cuts
        What the lab cuts besides: its words for each cable.
    ends
        Waits until the takeover can be judged; nothing: it succeeds.
    stuck
        Pacemaker cannot stop there what it has tried to start, so the other node fences this one when it is back.
    lingers
        The server that has started there keeps it until its next start.
    not_with
        As in a scenario.
    """

    name: str
    told: str
    harm: str = "true"
    mend: str = "true"
    cuts: tuple[str, ...] = ()
    ends: Callable[[Stage], None] | None = _fenced
    stuck: bool = False
    lingers: bool = False
    not_with: tuple[str, ...] = ()


def edited(name: str, told: str, file: str, edit: str) -> Way:
    """Return the way in which somebody edits a file; ``{0}`` is its name."""
    return Way(name, told, f"cp -a {file} {file}.was; {edit.format(file)}", f"mv {file}.was {file}")


def _unfenceable(name: str, told: str, file: str, edit: str) -> Way:
    """Return the way in which an edited file keeps a node from fencing the other one; a device that has failed needs a cleanup."""
    way = edited(name, told, file, edit)
    return replace(way, mend=f"{way.mend}; {_CLEANUP}", ends=_not_fenced)


def _zoned() -> Way:
    """Return the way in which a node has another time zone."""
    way = edited(
        "another time zone", "time zone", "/etc/localtime", "ln -sf /usr/share/zoneinfo/Asia/Tokyo {0}"
    )
    return replace(way, lingers=True)


def _fail_count(resource: str, count: str) -> Way:
    name = f"fail-count-{resource}#start_0"
    return Way(
        f"{resource} has failed there",
        f"{resource} has failed there",
        f"attrd_updater --name '{name}' --update {count} --node {{passive}}",
        f"attrd_updater --name '{name}' --delete --node {{passive}}",
    )


WAYS = (
    Way("in standby", "in standby", "crm node standby {passive}", "crm node online {passive}"),
    Way("a forgotten ban", "banned from {passive}", "crm resource ban db {passive}", "crm resource clear db"),
    _fail_count("db-server", "3"),
    Way("in maintenance", "in maintenance", "crm node maintenance {passive}", "crm node ready {passive}"),
    Way("without Pacemaker", "not in the cluster|Pacemaker does not run", "systemctl stop pacemaker", "systemctl start pacemaker",
        ends=_gone),
    Way("fencing stopped", "fence-{active}", "crm resource stop fence-{active}", "crm resource start fence-{active}", ends=_not_fenced,
        not_with=("hadb:fencing:sbd",)),
    Way("the other BMC out of reach", "fence-{active}", mend=_CLEANUP, cuts=("bmc {active}",), ends=_not_fenced,
        not_with=("hadb:fencing:sbd",)),
    Way("without the array", "LUN", cuts=("san1 {passive}", "san2 {passive}")),
    edited("a filter hides the LUNs", "volume group .* is not seen", "/etc/lvm/lvmlocal.conf", _HIDE),
    Way("something else is mounted", "is mounted at", "mount -t tmpfs unfit /dbmnt", "umount /dbmnt"),
    Way("the mount point is a link", "symbolic link", "mv /dbmnt /srv/unfit && ln -s /srv/unfit /dbmnt",
        "rm /dbmnt && mv /srv/unfit /dbmnt"),
    Way("without a server", "server.* is .*installed", f"chmod a-x {_SERVER}", f"chmod a+x {_SERVER}"),
    Way("without an agent", "agent .*server is missing", f"mv {_AGENT} /root", f"mv /root/server {_AGENT}", stuck=True),
    Way("joined without an agent", "could not be probed there",
        f"mv {_AGENT} /root; systemctl restart pacemaker; {_LOOKED}; mv /root/server {_AGENT}", "crm resource cleanup db-server {passive}"),
    edited("a setting misspelt", "max_conections", "/etc/hadb/my.cnf", "echo max_conections=500 >>{0}"),
    edited("too little memory", "innodb_buffer_pool_size", "/etc/hadb/my.cnf", "echo innodb_buffer_pool_size=64G >>{0}"),
    edited("without the account", "mysql", "/etc/passwd", "sed -i s/^mysql:/mysqld:/ {0}"),
    edited("the account has another number", "3306", "/etc/passwd", "sed -i s/^mysql:x:3306:/mysql:x:3307:/ {0}"),
    Way("the port is taken", "listens on port 3306",
        f"systemd-run --quiet --collect --unit=unfit-port {PREFIX}/bin/python3 -m http.server 3306", "systemctl stop unfit-port"),
    # As after an upgrade that names cards in another way.
    Way("an interface has another name", "interface {card}", "ip link set dev {card} name lan0", "ip link set dev lan0 name {card}"),
    _unfenceable("the BMC has another password", "fence-{active}", "/etc/hadb/bmc/{bmc}", "echo another >{0}"),
)  # fmt: skip
HARMLESS = (
    Way("a cable cut", "link 0", cuts=("hb1",), ends=None, not_with=("hadb:heartbeat",)),
    # Until the kernel gives the path up, the node may tell of a LUN that cannot be read.
    Way("a path dead", "has 1 of 2 paths", cuts=("san1 {passive}",), ends=None),
    _zoned(),
)  # fmt: skip


def become_unfit(stage: Stage, way: Way) -> None:
    """The passive node becomes unfit, which hadb tells; then the active one loses its power."""
    lab = stage.lab
    until(
        lambda: _headline(stage).startswith("OK: "),
        _TOLD,
        lambda: f"hadb complains of a healthy pair: {_headline(stage)}",
        POLL,
    )
    with _hurt(stage, way):
        told, harmless = _filled(stage, way.told), way in HARMLESS
        # It takes a login to compare time zones, so only verify does.
        in_status = "time zone" not in told
        if in_status:
            until(
                lambda: re.search(told, _headline(stage)),
                _TOLD,
                lambda: f"{told} is not told: {_headline(stage)}",
                POLL,
            )
        until(
            lambda: re.search(told, _proofs(stage)),
            _TOLD,
            lambda: f"{told} is not told: {_proofs(stage)}",
            POLL,
        )
        line = _headline(stage)
        assert line.startswith("OK: ") != in_status, line
        assert not harmless or "can take over" in line, line
        # A planned move needs no fencing.
        moves = lab.runner("switchover", "test=True")
        assert ("error" in moves) == ("cannot take over" in line), (line, moves)
        lab.verb("power", stage.active, "off")
        if harmless:
            stage.wait_home(stage.passive)
        else:
            assert way.ends
            way.ends(stage)
            # Pacemaker tries it, so there may be a server that is about to end.
            until(
                lambda: _is_without_server(stage),
                _TOLD if way.stuck else _SETTLED,
                "hadb said that the node cannot take over, and it has, or it does not answer",
                POLL,
            )
    lab.verb("power", stage.active, "on")
    if way.lingers:
        # In a whole cluster: while a node joins, crm_resource stops the server and does not start it again.
        lab.ask(home_of(lab), "crm_resource --restart --resource db-server", timeout=SEEN_SECONDS)
    stage.writer.wait_writing(time.monotonic(), COLD_START)


def _is_without_server(stage: Stage) -> bool:
    """Return whether the passive node answers and runs no server. One that is stuck is fenced meanwhile, and boots."""
    try:
        return not stage.server_runs(stage.passive)
    except LabError:
        return False


@contextmanager
def _hurt(stage: Stage, way: Way) -> Iterator[None]:
    for cut in way.cuts:
        stage.lab.verb("cut", *_filled(stage, cut).split())
    stage.lab.ask(stage.passive, _filled(stage, way.harm), timeout=SEEN_SECONDS)
    try:
        yield
    finally:
        for cut in way.cuts:
            stage.lab.verb("heal", *_filled(stage, cut).split())
        # It may have been fenced a moment ago.
        until(
            lambda: stage.lab.ask(stage.passive, "true", check=False).returncode == 0,
            _TOLD,
            f"{stage.passive} does not come back",
            POLL,
        )
        stage.lab.ask(stage.passive, _filled(stage, way.mend), timeout=SEEN_SECONDS)


def _filled(stage: Stage, text: str) -> str:
    bmc = stage.lab.pillar["nodes"][stage.active]["bmc"].get("address", "")
    card = next(iter(stage.lab.pillar["vips"].values()))["interface"]
    for name, value in {"active": stage.active, "passive": stage.passive, "bmc": bmc, "card": card}.items():
        text = text.replace(f"{{{name}}}", value)
    return text


def _headline(stage: Stage) -> str:
    return str(document(stage.lab.verb("salt-run", "--out=json", "hadb.status", check=False))["cluster"])


def _proofs(stage: Stage) -> str:
    return stage.lab.verb("salt-run", "--out=json", "hadb.verify", check=False).stdout


SCENARIOS = tuple(
    Scenario(
        f"unfit, {way.name}",
        partial(become_unfit, way=way),
        # The first fencing is waited for; a node that is stuck may take the record of it along.
        fenced=("active",) if way.ends in (None, _fenced) and not way.stuck else (),
        perhaps=("active", "passive") if way.stuck else () if way.ends in (None, _fenced) else ("active",),
        fencing_fails=("active", "passive") if way.stuck else ("active",),
        budget=budgets.FAILOVER if way in HARMLESS else budgets.COLD_START,
        explained=RESOURCES,
        not_with=way.not_with,
    )
    for way in (*WAYS, *HARMLESS)
)
