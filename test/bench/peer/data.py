"""The clients' database and its rows, as SQL. Pure."""

from __future__ import annotations

from bench.peer.sysbench import ROWS

ACCOUNTS = "CREATE DATABASE bench; CREATE USER bench, haproxy; GRANT ALL ON bench.* TO bench;"
TABLE = "CREATE TABLE bench.sbtest1 (id INT PRIMARY KEY, k INT, c CHAR(120), pad CHAR(60));"
"""sysbench's, without the index that only sysbench reads."""
FILL_SECONDS = 1800.0
_MORE = "INSERT INTO sbtest1 SELECT seq, 0, REPEAT('c', 119), REPEAT('p', 59) FROM seq_{}_to_{};"


def grown(rows: int, to: int) -> str:
    """Return the statements that add rows to the table: a transaction for each million."""
    return "USE bench; " + "".join(_MORE.format(last + 1, last + ROWS) for last in range(rows, to, ROWS))
