"""Clients as OpenStack's services are: a pool of oslo.db with its defaults, so without any timeout for an answer.

Run behind the lab's router as ``pooled.py LOG``, with the settings of ``client.py`` on standard input. Each attempt
that has ended is a line ``{worker, began, ended, error}``, in seconds of CLOCK_MONOTONIC.
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from pathlib import Path
from typing import Any, TextIO

WORKERS = 8
_AFTER_AN_ERROR = 0.25


def work(number: int, engine: Any, statement: str, log: TextIO) -> None:
    """Be in the middle of a query, nearly all the time."""
    while True:
        began, error = time.monotonic(), ""
        try:
            with engine.connect() as connection:
                connection.execution_options(isolation_level="AUTOCOMMIT").exec_driver_sql(statement)
        except Exception as failure:
            error = str(failure).partition("\n")[0]
        log.write(
            json.dumps({"worker": number, "began": began, "ended": time.monotonic(), "error": error}) + "\n"
        )
        time.sleep(_AFTER_AN_ERROR if error else 0)


def main(log: Path) -> None:
    """Work until the process is ended: half of the workers update one row, the others read slowly."""
    from oslo_db.sqlalchemy import enginefacade
    from sqlalchemy import URL

    # As in client.py.
    os.environ["SSL_CERT_FILE"] = os.devnull
    given = json.load(sys.stdin)
    url = URL.create(
        "mysql+pymysql", given["user"], given["password"], given["host"], given["port"], given["database"]
    )
    context = enginefacade.transaction_context()
    context.configure(connection=url.render_as_string(hide_password=False))
    engine = context.writer.get_engine()
    with engine.begin() as connection:
        connection.exec_driver_sql(
            "CREATE TABLE IF NOT EXISTS hadb_pooled (id INT PRIMARY KEY, count BIGINT)"
        )
        connection.exec_driver_sql("INSERT IGNORE INTO hadb_pooled VALUES (1, 0)")
    statements = ("UPDATE hadb_pooled SET count = count + 1 + SLEEP(0.2) WHERE id = 1", "SELECT SLEEP(1)")
    lines = log.open("a", buffering=1, encoding="utf-8")
    for number in range(WORKERS):
        threading.Thread(target=work, args=(number, engine, statements[number % 2], lines)).start()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
