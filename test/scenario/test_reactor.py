"""The lines of docs/howto/monitoring.md for mail or chat, as they stand: who is told that the database has moved?"""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml

from hadblab import ssh
from hadblab.image_salt import PREFIX
from scenario.formula.pillars import saying
from scenario.lab import Lab, document
from scenario.session import Session
from scenario.stage import wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_PAGE = Path(__file__).parents[2] / "docs/howto/monitoring.md"
_CHAT = "https://chat.example.com"
_REACTOR, _ANSWER = "/etc/salt/master.d/reactor.conf", "/srv/reactor/hadb.sls"
_HEARD = "/tmp/heard"
_TOLD = 90  # s: the beacon looks twice
_LISTENER = f"""import http.server
class Chat(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open("{_HEARD}", "ab") as heard:
            heard.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\\n")
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", 8765), Chat).serve_forever()
"""


def test_a_chat_is_told_that_the_database_has_moved(converged: Lab, session: Session) -> None:
    session.touched()
    home = wait_whole(converged).home("db-server")
    beacons, reactor, answer = re.findall(
        r"```yaml\n(beacons:.*?|reactor:.*?|tell.*?)```", _PAGE.read_text(), re.DOTALL
    )
    _put(converged, _REACTOR, reactor)
    _put(converged, _ANSWER, answer.replace(_CHAT, "http://127.0.0.1:8765"))
    _put(converged, "/tmp/chat.py", _LISTENER)
    _master(
        converged,
        f"systemd-run --quiet --unit=chat {PREFIX}/bin/python3 /tmp/chat.py; systemctl restart salt-master",
    )
    try:
        converged.wait_minions()
        with saying(converged, {"beacons": yaml.safe_load(beacons)["beacons"]}):
            converged.job("saltutil.sync_all")
            (other,) = set(converged.nodes) - {home}
            # Of a healthy pair the first look tells nothing; after this each node has looked.
            converged.verb("salt-run", "hadb.maintain", other, timeout=300)
            _wait_told(converged, f"WARNING: database on {home}")
            converged.verb("salt-run", "hadb.maintain", other, "done=True", timeout=600)
            moved = document(converged.verb("salt-run", "--out=json", "hadb.switchover", timeout=300))
            assert "outage" in moved
            _wait_told(converged, f"OK: database on {other}")
    finally:
        _master(
            converged,
            f"systemctl stop chat; rm -rf {_REACTOR} {_ANSWER} {_HEARD} /tmp/chat.py; systemctl restart salt-master",
        )
        converged.wait_minions()


def _wait_told(lab: Lab, line: str) -> None:
    until(
        lambda: f'"text": "{line}' in _master(lab, f"cat {_HEARD}"),
        _TOLD,
        lambda: f"nobody was told: {line}; only: " + _master(lab, f"cat {_HEARD}"),
        poll=3,
    )


def _put(lab: Lab, path: str, text: str) -> None:
    ssh.send(lab.run, "salt", text.encode(), "install", "-D", "-m", "0644", "/dev/stdin", path)


def _master(lab: Lab, script: str) -> str:
    return lab.ask("salt", script, check=False).stdout
