"""A LUN that the passive node could not write is found without writing, by the array's word and the kernel's."""

import ctypes
import errno
import fcntl
import os
import threading
from pathlib import Path

import pytest
from sysfs import Sysfs

from hadb_core.checks import storage
from hadb_core.effects import write_protection
from hadb_core.errors import Refused

# The mode parameter headers have DPOFUA set, as LIO's do.
WRITABLE, PROTECTED = {"header": b"\x2b\x00\x10\x08"}, {"header": b"\x2b\x00\x90\x08"}
ATTENTION = {"status": 2, "sense": b"\x70\x00\x06"}
TRANSPORT_DOWN = {"host_status": 0x0F}


class Array:
    """Answers SG_IO. Each path has a list of replies, whose last one repeats."""

    def __init__(self):
        self.replies, self.asked = {}, []

    def ioctl(self, disk, number, request):
        path = Path(f"/proc/self/fd/{disk}").readlink().name
        self.asked.append(path)
        assert (number, ctypes.string_at(request.cmdp, request.cmd_len)) == (0x2285, b"\x1a\0\x3f\0\x04\0")
        assert fcntl.fcntl(disk, fcntl.F_GETFL) & os.O_ACCMODE == os.O_RDONLY
        replies = self.replies.get(path, [WRITABLE])
        reply = replies.pop(0) if len(replies) > 1 else replies[0]
        if isinstance(reply, OSError):
            raise reply
        if isinstance(reply, threading.Event):
            reply.wait(30)
            reply = WRITABLE
        request.status, request.host_status = reply.get("status", 0), reply.get("host_status", 0)
        for address, content in (
            (request.dxferp, reply.get("header", b"")),
            (request.sbp, reply.get("sense", b"")),
        ):
            ctypes.memmove(address, content, len(content))


@pytest.fixture
def array(monkeypatch):
    made = Array()
    monkeypatch.setattr(fcntl, "ioctl", made.ioctl)
    monkeypatch.setattr(write_protection, "_queries", {})
    return made


@pytest.fixture
def host(tmp_path, monkeypatch, array):
    return Sysfs(tmp_path, monkeypatch)


def found(host):
    return [f"{one.found}; {one.remedy}" for one in storage.paths(host.node()) if one.code == "lun-read-only"]


def test_a_writable_lun_passes_and_costs_no_further_program(host, array):
    host.map()
    assert (found(host), sorted(array.asked), host.ran) == ([], ["sda", "sdb"], ["multipathd"])


@pytest.mark.parametrize(
    "replies", [[PROTECTED], [ATTENTION, PROTECTED], [{"status": 2, "sense": b"\x72\x06\x29"}, PROTECTED]]
)
def test_the_array_is_believed_before_the_kernel_has_noticed(host, array, replies):
    host.map()
    array.replies["sdb"] = list(replies)
    assert found(host) == [
        "LUN 3600 is read-only: the array write-protects it on sdb; give this node write access to it on the array"
    ]


def test_a_flag_that_outlives_the_protection_has_another_remedy(host, array):
    host.map()
    for name in ("sda", "sdb", "dm-0"):
        host.write(f"block/{name}/ro", 1)
    array.replies = {"sda": [PROTECTED, WRITABLE], "sdb": [PROTECTED, WRITABLE]}
    assert "on the array" in found(host)[0]
    assert found(host) == [
        "LUN 3600 is read-only: the kernel has ro=1 for sda, sdb, dm-0; `blockdev --setrw /dev/sda /dev/sdb /dev/dm-0; "
        "echo 1 | tee /sys/block/sda/device/rescan /sys/block/sdb/device/rescan; multipath -r; "
        "kpartx -u -p -part /dev/disk/by-id/dm-uuid-mpath-3600` there"
    ]


@pytest.mark.parametrize(
    ("lay_out", "device"),
    [
        (Sysfs.map, "sdb"),
        (Sysfs.map, "dm-0"),
        (Sysfs.map, "dm-1"),
        (lambda host: host.nvme("live", "live"), "nvme0n1"),
        (lambda host: (host.disk("vdb"), host.write("block/vdb/vdb1/partition", 1)), "vdb/vdb1"),
    ],
)
def test_each_device_that_a_write_passes_counts(host, array, lay_out, device):
    lay_out(host)
    assert found(host) == []
    host.write(f"block/{device}/ro", 1)
    assert f"ro=1 for {Path(device).name};" in found(host)[0]
    assert set(array.asked) <= {"sda", "sdb"}


@pytest.mark.parametrize(
    "reply", [{"status": 2, "sense": b"\x70\x00\x05"}, {"status": 0x18}, OSError(errno.ENOTTY, "no SCSI")]
)
def test_a_device_that_cannot_say_is_judged_by_its_flag(host, array, reply):
    host.disk("sda", "running")
    array.replies["sda"] = [reply]
    assert found(host) == []
    host.write("block/sda/ro", 1)
    assert "ro=1 for sda" in found(host)[0]


@pytest.mark.parametrize("reply", [TRANSPORT_DOWN, ATTENTION, {"status": 8}, OSError(errno.ENODEV, "gone")])
def test_no_answer_on_any_path_is_not_taken_for_writable(host, array, reply):
    host.map()
    array.replies["sda"] = [reply]
    assert found(host) == []
    array.replies["sdb"] = [reply]
    with pytest.raises(Refused, match="no path of LUN 3600 answers"):
        found(host)


def test_dead_paths_are_not_queried(host, array):
    host.map()
    host.write("block/sda/device/state", "blocked")
    host.multipathd = "sdb faulty"
    assert (found(host), array.asked) == ([], [])


def test_a_path_that_hangs_holds_nothing_up_and_is_queried_once(host, array, monkeypatch):
    monkeypatch.setattr(write_protection, "PATIENCE", 1.0)
    host.map()
    released = threading.Event()
    array.replies = {"sda": [released], "sdb": [PROTECTED]}
    try:
        assert all("write-protects it on sdb" in found(host)[0] for _ in range(2))
        assert sorted(array.asked) == ["sda", "sdb", "sdb"]
    finally:
        released.set()


def test_the_active_node_is_not_queried(host, array):
    host.map()
    host.write("dev/vg/lv")
    assert (found(host), array.asked) == ([], [])
