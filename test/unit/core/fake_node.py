"""One node on which hadb's own modules run, and everything below them answers what a test says."""

from __future__ import annotations

import json
from typing import Any

import pytest

import documents
from support import load

PILLAR = documents.load("test/lab/pillar.sls")
BLANK = {"running": False, "resources": {}}
LINKS = [
    {"ifname": "lo", "flags": ["LOOPBACK", "UP", "LOWER_UP"], "addr_info": [{"local": "127.0.0.1", "prefixlen": 8, "scope": "host"}]},
    {"ifname": "vec0", "flags": ["BROADCAST", "MULTICAST", "UP", "LOWER_UP"], "address": "52:54:00:00:00:11",
     "addr_info": [{"local": "10.20.0.11", "prefixlen": 24, "scope": "global"}]},
]  # fmt: skip


class Node:
    """db1 of the lab; ``answers`` is what commands answer by their first words, ``ran`` what was run."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, pillar: Any = None, **functions: Any) -> None:
        self.ran: list[list[str]] = []
        self.answers: dict[str, tuple[int, str]] = {
            "ip -json address": (0, json.dumps(LINKS)),
            "ip -json neighbour": (0, "[]"),
            "dpkg --audit": (0, ""),
            "nft --json list ruleset": (0, '{"nftables": []}'),
        }
        files = {
            name: (documents.ROOT / name).read_text()
            for name in ("hadb/parameters/defaults.yaml", "hadb/parameters/os_family/Debian.yaml")
        }
        self.functions = {
            "cmd.run_all": self.run_all,
            "cp.get_file_str": lambda url, saltenv: files.get(url.removeprefix("salt://"), False),
            "cp.envs": lambda: ["base", "prod"],
            "cp.list_master": lambda env, prefix: [prefix] if env == "prod" else [],
            "pacemaker.status": lambda: BLANK,
            "halvm.volume": lambda vg, lv: {"exists": False, "vg": vg, "lv": lv},
            "halvm.report": lambda: {"vgs": []},
            "halvm.managed_by_cluster": lambda vg, mount_point: False,
            "halvm.luns": lambda: [],
            "corosync.authkey_fingerprint": lambda: None,
            "corosync.membership": lambda: {"running": False},
            "heartbeat.check": lambda document: [],
            **functions,
        }
        self.module = load(
            "_modules/hadb.py",
            salt=self.functions,
            pillar=pillar or PILLAR,
            grains={"os_family": "Debian", "osmajorrelease": 13},
        )
        self.functions |= {"hadb.document": self.module.document, "hadb.faults": self.module.faults}
        monkeypatch.setattr(self.module.socket, "gethostname", lambda: "db1")
        monkeypatch.setattr(self.module.time, "sleep", lambda seconds: None)
        monkeypatch.setattr("hadb_core.effects.ports.connect", lambda *_, **__: "")

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        self.ran.append(argv)
        line = " ".join(argv)
        code, out = next(
            (answer for words, answer in self.answers.items() if line.startswith(words)), (0, "")
        )
        return {"retcode": code, "stdout": out, "stderr": ""}
