"""A machine with Debian's MariaDB and no hadb, on which a page of the manual is typed as it stands."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

from backup_site import PATIENCE, Site
from scenario.wait import until

from documents import ROOT

_SYSTEMCTL = """cd /run/mysqld
case $1 in
stop) [ ! -e mysqld.pid ] || start-stop-daemon --stop --retry 60 --pid "$(cat mysqld.pid)" ;;
start) start-stop-daemon --start -b -p none -x /usr/sbin/mariadbd -- --defaults-file=/etc/hadb/my.cnf
    timeout 120 sh -c 'until [ -S mysqld.sock -a -s mysqld.pid ]; do sleep 0.1; done' ;;
esac"""


def blocks(page: str, language: str) -> list[str]:
    """Return the code blocks of a howto."""
    text = (ROOT / "docs/howto" / page).read_text(encoding="utf-8")
    return re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL)


class PlainServer(Site):
    """Its data is in /dbmnt/mysql, since the chroot's own /var/lib/mysql is shared."""

    def prepare(self, page: str, **more) -> PlainServer:
        """Give it the option file of a page."""
        self.shadowed, self.share, self.datadir = {}, self.work / "run/backup", self.work / "dbmnt/mysql"
        self.datadir.mkdir()
        self.program("systemctl", _SYSTEMCTL)
        (options,) = blocks(page, "ini")
        self.set(logged=False, **dict(re.findall(r"(?m)^(\w+) = (.*)", options)), **more)
        return self

    def receive(self, share: Path) -> None:
        shutil.rmtree(self.share, ignore_errors=True)
        shutil.copytree(share, self.share)

    def type(self, commands: str, backup: str = "") -> str:
        script = f"BACKUP=/run/backup/{backup}\n" + commands.replace("/var/lib/mysql", "/dbmnt/mysql")
        done = self.run(["bash", "-ec", script], check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


class Replica(PlainServer):
    """That of docs/howto/replica.md."""

    PAGE = "replica.md"
    PASSWORD = "a-replica's\\n$own"

    def seed(self, backup: str, host: str, port: int, ca: str) -> None:
        (self.work / "etc/ca.pem").write_text(ca)
        seeding = blocks(self.PAGE, "sh")[0].replace("/etc/ssl/db/", "/etc/hadb/")
        seeding = seeding.replace("10.20.0.50", host).replace("3306", str(port))
        self.type(f"PASSWORD={shlex.quote(self.PASSWORD)}\n{seeding}", backup)

    def wait_status(self, words: str) -> None:
        check = blocks(self.PAGE, "sh")[1]
        until(lambda: words in self.type(check), PATIENCE, lambda: self.type(check), 0.2)

    def wait_answer(self, sql: str, wanted: str) -> None:
        until(lambda: self.sql(sql) == wanted, PATIENCE, lambda: self.type(blocks(self.PAGE, "sh")[1]), 0.2)
