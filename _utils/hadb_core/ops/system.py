"""The node's own system and a power cut: finish the installation that one interrupted, and flush before the next."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

from hadb_core.host import Host, remote

# dpkg journals into this directory and empties it when it ends.
_DPKG_JOURNAL = Path("/var/lib/dpkg/updates")
_DPKG = ("dpkg", "--force-confdef", "--force-confold")
_APT_GET = ("apt-get", "--yes", "--no-install-recommends")
# Seconds for all packages of a node on a slow disk.
_TIMEOUT = 900
# Where hadb and the packages write on a node, the initramfs too; each may be a filesystem of its own.
_SYSTEM_FOLDERS = ("/boot", "/etc", "/usr", "/var")


@remote("hadb.half_installed")
def half_installed(host: Host) -> bool:
    """Return whether an installation was interrupted, so that dpkg refuses to go on by itself."""
    # `--audit` knows the packages that are between unpacked and configured.
    return any(_DPKG_JOURNAL.iterdir()) or bool(host.run("dpkg", "--audit", answers=(0, 1)).out.strip())


def finish_installation(host: Host) -> None:
    """Finish an interrupted installation, keeping changed configuration files.

    What was unpacked is configured. A package that the interruption caught in the middle of being unpacked is
    unusable and even keeps apt from working; it is removed and installed again.
    """
    _run_unattended(host, *_DPKG, "--configure", "-a", answers=(0, 1))
    states = host.run("dpkg-query", "--show", "--showformat", "${binary:Package} ${db:Status-Eflag}\n").out
    broken = [line.split()[0] for line in states.splitlines() if line.endswith(" reinstreq")]
    if broken:
        _run_unattended(host, *_DPKG, "--remove", "--force-remove-reinstreq", "--force-depends", *broken)
    # A power cut may have taken apt's lists with it. Without a mirror the old ones, if there are any, have to do.
    _run_unattended(host, *_APT_GET, "update", answers=(0, 100))
    _run_unattended(host, *_APT_GET, "--fix-broken", "install")
    if broken:
        _run_unattended(host, *_APT_GET, "install", *broken)
    _run_unattended(host, *_DPKG, "--configure", "-a")


def flush(host: Host) -> None:
    """Put on the disk what was written to this node's own system; the database's volume is left alone."""
    host.run("sync", "--file-system", *_SYSTEM_FOLDERS)


def _run_unattended(host: Host, *argv: str, answers: Collection[int] = (0,)) -> None:
    host.run(*argv, env={"DEBIAN_FRONTEND": "noninteractive"}, timeout=_TIMEOUT, answers=answers)
