"""Whose poison pill goes first, and when one counts. sbd is a stand-in here; the lab has the real one."""

import os
import subprocess

import pytest
from fence_agent import MAPS

from support import ROOT

FILES = ROOT / "hadb/files"
PROGRAMS = {
    # As the real one, it exits with 0 whether or not a message was written.
    "sbd": r"""case $5 in
        dump) printf 'Timeout (watchdog) : 20\nTimeout (msgwait)  : 40\n' ;;
        list) printf '0\t%s\t%s\t\n1\tdb2\t%s\t\n' "$(uname -n)" "$OWN" "$(cat mailbox)" ;;
        message) [ "$PROTECTED" ] || { echo "$7" >new; mv new mailbox; } ;;
    esac""",
    "sleep": 'case $1 in *.*) /bin/sleep "$1" ;; *) echo "$1" >>waits ;; esac',
    "corosync-cmapctl": f'cat "{MAPS}/$MEMBERS.icmap"',
    "python3": 'echo "$VIEW"',
    "ping": 'exit "$PING"',
    "uname": "echo db1",
    "logger": "",
}
USUAL = {"OWN": "clear", "PROTECTED": "", "MEMBERS": "alone", "VIEW": "ok silent", "PING": "1"}
ACTIVE = {"database_mount": "/proc"}


@pytest.mark.parametrize(
    ("options", "world", "mailbox", "waits", "error"),
    [
        (ACTIVE, {"PING": "0"}, "reset", [40], ""),
        ({}, {}, "reset", [1, 40], ""),
        ({"action": "off"}, {}, "off", [1, 40], ""),
        ({}, {"VIEW": "ok serves"}, "reset", [20, 40], ""),
        ({}, {"VIEW": "unknown silent"}, "reset", [20, 40], ""),
        ({"tie_break": "20"}, {"PING": "0"}, "reset", [40, 40], ""),
        ({}, {"MEMBERS": "healthy", "VIEW": "lost serves"}, "reset", [40], ""),
        ({}, {"VIEW": "lost silent"}, "clear", [], "has lost the client network"),
        (ACTIVE, {"VIEW": "lost silent"}, "clear", [], "has lost the client network"),
        (ACTIVE, {"OWN": "reset"}, "clear", [], "has a poison pill itself"),
        (ACTIVE, {"PROTECTED": "1"}, "clear", [], "cannot be read back"),
        ({**ACTIVE, "nodename": "db3"}, {"PROTECTED": "1"}, "clear", [], "db3 has no slot"),
        ({"action": "monitor", "devices": "mailbox"}, {}, "clear", [], ""),
        ({"action": "monitor"}, {}, "clear", [], "lun is missing"),
    ],
)
def test_a_pill(tmp_path, options, world, mailbox, waits, error):
    for name, text in PROGRAMS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "mailbox").write_text("clear\n")
    (tmp_path / "waits").touch()
    given = {
        "action": "reboot",
        "nodename": "db2",
        "devices": "lun",
        "head_start": "20",
        "database_mount": "/nowhere",
    }
    places = {"PATH": f"{tmp_path}:{os.defpath}", "HADB_LIB": FILES / "agents", "HADB_CODE": tmp_path}
    stdin = "".join(f"{key}={value}\n" for key, value in (given | options).items())
    done = subprocess.run(
        ["sh", FILES / "fence_hadb_sbd"],
        input=stdin, env=places | USUAL | world, cwd=tmp_path, capture_output=True, text=True, timeout=60,
    )  # fmt: skip
    assert done.returncode == bool(error) and error in done.stderr, done.stderr
    assert (tmp_path / "mailbox").read_text().strip() == mailbox
    assert list(map(int, (tmp_path / "waits").read_text().split())) == waits
