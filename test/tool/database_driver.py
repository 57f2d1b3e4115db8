"""Runs one of hadb's database functions, states or operations in a chroot: an order on stdin, its answer on stdout.

Both are JSON. A chroot of another Debian release cannot use this machine's Salt, and no cluster runs in it, so this
file stands in for both. The formula may be that of an old release, so nothing here imports what only today's has.
"""

from __future__ import annotations

import importlib
import importlib.util
import inspect
import json
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import Any

ORDER = json.load(sys.stdin)
FORMULA = Path(ORDER["formula"])
sys.path[:0] = [f"{FORMULA}/_utils", "/mnt/test"]

from hadb_core.errors import HadbError  # noqa: E402

# What a cluster does to the server; none runs in a chroot.
DAEMON = "start-stop-daemon --pidfile /run/mysqld/cluster"
STOP = "start-stop-daemon --stop --oknodo --retry 60 --pid $(cat /run/mysqld/mysqld.pid); rm -f /run/mysqld/*"
START = (
    "[ -S /run/mysqld/mysqld.sock ] && exit 0; [ ! -e /run/before-start ] || sh /run/before-start || exit 1;"
    f"{DAEMON} --start --background --make-pidfile --exec $(command -v mariadbd || command -v mysqld) -- --defaults-file=/etc/hadb/my.cnf;"
    f"for i in $(seq 1200); do [ -S /run/mysqld/mysqld.sock ] && exit 0; {DAEMON} --status || exit 1; sleep 0.1; done; exit 1"
)


def run_all(
    argv: list[str],
    stdin: str | None = None,
    env: dict[str, str] | None = None,
    timeout: float | None = None,
    **_salt: Any,
) -> dict[str, Any]:
    """Run a program. One that the chroot lacks ends with 127, as in a shell."""
    inside = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", **(env or {})}
    try:
        done = subprocess.run(
            argv, input=stdin or "", env=inside, timeout=timeout, capture_output=True, text=True
        )
    except FileNotFoundError as error:
        return {"retcode": 127, "stdout": "", "stderr": str(error)}
    return {"retcode": done.returncode, "stdout": done.stdout, "stderr": done.stderr}


def progress(line: str) -> None:
    """Give a progress line to the script that a test may have left."""
    run_all(["sh", "/run/progress", line])


def document() -> dict[str, Any]:
    """Stand in for the merged pillar: a test's pillar over the lab's, which has neither presets nor accounts here."""
    # Late, because most orders do not ask.
    import documents
    from hadb_core.pillar.document import merge, redacted

    lab = documents.load("test/lab/pillar.sls")
    lab["hadb"]["database"] = {"flavour": ORDER["flavour"], "presets": []}
    return redacted(documents.completed(merge(lab, ORDER["pillar"])))


class Cluster:
    """Stands in for Pacemaker. A test may leave scripts in /run: before-stop, before-start, after-start."""

    def __init__(self) -> None:
        self.failures: list[dict[str, Any]] = []

    def stop(self, *_: Any, **__: Any) -> dict[str, Any]:
        run_all(["sh", "-c", f"[ ! -e /run/before-stop ] || sh /run/before-stop; {STOP}"])
        return {"lacking": []}

    def start(self, *_: Any, **__: Any) -> dict[str, Any]:
        if not self.failures and run_all(["sh", "-c", START])["retcode"]:
            self.failures = [{"operation": "db-server_start_0", "node": "db1", "reason": "it ended"}]
        run_all(["sh", "/run/after-start"])
        return {"lacking": [one["reason"] for one in self.failures]}

    def cleanup(self, *_: Any, **__: Any) -> None:
        self.failures = []

    def settled(self, *_: Any, **__: Any) -> None:
        """Nothing happens in the background."""

    def status(self, *_: Any, **__: Any) -> dict[str, Any]:
        server = {"managed": True, "active": Path("/run/mysqld/mysqld.sock").exists(), "role": "Starting"}
        return {"running": True, "resources": {"db-server": server}, "failures": self.failures}


def cluster_functions() -> dict[str, Callable[..., Any]]:
    """Return the functions of one :class:`Cluster` by name."""
    cluster = Cluster()
    return {name: getattr(cluster, name) for name in vars(Cluster) if name[0] != "_"}


def load(path: Path, salt: dict[str, Any]) -> ModuleType:
    """Return a module or state file with the dunders that Salt gives it."""
    spec = importlib.util.spec_from_file_location(f"{path.stem}_under_test", path)
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    dunders = {"__salt__": salt, "__opts__": {"test": ORDER["test"]}, "__pillar__": ORDER["pillar"]}
    vars(module).update(dunders, __grains__={}, __context__={})
    spec.loader.exec_module(module)
    return module


def with_host(kind: str, name: str, function: str) -> Callable[..., Any]:
    """Return a function of a formula whose operations are handed a ``Host``."""
    from hadb_core.effects import cluster_control
    from hadb_core.host import Host

    host = Host(
        run_all=run_all,
        minion_id="db1",
        document=document,
        faults=list,
        pillar=ORDER["pillar"],
        progress=progress,
    )
    vars(cluster_control).update(cluster_functions())
    if kind == "ops":
        operation = getattr(importlib.import_module(f"hadb_core.ops.{name}"), function)
        return partial(operation, host) if "host" in inspect.signature(operation).parameters else operation
    # The real ones import Salt.
    minion = sys.modules["hadb_minion"] = sys.modules["hadb_lasting"] = ModuleType("hadb_minion")
    vars(minion)["host"] = lambda _dunders: host
    return getattr(load(FORMULA / kind / f"{name}.py", {}), function)


def with_salt_functions(kind: str, name: str, function: str) -> Callable[..., Any]:
    """Return a function of a release up to 1.3, whose modules call each other through ``__salt__``."""
    salt: dict[str, Any] = {
        "cmd.run_all": run_all,
        "event.fire_master": lambda event, _tag: progress(event["line"]),
        "hadb.document": document,
        "hadb.faults": list,
        **{f"pacemaker.{key}": value for key, value in cluster_functions().items()},
    }
    for path in sorted(FORMULA.glob("_modules/db*.py")):
        module = load(path, salt)
        salt |= {
            f"{module.__virtualname__}.{key}": value for key, value in vars(module).items() if key[0] != "_"
        }
    if kind == "_modules":
        return salt[f"{name}.{function}"]
    return getattr(load(FORMULA / kind / f"{name}.py", salt), function)


def main() -> None:
    """Carry the order out."""
    find = with_host if (FORMULA / "_utils/hadb_core/host.py").exists() else with_salt_functions
    function = find(ORDER["kind"], *ORDER["function"].split("."))
    try:
        answer = {"value": function(*ORDER["args"], **ORDER["kwargs"])}
    except HadbError as error:
        answer = {"error": type(error).__name__, "text": str(error)}
    json.dump(answer, sys.stdout, default=str)


if __name__ == "__main__":
    main()
