"""A disk or path that cannot be read stops only those who need it, and is never taken for blank."""

from pathlib import Path

import facts
import pytest
from sysfs import Sysfs

from documents import document
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume
from hadb_core.orch import preflight
from hadb_core.storage.block_devices import Node
from support import load

OURS, OTHER = facts.WWID, "3999"


@pytest.fixture
def host(tmp_path, monkeypatch):
    """The pillar's blank LUN is sda and sdb, another one is sdc. The programs fail on what they cannot open."""
    made, wwids = Sysfs(tmp_path, monkeypatch), {"sda": OURS, "sdb": OURS, "sdc": OTHER}
    for name in wwids:
        made.disk(name, "running")
        (tmp_path / "dev" / name).write_bytes(bytes(2**20))

    def run_all(argv, **_):
        udev = (f"E: SUBSYSTEM=block\nE: DEVPATH=/{name}\nE: ID_SERIAL={one}" for name, one in wwids.items())
        failed = argv[0] != "udevadm" and any(Path(word).is_dir() for word in argv)
        return {"retcode": int(failed), "stdout": "\n\n".join(udev) * (argv[0] == "udevadm"), "stderr": ""}

    monkeypatch.setattr(Node, "kernel_path", property(lambda node: f"{tmp_path}/dev/{node.name}"))
    made.halvm = load("_modules/halvm.py", host=Host(run_all=run_all))
    monkeypatch.setattr(volume, "_mounts", dict)
    monkeypatch.setattr(volume, "_swaps", set)
    return made


def break_disks(host, *names):
    for name in names:
        (host.home / "dev" / name).unlink()
        (host.home / "dev" / name).mkdir()


def refusals(luns):
    sized = [lun | {"size": 3 * facts.GIB} for lun in luns]
    known = {node: {"system": facts.system(node), "luns": sized} for node in ("db1", "db2")}
    return [str(one) for one in preflight.check(document(), known)]


@pytest.mark.parametrize(("broken", "used"), [((), "sda"), (("sda",), "sdb"), (("sdb",), "sda")])
def test_a_lun_is_read_through_a_path_that_works(host, broken, used):
    break_disks(host, *broken)
    (lun,) = host.halvm.luns([OURS])
    assert (Path(lun["device"]).name, lun["paths"][0], lun["signatures"]) == (used, used, [])
    assert refusals(host.halvm.luns()) == []


def test_an_unreadable_lun_that_the_cluster_does_not_need_stops_nothing(host):
    break_disks(host, "sdc")
    ours, other = host.halvm.luns()
    assert "error" not in ours
    assert [one["type"] for one in other["signatures"]] == ["unreadable"]
    assert refusals([ours, other]) == []
    assert refusals([ours, other | {"multipath": OTHER}]) == []
    assert "extra_wwids" in refusals([ours, other | {"multipath": OTHER, "mounts": ["/srv"]}])[0]


def test_an_unreadable_lun_of_the_cluster_is_refused_with_a_remedy(host):
    break_disks(host, "sda", "sdb")
    first = refusals(host.halvm.luns())[0]
    assert OURS in first and "/dev/sda" in first and "check the LUN on the array" in first
    with pytest.raises(Refused, match=r"sda cannot be read.*What to do"):
        host.halvm.luns([OURS])


def test_a_map_without_a_working_path_is_not_waited_for(host):
    for file, value in {"size": 2048, "dev": "253:0", "dm/name": OTHER, "dm/uuid": f"mpath-{OTHER}"}.items():
        host.write(f"block/dm-0/{file}", value)
    host.link("block/sdc/holders/dm-0", "block/dm-0")
    host.link("dev/dm-0", "dev/sdc")
    assert "error" not in host.halvm.luns()[1]
    host.write("block/sdc/device/state", "transport-offline")
    assert host.halvm.luns()[1]["error"] == "/dev/mapper/3999 has no working path"
