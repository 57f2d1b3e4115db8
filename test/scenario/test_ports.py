"""Closed ports stop a build before it writes to a LUN, and show in the status of a cluster that runs.

User-Mode Linux has no nftables for IP, so its nodes refuse by a routing rule, and firewalld runs on containers.
"""

from __future__ import annotations

import re

import pytest

from scenario import containers, results
from scenario.formula import digest
from scenario.formula.salt_result import failed, orchestration
from scenario.lab import Lab, document
from scenario.marks import needs_blank
from scenario.session import Session, down
from scenario.stage import home_of
from scenario.wait import until

pytestmark = pytest.mark.faults

_TOLD = 120  # s
_INSTALLED = 600  # s
# The rule that delivers to the node's own addresses comes first, unless it is moved.
_ROOM_FOR_RULES = "ip rule add pref 10 lookup local && ip rule delete pref 0"


def _refuse(lab: Lab, node: str, nic: str, protocol: str, port: int) -> None:
    lab.ask(
        node, f"{_ROOM_FOR_RULES} && ip rule add pref 5 iif {nic} ipproto {protocol} dport {port} prohibit"
    )


def _of_firewalls(lab: Lab) -> list[dict[str, str]]:
    return [one for one in lab.runner("check")["findings"] if one["code"] == "firewall"]


@needs_blank
def test_a_closed_port_of_corosync_stops_a_build_before_the_luns(blank: Lab, session: Session) -> None:
    session.touched()
    luns = [path.stem for path in blank.run.lun("x").parent.glob("*.img")]
    before = [digest.lun(blank, name) for name in luns]
    _refuse(blank, "db2", "vec2", "udp", 5406)
    assert "whether db2 lets in UDP 5405" in " ".join(blank.runner("check")["not known yet"])
    (why,) = failed(orchestration(document(blank.orchestrate()))).values()
    assert "db2 does not let them in: UDP 5406 at 172.16.2.2 for Corosync." in why
    assert luns and [digest.lun(blank, name) for name in luns] == before
    assert blank.ask("db2", "pgrep -x corosync", check=False).returncode == 1


def test_a_port_that_only_the_passive_node_has_closed_shows_in_the_status(
    converged: Lab, session: Session
) -> None:
    lab, passive = converged, converged.peer(home_of(converged))
    session.touched()

    def line() -> str:
        return str(lab.runner("status")["cluster"])

    _refuse(lab, passive, lab.vip["interface"], "tcp", lab.database["port"])
    until(lambda: "port-closed" in line(), _TOLD, line)
    assert "cannot take over" in line()
    assert "at TCP port" in lab.runner("switchover", "test=True")["error"]
    lab.ask(passive, "ip rule delete pref 5 && ip rule add pref 0 lookup local && ip rule delete pref 10")
    until(lambda: line().startswith("OK"), _TOLD, line)
    session.settled()


def test_a_stock_firewalld_is_refused_and_its_remedy_outlasts_a_reload() -> None:
    lab = containers.described(results.BUILD / "firewalld")
    try:
        containers.start(lab)
        install = "DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends firewalld"
        lab.ask(
            "db2", f"{install} && systemctl start dbus firewalld && firewall-cmd --state", timeout=_INSTALLED
        )
        (found,) = _of_firewalls(lab)
        assert found["node"] == "db2" and "TCP 3306" in found["found"]
        (command,) = re.findall("`(.*?)`", found["remedy"])
        lab.ask("db2", f"{command} && firewall-cmd --reload", timeout=_TOLD)
        assert _of_firewalls(lab) == []
        # The command has opened the links too, which had no addresses to be tried at.
        for number, node in enumerate(lab.nodes, 1):
            for link in (1, 2):
                lab.ask(
                    node,
                    f"ip link set vec{link} up && ip address add 172.16.{link}.{number}/24 dev vec{link}",
                )
        assert _of_firewalls(lab) == []
        lab.ask("db2", "firewall-cmd --remove-port=5405/udp", timeout=_TOLD)
        assert "UDP 5405" in _of_firewalls(lab)[0]["found"]
    finally:
        down(lab)
