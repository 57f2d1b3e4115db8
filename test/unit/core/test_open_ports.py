"""What a build and the monitor make of packets that did or did not get in."""

from __future__ import annotations

from types import SimpleNamespace

import pretended
import pytest
from fake_host import Host
from fake_master import FakeMaster

from hadb_core.monitor import own_port
from hadb_core.notices import GOOD
from hadb_core.ops import port_trial
from hadb_core.orch import open_ports
from hadb_core.port.arrivals import Route, Seen


def pair(outcome, built=()):
    known = {
        node: pretended.known(node, built=False) | {"unbuilt": node not in built} for node in ("db1", "db2")
    }
    tried = {"user": "Corosync", "port": "UDP 5405", "address": "172.16.1.2", "outcome": outcome}
    known["db2"]["ports"] = {"tried": [tried], "opening": "`ufw allow 5405/udp`", "quorum_device": ""}
    return known


def passed(known, **how):
    before = {node: {topic: told[topic] for topic in ("luns", "unbuilt")} for node, told in known.items()}
    tried = {node: {"ports": told["ports"]} for node, told in known.items()}
    master = FakeMaster(hadb_facts=[before, tried] * 2)
    module = master.states("_states/hadb.py", opts={"test": False})
    module._PAUSE = 0
    return module.preflight_passed("x", ["luns", "ports"], **how)


def test_a_blocked_port_stops_a_build_with_the_command_of_its_node():
    ret = passed(pair("blocked"))
    assert ret["result"] is False
    assert "UDP 5405 at 172.16.1.2 for Corosync. What to do: on db2, `ufw allow 5405/udp`" in ret["comment"]


def test_no_packet_is_sent_where_one_node_is_in_a_cluster():
    assert passed(pair("blocked", built=["db1"]))["result"] is True


def test_a_silent_link_stops_a_build_only_once_it_has_been_set_up():
    assert passed(pair("lost"))["result"] is True
    assert "no packet from db1 arrives at UDP 5405" in passed(pair("lost"), links_within=1e-9)["comment"]


@pytest.mark.parametrize("outcome", ["lost", "no address", "other network"])
def test_what_was_not_tried_is_said(outcome):
    (said,) = open_ports.untried(pair(outcome))
    assert said.startswith("whether db2 lets in UDP 5405")


@pytest.mark.parametrize(("of_active", "is_found"), [(own_port.OPEN, True), ("", False)])
def test_a_closed_port_counts_only_beside_an_open_one_and_never_against_a_failover(
    monkeypatch, tmp_path, of_active, is_found
):
    host = Host(monkeypatch, tmp_path, is_active=False).start()
    host.attributes[own_port.ATTRIBUTE, "db1"] = of_active
    host.watch(5)
    host.monitor._own_port.judge(Seen("vec0", has_passed=False))
    host.watch(5)
    assert ("port-closed" in [one["code"] for one in host.unfit()]) == is_found
    assert host.health == GOOD
    host.monitor._own_port.judge(Seen("vec0", has_passed=True))
    host.watch(5)
    assert host.line().startswith("OK")


def test_a_node_that_has_lost_its_address_blames_no_firewall(monkeypatch, tmp_path):
    host = Host(monkeypatch, tmp_path, is_active=False).start()
    host.attributes[own_port.ATTRIBUTE, "db1"] = own_port.OPEN
    host.watch(5)
    watch = SimpleNamespace(seen=[Seen("vec0", has_passed=False)].pop, close=lambda: None)
    with monkeypatch.context() as patched:
        patched.setattr(own_port.arrivals, "Watch", lambda _: watch)
        patched.setattr(own_port.ports, "knock", lambda *_: None)
        patched.setattr(own_port.sockets, "is_local", lambda _: False)
        patched.setattr(own_port, "_INTERVAL", 0)
        host.monitor._own_port._follow(Route("192.0.2.2", "192.0.2.1", "tcp", 3306))
    assert host.monitor._own_port.finding() is None


def test_a_wrong_host_name_is_left_to_the_preflight(monkeypatch, tmp_path):
    monkeypatch.setattr("socket.gethostname", lambda: "localhost")
    settings = {"nodes": {"db1": {}, "db2": {}}, "database": {"config_file": str(tmp_path / "my.cnf")}}
    assert port_trial.is_unbuilt(settings) is False
