"""Sessions that look idle while they would lose something: after BEGIN, with GET_LOCK, and with a table locked."""

from __future__ import annotations

import random
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import pymysql
from scenario.client import network
from scenario.lab import Lab

_TABLE = "CREATE TABLE IF NOT EXISTS rounds (n INT AUTO_INCREMENT PRIMARY KEY)"
_INSERT = "INSERT INTO rounds VALUES ()"
# What each says before it computes, and afterwards.
_KINDS = (
    ("BEGIN", (_INSERT, "COMMIT")),
    ("DO GET_LOCK('tooz', 0)", ("DO RELEASE_LOCK('tooz')",)),
    ("LOCK TABLES rounds READ", ("UNLOCK TABLES",)),
)
_COMPUTING, _RESTING = (0.6, 1.2), (0.2, 1.0)  # s; the first is longer than a drain waits for an idle session


@contextmanager
def working(lab: Lab) -> Iterator[list[int]]:
    """Let one of each kind work as a pool's client, and give their counts of rounds. Raises their first failure."""
    is_over, rounds = threading.Event(), [0] * len(_KINDS)

    def login() -> pymysql.Connection:
        return network.login(lab, user="bench", password="", database="bench", autocommit=True)

    def work(number: int, first: str, last: Sequence[str]) -> None:
        dice, session = random.Random(number), login()
        session.query(_TABLE)
        while not is_over.wait(dice.uniform(*_RESTING)):
            try:
                session.ping(reconnect=False)
            except pymysql.OperationalError:
                session = login()
            session.query(first)
            is_over.wait(dice.uniform(*_COMPUTING))
            for statement in last:
                session.query(statement)
            rounds[number] += 1

    with network.threads(lab, len(_KINDS)) as threads:
        workers = [threads.submit(work, number, *kind) for number, kind in enumerate(_KINDS)]
        try:
            yield rounds
        finally:
            is_over.set()
        for one in workers:
            one.result()
