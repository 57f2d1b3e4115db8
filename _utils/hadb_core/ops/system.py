"""What a power cut leaves of this node's own system: what one interrupted is finished, what was written outlives one."""

from __future__ import annotations

from hadb_core.host import Host

_QUIET_APT = {"DEBIAN_FRONTEND": "noninteractive"}
# Seconds for all packages of a node on a slow disk.
_TIMEOUT = 900
# Where hadb and the packages write on a node, the initramfs too; each may be a filesystem of its own.
_SYSTEM = ("/boot", "/etc", "/usr", "/var")


def finish_installation(host: Host):
    """Finish an interrupted installation, keeping changed configuration files.

    What was unpacked is configured (``dpkg --configure -a``). A package that the interruption caught in the
    middle of being unpacked is unusable and even keeps apt from working; it is removed and installed again.
    """
    _dpkg(host, "--configure", "-a", answers=(0, 1))
    broken = [
        line.split()[0]
        for line in host.run(
            "dpkg-query", "--show", "--showformat", "${binary:Package} ${db:Status-Eflag}\n"
        ).out.splitlines()
        if line.endswith(" reinstreq")
    ]
    if broken:
        _dpkg(host, "--remove", "--force-remove-reinstreq", "--force-depends", *broken)
    # A power cut may have taken apt's lists with it. Without a mirror the old ones, if there are any, have to do.
    _apt_get(host, "update", answers=(0, 100))
    _apt_get(host, "--fix-broken", "install")
    if broken:
        _apt_get(host, "install", *broken)
    _dpkg(host, "--configure", "-a")


def flush(host: Host):
    """Put on the disk what was written to this node's own system; the database's volume is left alone."""
    host.run("sync", "--file-system", *_SYSTEM)


def _dpkg(host: Host, *words, answers=(0,)):
    host.run(
        "dpkg",
        "--force-confdef",
        "--force-confold",
        *words,
        env=_QUIET_APT,
        timeout=_TIMEOUT,
        answers=answers,
    )


def _apt_get(host: Host, *words, answers=(0,)):
    host.run(
        "apt-get",
        "--yes",
        "--no-install-recommends",
        *words,
        env=_QUIET_APT,
        timeout=_TIMEOUT,
        answers=answers,
    )
