"""Random pillars, changes by hand, restores and undos on a real server: logins can do exactly what the pillar says.

Seeds 0 to 2, 3 to 5 and so on each share the plots and the kinds of changes by hand among them.

HADB_SEEDS=0-99 plays more of them, HADB_SUITE=mysql-8.4 on another server, HADB_RELEASE=755beb37 on a release's code.
"""

from __future__ import annotations

import contextlib
import copy
import itertools
import json
import os
import random
import re
import shutil
import time
import urllib.parse
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import access_by_hand
import access_logins
import certificates
import pymysql
import pytest
from access_logins import MARK, Access, Login
from access_pillars import HOSTS, NAMES, OTHER, STRAY, Pillar
from backup_site import PATIENCE, PLACE, Site
from database_chroot import Failed
from port_site import own_network
from pymysql.converters import escape_str
from scenario.wait import until

from documents import completed
from hadb_core.database import db_tls

FIRST, LAST = map(int, os.environ.get("HADB_SEEDS", "0-2").split("-"))
EVERYBODY = (*NAMES, OTHER, STRAY)
# There is one backup, so a replay goes through all that earlier restores and the runs after them have done.
PLOTS = (
    "restore_backup meddle rewrite run meddle restore_now rewrite undo",
    "meddle rewrite restore_now meddle run undo rewrite restore_now",
    "rewrite restore_backup meddle run meddle rewrite undo restore_now",
)
OPENING = "others run meddle back_up rewrite run"
EPISODES = ("work_through_a_run", "map_a_cell", "leave_to_the_operator")
_HOLD = "touch /run/started; while [ -e /run/started ]; do sleep 0.05; done"


class Outcome(NamedTuple):
    """What a run says."""

    ok: bool
    changes: list[str]
    text: str


class Model:
    """One history. `seen` is what the last logins could do."""

    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.seed, self.dice = site, seed, random.Random(seed)
        # Release 1.3.0 is judged by logins alone.
        self.is_today = site.formula == "/mnt"
        self.pillar = Pillar(self.dice, site.flavour, has_admins=self.is_today)
        self.seen: Access = {}
        self.meddled: dict[str, str] = {}
        self.in_backup: Access = {}
        self.put_aside: Access = {}
        self.backup = ""
        kinds = list(access_by_hand.of_a_service(site.flavour).items())
        random.Random(seed // 3).shuffle(kinds)
        self.kinds = itertools.cycle(kinds[seed % 3 :: 3])

    def play(self) -> None:
        episodes = self.dice.sample(EPISODES, len(EPISODES))
        steps = [OPENING, *episodes[:-1], "others", PLOTS[self.seed % 3], episodes[-1]]
        access_logins.furnish(self.site)
        for step in " ".join(steps).split():
            began = time.monotonic()
            print(step)
            getattr(self, step)()
            print(f"  {time.monotonic() - began:.1f} s")

    def rewrite(self) -> None:
        self.pillar.rewrite(self.meddled)

    def meddle(self) -> None:
        """Change each account by hand. hadb.verify names exactly those."""
        for name in NAMES:
            if name not in self.pillar.others and (
                hosts := self._hosts(name, is_open=name in self.pillar.accounts)
            ):
                self._meddle_with(name, self.dice.choice(hosts))
        self._verify(self.meddled)
        if self.is_today and self.dice.random() < 0.2:
            print("    a grant to", MARK)
            self.site.query(access_by_hand.OF_THE_MARK)
            assert MARK in self._faults()

    def _meddle_with(self, name: str, host: str) -> None:
        if name not in self.pillar.accounts:
            kind, statements = self.dice.choice(list(access_by_hand.OF_ONE_THAT_LEFT.items()))
        elif self.pillar.accounts[name].get("admin"):
            kind, statements = self.dice.choice(list(access_by_hand.OF_AN_ADMIN.items()))
        else:
            kind, statements = next(self.kinds)
        taken = {one for (one,) in self.site.query(f"SELECT Host FROM mysql.user WHERE User = '{name}'")}
        unused = [
            one.lower() for one in ("%", *HOSTS) if one.lower() not in taken and not one.endswith("/25")
        ]
        words = {"name": name, "host": host, "new": self.dice.choice(unused)}
        if "{password}" in "".join(statements):
            words["password"] = self.pillar.new_password(name)
        print("   ", kind, words)
        words["present"] = self.pillar.accounts.get(name, {}).get("password", "")
        quoted = {key: escape_str(value) for key, value in words.items()}
        self.site.query(*(one.format(who=f"'{name}'@'{host}'", **quoted) for one in statements))
        if "FLUSH PRIVILEGES" in statements:
            # That ends a grant which was only in the server's memory.
            self.meddled = {
                who: what for who, what in self.meddled.items() if what != "row of a grant deleted, unflushed"
            }
        self.meddled[name] = kind

    def others(self) -> None:
        """Somebody makes the accounts that no pillar names, gives them new passwords, or drops them."""
        for name in (OTHER, STRAY):
            self.site.query(f"DROP USER IF EXISTS {name}@'10.%'")
            if not self.backup or self.dice.random() < 0.6:
                self.site.query(
                    f"CREATE USER {name}@'10.%' IDENTIFIED BY {escape_str(self.pillar.new_password(name))}",
                    f"GRANT SELECT ON {self.dice.choice(['shop', 'vault'])}.* TO {name}@'10.%'",
                )
        self.seen = _of(self.seen, NAMES) | self._look([OTHER, STRAY])

    def leave_to_the_operator(self) -> None:
        """hadb.verify fails for what no run mends, and the operator's word locks a stray."""
        if not self.is_today:
            return
        for word, change, back in access_by_hand.for_the_operator(self.site.flavour):
            self.site.query(change)
            assert word in self._faults()
            self.site.query(back)
        if _of(self.seen, [STRAY]):
            self.seen = _of(self.seen, {*EVERYBODY} - {STRAY})
            self.run(close=[STRAY])

    def run(self, close: Sequence[str] = ()) -> None:
        """A dry run predicts the run, the run leaves what the pillar says, and a second one finds nothing to do."""
        by_state = not self.is_today or self.dice.random() < 0.5
        before = self._accounts()
        predicted = self._apply(by_state, close, test=True)
        assert self._accounts() == before, "the dry run has changed something"
        done = self._apply(by_state, close)
        assert done.ok, done.text
        self._expect(self.pillar.others, STRAY)
        assert done.changes == predicted.changes
        before = self._accounts()
        self._verify(apply=True)
        assert self._accounts() == before, "the second run has changed something"
        if unflushed := [name for name, kind in self.meddled.items() if "unflushed" in kind]:
            self.site.query("FLUSH PRIVILEGES")
            _compare(self._look(unflushed), _of(self.seen, unflushed))
        self.meddled.clear()

    def work_through_a_run(self) -> None:
        """Without the operator's word no session loses anything. With it, those end that the pillar does not give."""
        names = [name for name in self.pillar.accounts if _of(self.seen, [name])]
        logins = [self.dice.choice(sorted(_of(self.seen, [name]))) for name in names]
        logins = self.dice.sample(logins, min(3, len(logins)))
        print("   ", *logins)
        with self._sessions(logins) as sessions:
            could, old = {one: self.seen[one] for one in logins}, copy.deepcopy(self.pillar.accounts)
            self.rewrite()
            self._change_only_password(logins[0].name, old)
            losers = {one.name for one in logins if self._loses(one, could[one])}
            done = self._apply(by_state=not self.is_today or self.dice.random() < 0.5)
            for login, session in sessions.items():
                assert access_logins.abilities(session) >= could[login], (
                    f"the session of {login} has lost something"
                )
            # hadb may also hold back what a session might use, such as the wide host by which it came.
            held = _named(done.text, old) & {one.name for one in logins[1:]} if not done.ok else set()
            assert losers <= held, f"the run does not fail for {losers}: {done.text}"
            assert done.ok or (held and "close" in done.text), done.text
            if held:
                self._close(held, sessions, could)
            for login, session in sessions.items():
                if login.name in losers:
                    assert not access_logins.is_alive(session), f"the session of {login} goes on"
                elif login.name not in held:
                    assert access_logins.is_alive(session), f"the session of {login} was ended"
        self.run()

    def _change_only_password(self, name: str, old: dict[str, Any]) -> None:
        self.pillar.gone.pop(name, None)
        self.pillar.others = [one for one in self.pillar.others if one != name]
        self.pillar.accounts[name] = old[name] | {"password": self.pillar.new_password(name)}

    def _loses(self, login: Login, could: frozenset[str]) -> bool:
        if login.name in self.pillar.others:
            return False
        return not self.pillar.admits(login) or not could <= self.pillar.abilities(login.name)

    def _close(self, held: set[str], sessions: Collection[Login], could: Access) -> None:
        """All else is applied and clients can connect again, while verify and restores fail. Then give the word."""
        rest = [name for name in NAMES if name not in held and name not in self.pillar.others]
        _compare(self._look(rest, len(sessions)), self.pillar.allows(self._logins(rest)))
        for login in (one for one in sessions if one.name in held):
            again = login._replace(password=self.pillar.accounts.get(login.name, login._asdict())["password"])
            assert access_logins.access(self.site, [again]).get(again, set()) >= could[login], (
                f"{again} has lost"
            )
        self._verify(held)
        with pytest.raises(Failed, match="close"):
            self.site.restore(name=self.backup)
        in_pillar = self.dice.random() < 0.5
        self.pillar.close = sorted(held) if in_pillar else []
        done = self._apply(by_state=in_pillar, close=() if in_pillar else sorted(held))
        self.pillar.close = []
        assert done.ok, done.text

    def map_a_cell(self) -> None:
        """The password in Nova's cell_mappings works until the row is mended, or the operator gives the word."""
        name = self.dice.choice(sorted(self.pillar.accounts))
        login = self.dice.choice(sorted(_of(self.seen, [name])))
        url = (
            f"mysql+pymysql://{name}:{urllib.parse.quote(login.password, safe='')}@10.1.0.5/nova?charset=utf8"
        )
        self.site.query(f"INSERT INTO nova_api.cell_mappings VALUES ('cell1', {escape_str(url)})")
        self.pillar.accounts[name].pop("old_password", None)
        self.pillar.accounts[name]["password"] = self.pillar.new_password(name)
        done = self._apply(by_state=not self.is_today or self.dice.random() < 0.5)
        assert self._look([name]).get(login) == self.seen[login], f"Nova is locked out of its cell: {login}"
        assert not done.ok and "cell_mappings" in done.text and login.password not in done.text, done.text
        self._verify([name])
        if self.dice.random() < 0.5:
            assert self._apply(by_state=False, close=[name]).ok
        else:
            template = "{scheme}://{username}:{password}@{hostname}/nova"
            self.site.query(f"UPDATE nova_api.cell_mappings SET database_connection = '{template}'")
        self.run()
        self.site.query("DELETE FROM nova_api.cell_mappings")

    def back_up(self) -> None:
        self.backup, self.in_backup = self.site.backup(), self.seen

    def restore_backup(self) -> None:
        self._exchange("dbbackup.restore", self.in_backup, name=self.backup, replace=True)

    def restore_now(self) -> None:
        self._exchange("dbbackup.restore", self.seen, until="now", replace=True)

    def undo(self) -> None:
        self._exchange("dbbackup.undo", self.put_aside)

    def _exchange(self, function: str, in_data: Access, **how: Any) -> None:
        """Hold hadb up as soon as the server has started, and log in."""
        site, live, was_locked = self.site, self.seen, bool(self._hosts(STRAY, is_open=False))
        site.pillar = self.pillar.written()
        if not self.is_today and function == "dbbackup.restore":
            wanted = completed(site.pillar)["database"]["accounts"]
            how["accounts"] = [
                f"{name}@{host}" for name, one in wanted.items() for host in one.get("hosts", "%")
            ]
        (site.work / "run/after-start").write_text(_HOLD)
        started, job = site.work / "run/started", site.begin(site.order(function, "_modules", PLACE, **how))
        try:
            until(lambda: started.exists() or job.poll() is not None, PATIENCE, "no server starts", 0.05)
            assert started.exists(), job.communicate()
            self._expect_of_data(live, in_data, was_locked)
            before = self._accounts()[1:]
        finally:
            (site.work / "run/after-start").unlink()
            started.unlink(missing_ok=True)
            answer, traceback = job.communicate(timeout=PATIENCE)
        assert "value" in json.loads(answer or "{}"), answer + traceback
        assert self._accounts()[1:] == before, "accounts were changed after the start"
        self.put_aside = live
        self.meddled.clear()
        self._verify()

    def _expect_of_data(self, live: Access, in_data: Access, was_locked: bool) -> None:
        """Accounts of others are as the data has them. So is a stray that is unchanged, or open and an admin's."""
        self.seen = self._look(EVERYBODY)
        ours = [name for name in NAMES if name not in self.pillar.others]
        wanted = self.pillar.allows(self._logins(ours)) | _of(in_data, [OTHER])
        if (self.pillar.has_admin and not was_locked) or _of(in_data, [STRAY]) == _of(live, [STRAY]):
            wanted |= _of(in_data, [STRAY])
        _compare(_of(self.seen, [*ours, OTHER, STRAY]), wanted)

    def _expect(self, others: Sequence[str], stray: str) -> None:
        theirs = {*others, stray}
        wanted = self.pillar.allows(self._logins({*NAMES} - theirs)) | _of(self.seen, theirs)
        self.seen = self._look(EVERYBODY)
        _compare(self.seen, wanted)

    def _verify(self, differing: Collection[str] = (), apply: bool = False) -> None:
        if self.is_today:
            is_stray = _of(self.seen, [STRAY]) and not self.pillar.has_admin
            faults = self._faults(apply)
            assert _named(faults, EVERYBODY) == {*differing, *([STRAY] if is_stray else [])}, faults
            assert bool(faults) == bool(differing or is_stray), faults

    def _faults(self, apply: bool = False) -> str:
        """Return why hadb.verify fails. With `apply`, what a run changes is among it."""
        self.site.pillar = self.pillar.written()
        try:
            said = self.site.call("dbcontent.access", apply=apply)
        except Failed as error:
            return str(error)
        return "\n".join([*said["changes"], *said["failures"], *said["warnings"]])

    def _apply(self, by_state: bool, close: Sequence[str] = (), test: bool = False) -> Outcome:
        """Run the state as hadb.deploy does, or the function of hadb.accounts."""
        self.site.pillar = self.pillar.written()
        if not by_state:
            said = self.site.call("dbcontent.access", apply=not test, **({"close": close} if close else {}))
            return Outcome(not said["failures"], sorted(said["changes"]), "\n".join(said["failures"]))
        database = completed(self.site.pillar)["database"]
        accounts = {
            name: {key: value for key, value in one.items() if "password" not in key}
            for name, one in database["accounts"].items()
        }
        more = (
            {"other_accounts": self.pillar.others, "close": [*self.pillar.close, *close]}
            if self.is_today
            else {}
        )
        done = self.site.state(
            "dbinstance.content_present", test, name=database["datadir"], mount_point="/dbmnt", accounts=accounts,
            **{key: database[key] for key in ("flavour", "presets", "databases")}, **more,
        )  # fmt: skip
        return Outcome(done["result"] is not False, sorted(done["changes"]), done["comment"])

    def _logins(self, names: Collection[str]) -> list[Login]:
        return access_logins.logins({name: self.pillar.passwords[name] for name in names})

    def _look(self, names: Collection[str], sessions: int = 0) -> Access:
        found = access_logins.access(self.site, self._logins(names))
        self._wait_for_sessions(sessions)
        return found

    def _wait_for_sessions(self, count: int) -> None:
        """The server lists a session for a moment after its client has left."""
        listed = f"SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER IN {EVERYBODY}"
        until(lambda: self.site.query(listed)[0][0] == count, PATIENCE, "sessions do not end", 0.02)

    @contextlib.contextmanager
    def _sessions(self, logins: Sequence[Login]) -> Iterator[dict[Login, pymysql.Connection]]:
        with contextlib.ExitStack() as stack:
            sessions = {one: session for one in logins if (session := access_logins.connect(self.site, one))}
            assert list(sessions) == logins
            yield {one: stack.enter_context(session) for one, session in sessions.items()}
        self._wait_for_sessions(0)

    def _hosts(self, name: str, is_open: bool) -> list[str]:
        """Return the hosts of a name that are open, or those that are locked."""
        rows = self.site.query(f"SELECT Host FROM mysql.user WHERE User = '{name}' ORDER BY Host")
        said = {host: self.site.query(f"SHOW CREATE USER '{name}'@'{host}'")[0][0] for (host,) in rows}
        return [host for host, text in said.items() if ("ACCOUNT LOCK" in text) != is_open]

    def _accounts(self) -> list[Any]:
        """Return the end of the binlog, which every run's statements reach, and the grant tables' checksums."""
        tables = (
            "db tables_priv columns_priv procs_priv proxies_priv user global_priv roles_mapping role_edges"
        )
        sums = self.site.query("CHECKSUM TABLE " + ", ".join(f"mysql.{one}" for one in tables.split()))
        return [self.site.last_commit(), *sums]


def _of(access: Access, names: Collection[str]) -> Access:
    return {login: can for login, can in access.items() if login.name in names}


def _named(text: str, names: Collection[str]) -> set[str]:
    return {name for name in names if re.search(rf"\b{name}'?@|(^|\] |: |of ){name} (has|keeps|from) ", text)}


def _compare(found: Access, wanted: Access) -> None:
    if lines := access_logins.differences(found, wanted):
        pytest.fail("\n".join([f"{len(lines)} logins differ:", *lines[:: len(lines) // 20 + 1]]))


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def test_logins_can_do_what_the_pillar_says(
    seed: int, tmp_path: Path, templates: Callable[[str], Path]
) -> None:
    site = Site(os.environ.get("HADB_SUITE", ("trixie", "bookworm")[seed % 2]), tmp_path)
    template, ca = templates(site.suite), certificates.issue("ca")
    tls = db_tls.Material(**certificates.pillar(certificates.issue("db", ca, ("10.1.0.5",)), ca))
    (tmp_path / "etc/tls").mkdir()
    for path, text in tls.files.items():
        (tmp_path / "etc/tls" / Path(path).name).write_text(text)
    plugins = {"plugin_load_add": ["auth_ed25519"]} if site.flavour == "mariadb" else {}
    with own_network(access_logins.NETWORK), contextlib.closing(site):
        if release := os.environ.get("HADB_RELEASE"):
            site.use_release(release)
        Model(site.build(template, bind_address="*", **db_tls.SETTINGS, **plugins), seed).play()
    shutil.rmtree(tmp_path)
