"""What a node knows about itself, its storage and the cluster, by topic, for the master's checks. Reads only."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypedDict, cast

from hadb_core import VERSION, notices
from hadb_core.checks import fresh
from hadb_core.corosync.corosync_runtime import Membership
from hadb_core.database import db_audit, db_password, db_tls
from hadb_core.drill.record import Site
from hadb_core.effects import attributes, db_drain, db_logins
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import Error, Objection, ReturnedFinding
from hadb_core.host import Host, remote
from hadb_core.ops import (
    accounts,
    cib,
    corosync,
    drill,
    fencing_facts,
    leases,
    port_trial,
    readiness,
    sbd,
    server_tls,
    server_trial,
    storage_facts,
    system_facts,
    volume,
)
from hadb_core.orch import lease
from hadb_core.orch.open_ports import Trial
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.pillar import document as documents
from hadb_core.process import asking_once
from hadb_core.settings import Document
from hadb_core.status.forecast import Takeover
from hadb_core.storage.sbd import SbdStatus
from hadb_core.storage.storage_volume import Volume


class ClientLogin(TypedDict):
    """An item of the topic ``clients``: what came of a login to an account at a VIP."""

    account: str
    address: str
    ok: bool
    error: str


class CorosyncFacts(Membership, total=False):
    """The topic ``corosync``; ``saved`` is there where it runs."""

    saved: corosync.Saved


class LastBackup(TypedDict):
    """The topic ``backup``: how the last one ended, and why the binlog is not archived."""

    last: dict[str, str]
    unsaved: list[str]


class Switchover(TypedDict, total=False):
    """A node's share of the checks before a move: the first two keys on the active node, else the others."""

    is_drained: bool
    against_a_move: list[ReturnedFinding]
    takeover: Takeover | Error
    unfit: list[ReturnedFinding] | Error


class Facts(TypedDict, total=False):
    """One node's answer: a key for each topic that was asked for. :func:`hadb_core.findings.is_error` narrows one."""

    release: str  # of the node's hadb_core; the master compares it with its own
    digest: str  # of the pillar that the topics were read by
    turn: lease.Answer  # to a claim that came with the question; the master takes it out
    minion: Error  # filled in by the master, in the place of all others, for a node that cannot tell

    access: list[db_audit.Fault] | Error
    backup: LastBackup | Error
    bmc: fencing_facts.FenceAccess | Error
    certificates: dict[str, str] | Error
    cipher_zero: fencing_facts.CipherZero | Error
    clients: list[ClientLogin] | Error
    clock: float | Error
    cluster: ClusterStatus | Error
    configuration: list[Objection] | Error
    corosync: CorosyncFacts | Error
    drill: Site | Error
    feature_set: str | Error
    fenced: fencing_facts.LastFencing | Error
    luns: list[storage_facts.CheckedLun] | Error
    offsite: str | Error
    site: str | Error
    ports: Trial | Error
    reservations: dict[str, storage_facts.LunReservations] | Error
    sbd: SbdStatus | Error
    settings: list[str] | Error
    switchover: Switchover | Error
    system: system_facts.System | Error
    takeover: Takeover | Error
    top: list[str] | Error
    unbuilt: bool | Error
    unfit: list[ReturnedFinding] | Error
    volume: Volume | Error


@remote("hadb.facts")
def facts(
    host: Host,
    topics: Sequence[str],
    pillar: Mapping[str, Any] | None = None,
    turn: lease.Claim | None = None,
    parameters: Mapping[str, str] | None = None,
) -> Facts:
    """Read the topics, with ``pillar`` laid over the minion's own meanwhile, after a claim to the ``turn``."""
    unknown = [topic for topic in topics if topic not in _READERS]
    if unknown:
        # The master takes a failure for a reason to compare the modules, and asks again.
        raise Refused(
            f"hadb on this minion does not know the topics {', '.join(unknown)}", "`salt-run hadb.check`"
        )
    host.expect(parameters)
    with documents.overlaid(host.pillar, pillar):
        settings = host.document()
        if not settings.get("nodes"):
            raise Refused(host.faults()[0])
        found: Facts = {"turn": leases.turn(host, turn)} if turn else {}
        with asking_once("crm_mon", "cibadmin", "crm_simulate"):
            found |= _read(host, settings, topics)
        return {**found, "digest": documents.digest(settings), "release": VERSION}


def _read(host: Host, settings: Document, topics: Sequence[str]) -> Facts:
    found: Facts = {}
    for topic in topics:
        try:
            found |= _READERS[topic](host, settings)
        except Exception as error:  # what goes wrong with one topic must not hide the others
            reason = str(error) if isinstance(error, HadbError) else f"{type(error).__name__}: {error}"
            found |= cast(Facts, {topic: Error(error=reason)})
    return found


def _backup(host: Host, settings: Document) -> LastBackup:
    # It brings all of the backups' code with it, a fifth of what each job imports.
    from hadb_core.ops import backups

    unsaved = backups.unsaved(host, settings["database"]["socket"]) if settings["backup"].get("log") else []
    return {"last": backups.last(), "unsaved": unsaved}


def _logins(host: Host, settings: Document) -> list[ClientLogin]:
    """Try at each VIP every account that may come from anywhere; the others may rightly be refused here."""
    database = settings["database"]
    tried = {name: one for name, one in database["accounts"].items() if "%" in one.get("hosts", ["%"])}
    passwords = {
        name: documents.secret(host.pillar, f"hadb:database:accounts:{name}:password") for name in tried
    }
    by_client = {name for name, one in tried.items() if one.get("plugin") == db_password.ED25519}
    # MySQL asks for the password itself where it has none cached.
    needs_tls = "tls" in database or database["flavour"] == "mysql"
    return [
        {"account": account, "address": address, "ok": not error, "error": error}
        for address in (vip["address"] for vip in settings["vips"].values())
        for account, error in db_logins.errors(
            host.run_all, address, database["port"], passwords, by_client, needs_tls
        ).items()
    ]


def _objections(host: Host, settings: Document) -> list[Objection]:
    return [*cib.objections(host, settings), *fresh.refusals(host.run_all, settings)]


def _membership(host: Host) -> CorosyncFacts:
    found = corosync.membership(host)
    return {**found, "saved": corosync.saved(host)} if found["running"] else {**found}


def _feature_set(host: Host) -> str:
    """Return the installed Pacemaker's feature set, such as ``3.16.2``."""
    return "".join(re.findall(r"Supporting v([\d.]+)", host.run("pacemakerd", "--features").out))


def _setting_faults(host: Host, settings: Document) -> list[str]:
    """Return why this node's server would not start with what the pillar says."""
    database, faults = settings["database"], server_trial.of_pillar(host, settings)
    if "tls" not in database:
        return faults
    return [*faults, *server_tls.status(host, db_tls.names(settings), database["socket"])["faults"]]


def _switchover(host: Host, settings: Document) -> Switchover:
    """The active node's share is small: it shares its CPU with the clients."""
    if fresh.node(host.run_all, settings).has_volume():
        is_drained = db_drain.is_drained(host.run_all, settings["database"]["socket"])
        return {"is_drained": is_drained, "against_a_move": fresh.against_a_move(host.run_all)}
    found = _read(host, settings, ("takeover", "unfit"))
    return {"takeover": found["takeover"], "unfit": found["unfit"]}


# Each returns its topic under its key, so that the type checker holds it against `Facts`.
_READERS: dict[str, Callable[[Host, Document], Facts]] = {
    "access": lambda host, _: {"access": accounts.findings(host)},
    "backup": lambda host, settings: {"backup": _backup(host, settings)},
    "bmc": lambda host, settings: {"bmc": fencing_facts.access(host, settings)},
    "certificates": lambda host, settings: {
        "certificates": server_tls.certificates(settings["database"]["config_file"])
    },
    "cipher_zero": lambda host, settings: {"cipher_zero": fencing_facts.cipher_zero(host, settings)},
    "clients": lambda host, settings: {"clients": _logins(host, settings)},
    "clock": lambda _host, _settings: {"clock": time.time()},
    "cluster": lambda host, _: {"cluster": cib.status(host)},
    "configuration": lambda host, settings: {"configuration": _objections(host, settings)},
    "corosync": lambda host, _: {"corosync": _membership(host)},
    "drill": lambda host, settings: {"drill": drill.site(host, settings)},
    "feature_set": lambda host, _: {"feature_set": _feature_set(host)},
    "fenced": lambda _, settings: {"fenced": fencing_facts.last_fencing(settings)},
    "luns": lambda host, settings: {"luns": storage_facts.luns(host, settings["storage"])},
    "site": lambda host, _: {"site": attributes.asked(host.run_all, notices.SITE)},
    "offsite": lambda host, _: {"offsite": attributes.asked(host.run_all, notices.OFFSITE)},
    "ports": lambda host, settings: {"ports": port_trial.trial(host, settings)},
    "reservations": lambda host, settings: {"reservations": storage_facts.reservations(host, settings)},
    "sbd": lambda host, settings: {"sbd": sbd.status(host, settings)},
    "settings": lambda host, settings: {"settings": _setting_faults(host, settings)},
    "switchover": lambda host, settings: {"switchover": _switchover(host, settings)},
    "system": lambda host, settings: {"system": system_facts.system(host, settings)},
    "takeover": lambda host, _: {"takeover": readiness.takeover(host)},
    "top": lambda host, _: {"top": host.top_environments()},
    "unbuilt": lambda _, settings: {"unbuilt": port_trial.is_unbuilt(settings)},
    "unfit": lambda host, settings: {"unfit": fresh.findings(host.run_all, settings, host.pillar)},
    "volume": lambda host, settings: {
        "volume": volume.volume(host, settings["storage"]["vg"], settings["storage"]["lv"])
    },
}
