"""A pair that was built by hand becomes hadb's while a client writes; then it survives a power cut like any other."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from hadblab import ssh
from hadblab.seed_salt import WRITE_PILLAR
from scenario import budgets, results, sites
from scenario.by_hand.build import KINDS, PASSWORD, build
from scenario.client.writer import Writer
from scenario.faults.faults import power_off_active
from scenario.formula.salt_result import changed, failed, minions
from scenario.functions.function_table import AFTER_ALL_FAULTS
from scenario.lab import ORCHESTRATION_SECONDS, UP_SECONDS, Lab, document
from scenario.results import Result
from scenario.scenario import Scenario, hold
from scenario.session import down
from scenario.verdict import invariants

pytestmark = pytest.mark.faults

_SITE = next(site for site in sites.SITES if site.name == "lan")
# What another node, or another start, changes: each has a self-signed certificate of its own.
_OF_A_RUN = re.compile(
    r"hostname|wsrep_node_name|ssl_(cert|key)|server_uid|gtid_\w+|(general|slow_query)_log_file|log_slow_query_file"
)


@pytest.mark.parametrize("kind", KINDS)
def test_a_pair_that_was_built_by_hand_is_taken_over(kind: str, record: Callable[[Result], None]) -> None:
    folder = results.BUILD / f"adopt-{kind}"
    topology, pillar = sites.described(_SITE, folder)
    nothing = folder / "nothing.sls"
    nothing.write_text("{}\n")
    lab = Lab(pillar)
    lab.verb("down")
    lab.verb("up", f"--topology={topology}", f"--pillar={nothing}", "--no-state-events", timeout=UP_SECONDS)
    try:
        build(lab, kind)
        lab = _described_by_itself(lab, folder)
        writer = Writer(lab, f"adopt {kind}", folder)
        writer.start()
        servers = _servers(lab)
        foreseen, before = lab.runner("adopt", *lab.nodes), _as_it_runs(lab)
        (folder / "preview.yaml").write_text(yaml.safe_dump(foreseen, width=1000))
        assert foreseen.get("refused") == [], foreseen
        assert any(one.startswith("group ") for one in foreseen["goes"]), foreseen
        assert any(one.startswith("volume group db-vg system ID: db") for one in foreseen["kept"]), foreseen
        assert _servers(lab) == servers and lab.epoch()
        for states in minions(document(lab.apply())).values():
            assert "hadb.adopt" in str(failed(states)) and not changed(states), states

        done = lab.verb(
            "salt-run",
            "--out=json",
            "hadb.adopt",
            *lab.nodes,
            "yes=True",
            check=False,
            timeout=2 * ORCHESTRATION_SECONDS,
        )

        assert done.returncode == 0, done.stdout[-4000:]
        assert _servers(lab) == servers, "the server was restarted"
        end = writer.stop()
        found = invariants.outage_within(
            writer.read(), end, budgets.pace_of(lab, {}).seconds(budgets.NO_OUTAGE)
        )
        found += invariants.no_acknowledged_write_lost(writer.read(), writer.read_back()["ids"])
        assert found == []
        told = document(
            lab.verb("salt-run", "--out=json", AFTER_ALL_FAULTS, check=False, timeout=ORCHESTRATION_SECONDS)
        )
        assert (told["result"], told["changed"]) == ("ok", []), told
        hold(
            lab,
            Scenario(
                f"adopted pair ({kind}) loses a node",
                power_off_active,
                fenced=("active",),
                budget=budgets.FAILOVER,
            ),
            record,
        )
        told_of = {line.split()[1].rstrip(":") for line in foreseen["changed"] if line.startswith("server ")}
        # The server keeps a role as an account without a host.
        told_of |= {
            line.split()[1].replace(":", "@") for line in foreseen["changed"] if line.startswith("role ")
        }
        # Its sizes belong to it. Once it is on, the server itself fills in those that were -1.
        if "performance_schema" in told_of:
            told_of |= {name for name in before if name.startswith("performance_schema_")}
        after = _as_it_runs(lab)
        differing = {
            name: (before.get(name), after.get(name))
            for name in before | after
            if before.get(name) != after.get(name)
        }
        assert {
            name: both
            for name, both in differing.items()
            if name not in told_of and not _OF_A_RUN.fullmatch(name)
        } == {}
        if kind == "plain":
            for user in ("keystone", "neutron"):
                lab.ask(
                    "salt",
                    f"MYSQL_PWD={PASSWORD} mariadb --host={lab.vip['address']} --user={user} --execute='SELECT 1'",
                )
            cluster = lab.status(lab.nodes[0])
            assert cluster.home("api") == cluster.home("api_vip") is not None
            assert (
                'first="db"'
                in lab.ask(lab.nodes[0], "cibadmin --query --xpath \"//*[@id='api-after-database']\"").stdout
            )
    finally:
        down(lab)


def _described_by_itself(lab: Lab, folder: Path) -> Lab:
    """Let the pair write its pillar, fill in the passwords as a human would, and give it to the master."""
    text = document(lab.verb("salt-run", "--out=json", "hadb.discover", *lab.nodes, check=False))
    assert isinstance(text, str), text
    site = yaml.safe_load(text)
    for name, node in site["hadb"]["nodes"].items():
        node["bmc"]["password"] = lab.pillar["nodes"][name]["bmc"]["password"]
    for name, account in site["hadb"]["database"]["accounts"].items():
        account["password"] = lab.pillar["database"]["accounts"].get(name, {"password": PASSWORD})["password"]
    if wwid := site["hadb"].get("fencing", {}).get("sbd"):
        site["hadb"]["fencing"]["sbd"] = {"wwid": wwid, "watchdog": "softdog"}
    file = folder / "written.sls"
    file.write_text(yaml.safe_dump(site, sort_keys=False))
    ssh.send(lab.run, "salt", file.read_bytes(), *WRITE_PILLAR)
    return Lab(file)


def _as_it_runs(lab: Lab) -> dict[str, str]:
    """Return the running server's variables, and each account as the server keeps it."""
    home = next(node for node, server in _servers(lab).items() if server)
    sql = "SHOW GLOBAL VARIABLES; SELECT CONCAT(User, '@', Host), Priv FROM mysql.global_priv; SELECT CONCAT(User, '@', Host, ' ', Db), db.* FROM mysql.db"
    rows = lab.ask(home, f'mariadb --skip-column-names --execute="{sql}"').stdout.splitlines()
    return dict(row.partition("\t")[::2] for row in rows)


def _servers(lab: Lab) -> dict[str, str]:
    return {node: lab.ask(node, "pidof mariadbd mysqld", check=False).stdout.strip() for node in lab.nodes}
