"""The drill's writer on a real server: what it takes for confirmed, and how long it says that it has waited."""

from __future__ import annotations

import json
import signal

import pytest
from chroots import EACH_SERVER
from scenario.wait import until

from hadb_core.drill import writer

# The chroot is shared, so Corosync's key is put in the node's own /run.
_WITH_KEY = """import sys; sys.path.insert(0, "/mnt/_utils")
from hadb_core.corosync import corosync_authkey; corosync_authkey.PATH = "/run/authkey"
from hadb_core.drill import writer
"""


@pytest.mark.parametrize("site", EACH_SERVER, indirect=True)
def test_it_goes_on_after_a_crash_and_a_commit_that_is_gone_is_counted(site):
    (site.work / "run/authkey").write_bytes(b"k" * 256)
    site.sql(site.run(["python3", "-c", f"{_WITH_KEY}print(writer.preparation('{site.flavour}'))"]).stdout)
    port, file = site.sql("SELECT @@port"), site.work / "run/hadb/drill/commits.json"

    def noted():
        return json.loads(file.read_text()) if file.exists() else {"acknowledged": 0, "error": ""}

    def lost(commits):
        return commits["acknowledged"] - json.loads(site.sql(writer.kept_query(commits)))["kept"]

    process = site.spawn("python3", "-c", f"{_WITH_KEY}writer.main('127.0.0.1', {port})")
    try:
        until(lambda: noted()["acknowledged"] > 5, 120, noted)
        site.kill(signal.SIGKILL)
        until(lambda: noted()["error"].startswith("ERROR 200"), 120, noted)
        before = noted()
        site.start()
        until(lambda: noted()["acknowledged"] > before["acknowledged"] + 5, 120, noted)
    finally:
        process.kill()
        process.wait()
    commits = noted()
    assert commits["unanswered"] and commits["downtime"] > before["downtime"] and lost(commits) == 0
    # A commit that was never confirmed may be there or not, and makes up for no other.
    site.sql(f"REPLACE INTO hadb_drill.commits VALUES ({commits['unanswered'][-1]})")
    site.sql("DELETE FROM hadb_drill.commits ORDER BY number LIMIT 2")
    assert lost(commits) == 2
    site.sql(writer.REMOVE)
    assert "hadb_drill" not in site.sql("SHOW DATABASES; SELECT user FROM mysql.user")
