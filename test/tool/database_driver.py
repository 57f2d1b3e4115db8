"""Runs one function of hadb's database modules in a chroot: an order on stdin, its answer on stdout, as JSON.

The modules get the dunders that Salt gives them; ``cmd.run_all`` is a stand-in without Salt, because a
chroot of another Debian release cannot use this machine's Salt.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

ORDER = json.load(sys.stdin)
FORMULA = Path(ORDER["formula"])
sys.path[:0] = [f"{FORMULA}/_utils", "/mnt/test"]

from hadb_core.errors import HadbError  # noqa: E402
from support import load  # noqa: E402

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
    """Stand in for Salt's ``cmd.run_all``."""
    inside = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", **(env or {})}
    try:
        done = subprocess.run(
            argv, input=stdin or "", env=inside, timeout=timeout, capture_output=True, text=True
        )
    except FileNotFoundError as error:
        return {"retcode": 127, "stdout": "", "stderr": str(error)}
    return {"retcode": done.returncode, "stdout": done.stdout, "stderr": done.stderr}


def progress(event: dict[str, str], _tag: str) -> None:
    """Give a progress line to the script that a test may have left."""
    run_all(["sh", "/run/progress", event["line"]])


def document() -> dict[str, Any]:
    """Stand in for ``hadb.document``: a test's pillar over the lab's, which has neither presets nor accounts here."""
    # Late, because most orders do not ask.
    import documents
    from hadb_core.pillar.document import merge, redacted

    lab = documents.load("test/lab/pillar.sls")
    lab["hadb"]["database"] = {"flavour": ORDER["flavour"], "presets": []}
    return redacted(documents.completed(merge(lab, ORDER["pillar"])))


class Cluster:
    """Stands in for the module ``pacemaker``. A test may leave scripts in /run: before-stop, before-start, after-start."""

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

    def settled(self, *_: Any) -> None:
        """Nothing happens in the background."""

    def status(self) -> dict[str, Any]:
        server = {"managed": True, "active": Path("/run/mysqld/mysqld.sock").exists(), "role": "Starting"}
        return {"running": True, "resources": {"db-server": server}, "failures": self.failures}


def main(order: dict[str, Any]) -> None:
    """Carry the order out."""
    cluster = Cluster()
    salt: dict[str, Any] = {"cmd.run_all": run_all, "event.fire_master": progress}
    salt |= {"hadb.document": document, "hadb.faults": list}
    salt |= {f"pacemaker.{name}": getattr(cluster, name) for name in vars(Cluster) if name[0] != "_"}
    opts, pillar = {"test": order["test"]}, order["pillar"]
    for path in sorted(FORMULA.glob("_modules/db*.py")):
        module = load(str(path), salt=salt, opts=opts, pillar=pillar)
        salt.update(
            {
                f"{module.__virtualname__}.{key}": value
                for key, value in vars(module).items()
                if not key.startswith("_")
            }
        )
        module.__dict__["__salt__"] = salt
    name, function = order["function"].split(".")
    target = (
        salt[order["function"]]
        if order["kind"] == "_modules"
        else getattr(load(f"{FORMULA}/_states/{name}.py", salt=salt, opts=opts, pillar=pillar), function)
    )
    try:
        answer = {"value": target(*order["args"], **order["kwargs"])}
    except HadbError as error:
        answer = {"error": type(error).__name__, "text": str(error)}
    json.dump(answer, sys.stdout, default=str)


if __name__ == "__main__":
    main(ORDER)
