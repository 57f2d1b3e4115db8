"""Debian's packages for a running node, beyond those that its image's repository has."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from hadblab import image_repo, ssh
from hadblab.image_root import BUILD_SECONDS, MIRROR
from hadblab.run import run
from scenario.lab import Lab

_KEYS = "/usr/share/keyrings/debian-archive-keyring.gpg"


def offer(lab: Lab, suite: str, *words: str) -> None:
    """Give both nodes, as the repository ``/srv/SUITE``, what ``apt-get WORDS`` would fetch for the first one."""
    status = ssh.fetch(lab.run, lab.nodes[0], "cat", "/var/lib/dpkg/status")
    with _apt(suite, status) as (apt, fetched):
        run([*apt, "--download-only", "--no-install-recommends", *words], timeout=BUILD_SECONDS)
        image_repo.index(fetched)
        for node in lab.nodes:
            lab.ask(node, f"mkdir -p /srv/{suite}")
            for file in (*fetched.glob("*.deb"), fetched / "Packages"):
                ssh.send(lab.run, node, file.read_bytes(), "dd", "bs=1M", f"of=/srv/{suite}/{file.name}")


def file_of(suite: str, package: str, path: str) -> bytes:
    """Return one file of a package."""
    with _apt(suite, b"") as (apt, fetched):
        run([*apt, "download", package], cwd=fetched, timeout=BUILD_SECONDS)
        run(["dpkg-deb", "--extract", next(fetched.glob("*.deb")), fetched / "root"])
        return (fetched / "root" / path.lstrip("/")).read_bytes()


@contextmanager
def _apt(suite: str, status: bytes) -> Iterator[tuple[list[str], Path]]:
    """Give the command line of an apt that knows nothing of this machine's packages, and its download directory."""
    with tempfile.TemporaryDirectory(prefix="hadb-apt-") as directory:
        home = Path(directory)
        for name in ("lists/partial", "archives/partial", "none"):
            (home / name).mkdir(parents=True)
        (home / "status").write_bytes(status)
        (home / "sources.list").write_text(
            f"deb [signed-by={_KEYS} check-valid-until=no] {MIRROR} {suite} main\n"
        )
        places = {
            "Dir::State": home,
            "Dir::State::status": home / "status",
            "Dir::Cache": home,
            "Dir::Etc::sourcelist": home / "sources.list",
            "Dir::Etc::sourceparts": home / "none",
            "Dir::Etc::preferencesparts": home / "none",
            "APT::Sandbox::User": "root",
            "Debug::NoLocking": "true",
        }
        apt = ["apt-get", "-qq", "--yes", *(f"--option={name}={value}" for name, value in places.items())]
        run([*apt, "update"], timeout=BUILD_SECONDS)
        yield apt, home / "archives"
