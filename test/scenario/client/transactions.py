"""Twenty busy workers of whichever oslo.db this Python has.

The URL is the first line of standard input, and they work until that ends. It prints a line when each has committed,
and at the end ``{commits, rows, errors}``.
"""

from __future__ import annotations

import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

WORKERS = 20


def main() -> None:
    from oslo_db.sqlalchemy import enginefacade

    context = enginefacade.transaction_context()
    context.configure(connection=sys.stdin.readline().strip())
    engine, is_over, commits, errors = context.writer.get_engine(), threading.Event(), [0] * WORKERS, []
    with engine.begin() as connection:
        connection.exec_driver_sql("DROP TABLE IF EXISTS hadb_busy")
        connection.exec_driver_sql("CREATE TABLE hadb_busy (id SERIAL, worker INT)")

    def work(number: int) -> None:
        while not is_over.is_set():
            try:
                with engine.begin() as connection:
                    connection.exec_driver_sql("SELECT MAX(id) FROM hadb_busy")
                    connection.exec_driver_sql(f"INSERT INTO hadb_busy (worker) VALUES ({number})")
                    # What a service computes before it commits.
                    time.sleep(0.05)
                commits[number] += 1
            except Exception as error:
                errors.append(str(error)[:200])

    with ThreadPoolExecutor(WORKERS) as workers:
        workers.map(work, range(WORKERS))
        while not all(commits) and not errors:
            time.sleep(0.1)
        print("working", flush=True)
        sys.stdin.read()
        is_over.set()
    with engine.begin() as connection:
        rows = connection.exec_driver_sql("SELECT COUNT(*) FROM hadb_busy").scalar()
    print(json.dumps({"commits": sum(commits), "rows": rows, "errors": errors[:20]}))


if __name__ == "__main__":
    main()
