"""Could this node run the database? The second half of the module ``dbnode``: Salt's loader joins files of one virtual name."""

from __future__ import annotations

import datetime
import hashlib
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, cast

from hadb_core import files
from hadb_core.database import db_client, db_config, db_fitness, db_node
from hadb_core.errors import NotReady, Refused
from hadb_core.process import run
from hadb_core.storage import storage_ready

__virtualname__ = "dbnode"

_CERTIFICATES = ("ssl_cert", "ssl_ca")
_SOCKETS = ("/proc/net/tcp", "/proc/net/tcp6")


def __virtual__() -> str:
    return __virtualname__


def unfit(document: dict[str, Any]) -> list[dict[str, Any]]:
    """Return every reason why this node could not run the database server, for the proof "takeover".

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``: no server, an option file that it refuses, an account with
    other ids, AppArmor, a port that another program has, another release or time zone than the running database has, certificates that expire.

    CLI Example:

    .. code-block:: bash

        salt db2 dbnode.unfit "$(salt-call --local --out json hadb.document)"
    """
    database = document["database"]
    try:
        db_client.server(database["flavour"], database["binary"])
    except NotReady as error:
        return [db_fitness.reason(error.reason, error.remedy)]
    return [
        *_config(database),
        *_account(database["user"]),
        *db_fitness.confined(
            database,
            document["backup"].get("directory", ""),
            __salt__["dbnode.apparmor_facts"](database["flavour"]),
        ),
        *_port(database),
        *_running(document),
    ]


def certificates(config: str) -> dict[str, str]:
    """Return whom the server's certificates make clients trust: the issuer of its own, and a digest of its authorities'.

    config
        The server's option file. Empty where it names none.

    CLI Example:

    .. code-block:: bash

        salt '*' dbnode.certificates /etc/hadb/my.cnf
    """
    return {
        name: _certificate(path).issuer.rfc4514_string()
        if name == "ssl_cert"
        else hashlib.sha256(Path(path).read_bytes()).hexdigest()
        for name, path in _certificates(files.read(config) or "")
    }


def _config(database: dict[str, Any]) -> Iterator[dict[str, Any]]:
    path = database["config_file"]
    text = files.read(path)
    if text is None:
        yield db_fitness.reason(
            f"option file {path} is missing", "run `state.apply hadb.database` on this node"
        )
        return
    if database["user"]["name"] not in __salt__["dbnode.identities"](database["user"])["users"]:
        return  # as nobody else can it be asked
    found = __salt__["dbtrial.faults"](
        text, database["flavour"], database["binary"], database["settings"], start=False
    )
    for fault in found:
        yield db_fitness.reason(fault, "correct the pillar, then run `state.apply hadb` on this node")
    for name, value in _certificates(text):
        yield from db_fitness.certificate(
            name, value, _end(value), datetime.datetime.now(datetime.timezone.utc)
        )


def _account(user: dict[str, Any]) -> Iterator[dict[str, Any]]:
    there = __salt__["dbnode.identities"](user)
    wanted = db_node.Identity(user["name"], user["group"], user["uid"], user["gid"], user["home"])
    try:
        if db_node.plan_identity(there["users"], there["groups"], wanted):
            yield db_fitness.reason(
                f"user {wanted.name} is missing", "run `state.apply hadb.database` on this node"
            )
    except Refused as error:
        yield db_fitness.reason(error.reason, error.remedy)


def _port(database: dict[str, Any]) -> Iterator[dict[str, Any]]:
    # Where the instance is, its own server listens.
    if storage_ready.has_instance(Path(database["datadir"])):
        return
    taken = list(db_fitness.taken(database["port"], [files.read(table) or "" for table in _SOCKETS]))
    if taken and __salt__["dbinstance.ping"](database["socket"]):
        yield db_fitness.removed(database["datadir"])
    else:
        yield from taken


def _running(document: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Compare with the database that runs, here or on the other node; where none runs there is nothing to compare with."""
    login = db_fitness.login(document)
    there: dict[str, Any] = __salt__["dbinstance.reachable"](*login, timeout=2) if login else {"ok": False}
    if there["ok"]:
        # The client is of the same release; a process with the server's name would look like a second server.
        installed = run(__salt__["cmd.run_all"], [db_client.program(), "--version"]).out
        yield from db_fitness.other_release(installed, there["version"])
        time.tzset()  # a minion goes on with the zone that it began with
        yield from db_fitness.other_clock(time.localtime().tm_gmtoff, there)


def _certificates(text: str) -> Iterator[tuple[str, str]]:
    """Yield setting and file of each certificate that an option file names and that is there."""
    for name, value in db_config.of_server(text).items():
        if name in _CERTIFICATES and Path(value).is_file():
            yield name, value


def _end(path: str) -> datetime.datetime:
    return cast("datetime.datetime", _certificate(path).not_valid_after).replace(tzinfo=datetime.timezone.utc)


def _certificate(path: str) -> Any:
    """Return the first certificate in a file."""
    from cryptography import x509  # comes with Salt; loaded only where the site has certificates

    return x509.load_pem_x509_certificate(Path(path).read_bytes())
