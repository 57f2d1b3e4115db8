"""Secrets of fence devices in a live cluster: they leave the CIB, and the fencer still hands them to the agent."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path
from typing import Any

import pytest
from chroots import WITH_MARIADB
from cib_cluster import NODES, Cluster
from cib_document import AGENT_SETS, document
from cib_host import with_pacemaker

from hadb_core.host import Host
from hadb_core.pacemaker import cib_devices
from support import load

pytestmark = pytest.mark.timed

SETTLE = 120
DEVICE = "fence-db2-strip"
# Answers only to the community that the device has.
AGENT = """#!/bin/sh
given=$(cat)
case "$* $given" in *metadata*)
    echo '<resource-agent name="fence_strip"><parameters><parameter name="community"/></parameters><actions>
        <action name="off"/><action name="on"/><action name="monitor"/></actions></resource-agent>'
    exit
esac
printf '%s\\n' "$given" | grep -qxF "community=$(cat /run/community)"
"""


@pytest.mark.parametrize("suite", WITH_MARIADB)
def test_a_community_leaves_the_cib_and_the_device_goes_on_working(suite: str) -> None:
    with (
        tempfile.TemporaryDirectory(prefix="hadb-tool-", dir="/tmp") as home,
        Cluster(suite, Path(home)) as cluster,
    ):
        db1 = cluster.run_all("db1")
        module = load("_modules/pacemaker.py", host=with_pacemaker(db1))

        def on_both(script: str, stdin: str = "") -> None:
            for node in NODES:
                assert cluster.run_all(node)(["sh", "-ec", script], stdin=stdin)["retcode"] == 0

        def site(**device: Any) -> dict[str, Any]:
            nodes = {"db2": {"fencing": {"strip": {"agent": "fence_strip", **device}}}}
            return document(AGENT_SETS["hadb"], nodes=nodes, fencing={"monitor_interval": 10})

        def give(community: str) -> None:
            """Set it in the device, and in the pillar of both nodes."""
            on_both("cat >/run/community", community)
            pillar = {"hadb": site(secrets={"community": community})}
            states = load("_states/pacemaker.py", host=Host(pillar=pillar))
            state = states.secrets_present(f"{home}/store", mended)
            assert state["changes"] and "canary" not in json.dumps(state)
            on_both(f"mkdir -p {cib_devices.STORE}; cp -a {home}/store/. {cib_devices.STORE}")

        def works() -> bool:
            asked = db1(["stonith_admin", "--query", DEVICE])["retcode"]
            return not asked and module.status()["resources"][DEVICE]["active"]

        mended, configured = (
            site(secrets={"community": "(hidden)"}),
            load("_states/pacemaker.py", host=with_pacemaker(db1)).configured,
        )
        on_both("cat >/usr/sbin/fence_strip; chmod 755 /usr/sbin/fence_strip", AGENT)
        assert configured("x", site())["result"]
        old = r"canary\n#$%'1"
        on_both("cat >/run/community", old)
        # As release 1.3.0 has written an option.
        assert (
            db1(["crm_resource", "-r", DEVICE, "--set-parameter=community", f"--parameter-value={old}"])[
                "retcode"
            ]
            == 0
        )
        module.cleanup()
        cluster.wait(works, SETTLE)
        assert module.settled(SETTLE)["settled"]

        give(old)
        done = configured("x", mended)
        assert done["result"] and done["changes"] and "canary" not in json.dumps(done)
        assert module.settled(SETTLE)["settled"]
        assert "canary" not in db1(["cibadmin", "--query"])["stdout"]
        assert works() and not module.status()["failures"]
        assert configured("x", mended)["changes"] == {}

        give("canary-2")
        cluster.wait(lambda: module.status()["failures"] or works(), SETTLE)
        assert module.settled(SETTLE)["settled"]
        cluster.wait(works, SETTLE)
