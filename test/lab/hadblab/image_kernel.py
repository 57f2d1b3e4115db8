"""The machines' kernels: User-Mode Linux of a Debian suite, made to run on a host of another one."""

from __future__ import annotations

import gzip
import shutil
import tempfile
from pathlib import Path

from hadblab.errors import LabError
from hadblab.image_root import ISOLATED, MIRROR
from hadblab.run import run

# Its kernel boots on every host. Those of Debian 12 and 13 die at their first process on one with AMX registers.
PORTABLE_SUITE = "forky"
_LOADER = "ld-linux-x86-64.so.2"
KERNEL = "linux.uml"
_GREETING = "the first process runs"


def build(target: Path, final: Path, suite: str) -> None:
    """Fill ``target`` with ``linux.uml``, its C library in ``lib/`` and ``modules/VERSION``.

    The kernel re-executes ``/proc/self/exe``, so it cannot be started through a newer loader
    by hand: it is patched to one, whose path has to be absolute.

    :param final: where ``target`` will be once it is complete.
    :raises LabError: the package could not be fetched or patched.
    """
    package = target / "package"
    run(
        [
            *ISOLATED, "mmdebstrap", "--mode=root", "--format=directory", "--variant=extract",
            "--include=user-mode-linux,libc6",
            # A testing suite's Release file may be older than its own expiry date.
            "--aptopt=Acquire::Check-Valid-Until false",
            suite, package, MIRROR,
        ],
        timeout=600,
    )  # fmt: skip
    (target / "lib").mkdir()
    for name in (_LOADER, "libc.so.6"):
        # Debian 12 has them in /lib, later suites in /usr/lib.
        shutil.copy2(next(package.glob(f"**/lib/x86_64-linux-gnu/{name}")), target / "lib" / name)
    shutil.copy2(package / "usr/bin/linux.uml", target / KERNEL)
    library = final / "lib"
    run(["patchelf", "--set-interpreter", library / _LOADER, "--set-rpath", library, target / KERNEL])
    modules = target / "modules"
    (package / "usr/lib/uml/modules").rename(modules)
    # Debian ships them with debugging data: five times the size, also in every initramfs.
    run(["strip", "--strip-debug", *sorted(modules.rglob("*.ko"))])
    config = package / "usr/share/doc/user-mode-linux/config.gz"
    (target / "config").write_bytes(gzip.decompress(config.read_bytes()))
    shutil.rmtree(package)


def boots(directory: Path) -> bool:
    """Return whether a kernel can run a program on this host: it is given the host's ``echo``, read-only.

    :raises LabError: it does not end.
    """
    with tempfile.TemporaryDirectory() as sockets:
        words = [
            "mem=64M",
            "rootfstype=hostfs",
            "ro",
            "quiet",
            "con=null",
            "con0=null,fd:1",
            f"uml_dir={sockets}",
        ]
        # It panics when the program has ended, and then signals its whole process group.
        argv = ["prlimit", "--core=0:0", "setsid", "--wait", str(directory / KERNEL), *words]
        done = run([*argv, "init=/bin/echo", "--", *_GREETING.split()], check=False, timeout=120)
    return any(line.startswith(_GREETING) for line in done.stdout.splitlines())


def release(directory: Path) -> str:
    """Return the kernel release, which is the name of its modules' directory.

    :raises LabError: there is not exactly one.
    """
    found = sorted(path.name for path in (directory / "modules").iterdir())
    if len(found) != 1:
        raise LabError(f"{directory}/modules: expected one kernel release, found {found}")
    return found[0]
