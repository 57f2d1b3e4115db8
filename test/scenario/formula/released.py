"""The release before, out of git's history, in the place of this checkout's formula."""

from __future__ import annotations

import os
import re
import shutil
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from subprocess import run
from xml.etree import ElementTree

from scenario.lab import CHECKOUT

FORMAT_1, FORMAT_2 = "90c44c6", "aa3cc832"
"""Releases that build a cluster of that format."""
COMMITS = (FORMAT_1, "1c51678", "0859e13", FORMAT_2, "93bbbd37", "e1c597b7")  # the last is 1.3.0
# The lab's front end pushes the formula of this folder instead of its own.
_FORMULA = "HADB_LAB_FORMULA"
_TREES = ("hadb", "_*")

# What an upgrade from before 1.0.0 changes in the cluster's configuration, as a pattern of its line in :func:`differences`, and the changelog's words.
CHANGES = {
    "/loc-db-health": "`loc-db-health`",
    r"/ord-stop-vip-|/ord-vip-[^/]+: .* symmetrical=false": "`ord-stop-vip-NAME`",
    r"/ord-vip-[^/]+: .* kind=Mandatory .* -> .* kind=Optional ": "the order of an address and the server is optional",
    r"-transition-delay: absent -> ": "a lost node is dealt with after a tenth of a second",
    r"/vip-[^/]+-meta_attributes(/.*migration-threshold)?: absent -> ": "an address has the migration-threshold INFINITY",
    r"/db-(lvm|fs|server)-(start|stop|monitor)-\d+s: ": "`hadb:storage:max_pause`",
    r"-(head_start|tie_break|pcmk_(off|reboot)_timeout|stonith-timeout): ": "`hadb:fencing:delay`",
    r"stonith-max-attempts": "`stonith-max-attempts`",
}


class NotThereError(Exception):
    """This clone does not have the release."""


def unpack(folder: Path, commit: str, checkout: Path = CHECKOUT, trees: Sequence[str] = _TREES) -> Path:
    """Put the formula of a release into a folder and return it. Raises NotThereError, as in a shallow clone."""
    argv = ["git", "-C", str(checkout), "archive", commit, "--", *trees]
    done = run(argv, capture_output=True, check=False)
    if done.returncode:
        raise NotThereError(f"commit {commit} is not in this clone; fetch it with `git fetch --unshallow`")
    with tarfile.open(fileobj=BytesIO(done.stdout)) as archive:
        archive.extractall(folder, filter="data")
    return folder


def copy(folder: Path, commit: str = "") -> Path:
    """Fill a folder anew with the formula of a commit, or with the checkout's as it is now, and return it."""
    shutil.rmtree(folder, ignore_errors=True)
    if commit:
        return unpack(folder, commit)
    for tree in (one for pattern in _TREES for one in CHECKOUT.glob(pattern)):
        shutil.copytree(tree, folder / tree.name, ignore=shutil.ignore_patterns("__pycache__"))
    return folder


@contextmanager
def in_place(folder: Path) -> Iterator[None]:
    """Let the lab's master have the formula of a release for a while; it changes hands with the next run of Salt."""
    os.environ[_FORMULA] = str(folder)
    try:
        yield
    finally:
        del os.environ[_FORMULA]


def settings(cib: str) -> dict[str, str]:
    """Return what a cluster's configuration says: its elements' attributes, by their ids, and their places."""
    found = {}

    def walk(element: ElementTree.Element, place: str) -> None:
        attributes = dict(element.attrib)
        here = f"{place}/{attributes.pop('id', element.tag)}"
        found[here] = " ".join(f"{name}={value}" for name, value in sorted(attributes.items()))
        for child in element:
            walk(child, here)

    configuration = ElementTree.fromstring(cib).find("configuration")
    assert configuration is not None, cib[:200]
    walk(configuration, "")
    return found


def differences(before: dict[str, str], after: dict[str, str]) -> list[str]:
    """Return a line for each setting that is new, gone or another."""
    return [
        f"{place}: {before.get(place, 'absent')} -> {after.get(place, 'absent')}"
        for place in sorted(before.keys() | after.keys())
        if before.get(place) != after.get(place)
    ]


def unannounced(changed: list[str]) -> list[str]:
    """Return the differences that the changelog does not tell."""
    return [line for line in changed if not any(re.search(known, line) for known in CHANGES)]
