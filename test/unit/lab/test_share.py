"""The machines of a lab have the processor before other programs."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from hadblab import share


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.skipif(not Path("/proc/self/autogroup").exists(), reason="this kernel has no autogroups")
def test_sessions_in_the_labs_network_get_the_greater_share_and_no_others() -> None:
    beside = subprocess.Popen(["sleep", "60"], start_new_session=True)
    inside = subprocess.Popen(
        ["unshare", "--net", "sh", "-c", "echo; exec sleep 60"],
        start_new_session=True,
        stdout=subprocess.PIPE,
    )
    try:
        assert inside.stdout and inside.stdout.readline()
        share.prefer({os.stat(f"/proc/{inside.pid}/ns/net").st_ino})  # noqa: PTH116
        found = [Path(f"/proc/{one.pid}/autogroup").read_text().split()[-1] for one in (inside, beside)]
    finally:
        for one in (beside, inside):
            one.kill()
            one.wait()
    assert found == ["-10", "0"]
