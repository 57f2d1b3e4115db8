"""Could this machine ever run the lab? Asked before anything is installed, so with the standard library alone.

``python3 -m hadblab.machine`` prints one line and exits with 1 where it could not.
"""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from hadblab import images

_TUN = Path("/dev/net/tun")
# The lab reads its topology with tomllib.
_PYTHON = (3, 11)
_GIB = 1 << 30
# Images of one distribution with what they are made from, and one lab's overlays.
_DISK_BYTES = 12 * _GIB
# The machines of the default topology, and the tests beside them.
_MEMORY_BYTES = 4 * _GIB


def obstacles(lab_home: Path) -> Iterator[str]:
    """Yield every reason why no lab can run here, whatever is installed or running."""
    if (platform.system(), platform.machine()) != ("Linux", "x86_64"):
        yield f"it needs Linux on x86_64, not {platform.system()} on {platform.machine()}"
        return
    if not shutil.which("apt-get") or sys.version_info < _PYTHON:
        yield "it needs apt and Python 3.11 or newer, as on Debian 12 or 13 or Ubuntu 24.04"
    yield from _privileges()
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    if memory < _MEMORY_BYTES:
        yield f"it needs {_MEMORY_BYTES // _GIB} GiB of memory, and there are {memory / _GIB:.1f}"
    existing = next(path for path in (lab_home, *lab_home.parents) if os.access(path, os.F_OK))
    free = shutil.disk_usage(existing).free
    if free < _DISK_BYTES:
        yield (
            f"it needs {_DISK_BYTES // _GIB} GiB of disk in {existing}, and {free / _GIB:.1f} are free"
            " (HADB_LAB_HOME names another place)"
        )


def _privileges() -> Iterator[str]:
    if not _TUN.exists():
        yield f"it needs {_TUN} for the nodes' NICs (`modprobe tun`, or pass the device to the container)"
    if os.geteuid() != 0:
        yield "it needs root"
        return
    if subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True, check=False).returncode:
        yield "it needs network and mount namespaces, which an unprivileged container cannot make"
    try:
        os.close(os.open(_TUN, os.O_RDWR))
    except FileNotFoundError:
        pass
    except OSError as error:
        yield f"it cannot open {_TUN}: {error.strerror}"


def main() -> int:
    """Return 1, after one line, when no lab can run here."""
    reasons = "; ".join(obstacles(images.home()))
    if reasons:
        print(f"hadb: the lab cannot run here: {reasons}. `make check` runs without it.", file=sys.stderr)
    return 1 if reasons else 0


if __name__ == "__main__":
    sys.exit(main())
