"""One line per scenario, for people and for programs."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from hadb_core import VERSION

BUILD = Path(__file__).resolve().parents[2] / "build/scenario"
KERNELS = BUILD / "kernels.txt"
KEPT = BUILD.parents[1] / "test/results"
# What the runs of this checkout count for: "1.2" from 1.2.0.dev0 on.
RELEASE = ".".join(VERSION.split(".")[:2])


@dataclass(frozen=True)
class Result:
    """What a scenario showed.

    outage
        Seconds: the longest time that the client waited for an answer; None when it could not be measured.
    findings
        What did not hold; none means that every invariant held.
    took
        Seconds, with the wait until the cluster was whole again.
    cases
        What of ``fault_cases.CASES`` was played.
    budget
        Seconds that the outage was allowed.
    cause
        What ``hadb.why`` said afterwards; empty if it was not asked.
    kernel
        The release of the database nodes' kernel.
    """

    name: str
    outage: float | None
    fenced: list[str]
    findings: list[str] = field(default_factory=list)
    took: float = 0.0
    writes: int = 0
    samples: int = 0
    cases: tuple[str, ...] = ()
    budget: float = 0.0
    cause: str = ""
    kernel: str = ""

    @property
    def line(self) -> str:
        """The scenario in one line."""
        outage = "-" if self.outage is None else f"{self.outage:.1f} s"
        verdict = "held" if not self.findings else f"FAILED ({len(self.findings)})"
        fenced = ",".join(self.fenced) or "-"
        return f"{self.name:42} outage {outage:>7}  fenced {fenced:8} {self.writes:6} writes  {self.took:4.0f} s  {verdict}"


def clock(seconds: float) -> str:
    """Return seconds as people read them: ``42 s``, ``3 min``, ``1 h 05 min``."""
    minutes = round(seconds / 60)
    if seconds < 90:
        return f"{seconds:.0f} s"
    return f"{minutes} min" if minutes < 60 else f"{minutes // 60} h {minutes % 60:02} min"


def place(name: str, build: Path = BUILD) -> Path:
    """Return the directory of a scenario."""
    return build / name.replace(" ", "-")


def note_kernel(release: str, file: Path = KERNELS) -> None:
    """Write down that a lab was started on a kernel."""
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a", encoding="utf-8") as noted:
        print(release, file=noted)


def kernels(file: Path = KERNELS) -> list[str]:
    """Return the kernels that labs were started on since the file was removed, each once."""
    return list(dict.fromkeys(file.read_text(encoding="utf-8").split())) if file.exists() else []


def read(file: Path) -> list[Result]:
    """Return the results in a ``results.json``."""
    return [Result(**one) for one in json.loads(file.read_text(encoding="utf-8"))]


def write(results: list[Result], directory: Path = BUILD) -> None:
    """Write ``results.json`` and ``table.txt``; called after each scenario, so that none is lost."""
    directory.mkdir(parents=True, exist_ok=True)
    document = [asdict(result) for result in results]
    (directory / "results.json").write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")
    (directory / "table.txt").write_text("".join(f"{result.line}\n" for result in results), encoding="utf-8")
