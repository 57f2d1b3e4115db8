"""Clients as OpenStack's services are: each with a pool of oslo.db with its defaults, one transaction after the other.

Run inside the lab's network as ``clients.py work LOG`` or ``clients.py read``, with
``{login, table, clients, rows, pace, changes, pooled}`` on standard input.
Each transaction is a line of the log: see :class:`Attempt`.
"""

from __future__ import annotations

import itertools
import json
import os
import random
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple, TextIO

CONNECT = "connect: "
"""Begins the error of an attempt that got no connection; a proxy refuses by closing it."""
_AFTER_AN_ERROR = 0.25
_READS = 4
# Nine of ten rows are taken from the first 30 % of the table, which the buffer pool can hold.
_HOT_SHARE, HOT_ROWS = 0.9, 0.3


class Login(NamedTuple):
    """Where the clients find their database. The account has no password: sysbench takes one only as an argument."""

    host: str
    user: str = "bench"
    database: str = "bench"


class Attempt(NamedTuple):
    """One transaction: times in seconds of CLOCK_MONOTONIC, and no error if it was committed."""

    client: int
    number: int
    began: float
    ended: float
    error: str = ""


def work(
    client: int,
    engine: Any,
    table: str,
    rows: int,
    log: TextIO,
    pace: Sequence[float] = (0, 0),
    changes: int = 1,
) -> None:
    """Read some rows, change others, and add a numbered one by which a lost commit shows."""
    dice, (computing, resting) = random.Random(client), pace

    def row() -> int:
        return dice.randint(1, int(rows * HOT_ROWS) if dice.random() < _HOT_SHARE else rows)

    for number in itertools.count():
        began, committed, error, stage = time.monotonic(), 0.0, "", CONNECT
        try:
            with engine.connect() as connection:
                stage = ""
                for _ in range(_READS):
                    connection.exec_driver_sql(f"SELECT c FROM sbtest1 WHERE id = {row()}").all()
                changed = ", ".join(str(row()) for _ in range(changes))
                connection.exec_driver_sql(f"UPDATE sbtest1 SET pad = '{began}' WHERE id IN ({changed})")
                connection.exec_driver_sql(f"INSERT INTO {table} VALUES ({client}, {number})")
                time.sleep(computing)
                connection.commit()
                # Here: the pool's rollback, which follows, may wait through a whole outage.
                committed = time.monotonic()
        except Exception as failure:
            error = "" if committed else stage + (str(failure).partition("\n")[0] or type(failure).__name__)
        log.write(json.dumps(Attempt(client, number, began, committed or time.monotonic(), error)) + "\n")
        time.sleep(_AFTER_AN_ERROR if error else resting)


def _engine(login: Login, pooled: int = 0) -> Any:
    from oslo_db.sqlalchemy import enginefacade

    context = enginefacade.transaction_context()
    context.configure(connection=f"mysql+pymysql://{login.user}@{login.host}/{login.database}")
    if pooled:
        context.configure(max_pool_size=pooled)
    engine = context.writer.get_engine()
    # From then on the pool hands them out in turn.
    for connection in [engine.connect() for _ in range(pooled)]:
        connection.close()
    return engine


def main(argv: list[str]) -> None:
    """Work until the process is ended, or print the numbered rows."""
    # As in scenario/client/client.py.
    os.environ["SSL_CERT_FILE"] = os.devnull
    given = json.load(sys.stdin)
    login, table = Login(*given["login"]), given["table"]
    with _engine(login).begin() as connection:
        if argv == ["read"]:
            print(json.dumps([list(row) for row in connection.exec_driver_sql(f"SELECT * FROM {table}")]))
            return
        connection.exec_driver_sql(f"CREATE TABLE {table} (client INT, n INT, PRIMARY KEY (client, n))")
    log = Path(argv[1]).open("w", buffering=1, encoding="utf-8")  # noqa: SIM115 - the threads outlive this function
    engines = [_engine(login, given["pooled"]) for _ in range(given["clients"])]
    for client, engine in enumerate(engines):
        how = given["rows"], log, given["pace"], given["changes"]
        threading.Thread(target=work, args=(client, engine, table, *how)).start()


if __name__ == "__main__":
    main(sys.argv[1:])
