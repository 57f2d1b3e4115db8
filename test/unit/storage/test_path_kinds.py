"""NVMe's own multipath is judged by its real paths; a kind that cannot be judged is reported as not watched."""

import pytest
from sysfs import WWID, Sysfs

from hadb_core.checks import storage
from hadb_core.effects import transport


@pytest.fixture
def host(tmp_path, monkeypatch):
    return Sysfs(tmp_path, monkeypatch)


def found(function, node):
    return [f"{one.code}: {one.found}" for one in function(node)]


@pytest.mark.parametrize(
    ("states", "expected"),
    [
        (("live", "live"), []),
        (("live", "connecting"), ["path-lost: LUN 3600 has 1 of 2 paths: nvme0c1n1 is dead"]),
        (("resetting", "dead"), ["lun-unseen: LUN 3600 has 0 of 2 paths: nvme0c0n1, nvme0c1n1 are dead"]),
    ],
)
def test_an_nvme_path_is_as_alive_as_its_controller(host, states, expected):
    host.nvme(*states)
    for other in ("nvme0c0n11", "nvme1c2n1"):
        host.write(f"block/{other}/device/state", "connecting")
    assert found(storage.paths, host.node()) == expected


@pytest.mark.parametrize(("ana", "lost"), [("optimized", 0), ("inaccessible", 0), ("persistent-loss", 1)])
def test_the_passive_side_of_an_nvme_array_is_no_lost_path(host, ana, lost):
    host.nvme("live", "live")
    host.write("block/nvme0c1n1/ana_state", ana)
    assert len(found(storage.paths, host.node())) == lost


@pytest.mark.parametrize(("paths", "kato", "seconds"), [(2, 5, 8), (2, 120, 180), (2, 0, 30), (1, 5, 0)])
def test_an_nvme_path_fails_over_when_its_keep_alive_times_out(host, paths, kato, seconds):
    host.nvme(*["live"] * paths, kato=kato)
    assert transport.path_failover(host.run_all, [WWID]) == seconds


@pytest.mark.parametrize(
    ("lay_out", "why"),
    [
        (Sysfs.map, ""),
        (lambda host: host.nvme("live", "live"), ""),
        (lambda host: host.disk("sda", "running"), ""),
        (lambda host: host.disk("vdb"), "the kernel reports no state for vdb"),
        (
            lambda host: [host.disk(one, "running") for one in ("sda", "sdb")],
            "no multipath map joins sda, sdb",
        ),
    ],
)
def test_paths_that_cannot_be_judged_are_reported(host, lay_out, why):
    lay_out(host)
    expected = [f"paths-unwatched: the paths of LUN 3600 are not watched: {why}"] if why else []
    assert found(storage.watched, host.node()) == expected
