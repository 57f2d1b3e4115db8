"""What a node hands over of its journal and of its server's log."""

from __future__ import annotations

import json

from hadb_core.host import Host
from hadb_core.ops import history

LOST = "notice: Node db1 state is now lost"
# Of systemd 252, shortened.
HEADER = """File path: /var/log/journal/a36f432e7b93542ba43d5364ba2f0ab5/system.journal
State: ONLINE
Head sequential number: 1 (1)
Head realtime timestamp: Fri 2026-12-25 04:56:06 UTC (6636e24491c17)
Tail realtime timestamp: Fri 2026-12-25 04:56:29 UTC (6636e25ad357d)
"""


def said(log, lines=1, header=HEADER):
    def run_all(argv, **_):
        assert "--header" in argv or "--since=-604800s" in argv
        entry = {
            "__REALTIME_TIMESTAMP": "1798174580300000",
            "MESSAGE": LOST,
            "SYSLOG_IDENTIFIER": "pacemaker-controld",
        }
        out = header if "--header" in argv else "-- Boot --\n" + f"{json.dumps(entry)}\n" * lines
        return {"retcode": 0, "stdout": out, "stderr": ""}

    document = {"database": {"error_log": str(log)}}
    return json.loads(json.dumps(history.log_lines(Host(run_all=run_all, document=lambda: document), 7)))


def test_the_journal_and_the_errors_of_the_server_are_told(tmp_path):
    log = tmp_path / "error.log"
    log.write_text(
        "2020-01-01 10:00:00 0 [ERROR] long ago\n2999-12-20 13:24:25 0 [Note] all is well\n"
        "2999-12-20 13:24:25 4 [ERROR] mariadbd: Disk is full writing './nova/x.MAI' (Errcode: 28)\n"
        "2999-12-20T13:24:25.123456Z 0 [ERROR] [MY-010119] [Server] Aborting\n"
    )
    _, journal, *server = said(log)
    assert journal == [1798174580.3, "pacemaker-controld", LOST]
    assert [text for _, _, text in server] == [
        "mariadbd: Disk is full writing './nova/x.MAI' (Errcode: 28)",
        "[MY-010119] [Server] Aborting",
    ]


def test_a_journal_begins_with_its_oldest_file_that_is_not_empty(tmp_path):
    files = "".join(
        HEADER.replace("6636e24491c17", first) for first in ("6636e25ad357d", "6636e24491c17", "0")
    )
    assert said(tmp_path / "error.log", header=files)[0] == [0x6636E24491C17 / 1e6, "journal", "begins"]


def test_one_that_says_too_much_begins_where_it_is_cut(tmp_path):
    assert said(tmp_path / "error.log", lines=5000)[0] == [1798174580.3, "journal", "begins"]
