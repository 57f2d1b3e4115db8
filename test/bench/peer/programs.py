"""HAProxy, garbd and sysbench: Debian's packages in a root directory of their own, run in the lab's network."""

from __future__ import annotations

import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from scenario.lab import Lab

from hadblab import images
from hadblab.image_cache import Artefact, Cache, digest
from hadblab.image_root import bootstrap
from hadblab.run import run

_PACKAGES = ("galera-arbitrator-4", "haproxy", "sysbench")


class Programs:
    """The programs beside the nodes; the first use installs them."""

    def __init__(self, lab: Lab, distro: str, tell: Callable[[str], None]) -> None:
        self._lab = lab
        artefact = Artefact(f"peer-{distro}", digest(distro, *_PACKAGES))
        cache = Cache(images.home() / "cache", tell)
        self._root = cache.get(artefact, lambda at: bootstrap(at / "root", distro, _PACKAGES)) / "root"

    def place(self, name: str) -> tuple[Path, str]:
        """Return a file of this lab, as this machine and as the programs name it."""
        inside = f"run/{self._lab.run.name}-{name}"
        return self._root / inside, f"/{inside}"

    def run(self, *argv: str, timeout: float) -> str:
        """Return a program's output. Raises LabError when it fails."""
        return run(self._command(argv), timeout=timeout).stdout

    @contextmanager
    def running(self, *argv: str, log: Path) -> Iterator[None]:
        """Let a daemon run."""
        with log.open("ab") as out:
            process = subprocess.Popen(self._command(argv), stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        try:
            yield
        finally:
            process.terminate()
            process.wait()

    def _command(self, argv: tuple[str, ...]) -> list[str]:
        return self._lab.inside(["setpriv", "--pdeathsig", "KILL", "chroot", str(self._root), *argv])
