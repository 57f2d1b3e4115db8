"""The table of a site's steps: what is injected where, by which sign it is noticed, and what must come of it. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple, TypedDict

from hadb_core import timeouts
from hadb_core.errors import Refused
from hadb_core.notices import TOLD
from hadb_core.pacemaker import cib_devices, cib_fencing
from hadb_core.pillar import interfaces
from hadb_core.pillar.document import peer_of
from hadb_core.settings import Document

ACTIVE, PASSIVE = "active", "passive"
# Where the database has to be afterwards: on the node that was hit, on the other one, or on either.
ON_TARGET, ON_PEER, ANYWHERE = "target", "peer", "anywhere"
# Seconds in which a node is given up and switched off, also by a slow BMC or a later fencing level.
_FENCING = 300
# Salt may have no way to the node during these faults. Nobody can end them early then, so they are short.
_CABLE, _CLIENT_NETWORK = 30, 45
# Seconds that an operator has to get to the machine.
_OPERATOR = 900


class Cable(TypedDict):
    """A NIC below a heartbeat link. A bond hides the loss of one that ``is_bonded``."""

    nic: str
    is_bonded: bool


class Survey(TypedDict):
    """What a node has that can fail.

    paths
        The names of the paths of the LUN that has most. None where hadb cannot take them away.
    path_failover
        Seconds for which the node's timers let I/O hang on a dead path.
    setup
        What a proof holds for, such as the kernel, by name.
    """

    paths: list[str]
    path_failover: int
    cables: list[Cable]
    setup: dict[str, str]


class Step(NamedTuple):
    """One row.

    words
        What happens; ``{}`` is the node that is hit.
    fault, which
        Its name in ``ops.drill``, with a number or a name. Without a fault, ``words`` is a request to the operator.
    sign
        Its name in ``drill.signs``. Without one the fault may pass unnoticed.
    seconds
        For how long the fault lasts at most.
    node, role
        Which node is hit, and what it has to be then. Without a node, it is the one that has the role.
    longest_wait
        Seconds for which a commit may wait while the active node is hit. 0 is as long as a recovery takes.
    why_not
        Why this site cannot try it.
    """

    name: str
    words: str
    fault: str
    sign: str
    seconds: int
    node: str = ""
    role: str = ""
    which: int | str = 0
    is_fenced: bool = False
    database: str = ON_PEER
    longest_wait: int = 0
    why_not: str = ""

    @property
    def needs_operator(self) -> bool:
        """Whether only a person can bring it about."""
        return not self.fault


def table(settings: Document, surveys: Mapping[str, Survey], active: str) -> list[Step]:
    """Return all steps, in an order in which the database moves by itself to where the next one needs it.

    A node's fencing is proven while it is passive, and before any step that relies on it.
    """
    passive = peer_of(settings, active)
    clients = list(_client_links(settings))
    heartbeat, paths, crash = _of_whole_nodes(settings, surveys)
    return [
        *_of_passive(settings, surveys[passive], passive),
        *_of_server(settings),
        *clients[:1],
        *_of_passive(settings, surveys[active], active),
        *_single_paths(surveys[passive], passive),
        heartbeat,
        paths,
        *_single_paths(surveys[active], active),
        crash,
        *clients[1:],
        *(step for node in (passive, active) for step in _levels(settings, node) if step.role == ACTIVE),
        *_by_hand(settings),
    ]


def fencing_only(settings: Document, active: str) -> list[Step]:
    """Return the steps of a plain drill: each node's first fencing level and its watchdog, the passive one first."""
    return [
        step
        for node, role in ((peer_of(settings, active), PASSIVE), (active, ACTIVE))
        for step in (next(_levels(settings, node))._replace(role=role), *_watchdog(settings, node))
    ]


def relied_on(settings: Document, step: Step) -> list[str]:
    """Return the steps that must not have failed: if this one gets a node fenced, a lying device harms both."""
    return [] if step.fault == "fence" else [next(_levels(settings, node)).name for node in settings["nodes"]]


def chosen(steps: Sequence[Step], names: str | Sequence[str]) -> list[Step]:
    """Return the steps with these names. A name that is no step's, such as ``path-db1``, is all that begin with it."""
    words = re.findall(
        r"[^,\s]+", ",".join(map(str, names)) if isinstance(names, list | tuple) else str(names)
    )
    known = [step.name for step in steps]
    meant = {
        word: [word] if word in known else [name for name in known if name.startswith(f"{word}-")]
        for word in words
    }
    if unknown := [word for word, found in meant.items() if not found] or ([] if words else [repr(names)]):
        raise Refused(f"this site has no step {', '.join(unknown)}", f"name some of {', '.join(known)}")
    return [step for step in steps if any(step.name in found for found in meant.values())]


def _of_passive(settings: Document, survey: Survey, node: str) -> Iterator[Step]:
    yield from (step for step in _levels(settings, node) if step.role == PASSIVE)
    yield from _watchdog(settings, node)
    links = interfaces.links(settings["heartbeat"])
    # The only cable of the only link is the step `heartbeat`.
    for number, cable in enumerate(survey["cables"] if len(links) > 1 or survey["cables"][1:] else (), 1):
        words = f"the heartbeat cable at {cable['nic']} of {{}} goes silent"
        sign = "" if cable["is_bonded"] else "link-down"
        yield Step(f"cable-{node}-{number}", words, "cable", sign, _CABLE, node, PASSIVE, number)


def _levels(settings: Document, node: str) -> Iterator[Step]:
    for number, devices in enumerate(cib_fencing.levels_of(settings, node), 1):
        kind, role = "devices", PASSIVE
        if devices == f"fence-{node}":
            kind = "bmc"
        elif devices in cib_devices.of_sbd(settings, node):
            kind = "sbd"
        elif devices == cib_fencing.RESERVATIONS:
            # Only the node that writes notices that it has lost its reservation.
            kind, role = "reservations", ACTIVE
        words = f"{{}} is fenced by level {number} alone, {devices.replace(',', ' and ')}"
        yield Step(f"fence-{node}-{kind}", words, "fence", "node-lost", _FENCING, node, role, number, True)


def _watchdog(settings: Document, node: str) -> Iterator[Step]:
    if "sbd" in settings["fencing"]:
        words = "sbd on {} is suspended, so that the watchdog resets the node"
        yield Step(
            f"watchdog-{node}", words, "watchdog", "node-lost", _FENCING, node, PASSIVE, is_fenced=True
        )


def _single_paths(survey: Survey, node: str) -> Iterator[Step]:
    """Each path has to carry the database alone: to lose one of four would prove none of the other three."""
    wait = survey["path_failover"] + 2 * TOLD
    for number, path in enumerate(survey["paths"] if survey["paths"][1:] else (), 1):
        yield Step(
            *(f"path-{node}-{number}", f"{{}} loses all paths to the array but {path}", "path", "one-path"),
            seconds=2 * wait + 60,
            node=node,
            role=ACTIVE,
            which=number,
            database=ON_TARGET,
            longest_wait=wait,
        )


def _of_server(settings: Document) -> Iterator[Step]:
    seconds = settings["pacemaker"]["operations"]["server"]["monitor"]["timeout"] + 60
    for name, words in (("server-killed", "is killed"), ("server-hung", "hangs")):
        yield Step(
            name,
            f"the server on {{}} {words}",
            name,
            "server-failed",
            seconds,
            role=ACTIVE,
            database=ANYWHERE,
        )


def _client_links(settings: Document) -> Iterator[Step]:
    first_vips = {vip["interface"]: name for name, vip in reversed(settings["vips"].items())}
    for nic, vip in sorted(first_vips.items()):
        words = f"the client link {nic} of {{}} goes silent"
        yield Step(
            f"clients-{nic}", words, "clients", "network-lost", _CLIENT_NETWORK, role=ACTIVE, which=vip
        )


def _of_whole_nodes(settings: Document, surveys: Mapping[str, Survey]) -> Iterator[Step]:
    words = "all heartbeat links of {} go silent"
    yield Step("heartbeat", words, "heartbeat", "node-lost", _FENCING, role=PASSIVE, is_fenced=True)
    path_failover = max(survey["path_failover"] for survey in surveys.values())
    seconds = timeouts.error_bound(settings["storage"]["multipath"], path_failover) + _FENCING
    can_cut = all(survey["paths"] for survey in surveys.values())
    yield Step(
        *("paths", "{} loses all paths to the array", "paths", "storage-stalled", int(seconds)),
        role=ACTIVE,
        is_fenced=True,
        why_not="" if can_cut else "hadb can take only SCSI paths away",
    )
    yield Step(
        "crash", "the kernel of {} panics", "crash", "node-lost", _FENCING, role=ACTIVE, is_fenced=True
    )


def _by_hand(settings: Document) -> Iterator[Step]:
    words = "fail over the controller of the array that serves {}"
    wait = settings["storage"]["max_pause"] + 2 * TOLD
    yield Step(
        "controller",
        words,
        "",
        "array-changed",
        _OPERATOR,
        role=ACTIVE,
        database=ON_TARGET,
        longest_wait=wait,
    )
    only_bmcs = "only BMCs fence, so the database would wait for your confirmation; see docs/howto/sbd.md"
    yield Step(
        *("plug", "pull all power cords of {}", "", "node-lost", _OPERATOR),
        role=ACTIVE,
        is_fenced=True,
        why_not=only_bmcs if cib_fencing.lone_level(settings) else "",
    )
