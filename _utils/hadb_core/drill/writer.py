"""The numbered writer: a client that commits ten rows a second through a VIP, and notes which were confirmed.

It runs on the node that a step does not hit: ``python3 -m hadb_core.drill.writer VIP PORT``.
"""

from __future__ import annotations

import contextlib
import hmac
import itertools
import json
import select
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO, cast

from hadb_core import files
from hadb_core.corosync import corosync_authkey
from hadb_core.database import db_password, db_server, db_sql
from hadb_core.drill.verdict import Commits
from hadb_core.effects import db_client
from hadb_core.process import start

FOLDER = Path("/run/hadb/drill")
REMOVE = "DROP USER IF EXISTS hadb_drill; DROP DATABASE IF EXISTS hadb_drill"
_NAME, _TABLE = "hadb_drill", "hadb_drill.commits"
_PAUSE, _PAUSE_AFTER_AN_ERROR = 0.1, 0.25  # s
# A connection to a lost node is silent for minutes, and a slow commit must not be given up. So each second without an
# answer, one more client tries beside the others.
_NEXT_CLIENT, _MOST_CLIENTS = 1.0, 5


def preparation(flavour: str) -> str:
    """Return the statements that make an empty table, and an account that may only add to it."""
    who = db_sql.account(_NAME, "%")
    return (
        f"{REMOVE};\nCREATE DATABASE {_NAME};\nCREATE TABLE {_TABLE} (number INT PRIMARY KEY) ENGINE=InnoDB;\n"
        + db_sql.create_account(flavour, who, db_password.stored(flavour, _password()))
        + db_sql.grant(who, _TABLE, ["INSERT"])
    )


def kept_query(commits: Commits) -> str:
    """Return the query for how many of the confirmed commits the table has, as ``kept``."""
    last = commits["acknowledged"] + len(commits["unanswered"])
    unanswered = ", ".join(str(int(number)) for number in (0, *commits["unanswered"]))
    confirmed = f"number <= {int(last)} AND number NOT IN ({unanswered})"
    return f"SELECT JSON_OBJECT('kept', COUNT(*)) FROM {_TABLE} WHERE {confirmed};\n"


def progress() -> Commits | None:
    """Return what this node's writer has seen so far, None before its start."""
    text = files.read(FOLDER / "commits.json")
    if not text:
        return None
    noted = json.loads(text)
    waiting = time.monotonic() - noted.pop("answered_at")
    return cast(Commits, {**noted, "waiting": waiting, "downtime": max(noted["downtime"], waiting)})


def _password() -> str:
    """Both nodes have Corosync's key, so the password need not travel, and none is left in Salt's job cache."""
    return hmac.digest(Path(corosync_authkey.PATH).read_bytes(), b"hadb drill", "sha256").hex()


class _Client:
    """One connection, with one commit under way at most."""

    def __init__(self, argv: list[str]) -> None:
        self._process = start(argv, stderr=subprocess.STDOUT, bufsize=0)
        self._input, self._output = (
            cast(IO[bytes], self._process.stdin),
            cast(IO[bytes], self._process.stdout),
        )
        self.number = 0

    def fileno(self) -> int:
        return self._output.fileno()

    def commit(self, number: int) -> None:
        self.number = number
        with contextlib.suppress(BrokenPipeError):
            self._input.write(f"INSERT INTO {_TABLE} VALUES ({number}); COMMIT; SELECT {number};\n".encode())

    def answer(self) -> str | None:
        """Return its next line, None when it has ended. In batch mode it ends at the first error."""
        line = self._output.readline()
        return line.decode(errors="replace").strip() if line else None

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()


def _answers(argv: list[str]) -> Iterator[int | str]:
    """Commit for ever. Yield the number of each commit that is confirmed, and each error of a client."""
    numbers = itertools.count(1)
    clients: list[_Client] = []
    while True:
        ready = select.select(clients, [], [], _NEXT_CLIENT if clients else 0)[0]
        if not ready:
            if len(clients) >= _MOST_CLIENTS:
                clients.pop(0).close()
            clients.append(_Client(argv))
            clients[-1].commit(next(numbers))
            continue
        client = ready[0]
        answer = client.answer()
        if answer is None:
            clients.remove(client)
            client.close()
            time.sleep(_PAUSE_AFTER_AN_ERROR)
        elif answer.startswith("ERROR"):
            yield db_server.said(answer)
        elif answer == str(client.number):
            yield client.number
            for other in clients:
                if other is not client:
                    other.close()
            clients = [client]
            time.sleep(_PAUSE)
            client.commit(next(numbers))


def main(vip: str, port: int) -> None:
    """Write until this process is ended."""
    login = FOLDER / "client.cnf"
    files.replace(login, db_sql.option_file("client", {"user": _NAME, "password": _password()}), mode=0o600)
    argv = db_server.lasting_client(db_client.program(), vip, port, str(login))
    acknowledged, last, answered_at, downtime = 0, 0, time.monotonic(), 0.0
    unanswered: list[int] = []
    for answer in itertools.chain([""], _answers(argv)):
        if isinstance(answer, int):
            now = time.monotonic()
            # The time until the first commit is the writer's own start.
            downtime = max(downtime, now - answered_at) if acknowledged else 0.0
            unanswered += range(last + 1, answer)
            acknowledged, last, answered_at = acknowledged + 1, answer, now
        noted = {"acknowledged": acknowledged, "unanswered": unanswered, "downtime": downtime}
        error = answer if isinstance(answer, str) else ""
        files.replace(
            FOLDER / "commits.json", json.dumps({**noted, "answered_at": answered_at, "error": error})
        )


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
