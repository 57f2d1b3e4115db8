"""Threads of the test's own process inside the lab's network."""

from __future__ import annotations

import ctypes
from concurrent.futures import ThreadPoolExecutor

import pymysql

from hadblab import router
from scenario.lab import Lab

_NETWORK = 0x40000000


def threads(lab: Lab, count: int = 1, *, behind_router: bool = False) -> ThreadPoolExecutor:
    """Return a pool of them. A socket that one has opened stays in that network, whoever uses it."""
    file = lab.run.namespace_file_of(router.CLIENTS) if behind_router else lab.run.namespace_file

    def enter() -> None:
        with file.open("rb") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), _NETWORK) == 0

    return ThreadPoolExecutor(count, initializer=enter)


def login(lab: Lab, **how) -> pymysql.Connection:
    """Log in as Nova; only in such a thread."""
    password = lab.pillar["database"]["accounts"]["nova"]["password"]
    usual = {"host": lab.vip["address"], "user": "nova", "password": password, "database": "nova"}
    return pymysql.connect(**usual | how, ssl_disabled=True)
