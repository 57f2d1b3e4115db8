"""AppArmor rules by flavour and by the profiles that exist."""

from __future__ import annotations

import pytest

from hadb_core.database import db_apparmor
from hadb_core.effects import places
from hadb_core.errors import Refused

RULES = db_apparmor.rules("/dbmnt/mysql", ["/run/mysqld/mysqld.sock"], "/etc/hadb/my.cnf")
# /etc/apparmor.d/usr.sbin.mariadbd of Debian's mariadb-server 10.11 and 11.8: comments only (first lines).
DEBIAN = (
    "# This file is intentionally empty to disable apparmor by default for newer\n"
    "# versions of MariaDB, while providing seamless upgrade from older versions\n"
)
CONFINING = "/usr/sbin/mariadbd {\n  /var/lib/mysql/** rwk,\n  include <local/usr.sbin.mariadbd>\n}\n"


def test_the_directory_itself_has_a_rule_too() -> None:
    assert "  /dbmnt/mysql/ r," in RULES and "  /dbmnt/mysql/** rwk," in RULES


def test_socket_lock_option_file_and_draft_are_covered() -> None:
    for rule in (
        "/run/mysqld/mysqld.sock rw,",
        "/run/mysqld/mysqld.sock.lock rw,",
        "/etc/hadb/my.cnf r,",
        "/dbmnt/mysql.hadb-partial/** rwk,",
        "/run/hadb/database/** rwk,",
    ):
        assert f"  {rule}" in RULES


def test_all_rules_in_their_order() -> None:
    places = ("/d", "/d.hadb-partial", "/run/hadb/database")
    assert db_apparmor.rules("/d", ["/s"], "/c") == [
        *(rule for place in places for rule in (f"  {place}/ r,", f"  {place}/** rwk,")), "  /s rw,", "  /s.lock rw,",
        "  /s.new rw,", "  /c r,",
        "  /run/hadb/agents/*.output w,", "  /run/hadb/agents/*.pem r,"]  # fmt: skip


def test_mysql_may_write_its_backups_and_start_from_them() -> None:
    more = set(db_apparmor.rules("/d", [], "/c", "/backup")) - set(db_apparmor.rules("/d", [], "/c"))
    assert {"  /backup/** rwk,", "  /run/hadb/backup/** rwk,"} < more


@pytest.mark.parametrize(
    ("text", "confines"),
    [
        (DEBIAN, False),
        ("profile mariadbd /usr/sbin/mariadbd flags=(attach_disconnected) {\n}\n", True),
        ("profile /usr/{bin,sbin}/maria* {\n}\n", True),
        ('"/usr/sbin/mariadbd" flags=(complain) {\n}\n', True),
        ("/usr/sbin/other {\n  /usr/sbin/mariadbd ix,\n}\n", False),
        ("# /usr/sbin/mariadbd {\n", False),
    ],
)
def test_a_profile_is_found_by_its_program_whatever_its_name(text, confines, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(db_apparmor, "DIRECTORY", str(tmp_path))
    (tmp_path / "anything").write_text(text)
    (tmp_path / "another.dpkg-old").write_text(CONFINING)
    assert list(places.apparmor("mariadb", binary="/usr/sbin/mariadbd")["profiles"]) == ["anything"] * confines


def test_the_local_file_is_the_one_that_the_profile_includes() -> None:
    assert db_apparmor.override("mariadb", RULES, {}, "") is None
    wanted = db_apparmor.override("mariadb", RULES, {"mariadbd": "  include if exists <local/site>\n}\n"}, "")
    assert wanted and (wanted.path, wanted.profile) == ("/etc/apparmor.d/local/site", "/etc/apparmor.d/mariadbd")
    with pytest.raises(Refused, match="add `include if exists <local/own>`"):
        db_apparmor.override("mariadb", RULES, {"own": "/usr/sbin/mariadbd {\n}\n"}, "")


def test_each_path_in_the_settings_gets_what_it_is_for() -> None:
    settings = {
        "tmpdir": "/dbmnt/#tmp",
        "log_bin": "/dbmnt/logs/bin.log",
        "file_key_management_filename": "/var/run/keys[1]",
        "relay_log": "relay",
    }
    assert set(db_apparmor.rules("/d", [], "/c", settings=settings)) - set(db_apparmor.rules("/d", [], "/c")) == {
        '  "/dbmnt/#tmp/" r,',
        '  "/dbmnt/#tmp/**" rwk,',
        "  /dbmnt/logs/ r,",
        "  /dbmnt/logs/bin* rwk,",
        r"  /run/keys\[1\] r,",
    }


def test_a_mariadb_profile_that_confines_gets_rules() -> None:
    wanted = db_apparmor.override("mariadb", RULES, {"usr.sbin.mariadbd": CONFINING}, "")
    assert wanted and wanted.path == "/etc/apparmor.d/local/usr.sbin.mariadbd"


def test_mysql_gets_rules_before_its_package_brings_the_profile() -> None:
    wanted = db_apparmor.override("mysql", RULES, {}, "")
    assert wanted and wanted.path == "/etc/apparmor.d/local/usr.sbin.mysqld"
    assert wanted.profile == "/etc/apparmor.d/usr.sbin.mysqld"


def test_rules_of_others_are_kept_and_ours_replaced() -> None:
    other = "/srv/dump/** r,"
    first = db_apparmor.override("mysql", db_apparmor.rules("/old", [], "/c"), {}, f"{other}\n")
    assert first
    second = db_apparmor.override("mysql", RULES, {}, first.text)
    assert second and second.text.startswith(f"{other}\n# hadb: begin")
    assert "/old" not in second.text
    again = db_apparmor.override("mysql", RULES, {}, second.text)
    assert again == second


def test_the_whole_local_file_with_lines_of_others_around_an_old_block() -> None:
    block = "# hadb: begin\n  /d/ r,\n# hadb: end"
    wanted = db_apparmor.override("mysql", ["  /d/ r,"], {}, "")
    assert wanted and wanted.text == f"{block}\n"
    old = "\n  /srv/a r,\n  # hadb: begin\n  /old r,\n# hadb: end\n  /srv/b r,\n  # see DISK-X\n\n"
    wanted = db_apparmor.override("mysql", ["  /d/ r,"], {}, old)
    assert wanted and wanted.text == f"  /srv/a r,\n  /srv/b r,\n  # see DISK-X\n{block}\n"
