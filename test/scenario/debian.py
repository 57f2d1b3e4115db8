"""Debian's packages for a running node, beyond those that its image's repository has."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import mysql8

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
        send(lab, suite, fetched)


def send(lab: Lab, name: str, folder: Path) -> None:
    """Give both nodes a folder's packages as the repository ``/srv/NAME``."""
    image_repo.index(folder)
    for node in lab.nodes:
        lab.ask(node, f"mkdir -p /srv/{name}")
        for file in (*folder.glob("*.deb"), folder / "Packages"):
            ssh.send(lab.run, node, file.read_bytes(), "dd", "bs=1M", f"of=/srv/{name}/{file.name}")


def using(name: str) -> str:
    """Return the script that lets a node's apt use such a repository."""
    return f"echo 'deb [trusted=yes] copy:/srv/{name} ./' >/etc/apt/sources.list.d/{name}.list; apt-get -qq update"


def file_of(suite: str, package: str, path: str) -> bytes:
    """Return one file of a package."""
    with tempfile.TemporaryDirectory() as root:
        unpack(suite, package, Path(root))
        return Path(root + path).read_bytes()


def unpack(suite: str, package: str, root: Path) -> None:
    """Put a package's files into a directory, and its scripts into ``DEBIAN`` there."""
    with _apt(suite, b"") as (apt, fetched):
        run([*apt, "download", package], cwd=fetched, timeout=BUILD_SECONDS)
        run(["dpkg-deb", "--raw-extract", next(fetched.glob("*.deb")), root])


def pack(root: Path, folder: Path, name: str, version: str, depends: Sequence[str] = ()) -> None:
    """Make a package in a folder of such a directory, which need not exist."""
    (root / "DEBIAN").mkdir(parents=True, exist_ok=True)
    (root / "DEBIAN/control").write_text(
        f"Package: {name}\nVersion: {version}\nDepends: {', '.join(('libc6', *depends))}\n"
        "Architecture: amd64\nMaintainer: hadb\nDescription: for hadb's tests\n"
    )
    run(["dpkg-deb", "-Zzstd", "-z1", "--build", root, folder], timeout=BUILD_SECONDS)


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


def offer_mysql(lab: Lab) -> None:
    """Let blank nodes find MySQL 8.4."""
    offer(lab, "trixie", "install", *mysql8.DEPENDS)
    send(lab, "mysql", mysql8.packages("mysql-8.4"))
    for node in lab.nodes:
        lab.ask(node, f"{using('trixie')}; {using('mysql')}")
