"""What would keep this node from running the database, or would change it."""

from __future__ import annotations

import datetime
from pathlib import Path
from typing import Any

import certificates
import pytest
from inline_snapshot import snapshot

from hadb_core.checks import table
from hadb_core.database import db_fitness, pem
from hadb_core.ops import server_tls

HERE = "mariadb  Ver 15.1 Distrib 10.11.18-MariaDB, for debian-linux-gnu (x86_64) using  EditLine wrapper"


def returned(found):
    return [table.returned(one) for one in found]


def test_a_server_that_is_older_than_the_data_cannot_run_it() -> None:
    assert returned(db_fitness.other_release(HERE, "11.8.9-MariaDB")) == snapshot(
        [
            {
                "code": "server-older",
                "found": "the database server is 10.11, but the data is of 11.8",
                "remedy": "upgrade the server's package here",
                "warning": False,
            }
        ]
    )
    assert returned(db_fitness.other_release(HERE, "10.6.1-MariaDB")) == snapshot(
        [
            {
                "code": "server-newer",
                "found": "the standby's server is 10.11, the running one 10.6, so a failover has no way back",
                "remedy": "finish the upgrade, see docs/howto/upgrade-debian.md; `salt-run hadb.switchover major=True` moves the data",
                "warning": True,
            }
        ]
    )
    assert returned(db_fitness.other_release(HERE, "10.11.2-MariaDB")) == []


def test_a_program_on_the_port_of_the_database_is_told() -> None:
    head = (
        "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
    )
    listens = (
        "   0: 00000000:0CEA 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 21 1\n"
    )
    assert returned(db_fitness.taken(3306, ["", head + listens])) == snapshot(
        [
            {
                "code": "port-taken",
                "found": "another program listens on port 3306",
                "remedy": "`ss -ltnp` on this node names it; stop and disable it",
                "warning": False,
            }
        ]
    )
    assert returned(db_fitness.taken(3307, [head + listens])) == []
    assert returned(db_fitness.taken(3306, [head + listens.replace(" 0A ", " 01 ")])) == []


def test_a_clock_that_would_jump_is_told() -> None:
    assert returned(db_fitness.other_clock(3600, {"zone": "SYSTEM", "offset": 0})) == snapshot(
        [
            {
                "code": "time-zone",
                "found": "the time zone is not that of the running database: NOW() would jump by 60 minutes",
                "remedy": "compare `timedatectl` on both nodes, then `timedatectl set-timezone ZONE`",
                "warning": True,
            }
        ]
    )
    assert returned(db_fitness.other_clock(3600, {"zone": "SYSTEM", "offset": 3600})) == []
    assert returned(db_fitness.other_clock(3600, {"zone": "+00:00", "offset": 0})) == []


def test_a_certificate_is_told_before_it_expires() -> None:
    now, day = datetime.datetime(2026, 5, 1).timestamp(), 86400
    chains = {days: pem.Certificate("", "", now + days * day, now - 300 * day) for days in (-3, 5, 30)}
    assert {
        days: returned(db_fitness.certificate("db1", "ssl_cert", "/c", one, now))
        for days, one in chains.items()
    } == snapshot(
        {
            -3: [
                {
                    "code": "certificate-expired",
                    "found": "the certificate /c on db1 expired on 2026-04-28, so clients that verify it fail",
                    "remedy": "renew it, see docs/howto/tls.md",
                    "warning": True,
                }
            ],
            5: [
                {
                    "code": "certificate-expiring",
                    "found": "ssl_cert /c expires in 5 days",
                    "remedy": "put a new certificate there, on both nodes: /c",
                    "warning": True,
                }
            ],
            30: [],
        }
    )


@pytest.mark.parametrize(("hours", "when"), [(23, "within a day"), (24, "in 1 day"), (48, "in 2 days")])
def test_the_last_days_of_a_certificate_are_counted(hours, when):
    now = datetime.datetime(2026, 5, 1).timestamp()
    (told,) = db_fitness.certificate(
        "db1", "ssl_cert", "/c", pem.Certificate("", "", now + hours * 3600), now
    )
    assert told.found == f"ssl_cert /c expires {when}"


def _document(tmp_path: Path, **database: Any) -> dict[str, Any]:
    return {
        "backup": {},
        "storage": {"filesystem": {"mount_point": "/d"}},
        "vips": {"nova": {"address": "10.20.0.50"}},
        "database": {
            "flavour": "mariadb", "binary": "/usr/sbin/mysqld", "config_file": str(tmp_path / "my.cnf"), "datadir": "/d/m",
            "socket": "/s", "pid_file": "/p", "error_log": "/l", "port": 3306, "settings": {},
            "user": {"name": "mysql", "group": "mysql", "uid": 1, "gid": 1, "home": "/h"},
            "accounts": {"local": {"hosts": ["localhost"]}, "nova": {"hosts": ["%"]}}, **database,
        },
    }  # fmt: skip


def test_a_login_from_anywhere_is_chosen(tmp_path: Path) -> None:
    key = "hadb:database:accounts:nova:password"
    assert db_fitness.login(_document(tmp_path)) == ("10.20.0.50", 3306, "nova", key)
    assert db_fitness.login(_document(tmp_path, accounts={"local": {"hosts": ["localhost"]}})) is None


def test_the_issuer_of_the_servers_certificate_is_read(tmp_path: Path) -> None:
    (tmp_path / "cert.pem").write_text(certificates.issue("ours").certificate)
    (tmp_path / "my.cnf").write_text(f"[mysqld]\nssl_cert = {tmp_path}/cert.pem\n")
    read = server_tls.certificates
    assert read(str(tmp_path / "my.cnf")) == {"ssl_cert": "CN=ours"}
    assert read(str(tmp_path / "none.cnf")) == {}
