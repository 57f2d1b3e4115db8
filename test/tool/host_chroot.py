"""A chroot as a host of its own: with its own /etc, /run, network and processes, which end with it."""

from __future__ import annotations

import contextlib
import subprocess
from pathlib import Path

import chroots
from database_chroot import ENVIRONMENT

_PACKAGES = ("netplan.io", "udev", "dbus", "iproute2")
# With a read-only /sys, networkd does not wait for udev.
_BOOT = """cp -a "$0/etc" "$1/etc" && mkdir "$1/run" && mount --bind "$0" "$0" && mount --bind "$1/etc" "$0/etc" &&
mount --bind "$1/run" "$0/run" && mount --bind /tmp "$0/tmp" && mount --bind /dev "$0/dev" &&
mount -t proc proc "$0/proc" && mount -t sysfs -o ro sys "$0/sys" && exec chroot "$0" sh -c 'echo up; exec cat'"""


class Host:
    """`home` has its etc and run."""

    def __init__(self, home: Path, init: str) -> None:
        self.home, self._init = home, init

    def run_all(self, argv, env=None, **_):
        """Stand in for Salt's `cmd.run_all`."""
        inside = ["nsenter", f"--target={self._init}", "--mount", "--net", "--pid", "--root", "--wd", *argv]
        done = subprocess.run(
            inside, env=ENVIRONMENT | (env or {}), capture_output=True, text=True, timeout=120
        )
        return {"retcode": done.returncode, "stdout": done.stdout, "stderr": done.stderr}

    def type(self, script: str) -> str:
        done = self.run_all(["sh", "-ec", script])
        assert done["retcode"] == 0, done
        return done["stdout"]

    def write(self, path: str, text: str) -> None:
        file = self.home / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


@contextlib.contextmanager
def running(home: Path, root: Path | None = None):
    """Give a host; by default one with Netplan."""
    root = root or chroots.with_packages("trixie", _PACKAGES)
    argv = ["unshare", "--mount", "--net", "--pid", "--kill-child", "sh", "-c", _BOOT, root, home]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as boot:
        assert boot.stdout.readline() == b"up\n"
        yield Host(home, subprocess.check_output(["pgrep", "-P", str(boot.pid)], text=True).strip())
