"""Random pillars, and what each says that a login can do. Nothing here asks hadb."""

from __future__ import annotations

import collections
import copy
import fnmatch
import ipaddress
import random
from collections.abc import Collection, Iterable
from typing import Any

from access_logins import DATABASES, SOCKET, STATEMENTS, Access, Login

NAMES = ("nova", "glance", "cinder", "heat-cfn", "deployer")
ADMIN = "deployer"
# Somebody else makes these. Only the first is in `other_accounts`.
OTHER, STRAY = "reporter", "legacy"
HOSTS = (
    "10.%", "10.1.%", "10.1.0.%", "10.1.0._", "10.%.5", "10.1.0.5", "10.2.0.5", "10.1.0.0/255.255.255.0",
    "10.1.0.128/25", "FD00:AB::%", "fd00:ab::5", "localhost",
)  # fmt: skip
_RIGHTS = ("ALL PRIVILEGES", "SELECT", "SELECT, UPDATE", "UPDATE, CREATE")
_EVERYWHERE = ("PROCESS", "SELECT", "SELECT, PROCESS")
_PRESET = dict.fromkeys(("nova", "nova_api"), "ALL PRIVILEGES")
_AWKWARD = ("plain", "it's", 'a"b', "back\\nslash\\", "#;--", "%s%41@:/?", "{x}+[]", "$(id)`id`", "x" * 73)


def matches(host: str, address: str) -> bool:
    if "/" in host:
        return address != SOCKET and ipaddress.ip_address(address) in ipaddress.ip_network(host)
    return fnmatch.fnmatchcase(address, host.lower().replace("%", "*").replace("_", "?"))


class Pillar:
    """The accounts of a pillar that an operator keeps rewriting, and every password that was ever used."""

    def __init__(self, dice: random.Random, flavour: str, has_admins: bool) -> None:
        self.dice, self.flavour, self.has_admins = dice, flavour, has_admins
        self.passwords: dict[str, list[str]] = collections.defaultdict(list)
        self.accounts: dict[str, dict[str, Any]] = {}
        self.gone: dict[str, dict[str, Any]] = {}
        self.others, self.close, self.has_preset = [OTHER], list[str](), dice.random() < 0.5
        for name in NAMES[:-1]:
            self._join(name)

    def written(self) -> dict[str, Any]:
        database = {
            "flavour": self.flavour,
            "presets": ["openstack_nova"] if self.has_preset and "nova" in self.accounts else [],
            "databases": {
                one: {} for account in self.accounts.values() for one in account["grants"] if one != "*"
            },
            "accounts": copy.deepcopy(self.accounts),
            "other_accounts": self.others,
            "close": self.close,
        }
        return {"hadb": {"database": database}}

    @property
    def has_admin(self) -> bool:
        return any(one.get("admin") for one in self.accounts.values())

    def allows(self, tried: Iterable[Login]) -> Access:
        return {one: self.abilities(one.name) for one in tried if self.admits(one) and self._knows(one)}

    def admits(self, login: Login) -> bool:
        """Return whether the account may come this way, whatever its password."""
        account = self.accounts.get(login.name)
        if not account or (account.get("tls") and not login.tls):
            return False
        return any(matches(host, login.address) for host in account.get("hosts", ["%"]))

    def abilities(self, name: str) -> frozenset[str]:
        account = self.accounts[name]
        if account.get("admin"):
            return frozenset(STATEMENTS)
        grants = {**(_PRESET if self.has_preset and name == "nova" else {}), **account["grants"]}
        found = {"PROCESS"} if "PROCESS" in grants.get("*", "") else set()
        for database in (*DATABASES, "mysql"):
            said = f"{grants.get(database, '')} {grants.get('*', '')}"
            found |= {
                f"{one} {database}" for one in ("SELECT", "UPDATE", "CREATE") if one in said or "ALL" in said
            }
        return frozenset(found)

    def new_password(self, name: str) -> str:
        self.passwords[name].append(f"{self.dice.choice(_AWKWARD)}{self.dice.randrange(10**6):06}")
        return self.passwords[name][-1]

    def rewrite(self, changed_by_hand: Collection[str] = ()) -> None:
        """Change something of most accounts. One that is handed over to `other_accounts` stays there."""
        for name in NAMES:
            if name not in self.accounts:
                if name not in self.others and self.dice.random() < 0.6:
                    self._join(name)
            elif (luck := self.dice.random()) < (0.3 if name == ADMIN else 0.12):
                self.leave(name)
            elif luck > 0.95 and name not in changed_by_hand:
                self.leave(name)
                self.others.append(name)
            else:
                edits = (self.move, self.move, self.regrant, self.rotate, self._secure, self._replug)
                for edit in self.dice.sample(edits, 2):
                    edit(name)
        for name in NAMES:
            print(
                "   ",
                name,
                self.accounts.get(name, "is another's" if name in self.others else "is not there"),
            )

    def leave(self, name: str) -> None:
        self.gone[name] = self.accounts.pop(name)

    def move(self, name: str) -> None:
        account = self.accounts[name]
        kept = [one for one in account.get("hosts", ()) if self.dice.random() < 0.4]
        new = self.dice.sample(HOSTS if name == ADMIN else (*HOSTS, "%", "%"), self.dice.randint(not kept, 2))
        account["hosts"] = list(dict.fromkeys([*kept, *new]))

    def regrant(self, name: str) -> None:
        account = self.accounts[name]
        if name == ADMIN and self.has_admins and not account.pop("admin", False):
            account |= {"admin": True, "grants": {}}
            return
        account["grants"] = {
            one: self.dice.choice(_RIGHTS) for one in DATABASES[:3] if self.dice.random() < 0.6
        }
        if self.dice.random() < 0.3:
            account["grants"]["*"] = self.dice.choice(_EVERYWHERE)

    def rotate(self, name: str) -> None:
        """Set a new password, with or without the old one; or end a rotation, or take it back."""
        account, luck = self.accounts[name], self.dice.random()
        present, old = account["password"], account.pop("old_password", None)
        if old and luck < 0.3:
            account |= {"password": old, "old_password": present}
        elif not old or luck > 0.7:
            account["password"] = self.new_password(name)
            account |= {"old_password": present} if self.dice.random() < 0.5 else {}

    def _join(self, name: str) -> None:
        if name in self.gone:
            self.accounts[name] = self.gone.pop(name)
            return
        self.accounts[name] = {"password": self.new_password(name)}
        self.regrant(name)
        if name == ADMIN or self.dice.random() < 0.6:
            self.move(name)

    def _secure(self, name: str) -> None:
        account = self.accounts[name]
        if not account.pop("tls", False):
            account["tls"] = True
        elif self.dice.random() < 0.5:
            account["tls"] = False

    def _replug(self, name: str) -> None:
        if self.flavour == "mariadb":
            account = self.accounts[name]
            account["plugin"] = "mysql_native_password" if account.get("plugin") == "ed25519" else "ed25519"

    def _knows(self, login: Login) -> bool:
        account = self.accounts[login.name]
        return login.password in (account["password"], account.get("old_password"))
