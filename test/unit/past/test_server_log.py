"""The cause of an outage, from what the server has logged and the monitor has noted."""

from __future__ import annotations

import datetime

import pytest

from hadb_core.checks import table
from hadb_core.database import db_log
from hadb_core.findings import DOWN
from hadb_core.past import incidents, signs
from hadb_core.past.signs import Said

MARIADB, MYSQL = "2027-02-03  4:05:06 9", "2027-02-03T04:05:06.123456Z 9"
VOLUME = "the volume of the database was full"
# fmt: off
CAUSES = {
    f"""{MARIADB} [Warning] mysqld: Disk is full writing './nova/a.MAD' (Errcode: 28 "No space left on device").""":
        VOLUME,
    f"{MARIADB} [ERROR] InnoDB: preallocating 4194304 bytes for file ./nova/a.ibd failed with error 28": VOLUME,
    f"{MYSQL} [ERROR] [MY-000035] [Server] Disk is full writing './b.000007' (OS errno 28 - No space left on device).":
        VOLUME,
    f"{MARIADB} [ERROR] /usr/sbin/mariadbd: Disk full (/srv/tmp/#sql-1.MAI); waiting for someone to free some space":
        "the filesystem of /srv/tmp on db1 was full",
    f"""{MARIADB} [ERROR] mariadbd: Error writing file '/var/log/mysql/s.log' (errno: 28 "No space left on device")""":
        "the filesystem of /var/log/mysql on db1 was full",
    f"{MYSQL} [ERROR] [MY-012592] [InnoDB] Operating system error number 28 in a file operation.":
        "a filesystem of db1 was full, and the server did not say which: Operating system error number 28",
    f"{MYSQL} [ERROR] [MY-000035] [Server] Disk is full writing './bin.000007' (OS errno 122 - Disk quota exceeded).":
        "the server on db1 had used up its disk quota: Disk is full writing './bin.000007'",
    f"{MARIADB} [ERROR] InnoDB: Operating system error number 5 in a file operation.":
        "the server on db1 got an I/O error",
    f"""{MARIADB} [ERROR] mariadbd: Can't create/write to file '/tmp/ib1' (Errcode: 30 "Read-only file system")""":
        "the server on db1 met a read-only filesystem: Can't create/write to file '/tmp/ib1'",
    f"{MARIADB} [ERROR] Error in accept: Too many open files": "the server on db1 could open no more files",
    f"{MARIADB} [ERROR] mariadbd: Out of memory (Needed 4096 bytes)": "the server on db1 got no more memory: Out of",
    f"{MYSQL} [ERROR] [MY-011906] [InnoDB] Database page corruption on disk or a failed file read of page 4":
        "the server on db1 found damaged data",
    f"{MARIADB} [ERROR] [FATAL] InnoDB: innodb_fatal_semaphore_wait_threshold was exceeded":
        "the server on db1 gave up: InnoDB: innodb_fatal_semaphore_wait_threshold was exceeded",
    "2027-02-03 04:05:06 0x7f3c5c0f96c0  InnoDB: Assertion failure in file ./btr/btr0cur.cc line 12\n"
    "270203  4:05:06 [ERROR] mysqld got signal 6 ;":
        "the server on db1 crashed: Assertion failure in file ./btr/btr0cur.cc line 12",
    f"{MYSQL} [ERROR] [MY-013183] [InnoDB] Assertion failure: fil0fil.cc:12 thread 7":
        "the server on db1 crashed: Assertion failure: fil0fil.cc:12",
    "270203  4:05:06 [ERROR] /usr/sbin/mariadbd got signal 7 ;": "the server on db1 crashed (signal 7)",
    "2027-02-03T04:05:06Z UTC - mysqld got signal 11 ;": "the server on db1 crashed (signal 11)",
}
# These tell nothing of why the server has ended.
OTHERS = (
    f"{MARIADB} [ERROR] mariadbd: The table 'sessions' is full",
    f"{MYSQL} [ERROR] [MY-012646] [InnoDB] File ./ibdata1: 'open' returned OS error 122. Cannot continue operation",
    f"{MARIADB} [ERROR] InnoDB: Operating system error number 280 in a file operation.",
    f"{MARIADB} [Warning] Access denied for user 'Disk is full'@'10.0.0.1'",
)
# fmt: on


def cause(log: str, status: int = 1) -> str:
    """Return why a server has ended with a status, a second after it has logged something."""
    said = [Said(at, "db1", speaker, text) for at, speaker, text in db_log.errors(f"{log}\n", 0)]
    at = said[0].at if said else 0.0
    ended = f"the server (process 7) ended with status {status}; telling Pacemaker returned 0"
    (one,) = incidents.incidents([*said, Said(at + 1, "db1", "server(db-server)", ended)])
    return one.cause


@pytest.mark.parametrize(("log", "expected"), CAUSES.items())
def test_the_servers_log_tells_the_cause(log: str, expected: str) -> None:
    assert cause(log).startswith(expected)


@pytest.mark.parametrize("log", OTHERS)
def test_no_cause_is_guessed(log: str) -> None:
    assert cause(log) == "the server on db1 exited with status 1"


def test_a_signal_is_named_also_without_the_log() -> None:
    assert cause("", 134) == "the server on db1 crashed (signal 6)"
    assert cause("", 153) == "the server on db1 was killed (signal 25)"


def test_a_date_of_six_digits_is_the_same_moment() -> None:
    expected = datetime.datetime(2027, 2, 3, 4, 5, 6, tzinfo=datetime.timezone.utc)
    assert db_log.moment("270203  4:05:06", datetime.timezone.utc) == expected


@pytest.mark.parametrize("code", sorted({row.code for row in table.CHECKS if row.severity == DOWN}))
def test_each_outage_that_the_monitor_notes_has_a_cause(code: str) -> None:
    noted = f" notice: Setting hadb-outage[db1] in instance_attributes: (unset) -> {code}"
    assert signs.read(Said(0.0, "db2", "pacemaker-attrd", noted))
