"""What would keep this node from running the database, or would change it."""

from __future__ import annotations

import datetime
import time
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_fitness
from hadb_core.effects import db_client
from hadb_core.errors import NotReady
from hadb_core.findings import finding
from hadb_core.process import directly
from support import load

HERE = "mariadb  Ver 15.1 Distrib 10.11.18-MariaDB, for debian-linux-gnu (x86_64) using  EditLine wrapper"


def returned(found):
    return [one.returned() for one in found]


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
    now = datetime.datetime(2026, 5, 1)
    ends = {days: now + datetime.timedelta(days=days) for days in (-3, 5, 30)}
    assert {
        days: returned(db_fitness.certificate("ssl_cert", "/c", end, now)) for days, end in ends.items()
    } == snapshot(
        {
            -3: [
                {
                    "code": "certificate-expired",
                    "found": "ssl_cert /c expired on 2026-04-28",
                    "remedy": "put a new certificate there, on both nodes: /c",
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


@pytest.fixture
def salt(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """Return the functions of a node on which all is well."""
    monkeypatch.setattr(db_client, "which", lambda names: names[0])
    return {
        "cmd.run_all": lambda argv, **_: {"retcode": 0, "stdout": HERE, "stderr": ""},
        "dbnode.identities": lambda _wanted: {"users": {"mysql": (1, 1)}, "groups": {"mysql": 1}},
        "dbnode.apparmor_facts": lambda *_: {"enabled": True, "profiles": {}, "local": ""},
        "dbtrial.faults": lambda *_, **__: [],
        "dbinstance.reachable": lambda *_, **__: {"ok": False},
    }


def test_a_node_on_which_all_is_well_is_fit(tmp_path: Path, salt: dict[str, Any]) -> None:
    (tmp_path / "my.cnf").write_text("[mysqld]\n")
    assert load("_modules/dbnode.py", salt=salt).unfit(_document(tmp_path)) == []


def test_every_reason_is_told_at_once(tmp_path: Path, salt: dict[str, Any]) -> None:
    (tmp_path / "my.cnf").write_text("[mysqld]\n")
    salt["dbnode.identities"] = lambda _wanted: {"users": {"mysql": (7, 7)}, "groups": {}}
    salt["dbtrial.faults"] = lambda *_, **__: ["hadb:database:settings:x: unknown"]
    salt["dbinstance.reachable"] = lambda *_, **__: {
        "ok": True,
        "version": "11.8.9",
        "zone": "+00:00",
        "offset": 0,
    }
    unfit = load("_modules/dbnode.py", salt=salt).unfit
    assert [reason["found"] for reason in unfit(_document(tmp_path))] == snapshot(
        [
            "hadb:database:settings:x: unknown",
            "user mysql has uid 7 and gid 7, not 1 and 1",
            "the database server is 10.11, but the data is of 11.8",
        ]
    )
    (tmp_path / "my.cnf").unlink()
    salt["dbnode.identities"] = lambda _wanted: {"users": {}, "groups": {}}
    salt["dbnode.apparmor_facts"] = lambda *_: {"enabled": True, "profiles": {"mysqld": ""}, "local": ""}
    found = [
        reason["found"].replace(str(tmp_path), "") for reason in unfit(_document(tmp_path, flavour="mysql"))
    ]
    assert found == snapshot(
        [
            "option file /my.cnf is missing",
            "user mysql is missing",
            "AppArmor does not let the server use /d/m",
            "the database server is 10.11, but the data is of 11.8",
        ]
    )


def test_a_time_zone_that_was_changed_after_the_minion_began_counts(
    tmp_path: Path, salt: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "my.cnf").write_text("[mysqld]\n")
    salt["dbinstance.reachable"] = lambda *_, **__: {
        "ok": True,
        "version": "10.11.1",
        "zone": "SYSTEM",
        "offset": 0,
    }
    unfit = load("_modules/dbnode.py", salt=salt).unfit
    monkeypatch.setenv("TZ", "UTC0")
    assert unfit(_document(tmp_path)) == []
    monkeypatch.setenv("TZ", "JST-9")
    (reason,) = unfit(_document(tmp_path))
    assert reason["found"].endswith("NOW() would jump by 540 minutes")
    monkeypatch.undo()
    time.tzset()


def test_a_server_that_runs_on_removed_files_is_no_stranger(
    tmp_path: Path, salt: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "my.cnf").write_text("[mysqld]\n")
    monkeypatch.setattr(
        db_fitness, "taken", lambda port, tables: [finding("port-taken", "a stranger", "look")]
    )
    for ours, found in (
        (False, "a stranger"),
        (True, "the files of the running database are gone from /d/m"),
    ):
        salt["dbinstance.ping"] = lambda socket, ours=ours: ours
        (reason,) = load("_modules/dbnode.py", salt=salt).unfit(_document(tmp_path))
        assert reason["found"].startswith(found)


def test_a_node_without_a_server_says_nothing_else(
    tmp_path: Path, salt: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(db_client, "which", lambda names: "")
    with pytest.raises(NotReady):
        db_client.server("mariadb", "x")
    assert load("_modules/dbnode.py", salt=salt).unfit(_document(tmp_path)) == snapshot(
        [
            {
                "code": "server-unstartable",
                "found": "no mariadb server is installed on this node",
                "remedy": "run `state.apply hadb.package` first",
                "warning": False,
            }
        ]
    )


def test_the_end_of_a_certificate_is_read(tmp_path: Path, salt: dict[str, Any]) -> None:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.x509.oid import NameOID

    key, name = (
        ec.generate_private_key(ec.SECP256R1()),
        x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "ours")]),
    )
    day = datetime.datetime(2020, 1, 1)
    made = (
        x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key()).serial_number(1)
        .not_valid_before(day).not_valid_after(day + datetime.timedelta(days=1)).sign(key, hashes.SHA256())
    )  # fmt: skip
    file = tmp_path / "cert.pem"
    file.write_bytes(made.public_bytes(serialization.Encoding.PEM))
    (tmp_path / "my.cnf").write_text(f"[mysqld]\nssl_cert = {file}\n")
    salt["cmd.run_all"] = directly
    (reason,) = load("_modules/dbnode.py", salt=salt).unfit(_document(tmp_path))
    assert reason["found"] == f"ssl_cert {file} expired on 2020-01-02" and reason["warning"]
    certificates = load("_modules/dbnode.py", salt=salt).certificates
    assert certificates(str(tmp_path / "my.cnf")) == {"ssl_cert": "CN=ours"}
    assert certificates(str(tmp_path / "none.cnf")) == {}


def test_without_its_account_the_server_is_not_asked(tmp_path: Path, salt: dict[str, Any]) -> None:
    (tmp_path / "my.cnf").write_text("[mysqld]\n")
    salt["dbnode.identities"] = lambda _wanted: {"users": {"other": (1, 1)}, "groups": {"mysql": 1}}
    del salt["dbtrial.faults"]
    (reason,) = load("_modules/dbnode.py", salt=salt).unfit(_document(tmp_path))
    assert reason["found"] == "uid 1 belongs to user other"
