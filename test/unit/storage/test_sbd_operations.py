"""The module and the states of SBD, on a node whose systemd and LUN are pretended."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path
from types import SimpleNamespace

import pytest
from storage_host import pretend

from documents import changed, document
from hadb_core.effects import block, cluster, sbd_lun, watchdog
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import sbd as sbd_ops
from hadb_core.ops import volume
from hadb_core.orch.remote import Answers
from hadb_core.storage import sbd
from hadb_remote import Master
from support import load, offered

WWID = "360014052000000000000000000000000"
SITE = changed("fencing:sbd", {"wwid": WWID, "watchdog": "softdog"})
METADATA = (Path(__file__).parent / "fixtures/sbd-header.bin").read_bytes()
WITH_SBD = '<cib><configuration><resources><primitive type="fence_sbd"/></resources></configuration></cib>'


class Node:
    """A member of a running cluster, with sbd installed and a blank LUN."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.site, self.cib, self.active, self.starts = SITE, "<cib/>", {"corosync.service"}, True
        self.config, self.lun, self.content = folder / "sbd", folder / WWID, []
        self.lun.write_bytes(bytes(4096))
        monkeypatch.setattr(sbd, "CONFIG", str(self.config))
        monkeypatch.setattr(sbd, "_MAPS", f"{folder}/")
        monkeypatch.setattr(sbd_lun, "UNCACHED", 0)
        monkeypatch.setattr(watchdog, "ROOT", folder)
        monkeypatch.setattr(block, "paths", lambda *_: {})
        self.mailbox = "clear\t"
        lun = {"device": self.lun, "signatures": self.content, "holders": [], "mounts": []}
        pretend(monkeypatch, volume, luns=lambda _: [lun])
        monkeypatch.setattr(sbd_ops, "_CIBADMIN", folder)
        monkeypatch.setattr(cluster, "last_cib", lambda _: (ET.fromstring(self.cib), ""))
        host = Host(run_all=self._run, document=lambda: self.site)
        self.module, self.states = load("_modules/sbd.py", host=host), load("_states/sbd.py", host=host)
        master = Master(SimpleNamespace(opts={}, document=host.document, faults=list, run_options=dict))
        monkeypatch.setattr(master, "send", self._send)
        monkeypatch.setattr(self.states, "master_of", lambda _: master)

    def agree(self) -> dict:
        return self.states.agreed("sbd", {"db1": "db1"})

    def _send(self, function, arguments, named, nodes):
        functions = {**offered(self.module, "sbd"), "state.sls": lambda *_, **__: {}}
        return Answers({"db1": functions[function](*arguments, **(named or {}))}, {})

    def _run(self, argv, **_):
        out, code = "", 0
        if "show" in argv:
            state = "active" if argv[-1] in self.active else "inactive"
            out = f"MainPID=0\nActiveState={state}\nUnitFileState=enabled\nActiveEnterTimestampMonotonic=0"
        elif "create" in argv:
            self.lun.write_bytes(METADATA)
        elif "list" in argv:
            out = f"0\tdb2\t{self.mailbox}\n1\tdb1\tclear\t\n"
        elif "systemd-run" in argv:
            code = int(not self.starts)
            self.active |= {"sbd.service"} if self.starts else set()
        elif "--signal=TERM" in argv:
            self.active.remove("sbd.service")
        elif "journalctl" in argv:
            out = "Choose a valid watchdog-device\n"
        return {"retcode": code, "stdout": out, "stderr": "", "pid": 1}


@pytest.fixture
def node(tmp_path, monkeypatch):
    return Node(tmp_path, monkeypatch)


def test_it_is_added_taken_off_and_added_again_on_its_old_header(node):
    for changes in ([f"LUN {WWID}", "sbd on db1"], ["sbd on db1"]):
        node.site = SITE
        assert list(node.agree()["changes"]) == changes and node.agree()["changes"] == {}
        assert node.module.lun() == WWID and node.module.ping("db2") == 20
        node.site = document()
        assert node.agree()["result"] is True
        assert node.module.status() == {"wwid": ""} and "sbd.service" not in node.active


def test_an_sbd_that_does_not_start_keeps_no_node_from_booting(node):
    node.starts = False
    done = node.agree()
    assert done["result"] is False and "Choose a valid watchdog-device" in done["comment"]
    assert sbd.configured_device(node.config.read_text()) == ""


def test_where_the_cib_relies_on_it_it_is_neither_switched_off_nor_left_stopped(node):
    node.agree()
    node.cib = WITH_SBD
    with pytest.raises(Refused, match="the CIB fences by SBD"):
        node.module.disarm()
    node.active.remove("sbd.service")
    node.starts = False
    assert node.states.watching("sbd")["result"] is False and node.module.lun() == WWID
    node.starts = True
    assert node.states.watching("sbd")["result"] is True and "sbd.service" in node.active


def test_a_repair_does_not_bring_it_in(node):
    node.lun.write_bytes(METADATA)
    assert node.states.watching("sbd")["changes"] == {} and not node.config.exists()


def test_no_header_is_written_over_anything(node):
    node.content.append({"type": "ext4"})
    with pytest.raises(Refused, match="is not blank"):
        node.module.create(SITE)
    assert node.lun.read_bytes() == bytes(4096)


def test_the_settings_of_an_adopted_pair_are_kept(node):
    own = f"SBD_DEVICE={node.lun}\n"
    node.config.write_text(own)
    node.agree()
    assert node.config.with_name("sbd.before-hadb").read_text() == own


def test_a_ping_that_nobody_answers_fails_although_sbd_exits_with_0(node):
    node.agree()
    node.mailbox = "test\tdb1"
    with pytest.raises(Refused, match="db2 has not read its SBD mailbox"):
        node.module.ping("db2")
