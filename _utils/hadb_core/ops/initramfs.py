"""Files of hadb's of which the initramfs holds a copy: the steps that change one, and rebuilding the images."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path

from hadb_core import MANAGED, files
from hadb_core.host import Host
from hadb_core.plan import Step

_BOOT = Path("/boot")
_MODULES = Path("/lib/modules")
# s for rebuilding one initramfs on a slow disk.
_TIMEOUT = 600


def file_steps(
    host: Host, writer: str, path: str, content: str, *, is_copied: bool = True, **arguments: str
) -> tuple[Step, ...]:
    """Return the steps that give a file its content and, where it ``is_copied`` there, renew the images.

    writer
        The operation that writes it. It is given ``path``, ``content`` and the further ``arguments``.
    """
    present = files.read(path) or ""
    steps = []
    if present != content:
        # The distribution's own text says nothing; on a blank node it is not there yet.
        old = present if present.startswith(MANAGED) else "not managed by hadb"
        steps.append(Step(writer, path, old, content, {"path": path, "content": content, **arguments}))
    images = outdated(host, path, is_changing=bool(steps)) if is_copied else []
    if images:
        steps.append(
            Step("update_initramfs", "initramfs", f"older than {path}", f"holds {path}", {"images": images})
        )
    return tuple(steps)


def outdated(host: Host, path: str, is_changing: bool = False) -> list[str]:
    """Return the images that are older than a file; all of them where it is about to change.

    There are none without initramfs-tools or dracut.
    """
    if not any(map(host.find, ("update-initramfs", "dracut"))):
        return []
    # Beside the images of kernels lie backups (.bak, .old-dkms), which would be overwritten or fail.
    images = [
        image for image in sorted(_BOOT.glob("initrd.img-*")) if (_MODULES / _kernel_of(image)).is_dir()
    ]
    changed_at = math.inf if is_changing else Path(path).stat().st_mtime
    return [str(image) for image in images if image.stat().st_mtime < changed_at]


def update_initramfs(host: Host, images: Sequence[str]) -> None:
    """Rebuild images, each named as ``/boot/initrd.img-VERSION``."""
    for image in images:
        # Debian 12's dracut has no update-initramfs.
        if host.find("update-initramfs"):
            host.run("update-initramfs", "-u", "-k", _kernel_of(image), timeout=_TIMEOUT)
        else:
            host.run("dracut", "--force", image, _kernel_of(image), timeout=_TIMEOUT)


def _kernel_of(image: str | Path) -> str:
    return Path(image).name.removeprefix("initrd.img-")
