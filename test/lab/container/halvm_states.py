"""Takes the place of ``_states/halvm.py`` for containers, which have neither partitions nor device-mapper."""

import subprocess
from pathlib import Path

_MAKE = """vgcreate {vg} /dev/lab/lun0
lvcreate --activate n --zero n --extents 100%FREE --name {lv} {vg}
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 /dev/lab/lun1
lvchange --activate y {vg}/{lv}
mount /dev/{vg}/{lv} {name}
"""
# Only a volume that is mounted for the build is released; later it is Pacemaker's.
_BUILDING = Path("/run/stand-in/building")


def _done(name, script=""):
    subprocess.run(["sh", "-ec", script], check=True)
    return {"name": name, "result": True, "changes": {}, "comment": "A stand-in"}


def partitioned(name, **_):
    return _done(name)


partitions_known = pv_present = vg_present = lv_present = formatted = partitioned


def mounted(name, vg, lv, **_):
    if Path(name).is_mount() or __opts__["test"]:
        return _done(name)
    _BUILDING.touch()
    return _done(name, _MAKE.format(name=name, vg=vg, lv=lv))


def released(name, vg, **_):
    if not _BUILDING.exists() or __opts__["test"]:
        return _done(name)
    return _done(name, f"umount {name}; vgchange --activate n {vg}; rm {_BUILDING}")
