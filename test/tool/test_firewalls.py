"""What a port's trial and nft's listing tell of real rules, in a network namespace of the test's own."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from documents import ROOT

_TRY = """
import json, subprocess
from hadb_core.effects import ports
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
subprocess.run(["nft", "-f", "-"], input={rules!r}, text=True, check=True)
print(json.dumps([ports.connect(address, 3306, needs_listener=False) for address in ("127.0.0.1", "::1")]))
"""


@pytest.mark.parametrize(("verdict", "why"), [("accept", ""), ("drop", "no answer"), ("reject", "rejected")])
def test_a_port_without_a_listener_is_told_from_one_behind_a_filter(verdict, why):
    rules = (
        f"table inet t {{ chain input {{ type filter hook input priority 0; tcp dport 3306 {verdict}; }}; }}"
    )
    argv = ["unshare", "--net", sys.executable, "-c", _TRY.format(rules=rules)]
    done = subprocess.run(argv, cwd=ROOT / "_utils", capture_output=True, text=True, check=True)
    assert json.loads(done.stdout) == [why, why]
