"""Two nodes learn, keep and change the keys of two BMCs: real curl, TLS, fence agent, modules, states and runner."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import http.server
import os
import re
import shlex
import shutil
import socket
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from bmc_simulator import Simulator
from fence_agent import Agent, result
from redfish_bmc import MACHINE, OTHER, UUID, Scripted, scripted

import hadb_remote
from documents import document
from hadb_core.checks import bmc as check
from hadb_core.checks import fresh
from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import HadbError
from hadb_core.findings import Finding
from hadb_core.host import Host
from hadb_core.ops import bmc as bmc_ops
from hadb_core.ops import bmc_passwords, corosync
from hadb_core.orch.remote import Answers
from hadb_core.process import directly
from support import load, offered

# The tests share their addresses, and those of a timed file stay with one worker.
pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

ADDRESSES = {"db1": "127.0.6.51", "db2": "127.0.6.52"}
SPARE, USER, SECRET = "127.0.6.53", "hadb", "tool-test-redfish"
NODES = {node: node for node in ADDRESSES}


def openssl(*words: str | Path, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=given, check=True, capture_output=True).stdout


def certificate(file: Path, *more: str | Path) -> Path:
    """Write a new key and its certificate; without more words, one that it has signed itself."""
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", file)
    openssl("req", "-x509", *key, "-subj", f"/CN={file.stem}", "-out", file, *more)
    return file


def issued(ca: Path, address: str) -> Path:
    return certificate(ca.with_name("issued.pem"), "-CA", ca, "-addext", f"subjectAltName=IP:{address}")


def fingerprint(pem: Path) -> str:
    """As docs/howto/bmc-key.md works it out."""
    key = openssl("pkey", "-pubin", "-outform", "der", given=openssl("x509", "-in", pem, "-noout", "-pubkey"))
    return f"sha256//{base64.b64encode(hashlib.sha256(key).digest()).decode()}"


class Site:
    """db1 and db2 with their BMCs. Each node has its own files; ``dead`` ones do not answer the master."""

    def __init__(self, bmcs: dict[str, Scripted], home: Path, patch: pytest.MonkeyPatch) -> None:
        self.bmcs, self.home, self.patch = bmcs, home, patch
        self.dead: set[str] = set()
        self.settings = document()
        self.settings["fencing"]["protocol"] = "redfish"
        self.agents: dict[str, Agent] = {}
        for node, address in ADDRESSES.items():
            self.settings["nodes"][node]["bmc"] = {"address": address, "username": USER, "system": MACHINE}
            (home / node).mkdir()
            self.agents[node] = Agent(Simulator(address, home / node))
            for one in (*ADDRESSES.values(), SPARE):
                (home / node / "passwords" / one).write_text(f"{SECRET}\n")
        bmcs["db2"].machine["UUID"] = OTHER
        self.keys = {node: self.renew(node) for node in ADDRESSES}
        patch.setattr(redfish, "CLIENT", str(home / "db1/redfish"))
        patch.setattr(corosync, "membership", lambda _: {"members": set(ADDRESSES) - self.dead})
        patch.setattr(bmc_passwords, "passwords", lambda _, wanted: dict.fromkeys(wanted))
        patch.setattr(bmc_ops, "local_address", lambda _: None)
        pillar = {"hadb": {"nodes": {name: {"bmc": {"password": SECRET}} for name in ADDRESSES}}}
        self.host = Host(document=lambda: self.settings, pillar=pillar)
        own = SimpleNamespace(opts={}, document=self.host.document, faults=list, run_options=dict)
        self.master = hadb_remote.Master(own)
        patch.setattr(self.master, "send", self._send)
        patch.setattr(hadb_remote, "master_for", lambda opts, cluster=None: self.master)

    def bmc(self, node: str) -> dict[str, str]:
        found: dict[str, str] = self.settings["nodes"][node]["bmc"]
        return found

    def renew(self, node: str) -> str:
        """Give a BMC a new key, and return its fingerprint."""
        pem = certificate(self.home / f"{node}.pem")
        self.bmcs[node].show(pem)
        self.bmcs[node].requests.clear()
        return fingerprint(pem)

    def on(self, node: str) -> dict[str, Any]:
        """Be this node, and return its Salt functions."""
        self.patch.setattr(socket, "gethostname", lambda: node)
        self.patch.setattr(known_bmcs, "DIRECTORY", self.home / node / "known")
        # The machines of a test have no DMI.
        (self.home / node / "uuid").write_text({"db1": UUID, "db2": OTHER}[node])
        self.patch.setattr(bmc_ops, "_OWN_UUID", self.home / node / "uuid")
        functions = offered(load("_modules/ipmitool.py", host=self.host), "ipmitool")
        return functions | {"saltutil.refresh_pillar": lambda wait: True}

    def _send(self, function: str, arg: list[Any], kwarg: Any, nodes: dict[str, str]) -> Answers[Any]:
        assert not self.dead & set(nodes)
        return Answers({node: self.on(node)[function](*arg, **kwarg or {}) for node in nodes}, {})

    def apply(self, node: str, test: bool = False) -> dict[str, Any]:
        self.on(node)
        return dict(load("_states/ipmitool_keys.py", host=self.host, opts={"test": test}).recognised("keys"))

    def share(self) -> dict[str, Any]:
        states = load("_states/ipmitool_keys.py")
        states.master_of = lambda _dunders: self.master
        return dict(states.keys_shared("keys", NODES))

    def deploy(self) -> list[dict[str, Any]]:
        """Run the steps of ``hadb.orch`` that concern keys, and return what they have changed."""
        results = [self.share(), self.apply("db1"), self.apply("db2"), self.share()]
        assert all(one["result"] for one in results), results
        return [one["changes"] for one in results if one["changes"]]

    def rotate(self, **arguments: Any) -> dict[str, Any]:
        return dict(load("_runners/hadb_rotate.py").rotate(**arguments))

    def follow(self, remedy: str) -> dict[str, Any]:
        """Run the command in a remedy."""
        (command,) = re.findall(r"`salt-run hadb\.rotate (.*?)`", remedy)
        return self.rotate(**dict(word.split("=", 1) for word in shlex.split(command)))

    def known(self, node: str = "db1") -> dict[str, str]:
        return dict(self.on(node)["ipmitool.known_keys"]())

    def findings(self) -> list[Finding]:
        """What the monitor of db1 finds."""
        self.on("db1")
        return list(check.recognised(fresh.node(directly, self.settings)))

    def fence(self, action: str = "off") -> tuple[int, str]:
        """Let db1's agent act on db2."""
        where = {"ip": self.bmc("db2")["address"], "system": MACHINE, "power_timeout": "0"}
        return result(self.agents["db1"].run(action, **where))

    def assert_refused(self) -> None:
        """Assert that whoever is at the address of db2's BMC gets no request from db1, and is not believed."""
        stranger = self.bmcs["db2"]
        stranger.requests.clear()
        stranger.machine["PowerState"] = "Off"
        for action in ("off", "reboot", "on", "status", "monitor"):
            code, said = self.fence(action)
            # The monitor leaves a device alone for ten minutes if its error has that word.
            assert code == 1 and "the BMC is not recognised" in said and "password" not in said, said
        assert self.on("db1")["ipmitool.login"](self.bmc("db2")["address"])["cause"] == "key"
        assert [one.code for one in self.findings()] == ["bmc-key"]
        assert stranger.requests == []
        stranger.machine["PowerState"] = "On"


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        bmcs = {
            node: stack.enter_context(scripted(one, tmp_path, USER, SECRET))
            for node, one in ADDRESSES.items()
        }
        yield Site(bmcs, tmp_path, monkeypatch)


def test_a_node_fences_before_and_after_it_has_learnt_the_key(site: Site) -> None:
    assert site.fence("monitor") == (0, "")
    assert [one.code for one in site.findings()] == ["bmc-unpinned"]
    predicted = site.apply("db1", test=True)
    assert (predicted["result"], site.known()) == (None, {})
    assert site.apply("db1")["changes"] == predicted["changes"]
    assert (site.known(), site.findings(), site.fence()) == ({"db2": site.keys["db2"]}, [], (0, ""))


def test_a_deploy_gives_both_nodes_both_keys_once(site: Site) -> None:
    assert site.deploy() and site.known("db1") == site.known("db2") == site.keys
    assert site.deploy() == []


@pytest.mark.parametrize(
    ("harm", "words"),
    [
        (lambda site: site.bmc("db2").update(address=SPARE), "the connection to the BMC is refused"),
        (lambda site: site.bmc("db2").update(username="other"), "has a different password"),
        (lambda site: site.bmcs["db2"].machine.update(PowerState="Off"), "another machine's BMC"),
        (
            lambda site: (
                site.bmc("db1").update(address=ADDRESSES["db2"]),
                site.bmc("db2").update(address=ADDRESSES["db1"]),
            ),
            "is the BMC of db1 itself",
        ),
    ],
)
def test_no_key_is_learnt_from_a_bmc_that_fails_the_checks(site: Site, harm: Any, words: str) -> None:
    harm(site)
    done = site.apply("db1")
    assert done["result"] is False and words in done["comment"] and site.known() == {}


def test_another_key_is_refused_until_the_command_of_the_finding_accepts_it(site: Site) -> None:
    site.deploy()
    new = site.renew("db2")
    assert site.deploy() == []
    site.assert_refused()
    both = {"old": site.keys["db2"], "new": new}
    for dry in (site.follow(site.fence()[1]), site.rotate(bmc="db2", fingerprint=new, test=True)):
        assert dry.items() >= both.items() and f"fingerprint={new}" in dry["result"]
    assert site.bmcs["db2"].requests == []
    site.assert_refused()
    site.dead.add("db2")
    (found,) = site.findings()
    assert site.follow(found.remedy).items() >= both.items()
    assert (site.findings(), site.fence()) == ([], (0, ""))
    assert "already" in site.follow(found.remedy)["result"]
    site.dead.clear()
    site.deploy()
    assert site.known("db1") == site.known("db2") == {**site.keys, "db2": new}


def test_only_the_key_that_the_operator_names_is_accepted(site: Site) -> None:
    site.deploy()
    meant, shown = site.renew("db2"), site.renew("db2")
    assert f"it shows the key {shown}" in site.rotate(bmc="db2", fingerprint=meant)["error"]
    assert "is no fingerprint" in site.rotate(bmc="db2", fingerprint="AB:CD")["error"]
    assert "add bmc=NODE" in site.rotate(fingerprint=shown)["error"]
    assert "neither apply nor key" in site.rotate(bmc="db2", key=True)["error"]
    assert site.bmcs["db2"].requests == [] and site.known() == site.keys


def test_the_keys_of_swapped_bmcs_are_not_accepted(site: Site) -> None:
    site.apply("db1")
    site.bmc("db1")["address"], site.bmc("db2")["address"] = ADDRESSES["db2"], ADDRESSES["db1"]
    assert "is the BMC of db1 itself" in site.rotate(bmc="db2", fingerprint=site.keys["db1"])["error"]
    assert site.known() == {"db2": site.keys["db2"]}


def test_a_nodes_own_bmc_gets_no_password_for_a_key_that_it_does_not_know(site: Site) -> None:
    site.apply("db1")
    with pytest.raises(HadbError, match="it shows the key"):
        site.on("db1")["ipmitool.power_status"](ADDRESSES["db1"])
    assert site.bmcs["db1"].requests == []


def test_a_new_certificate_for_the_same_key_needs_no_step(site: Site) -> None:
    site.deploy()
    old, renewed = site.home / "db2.pem", site.home / "renewed.pem"
    renewed.write_bytes(
        openssl("pkey", "-in", old) + openssl("req", "-x509", "-key", old, "-subj", "/CN=renewed")
    )
    site.bmcs["db2"].show(renewed)
    assert (site.findings(), site.fence()) == ([], (0, ""))


def test_a_reinstalled_node_gets_the_key_from_its_peer(site: Site) -> None:
    site.deploy()
    shutil.rmtree(site.home / "db1/known")
    assert site.share()["result"] and site.known() == site.keys
    shutil.rmtree(site.home / "db1/known")
    new = site.renew("db2")
    done = site.share()
    assert done["result"] is False and "db2" not in site.known() and site.bmcs["db2"].requests == []
    site.follow(done["comment"])
    site.deploy()
    assert site.known("db1") == site.known("db2") == {**site.keys, "db2": new}


def test_the_key_follows_a_bmc_to_its_new_address(site: Site) -> None:
    site.deploy()
    site.bmc("db2")["address"] = SPARE
    with scripted(SPARE, site.home, USER, SECRET) as site.bmcs["db2"]:
        assert site.on("db1")["ipmitool.login"](SPARE)["cause"] == "key"
        site.deploy()
        site.assert_refused()
        site.bmcs["db2"].show(site.home / "db2.pem")
        assert (site.findings(), site.fence()) == ([], (0, ""))
    # Until the CIB has the new address, the fence agent asks at the old one.
    assert sorted(file.name for file in (site.home / "db1/known").iterdir()) == [
        *sorted(ADDRESSES.values()),
        SPARE,
    ]


def test_a_silent_bmc_is_not_taken_for_a_stranger(site: Site) -> None:
    site.deploy()
    site.bmc("db2")["address"] = SPARE
    assert site.findings() == []


def test_a_redirect_leads_neither_to_plain_http_nor_to_another_key(site: Site) -> None:
    site.deploy()
    site.bmcs["db1"].requests.clear()
    with http.server.HTTPServer((ADDRESSES["db2"], 0), http.server.BaseHTTPRequestHandler) as plain:
        came = threading.Event()
        site.patch.setattr(plain, "verify_request", lambda *_: came.set())
        threading.Thread(target=plain.serve_forever, args=(0.05,), daemon=True).start()
        for place in (f"http://{ADDRESSES['db2']}:{plain.server_port}", f"https://{ADDRESSES['db1']}"):
            site.bmcs["db2"].errors[f"GET {MACHINE}"] = (308, f"{place}{MACHINE}")
            assert site.fence("status")[0] == 1
        plain.shutdown()
    assert not came.is_set() and site.bmcs["db1"].requests == []


@pytest.mark.parametrize("text", ["", "db2\n", "db2\nsha256//\n", "db2\nsha25"])
def test_a_damaged_file_lets_nobody_in(site: Site, text: str) -> None:
    site.deploy()
    (site.home / "db1/known" / ADDRESSES["db2"]).write_text(text)
    site.bmcs["db2"].requests.clear()
    assert site.fence()[0] == 1 and site.bmcs["db2"].requests == []
    assert site.findings()
    site.rotate(bmc="db2", fingerprint=site.keys["db2"])
    assert site.fence() == (0, "")


@pytest.mark.parametrize("as_file", [True, False])
def test_with_a_ca_any_certificate_of_it_for_that_address_counts(site: Site, as_file: bool) -> None:
    site.deploy()
    ca = certificate(site.home / "ca.pem")
    site.bmc("db2")["ca"] = str(ca) if as_file else openssl("x509", "-in", ca).decode()
    too_early = site.apply("db1")
    assert too_early["result"] is False and "hadb:nodes:db2:bmc:ca" in too_early["comment"]
    assert site.fence("monitor") == (0, "")
    site.bmcs["db2"].show(issued(ca, ADDRESSES["db2"]))
    assert site.deploy() and site.deploy() == []
    assert "PRIVATE" not in (site.home / "db1/known" / ADDRESSES["db2"]).read_text()
    site.bmcs["db2"].show(issued(ca, ADDRESSES["db2"]))
    assert (site.findings(), site.fence("monitor")) == ([], (0, ""))
    assert "bmc:ca" in site.rotate(bmc="db2")["error"]
    site.bmcs["db2"].show(issued(ca, ADDRESSES["db1"]))
    site.assert_refused()
    site.renew("db2")
    site.assert_refused()


def test_with_a_ca_those_of_the_system_do_not_count(site: Site) -> None:
    ours, public = certificate(site.home / "ours.pem"), certificate(site.home / "public.pem")
    (site.home / "system").mkdir()
    openssl("x509", "-in", public, "-out", site.home / "system/public.pem")
    openssl("rehash", site.home / "system")
    curl = f'mount --bind {site.home}/system /etc/ssl/certs && exec {shutil.which("curl")} "$@"'
    site.agents["db1"].program("curl", f"#!/bin/sh\n{curl}\n")
    site.bmc("db2")["ca"] = str(ours)
    site.bmcs["db2"].show(issued(ours, ADDRESSES["db2"]))
    site.deploy()
    assert site.fence("monitor") == (0, "")
    site.bmcs["db2"].show(issued(public, ADDRESSES["db2"]))
    site.assert_refused()


def test_a_ca_that_leaves_the_pillar_vouches_for_the_key(site: Site) -> None:
    ca = certificate(site.home / "ca.pem")
    site.bmc("db2")["ca"] = str(ca)
    site.bmcs["db2"].show(last := issued(ca, ADDRESSES["db2"]))
    site.deploy()
    del site.bmc("db2")["ca"]
    site.renew("db2")
    assert site.apply("db1")["result"] is False and site.bmcs["db2"].requests == []
    site.bmcs["db2"].show(last)
    site.deploy()
    assert site.known("db1") == site.known("db2") == {**site.keys, "db2": fingerprint(last)}


def test_a_ca_file_that_is_missing_is_named(site: Site) -> None:
    site.deploy()
    site.bmc("db2")["ca"] = str(site.home / "none.pem")
    assert f"there is no certificate in {site.home}/none.pem on db1" in site.apply("db1")["comment"]
    assert site.fence() == (0, "")
