"""One lab session for all scenarios: blank, built, converged, then one fault after the other."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import replace

import pytest

# A lab of its own: `make test` leaves the one that `make demo` shows alone.
os.environ.setdefault("HADB_LAB", "scenario")

from scenario import results, sites  # noqa: E402 - the lab's name must be known before the lab is looked for
from scenario.faults import fault_cases, faults_sbd  # noqa: E402
from scenario.faults.scenarios import EVERYTHING  # noqa: E402
from scenario.formula import pillars, released  # noqa: E402
from scenario.gate import shards  # noqa: E402
from scenario.lab import Lab, commit  # noqa: E402
from scenario.progress import speaker  # noqa: E402
from scenario.results import Result  # noqa: E402
from scenario.session import Session, build, down, from_snapshot, up  # noqa: E402
from scenario.verdict.verdicts import verdict  # noqa: E402


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Give the files that share a lab the order of their shards, which begins with those for blank nodes."""
    items.sort(key=lambda item: shards.place(item.path.name))


@pytest.fixture(scope="session", autouse=True)
def formula(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """With HADB_RELEASE=1c51678 the lab has that release's formula: a scenario for a mended fault has to fail there."""
    release = os.environ.get("HADB_RELEASE")
    with released.in_place(released.unpack(tmp_path_factory.mktemp("release"), release)) if release else nullcontext():
        yield


@pytest.fixture(scope="session")
def session() -> Iterator[Session]:
    """The lab, up; taken down at the end unless HADB_SCENARIO_KEEP=1."""
    lab = sites.chosen_lab()
    start = from_snapshot if os.environ.get(shards.FROM_SNAPSHOT) else up
    try:
        # State events cost a tenth of a second a state. What looks for secrets looks at them too.
        yield start(lab, *([] if EVERYTHING else ["--no-state-events"]))
    finally:
        down(lab)


@pytest.fixture
def lab(session: Session) -> Lab:
    """The lab as the test before left it."""
    return session.lab


@pytest.fixture
def blank(session: Session) -> Lab:
    """The lab with database nodes on which nothing was ever done."""
    return session.blank()


@pytest.fixture
def converged(session: Session) -> Lab:
    """The lab with a whole cluster, built now if the tests before did not leave one."""
    return session.converged()


@pytest.fixture(scope="module")
def pair(session: Session) -> Lab:
    """A whole cluster that a file's tests share, as with Nova's tables in it. The next file starts from the snapshot."""
    lab = session.converged()
    session.touched()
    return lab


@pytest.fixture
def extended(session: Session, request: pytest.FixtureRequest) -> Iterator[Callable[..., Lab]]:
    """:meth:`Session.extended`. After a failure, the next test starts from the snapshot."""
    failures = request.session.testsfailed
    yield session.extended
    if request.session.testsfailed > failures:
        session.touched()


@pytest.fixture
def with_sbd(extended: Callable[..., Lab]) -> Lab:
    """The whole cluster with SBD."""

    def deploy(lab: Lab) -> None:
        pillars.send(lab, faults_sbd.WITH_SBD)
        build(lab)

    return extended(faults_sbd.STATE, deploy)


def pytest_exception_interact(node: pytest.Item | pytest.Collector, report: pytest.TestReport) -> None:
    """Say at once why a test has failed: the rest of its shard may take half an hour."""
    speaker(node.config)(f"{node.name} has failed:\n{report.longreprtext}")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the table of scenarios."""
    table = results.BUILD / "table.txt"
    if _played and table.exists():
        terminalreporter.section("scenarios")
        terminalreporter.write(table.read_text(encoding="utf-8"))
        terminalreporter.section("fault cases")
        verdicts = fault_cases.verdicts_of((result.cases, verdict(result.findings)) for result in _played)
        for line in fault_cases.report(verdicts):
            terminalreporter.write_line(line)


_played: list[Result] = []


@pytest.fixture
def say(request: pytest.FixtureRequest) -> Callable[[str], None]:
    """Print a line at once, whatever becomes of the test."""
    return speaker(request.config)


@pytest.fixture(scope="session")
def code() -> str:
    """Of which version of the formula the results are."""
    return os.environ.get("HADB_RELEASE") or commit()


@pytest.fixture
def record(say: Callable[[str], None]) -> Callable[[Result], None]:
    """Take a scenario's result into the table, and say it at once."""

    def take(result: Result) -> None:
        # Results are kept by name, and another site's must not replace those of the lab's own.
        site = sites.chosen()
        name = result.name if site is sites.SITES[0] else f"{result.name}, on the site {site.name}"
        _played.append(replace(result, name=name))
        results.write(_played)
        say(result.line)

    return take
