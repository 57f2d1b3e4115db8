"""The state of the BMCs' password files: for root only, and never one that locks the fence agent out."""

from __future__ import annotations

import os
import stat
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.host import Host
from hadb_core.ops import bmc_passwords
from support import load

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

ADDRESS, KEY = "10.20.0.101", "hadb:nodes:db1:bmc:password"
OLD, NEW = "the-old-password", "the-new-password"


class Site:
    """A node with its password files, a pillar that can change, and a BMC that takes one password or is silent."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.file = directory, directory / ADDRESS
        self.pillar = {"password": OLD}
        self.taken: str | None = OLD
        self.asked = 0

    def login(
        self, _host: Host, _address: str, password: str = "password", directory: str = ""
    ) -> dict[str, Any]:
        self.asked += 1
        given = (
            Path(directory, ADDRESS).read_text().rstrip("\n") if password == "file" else self.pillar[password]
        )
        if self.taken is None:
            return {"power": None, "cause": "silent"}
        return {"power": "on", "cause": ""} if given == self.taken else {"power": None, "cause": "password"}

    def apply(self, *, test: bool = False, bmcs: dict[str, str] | None = None) -> dict[str, Any]:
        pillar = {"hadb": {"nodes": {"db1": {"bmc": self.pillar}}}}
        state = load("_states/ipmitool.py", host=Host(pillar=pillar), opts={"test": test})
        state.bmc = self
        ret: dict[str, Any] = state.passwords_present(
            str(self.directory), {ADDRESS: KEY} if bmcs is None else bmcs
        )
        assert OLD not in str(ret)
        assert NEW not in str(ret)
        return ret | {"comment": ret["comment"].replace(str(self.directory), "/etc/hadb/bmc")}


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path / "bmc")


def test_the_password_files_are_for_root_only_and_made_once(site: Site) -> None:
    predicted = site.apply(test=True)
    assert predicted["result"] is None
    assert not site.directory.exists()
    done = site.apply()
    assert (done["result"], done["changes"]) == (True, predicted["changes"])
    assert stat.S_IMODE(site.directory.stat().st_mode) == 0o700
    assert (stat.S_IMODE(site.file.stat().st_mode), site.file.read_text()) == (0o600, f"{OLD}\n")
    assert [path.name for path in site.directory.iterdir()] == [ADDRESS]
    assert site.apply()["changes"] == {}
    assert site.asked == 0


@pytest.mark.parametrize("path", ["", ADDRESS])
def test_a_file_that_others_can_read_is_made_private_again(site: Site, path: str) -> None:
    site.apply()
    (site.directory / path).chmod(0o755)
    assert list(site.apply()["changes"]) == [str(site.directory / path)]
    assert site.apply()["changes"] == {}


def test_a_new_password_that_the_bmc_has_already_stays_until_the_pillar_follows(site: Site) -> None:
    site.apply()
    site.file.write_text(f"{NEW}\n")  # what ipmitool.change_password leaves
    site.taken = NEW
    site.pillar["new_password"] = NEW
    between = site.apply()
    assert (between["result"], between["changes"], site.file.read_text()) == (True, {}, f"{NEW}\n")
    assert between["comment"] == snapshot("""\
The password of every BMC is in /etc/hadb/bmc
/etc/hadb/bmc/10.20.0.101 holds the new password, which the BMC has already, and is left alone. To finish the change, make `hadb:nodes:db1:bmc:new_password` the `hadb:nodes:db1:bmc:password` in the pillar.\
""")
    site.pillar = {"password": NEW}
    assert site.apply()["comment"] == "The password of every BMC is in /etc/hadb/bmc"


def test_the_new_password_is_made_private_without_being_taken_back(site: Site) -> None:
    site.apply()
    site.file.write_text(f"{NEW}\n")
    site.file.chmod(0o644)
    site.pillar["new_password"] = NEW
    assert site.apply()["result"] is True
    assert (stat.S_IMODE(site.file.stat().st_mode), site.file.read_text()) == (0o600, f"{NEW}\n")


@pytest.mark.parametrize("test", [True, False])
def test_a_password_that_works_is_not_replaced_by_one_that_the_bmc_refuses(site: Site, test: bool) -> None:
    site.apply()
    site.pillar["password"] = "mistyped"
    kept = site.apply(test=test)
    assert (kept["result"], kept["changes"], site.file.read_text()) == (False, {}, f"{OLD}\n")
    assert kept["comment"] == snapshot(
        "BMC 10.20.0.101 refuses the password in the pillar and takes the one in /etc/hadb/bmc/10.20.0.101, which was left as it is. What to do: correct `hadb:nodes:db1:bmc:password`"
    )


@pytest.mark.parametrize("taken", [NEW, None, "neither"])
def test_another_password_is_replaced_unless_the_bmc_prefers_it(site: Site, taken: str | None) -> None:
    site.apply()
    site.taken, site.pillar["password"] = taken, NEW
    assert site.apply()["result"] is True
    assert site.file.read_text() == f"{NEW}\n"


def test_a_changed_secret_of_another_fence_device_is_written_without_a_question(site: Site) -> None:
    secret = {"db1-strip-password": "hadb:nodes:db1:bmc:secrets:password"}
    site.pillar = {"secrets": {"password": OLD}}  # type: ignore[assignment]
    site.apply(bmcs=secret)
    site.pillar = {"secrets": {"password": NEW}}  # type: ignore[assignment]
    assert site.apply(bmcs=secret)["result"] is True
    assert (site.directory / "db1-strip-password").read_text() == f"{NEW}\n"
    assert site.asked == 0


def test_the_password_of_a_bmc_that_left_is_removed(site: Site) -> None:
    site.apply()
    assert site.apply(bmcs={})["result"] is True
    assert list(site.directory.iterdir()) == []


def test_a_pillar_without_the_password_fails_by_its_key(site: Site) -> None:
    ret = site.apply(bmcs={"10.20.0.102": "hadb:nodes:db2:bmc:password"})
    assert ret["result"] is False
    assert "hadb:nodes:db2:bmc:password" in ret["comment"]


def test_without_its_directory_every_password_is_absent(tmp_path: Path) -> None:
    assert bmc_passwords.passwords(Host(), {ADDRESS: KEY}, str(tmp_path / "none")) == {
        ".": None,
        ADDRESS: None,
    }


def test_a_bmc_without_a_file_is_absent(tmp_path: Path) -> None:
    bmc_passwords.make_directory(Host(), str(tmp_path / "bmc"))
    assert bmc_passwords.passwords(Host(), {ADDRESS: KEY}, str(tmp_path / "bmc"))[ADDRESS] is None
