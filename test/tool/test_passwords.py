"""Any password that the schema allows arrives unchanged: as a Salt job runs them, at the real programs.

The passwords are seeded; `HADB_SEED` chooses others.
"""

from __future__ import annotations

import contextlib
import json
import os
import random
import re
import shutil
import signal
import string
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import bmc_simulator
import chroots
import pytest
from database_chroot import Node, small
from redfish_bmc import MACHINE, scripted

from hadb_core import process
from hadb_core.backup.remote import restic
from hadb_core.effects import db_client, redfish
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.host import Host
from hadb_core.ops import bmc_passwords, readiness
from hadb_core.pacemaker import cib_devices
from hadb_core.pillar import validate
from hadb_core.pillar.schema_database import ACCOUNT, OFFSITE
from hadb_core.pillar.schema_kinds import Schema
from hadb_core.pillar.schema_nodes import DEVICE, NODE
from support import ROOT, load

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

SEED = int(os.environ.get("HADB_SEED", "1"))
# One for each test that listens on Redfish's port, since they may run at once.
ADDRESS, OTHER_DEVICE = "127.0.6.77", "127.0.6.78"
ESCAPES = [
    r"\n",
    r"\\",
    r"\t",
    r"\0",
    r"\s",
    r"\"",
    "%s",
    "$(id)",
    "${a}",
    "`id`",
    "{{a}}",
    "{%a%}",
    "--",
    "0x",
]
PIECES = [*string.punctuation, *ESCAPES, *" ü€😀"]
# Each is longer than 7 characters, and fits into the 16 that the simulated BMC keeps.
KNOWN = [
    r"Qz\nJx\n7",
    '"QzJx7Wv"',
    "'QzJx7Wv'",
    "-QzJx7Wv",
    "#QzJx7W\\",
    "Qz:Jx=7@Wv",
    "0x414243",
    " QzJx7Wv ",
]
BMC = NODE["properties"]["bmc"]["properties"]["password"]


def passwords(schema: Schema, count: int, longest: int) -> list[str]:
    """Return the known awkward ones that the schema allows, and some seeded ones, the last of the greatest length."""
    chance = random.Random(SEED)  # noqa: S311

    def make(length: int) -> str:
        pieces = [one for one in PIECES if not validate.faults(f"Qz{one}Jx7Wv9", schema)]
        while True:
            made = "".join(chance.choice(pieces if chance.random() < 0.6 else "QZJX") for _ in range(length))[
                :length
            ]
            if not validate.faults(made, schema):
                return made

    lengths = [*(chance.randint(8, min(longest, 40)) for _ in range(count - 1)), longest]
    return [*(one for one in KNOWN if not validate.faults(one, schema)), *map(make, lengths)]


def assert_not_shown(password: str, text: str) -> None:
    pieces = {password[at : at + 4] for at in range(len(password) - 3)}
    assert not [piece for piece in pieces if re.search("[QZJXW]", piece) and piece in text], text


def wrong(password: str) -> str:
    return password[:-1] + ("Z" if password[-1] == "Q" else "Q")


@pytest.fixture
def run_all() -> Any:
    return process.bounded


def inside(suite: str) -> list[str]:
    """Return the words before a command that runs in a release, with this machine's /tmp."""
    enter = 'mount --rbind /tmp "$0/tmp" && mount --bind /dev "$0/dev" && exec chroot "$0" "$@"'
    return ["unshare", "--mount", "sh", "-c", enter, str(chroots.chroot(suite))]


@pytest.fixture(params=[*chroots.EACH_SERVER, *chroots.in_faults("mysql-8.4")])
def node(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Node]:
    made = Node(request.param, tmp_path)
    yield made
    made.stop(signal.SIGKILL)


def test_at_the_server(node: Node, run_all: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    given = {f"user{at}": one for at, one in enumerate(passwords(ACCOUNT["properties"]["password"], 30, 79))}
    accounts = {name: {"password": password} for name, password in given.items()}
    node.pillar, settings = {"hadb": {"database": {"accounts": accounts}}}, small(node.flavour)
    node.made(settings)
    node.start()
    made = node.state(
        "dbinstance.content_present",
        name="/dbmnt/mysql",
        mount_point="/dbmnt",
        flavour=node.flavour,
        presets=[],
        databases={},
        accounts={name: {} for name in given},
    )
    assert made["result"], made["comment"]
    monkeypatch.setattr(db_client, "program", lambda: "mariadb" if node.flavour == "mariadb" else "mysql")

    def login(name: str, password: str) -> Any:
        host = Host(run_all=lambda argv, **how: run_all(node._argv(argv), **how), pillar={"key": password})
        module = load("_modules/dbinstance.py", host=host)
        return module.reachable("127.0.0.1", settings["port"], name, "key")

    for name, password in given.items():
        assert login(name, password)["ok"], password
        refused = login(name, wrong(password))
        assert "Access denied" in refused["error"]
        assert_not_shown(password, str(refused))


def bmc_module(run_all: Any, fencing: dict[str, Any], **bmc: str) -> Any:
    nodes = {"db1": {"bmc": {"address": ADDRESS, "username": "hadb", **bmc}}}
    settings = {"nodes": nodes, "fencing": fencing}
    host = Host(run_all=run_all, document=lambda: settings, pillar={"hadb": settings})
    return load("_modules/ipmitool.py", host=host)


def password_file(directory: Path, name: str, password: str) -> None:
    bmc_passwords.write_password(Host(pillar={"key": password}), name, "key", str(directory))


@pytest.mark.skipif(not shutil.which("ipmi_sim"), reason="needs openipmi and ipmitool")
def test_at_a_bmc_over_ipmi(run_all: Any, tmp_path: Path) -> None:
    fencing, old = {"cipher": 3, "privlvl": "administrator"}, bmc_simulator.PASSWORD
    agents = [
        "sh",
        str(ROOT / "hadb/files/ipmitool"),
        "-I",
        "lanplus",
        "-C",
        "3",
        "-H",
        ADDRESS,
        "-U",
        "hadb",
    ]
    with bmc_simulator.simulator(ADDRESS, tmp_path, "admin"):
        for password in passwords(BMC, 8, 16):
            # The BMC is given the bytes as numbers, so a login proves that they are read from a file as they are.
            assert bmc_module(run_all, fencing, password=old, new_password=password).change_password(ADDRESS)[
                "proven"
            ]
            password_file(tmp_path, ADDRESS, password)
            asked = run_all([*agents, "power", "status"], env={"HADB_BMC_DIRECTORY": str(tmp_path)})
            assert asked["stdout"] == "Chassis Power is on", password
            with pytest.raises(CommandFailed) as refused:
                bmc_module(run_all, fencing, password=wrong(password)).power_status(ADDRESS)
            assert_not_shown(password, str(refused.value))
            old = password


def test_at_a_bmc_over_redfish(run_all: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    client = Path(shutil.copy(ROOT / "hadb/files/redfish", tmp_path))
    client.chmod(0o755)
    monkeypatch.setattr(redfish, "CLIENT", str(client))
    fencing = {"agent": "fence_hadb", "protocol": "redfish", "cipher": 17, "privlvl": "operator"}
    with scripted(ADDRESS, tmp_path, "hadb", "") as bmc:
        for password in passwords(BMC, 20, 20):
            bmc.accept("hadb", password)
            assert (
                bmc_module(run_all, fencing, password=password, system=MACHINE).power_status(ADDRESS) == "on"
            )
            with pytest.raises(CommandFailed) as refused:
                bmc_module(run_all, fencing, password=wrong(password), system=MACHINE).power_status(ADDRESS)
            assert_not_shown(password, str(refused.value))


def test_at_another_fence_device(run_all: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Both as hadb's check hands it to the agent, and as the CIB does."""
    monkeypatch.setattr(cib_devices, "SECRETS", str(tmp_path))
    options = {"ip": OTHER_DEVICE, "username": "hadb", "systems_uri": MACHINE, "ssl_insecure": 1}
    device = {"agent": "fence_redfish", "options": options, "secrets": {"password": "(hidden)"}}
    document = {"nodes": {"db1": {"fencing": {"other": device}}}}

    def there(argv: list[str], **how: Any) -> Any:
        return run_all([*inside("bookworm"), *argv], **how)

    def faults(password: str) -> Any:
        pillar = {"hadb": {"nodes": {"db1": {"fencing": {"other": {"secrets": {"password": password}}}}}}}
        return readiness.device_faults(Host(run_all=there, document=lambda: document, pillar=pillar), "db1")

    lines = "".join(
        f"{key}={value}\n" for key, value in cib_devices.parameters(document, "db1", "other").items()
    )
    with scripted(OTHER_DEVICE, tmp_path, "hadb", "") as bmc:
        for password in passwords(DEVICE["properties"]["secrets"]["additionalProperties"], 3, 128):
            bmc.accept("hadb", password)
            assert faults(password) == [], password
            password_file(tmp_path, "db1-other-password", password)
            assert there(["fence_redfish"], stdin=f"action=status\n{lines}")["retcode"] == 0, password
            (refused,) = faults(wrong(password))
            assert_not_shown(password, str(refused))


@pytest.fixture(params=chroots.WITH_MARIADB)
def repository(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Callable[[str], Any]:
    """Return what opens a repository as a node does whose pillar has a password; `restic` is the release's."""
    program = tmp_path / "bin/restic"
    program.parent.mkdir()
    program.symlink_to(chroots.chroot(request.param) / "usr/bin/restic")
    monkeypatch.setenv("PATH", f"{program.parent}:{os.environ['PATH']}")
    monkeypatch.setenv("RESTIC_REPOSITORY", str(tmp_path / "repository"))
    monkeypatch.setenv("RESTIC_CACHE_DIR", str(tmp_path / "cache"))
    for name, value in {
        "PATH": str(tmp_path / "offsite.json"),
        "_SECRETS": str(tmp_path),
        "CACHE": tmp_path,
    }.items():
        monkeypatch.setattr(restic, name, value)

    def opened(password: str) -> Any:
        pillar = {"hadb": {"backup": {"offsite": {"password": password}}}}
        state = load("_states/dbbackup.py", host=Host(pillar=pillar)).offsite_configured(
            str(tmp_path / "repository")
        )
        assert state["result"]
        assert_not_shown(password, json.dumps(state))
        return restic.opened("test")

    return opened


def test_at_restic(repository: Callable[[str], Any], tmp_path: Path) -> None:
    for password in passwords(OFFSITE["properties"]["password"], 3, 8192):
        with repository(password) as made:
            made.create()
        # restic takes this variable byte for byte.
        subprocess.run(["restic", "snapshots"], env={**os.environ, "RESTIC_PASSWORD": password}, check=True)
        with (
            repository(wrong(password)) as other,
            pytest.raises(HadbError, match="wrong password") as refused,
        ):
            other.snapshots()
        assert_not_shown(password, str(refused.value))
        shutil.rmtree(tmp_path / "repository")


def test_a_repository_with_the_examples_password_is_not_made_but_opens_and_gets_another_as_the_page_says(
    repository: Callable[[str], Any], tmp_path: Path
) -> None:
    old, new = "change-me-restic", r"a new\n one"
    with repository(old) as absent, pytest.raises(HadbError, match="is the example value"):
        absent.create()
    assert not (tmp_path / "repository").exists()
    subprocess.run(["restic", "init"], input=old, text=True, check=True)
    page = (ROOT / "docs/howto/offsite.md").read_text(encoding="utf-8").partition("## Change the password")[2]
    listing, adding, removing = re.findall(r"^restic key .*", page, re.MULTILINE)
    (noted,) = re.findall(r"\*(\w{8})", typed(listing, old))
    typed(adding, old, new, new)
    for password in (old, new):
        with repository(password) as both:
            assert both.snapshots() == []
    typed(f"ID={noted}; {removing}", new)
    with repository(new) as changed:
        assert changed.snapshots() == []
    with repository(old) as closed, pytest.raises(HadbError, match="wrong password"):
        closed.snapshots()


def typed(command: str, *answers: str) -> str:
    """Run a command on a terminal, answer each of its questions, and return what it printed."""
    ours, theirs = os.openpty()
    printed, left = "", list(answers)
    with subprocess.Popen(
        ["timeout", "--foreground", "120", "sh", "-c", command], stdin=theirs, stdout=theirs, stderr=theirs
    ) as process:
        os.close(theirs)
        with contextlib.suppress(OSError):  # the terminal ends with the command
            while True:
                printed += os.read(ours, 4096).decode()
                if left and re.search(r"password[^\n]*: $", printed):
                    os.write(ours, f"{left.pop(0)}\n".encode())
    os.close(ours)
    assert process.returncode == 0, printed
    return printed
