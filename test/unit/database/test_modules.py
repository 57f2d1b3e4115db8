"""The operations and states of a database node: what they ask, what they refuse, what they do with answers they do not know."""

from __future__ import annotations

import os
import pwd
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core import files
from hadb_core.database import db_apparmor, db_node
from hadb_core.effects import accounts, db_client, places
from hadb_core.errors import CommandFailed, NotReady, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import server_instance, server_node, server_trial
from refusal import refused
from support import load


def _run_all(code: int = 0, out: str = "", err: str = "") -> Callable[..., dict[str, Any]]:
    def run_all(argv: list[str], **_: Any) -> dict[str, Any]:
        run_all.asked.append(argv)  # type: ignore[attr-defined]
        return {"retcode": code, "stdout": out, "stderr": err}

    run_all.asked = []  # type: ignore[attr-defined]
    return run_all


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(db_client, "which", lambda names: f"/usr/sbin/{names[0]}")


@pytest.mark.usefixtures("cluster")
def test_no_temporary_server_where_the_cluster_manages_the_database() -> None:
    run_all = _run_all(0, "<primitive/>")
    host = Host(run_all=run_all)
    with refused(
        Refused,
        "the cluster manages the database, and it does not run on this node. What to do: run this where it runs, or start it: crm resource start",
    ):
        server_instance.serve(host, "/dbmnt/mysql", "mariadb", "/nonexistent.sock", "/nonexistent.pid")
    ((program, *_, query),) = run_all.asked  # type: ignore[attr-defined]
    assert program == "/usr/sbin/cibadmin" and "@value='/dbmnt/mysql'" in query


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("code", [102, 105])  # no cluster here, no such primitive: cibadmin 2.1.5 and 3.0.0
def test_a_blank_node_has_no_cluster_that_manages(code: int) -> None:
    host = Host(run_all=_run_all(code))
    assert server_instance._cluster_manages(host, "/dbmnt/mysql") is False


@pytest.mark.usefixtures("cluster")
def test_an_unknown_answer_of_the_cluster_is_not_a_no() -> None:
    host = Host(run_all=_run_all(124, err="timed out"))
    with pytest.raises(CommandFailed):
        server_instance._cluster_manages(host, "/dbmnt/mysql")


def test_without_a_client_program_the_error_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(db_client, "which", lambda names: "")
    with refused(
        Refused,
        "no database client is installed on this node. What to do: run `state.apply hadb.package` first",
    ):
        db_client.program()


def test_units_are_asked_for_at_once(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    run_all = _run_all(
        0, "inactive\n\nactive\n"
    )  # systemctl show --property=ActiveState --value, systemd 257
    host = Host(run_all=run_all)
    monkeypatch.setattr(server_node, "_LOCAL_UNITS", tmp_path)
    monkeypatch.setattr(server_node, "_RUNTIME_UNITS", tmp_path)
    (tmp_path / "a.service").symlink_to("/dev/null")
    assert load("_modules/dbnode.py", host=host).units(["a.service", "b.service"]) == {
        "a.service": {"masked": True, "active": False},
        "b.service": {"masked": False, "active": True},
    }
    assert len(run_all.asked) == 1  # type: ignore[attr-defined]


def test_a_unit_by_which_pacemaker_starts_the_database_is_known(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(server_node, "_RUNTIME_UNITS", tmp_path)
    monkeypatch.setattr(server_node, "CIB_FILE", tmp_path / "cib.xml")
    assert server_node.unit_of_cluster() == {"needed": "", "started": False}
    mode = '<crm_config><cluster_property_set><nvpair name="maintenance-mode" value="{}"/></cluster_property_set></crm_config>'
    server = '<resources><group><primitive id="s" class="systemd" type="mariadb"/></group></resources>'
    for value, needed in (("off", "mariadb.service"), ("on", "")):
        (tmp_path / "cib.xml").write_text(
            f"<cib><configuration>{mode.format(value)}{server}</configuration></cib>"
        )
        assert server_node.unit_of_cluster()["needed"] == needed
    (tmp_path / "mariadb.service.d").mkdir()
    (tmp_path / "mariadb.service.d/50-pacemaker.conf").touch()
    assert server_node.unit_of_cluster()["started"]


def test_a_missing_answer_about_a_unit_is_an_error(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    host = Host(run_all=_run_all(0, "inactive\n"))
    monkeypatch.setattr(server_node, "_RUNTIME_UNITS", tmp_path)
    with refused(Unreadable, "cannot read the output of systemctl show: 1 answers for 2 units"):
        load("_modules/dbnode.py", host=host).units(["a.service", "b.service"])


def test_an_override_of_a_unit_by_a_file_is_not_a_mask(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    host = Host(run_all=_run_all(0, "inactive\n"))
    monkeypatch.setattr(server_node, "_LOCAL_UNITS", tmp_path)
    (tmp_path / "mariadb.service").write_text("[Service]")
    assert (
        load("_modules/dbnode.py", host=host).units(["mariadb.service"])["mariadb.service"]["masked"] is False
    )


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_file_is_replaced_whole_and_readable_by_the_server_alone(tmp_path: Path) -> None:
    path = tmp_path / "hadb/my.cnf"
    for text in ("[mysqld]\n", "[mysqld]\nport = 3306\n"):
        server_node.write(Host(), str(path), text, "nobody")
        assert files.read(str(path)) == text
    assert (path.stat().st_mode & 0o777, path.stat().st_gid) == (0o640, pwd.getpwnam("nobody").pw_gid)
    assert sorted(one.name for one in path.parent.iterdir()) == ["my.cnf", "my.cnf.before-hadb"]
    assert files.read(str(tmp_path / "missing")) is None


def _state(
    function: str, test: bool, stand_ins: dict[tuple[ModuleType, str], Any], **kwargs: Any
) -> dict[str, Any]:
    with pytest.MonkeyPatch.context() as patch:
        for (module, name), stand_in in stand_ins.items():
            patch.setattr(module, name, stand_in)
        return getattr(load("_states/dbnode.py", opts={"test": test}), function)(**kwargs)


@pytest.mark.parametrize("test", [True, False])
def test_masking_reports_the_same_in_a_test_run(test: bool) -> None:
    masked: list[str] = []
    stand_ins = {
        (server_node, "unit_of_cluster"): lambda: {"needed": "", "started": False},
        (server_node, "units"): lambda _host, names: {
            name: {"masked": name in masked, "active": False} for name in names or db_node.UNITS
        },
        (server_node, "mask"): lambda _host, unit: masked.extend(unit),
    }
    ret = _state("units_masked", test, stand_ins, name="x")
    assert ret["result"] is (None if test else True)
    assert list(ret["changes"]) == [f"unit {unit}" for unit in db_node.UNITS]
    assert masked == ([] if test else list(db_node.UNITS))


def test_a_weakened_setting_fails_the_state_before_the_file_is_read() -> None:
    ret = _state(
        "configured", False, {}, name="/etc/hadb/my.cnf", flavour="mariadb", datadir="/d/m", socket="/s", pid_file="/p",
        error_log="/l", user="mysql", port=3306, bind_address="0.0.0.0", settings={"sync_binlog": 0},
    )  # fmt: skip
    assert ret["result"] is False and "hadb:database:settings:sync_binlog" in ret["comment"]


def test_an_unconfined_server_needs_no_rules() -> None:
    facts = {"enabled": True, "profiles": {}, "local": ""}
    ret = _state(
        "apparmor_permits", False, {(places, "apparmor"): lambda *_, **__: facts}, name="x", flavour="mariadb",
        datadir="/dbmnt/mysql", files=[], config="/etc/hadb/my.cnf",
    )  # fmt: skip
    assert ret["result"] is True and "Nothing confines mariadb" in ret["comment"]


def test_rules_for_mysql_are_written_once() -> None:
    facts = {"enabled": True, "profiles": {}, "local": ""}

    def permit(_host: Host, path: str, text: str, profile: str) -> None:
        facts["local"] = text

    stand_ins = {(places, "apparmor"): lambda *_, **__: dict(facts), (server_node, "apparmor_permit"): permit}
    wanted = {"name": "x", "flavour": "mysql", "datadir": "/dbmnt/mysql", "files": ["/run/s"], "config": "/c"}
    assert _state("apparmor_permits", True, stand_ins, **wanted)["result"] is None
    assert facts["local"] == ""
    assert _state("apparmor_permits", False, stand_ins, **wanted)["changes"]
    assert _state("apparmor_permits", False, stand_ins, **wanted)["changes"] == {}


def test_a_profile_is_loaded_again_only_where_apparmor_is_enabled(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    run_all = _run_all()
    host = Host(run_all=run_all)
    monkeypatch.setattr(places, "KERNEL", tmp_path)
    profile = tmp_path / "usr.sbin.mysqld"
    profile.write_text("profile")
    server_node.apparmor_permit(host, str(tmp_path / "local/usr.sbin.mysqld"), "rules", str(profile))
    assert run_all.asked == []  # type: ignore[attr-defined]
    (tmp_path / "profiles").touch()
    server_node.apparmor_permit(host, str(tmp_path / "local/usr.sbin.mysqld"), "rules", str(profile))
    assert run_all.asked == [["apparmor_parser", "--replace", "--write-cache", str(profile)]]  # type: ignore[attr-defined]


def test_the_accounts_of_this_node_are_told() -> None:
    found = accounts.identities(None, everyone=True)
    assert tuple(found["users"]["root"]) == (0, 0) and found["groups"]["root"] == 0


def test_accounts_and_masks_are_made_by_the_system_s_own_programs() -> None:
    run_all = _run_all()
    host = Host(run_all=run_all)
    server_node.group_add(host, "mysql", 3306)
    server_node.user_add(host, "mysql", 3306, 3306, "/var/lib/mysql")
    server_node.mask(host, "mariadb.service")
    group, user, mask = run_all.asked  # type: ignore[attr-defined]
    assert group == ["groupadd", "--system", "--gid", "3306", "mysql"]
    assert "--no-create-home" in user and user[-3:] == ["--shell", "/bin/false", "mysql"]
    assert mask == ["systemctl", "mask", "mariadb.service"]


def test_apparmor_s_files_are_told(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(db_apparmor, "DIRECTORY", str(tmp_path))
    binary = str(tmp_path.resolve() / "bin/mysqld")
    assert places.apparmor("mysql", tmp_path, binary) == {"enabled": False, "profiles": {}, "local": ""}
    (tmp_path / "local").mkdir()
    (tmp_path / "local/usr.sbin.mysqld").write_text("rules")
    (tmp_path / "usr.sbin.mysqld").write_text(
        profile := f"{binary} {{\n  #include <local/usr.sbin.mysqld>\n}}\n"
    )
    (tmp_path / "profiles").touch()
    assert places.apparmor("mysql", tmp_path, binary) == {
        "enabled": True,
        "profiles": {"usr.sbin.mysqld": profile},
        "local": "rules",
    }


def test_a_file_that_cannot_be_written_leaves_no_draft(tmp_path: Path) -> None:
    (tmp_path / "taken").mkdir()
    with pytest.raises(IsADirectoryError):
        server_node.write(Host(), str(tmp_path / "taken"), "text")
    assert [path.name for path in tmp_path.iterdir()] == ["taken"]


@pytest.mark.parametrize("test", [True, False])
def test_the_account_of_the_server_is_made_once(test: bool) -> None:
    users: dict[str, Any] = {"root": (0, 0)}
    groups = {"root": 0}
    stand_ins = {
        (accounts, "identities"): lambda _wanted, everyone: {"users": users, "groups": groups},
        (server_node, "group_add"): lambda _host, name, gid: groups.update({name: gid}),
        (server_node, "user_add"): lambda _host, name, uid, gid, home: users.update({name: (uid, gid)}),
    }
    wanted = {"name": "mysql", "group": "mysql", "uid": 3306, "gid": 3306, "home": "/x"}
    ret = _state("identity_present", test, stand_ins, **wanted)
    assert list(ret["changes"]) == ["group mysql", "user mysql"]
    assert (ret["result"], "mysql" in users) == ((None, False) if test else (True, True))
    if not test:
        assert _state("identity_present", False, stand_ins, **wanted)["changes"] == {}


CONFIGURED: dict[str, Any] = {
    "name": "/etc/hadb/my.cnf", "flavour": "mariadb", "datadir": "/d/m", "socket": "/s", "pid_file": "/p",
    "error_log": "/l", "user": "mysql", "port": 3306, "bind_address": "0.0.0.0", "settings": {"x": 1},
}  # fmt: skip


class Files:
    """A node's files, and a server with an opinion of the option file."""

    def __init__(self, *faults: str) -> None:
        self.files: dict[str, str] = {}
        self.faults, self.started = list(faults), []  # type: list[str], list[bool]

    def judge(
        self,
        _host: Host,
        text: str,
        flavour: str,
        binary: str,
        settings: dict[str, Any],
        start: bool,
        **_: str,
    ) -> list[str]:
        assert (flavour, binary, settings) == ("mariadb", "/usr/sbin/mysqld", {"x": 1}) and "x = 1" in text
        self.started.append(start)
        return self.faults

    def state(self, test: bool) -> dict[str, Any]:
        stand_ins = {
            (files, "read"): self.files.get,
            (server_node, "write"): lambda _host, path, text, user: self.files.update({path: text}),
            (server_trial, "faults"): self.judge,
        }
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("hadb_core.effects.server_paths.is_private", lambda *_: True)
            return _state("configured", test, stand_ins, **CONFIGURED)


def test_an_option_file_is_written_once_and_says_when_it_counts() -> None:
    node = Files()
    predicted = node.state(test=True)
    assert node.files == {}
    real = node.state(test=False)
    assert (real["result"], real["changes"]) == (True, predicted["changes"]) and "next start" in real[
        "comment"
    ]
    assert node.state(test=False)["changes"] == {}
    # A server is started for what is new only: a run that changes nothing costs a question.
    assert node.started == [True, True, False, False]


@pytest.mark.parametrize("test", [True, False])
def test_a_file_that_the_server_refuses_leaves_the_old_one(test: bool) -> None:
    node = Files("hadb:database:settings:x: unknown variable")
    node.files["/etc/hadb/my.cnf"] = "old"
    ret = node.state(test)
    assert (ret["result"], ret["changes"], ret["comment"]) == snapshot(
        (
            False,
            {},
            """\
hadb:database:settings:x: unknown variable
/etc/hadb/my.cnf was not changed.\
""",
        )
    )
    assert node.files == {"/etc/hadb/my.cnf": "old"}


def test_a_file_that_an_upgraded_server_refuses_is_told_before_a_takeover_needs_it() -> None:
    node = Files()
    assert node.state(test=False)["result"]
    node.faults.append("hadb:database:settings:x: unknown variable")
    ret = node.state(test=False)
    assert (ret["result"], ret["comment"]) == snapshot(
        (
            False,
            """\
hadb:database:settings:x: unknown variable
/etc/hadb/my.cnf has this already.\
""",
        )
    )


def test_without_a_server_the_settings_are_checked_later() -> None:
    def judge(*_: Any, **__: Any) -> list[str]:
        raise NotReady("no mariadb server is installed")

    stand_ins = {(files, "read"): lambda path: None, (server_trial, "faults"): judge}
    ret = _state("configured", True, stand_ins, **CONFIGURED)
    assert (ret["result"], ret["comment"]) == snapshot(
        (
            None,
            """\
Would change: file /etc/hadb/my.cnf
A running server takes /etc/hadb/my.cnf at its next start.
No server is installed yet to check the settings.\
""",
        )
    )
