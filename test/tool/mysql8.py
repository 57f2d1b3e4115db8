"""MySQL 8 as Debian packages: conda-forge's programs, with the scripts, unit, AppArmor profile and logrotate rule of
Debian's own MySQL, which is a later one."""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import tempfile
from pathlib import Path

from scenario import debian

from hadblab.image_root import BUILD_SECONDS
from hadblab.run import run

VERSIONS = {"mysql-8.0": "8.0.33", "mysql-8.4": "8.4.2"}
DEPENDS = ("mysql-common", "debconf", "iproute2", "psmisc")
_CLIENTS = (
    "mysql",
    "mysqladmin",
    "mysqlbinlog",
    "mysqlcheck",
    "mysqldump",
    "my_print_defaults",
    "innochecksum",
)
_PRIVATE = "usr/lib/mysql/private"


def packages(name: str) -> Path:
    """Return the directory with mysql-server and mysql-client, built if it is not there."""
    version = VERSIONS[name]
    final = Path(os.environ.get("HADB_CACHE", "/root/.cache/hadb"), f"mysql-{version}")
    # Several workers of pytest may miss it at once.
    with Path(f"{final}.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not final.exists():
            _build(version, final)
    return final


def _build(version: str, final: Path) -> None:
    assert shutil.which("micromamba"), "the tests of MySQL 8 need micromamba; see docs/development.md"
    with tempfile.TemporaryDirectory(dir=final.parent) as scratch:
        conda, root, built = (Path(scratch, part) for part in ("conda", "root", "built"))
        create = [
            "micromamba",
            "create",
            "--yes",
            "--channel=conda-forge",
            "--relocate-prefix=/usr",
            f"--prefix={conda}",
        ]
        run([*create, f"mysql-server={version}", f"mysql-client={version}"], timeout=BUILD_SECONDS)
        debian.unpack("sid", "mysql-server", root)
        _install(conda, root)
        built.mkdir()
        debian.pack(root, built, "mysql-server", version, DEPENDS)
        debian.pack(Path(scratch, "empty"), built, "mysql-client", version, ["mysql-server"])
        built.rename(final)


def _install(conda: Path, root: Path) -> None:
    programs = {conda / "bin" / name: "usr/bin" for name in _CLIENTS} | {conda / "bin/mysqld": "usr/sbin"}
    programs |= dict.fromkeys(conda.glob("lib/plugin/*.so"), "usr/lib/mysql/plugin")
    needed = re.findall(rf"=> ({re.escape(str(conda))}\S+)", run(["ldd", *programs]).stdout)
    libraries = {conda / "lib" / Path(one).name: _PRIVATE for one in needed}
    for file, folder in (programs | libraries).items():
        (root / folder).mkdir(parents=True, exist_ok=True)
        copy = shutil.copy(file, root / folder)
        if file in programs:
            run(["patchelf", "--force-rpath", "--set-rpath", f"/{_PRIVATE}", copy])
    shutil.copytree(conda / "share/mysql", root / "usr/share/mysql", dirs_exist_ok=True)
    # Where this build looks.
    (root / "usr/lib/plugin").symlink_to("mysql/plugin")
    # Debian's build has it as its default.
    socket = "socket = /run/mysqld/mysqld.sock\n"
    (root / "etc/mysql/mysql.conf.d/socket.cnf").write_text(f"[client]\n{socket}[mysqld]\n{socket}")
