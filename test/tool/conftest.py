"""What the tests of the database's modules and of its resource agent share."""

from __future__ import annotations

import functools
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from backup_site import Site
from chroots import WITH_MYSQL
from database_agent import Database
from database_chroot import Node, small


def pytest_itemcollected(item: pytest.Item) -> None:
    """Leave MySQL and Debian unstable to `make faults`."""
    if hasattr(item, "callspec") and any(one in WITH_MYSQL for one in item.callspec.params.values()):
        item.add_marker("faults")


@pytest.fixture(scope="session")
def templates(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Path]:
    """Return where an instance of a suite is that was made by hadb, to be copied: making one takes seconds."""

    @functools.cache
    def template(suite: str) -> Path:
        made = Node(suite, tmp_path_factory.mktemp(suite))
        made.made(small(made.flavour))
        return made.work / "dbmnt/mysql"

    return template


@pytest.fixture
def sites(tmp_path: Path, templates: Callable[[str], Path]) -> Iterator[Callable[..., Site]]:
    """Return what builds a node with a running server and a backup directory."""
    made: list[Site] = []

    def build(suite: str = "trixie", **how: Any) -> Site:
        made.append(Site(suite, tmp_path / str(len(made))))
        return made[-1].build(templates(suite), **how)

    yield build
    for one in made:
        one.close()


@pytest.fixture
def site(request: pytest.FixtureRequest, sites: Callable[..., Site]) -> Site:
    made = sites(getattr(request, "param", "trixie"))
    made.insert(1, 2)
    return made


def _settings(flavour: str) -> dict[str, Any]:
    return small(flavour, max_connections=10)


@pytest.fixture
def db(
    request: pytest.FixtureRequest, tmp_path: Path, templates: Callable[[str], Path]
) -> Iterator[Database]:
    node = Node(getattr(request, "param", "trixie"), tmp_path)
    node.configure(_settings(node.flavour))
    subprocess.run(["cp", "-a", templates(node.suite), node.work / "dbmnt"], check=True)
    yield Database(node)
    node.stop(signal.SIGKILL)
