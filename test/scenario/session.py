"""What state the lab is in, so that each test starts from the one it needs whatever became of the tests before."""

from __future__ import annotations

import hashlib
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from scenario import product, sites
from scenario.at_once import of_each
from scenario.formula.salt_result import failed, orchestration
from scenario.lab import FAST_KERNEL, FRONT_END, ORCHESTRATION_SECONDS, UP_SECONDS, Lab, document, keep
from scenario.stage import faults, wait_whole

BLANK, CONVERGED = "blank", "converged"
# Milliseconds; a snapshot of 900 MB holds the nodes still for 4 s, and Corosync minds a pause of half the token.
_PATIENT_TOKEN = 60_000


def from_snapshot(lab: Lab, *words: str) -> Session:
    """Start a lab from the cluster that an earlier shard has built with the same code and site, or build and save one.

    words
        As for :func:`up`.
    """
    # A snapshot comes back with the kernel that it was made on.
    kernel = "fast" if os.environ.get(FAST_KERNEL) == "1" else "own"
    prefix = f"shards-{kernel}-{sites.as_played().name}-"
    suffix = f"-{_mark_of(lab)}"
    for old in lab.run.snapshots.glob(f"{prefix}*"):
        if not old.name.endswith(suffix):
            shutil.rmtree(old)
    names = f"{prefix}{{}}{suffix}"
    # There may be none, or its images may have been replaced.
    if lab.verb("restore", names.format(CONVERGED), check=False).returncode == 0:
        return Session(lab, names, is_restored=True)
    for unfit in lab.run.snapshots.glob(f"{prefix}*"):
        shutil.rmtree(unfit)
    _start(lab, *words)
    return Session(lab, names)


def _mark_of(lab: Lab) -> str:
    of_lab = (*FRONT_END.parent.glob("hadblab/*.py"), *FRONT_END.parent.glob("container/stand_ins/*"))
    files = (lab.file, lab.topology or sites.TOPOLOGY, *sorted(of_lab))
    site = b"".join(file.read_bytes() for file in files)
    return hashlib.sha256(f"{product.fingerprint()} {_versions()}".encode() + site).hexdigest()[:10]


def _versions() -> list[str]:
    return ["--distro", os.environ.get("DISTRO", "debian13"), "--salt", os.environ.get("SALT", "3008.3")]


def up(lab: Lab, *words: str) -> Session:
    """Start a lab with what DISTRO and SALT say and return it: anew, unless it is to be kept.

    words
        Further words for the front end's ``up``.
    """
    _start(lab, *words)
    return Session(lab)


def _start(lab: Lab, *words: str) -> None:
    if not keep():
        lab.verb("down")
    chosen = _versions()
    if lab.topology:
        chosen += [f"--topology={lab.topology}", f"--pillar={lab.file}"]
    lab.verb("up", *chosen, *words, timeout=UP_SECONDS)


def build(lab: Lab, timeout: float = ORCHESTRATION_SECONDS) -> None:
    """Run hadb.orch. Raises AssertionError with the steps that failed."""
    steps = orchestration(document(lab.orchestrate(timeout=timeout)))
    assert not failed(steps), failed(steps)


def down(lab: Lab) -> None:
    """Take a lab down, unless it is to be kept."""
    if not keep():
        lab.verb("down")


class Session:
    """A lab for the whole test run.

    state
        The snapshot that the lab is like, such as ``blank`` or ``converged``; ``unknown`` while or after something is
        done to it.
    names
        How this session's snapshots are called; ``{}`` is a state.
    """

    def __init__(self, lab: Lab, names: str = "{}", *, is_restored: bool = False) -> None:
        self.lab, self._names = lab, names
        # Any other snapshot of an earlier run shows what an earlier formula built, or has backups that have aged.
        is_kept = keep() and (lab.run.snapshots / CONVERGED).is_dir()
        self._saved = {CONVERGED} if is_restored or is_kept else set()
        if is_restored:
            self.settled()
        elif is_kept:
            self.state = "unknown" if faults(lab) else CONVERGED
        else:
            sites.as_played().prepared(lab)
            self.lab.verb("snapshot", names.format(BLANK))
            self.state = BLANK

    def blank(self) -> Lab:
        """Return the lab with blank nodes."""
        if self.state != BLANK:
            self.lab.verb("restore", self._names.format(BLANK))
            self.state = BLANK
        return self.lab

    def converged(self) -> Lab:
        """Return the lab with a whole cluster: as it is, from the snapshot, or built from blank."""
        return self._whole(CONVERGED, self.blank, _build_site)

    def extended(self, state: str, extend: Callable[[Lab], None]) -> Lab:
        """Return the lab with a whole cluster that ``extend`` has given something more, such as SBD."""
        if self.state == state:
            # The test before may have ended with a node's boot.
            self.settled(state)
        return self._whole(state, self.converged, extend)

    def touched(self) -> None:
        """Say that the lab's state is not known any more."""
        self.state = "unknown"

    def settled(self, state: str = CONVERGED) -> None:
        """Say that the cluster is whole; remember it for the tests to come."""
        wait_whole(self.lab)
        # A node that has booted is in the cluster before its minion is up.
        self.lab.wait_minions()
        self.state = state

    def snapshot(self) -> None:
        """Save the whole cluster, which has settled."""
        with patient(self.lab):
            self.lab.verb("snapshot", self._names.format(self.state))
        self._saved.add(self.state)
        wait_whole(self.lab)

    def _whole(self, state: str, base: Callable[[], Lab], make: Callable[[Lab], None]) -> Lab:
        if self.state == state:
            return self.lab
        if state in self._saved:
            self.touched()
            self.lab.verb("restore", self._names.format(state))
            self.settled(state)
        else:
            base()
            self.touched()
            make(self.lab)
            self.settled(state)
            self.snapshot()
        return self.lab


def _build_site(lab: Lab) -> None:
    build(lab)
    sites.chosen().finished(lab)


@contextmanager
def patient(lab: Lab) -> Iterator[None]:
    """Let the nodes stand still without losing each other; one may else be fenced before they meet again. The disks do not show it."""
    def of_both(script: str) -> None:
        of_each(lab.nodes, lambda node: lab.ask(node, script))

    # Left alone, the time after which a token is sent again grows with its timeout, and with that the time it rests
    # at a node (totemconfig.c): 11 s, in which the other node, if not patient yet, gives it up.
    token = lab.corosync["token"]
    of_both(f"corosync-cmapctl -s totem.token_retransmit u32 {token // 5} && corosync-cmapctl -s totem.token u32 {_PATIENT_TOKEN}")
    try:
        yield
    finally:
        # Deleted, as a setting that corosync.conf does not have is a difference for hadb.
        of_both(f"corosync-cmapctl -s totem.token u32 {token} && corosync-cmapctl -d totem.token_retransmit")
