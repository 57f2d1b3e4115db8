"""What the probe sees on a node, from files like the kernel's."""

from __future__ import annotations

from pathlib import Path

import pytest
from scenario.formula import digest
from scenario.verdict import probe

TRIE = """Main:
  +-- 10.20.0.0/24 2 0 2
     |-- 10.20.0.50
        /32 host LOCAL
     |-- 10.20.0.51
        /32 link UNICAST
     |-- 10.20.0.255
        /32 link BROADCAST
"""


def test_only_an_address_that_is_the_nodes_own_is_held() -> None:
    assert probe.addresses_held(["10.20.0.50", "10.20.0.51", "10.20.0.5"], TRIE) == ["10.20.0.50"]


def test_an_ipv6_address_is_found_however_it_is_written() -> None:
    held = "20010db8002000000000000000000050 02 40 00 80     vec0\n"
    wanted = ["2001:db8:20::50", "2001:db8:20::51"]
    assert probe.addresses_held(wanted, TRIE, held) == ["2001:db8:20::50"]


def test_mount_is_found_by_its_whole_path() -> None:
    mounts = "/dev/dm-3 /dbmnt ext4 rw 0 0\n"
    assert probe.mounted("/dbmnt", mounts)
    assert not probe.mounted("/db", mounts)
    assert not probe.mounted("/dbmnt", "none /dbmnt tmpfs rw 0 0\n")


def test_volume_is_found_by_its_name_in_device_mapper(tmp_path: Path) -> None:
    for number, name in enumerate(("mpatha", "db--vg-db--vol")):
        (tmp_path / f"dm-{number}/dm").mkdir(parents=True)
        (tmp_path / f"dm-{number}/dm/name").write_text(f"{name}\n")
    (tmp_path / "ubda").mkdir()
    assert probe.volume_active("db--vg-db--vol", str(tmp_path))
    assert not probe.volume_active("db--vg", str(tmp_path))


def process(proc: Path, pid: int, name: str, state: str = "S") -> None:
    (proc / str(pid)).mkdir(exist_ok=True)
    (proc / str(pid) / "stat").write_text(f"{pid} ({name}) {state} 1 1\n")


def test_server_is_found_lost_and_found_again_under_another_number(tmp_path: Path) -> None:
    servers = probe.Servers(str(tmp_path))
    process(tmp_path, 7, "bash")
    assert not servers.running()
    process(tmp_path, 7, "mariadbd")
    assert servers.running()
    process(tmp_path, 7, "mariadbd", "Z")
    assert not servers.running()
    process(tmp_path, 9, "mysqld")
    assert servers.running()


@pytest.mark.parametrize("words", ["/bin/sh\0server\0supervise\0", "python3\0-m\0hadb_core.port\0launch\0"])
def test_server_is_found_however_long_its_launch_takes(tmp_path: Path, words: str) -> None:
    servers = probe.Servers(str(tmp_path))
    process(tmp_path, 7, "python3")
    (tmp_path / "7/cmdline").write_text(words)
    assert not any(servers.running() for _ in range(5 * probe.LOOKS))
    process(tmp_path, 7, "mariadbd")
    assert servers.running()


def test_package_that_makes_its_own_local_instance_is_no_server(tmp_path: Path) -> None:
    process(tmp_path, 7, "mariadbd")
    (tmp_path / "7/cmdline").write_text("/usr/sbin/mariadbd\0--bootstrap\0--datadir=/var/lib/mysql\0")
    assert not probe.Servers(str(tmp_path)).running()
    (tmp_path / "7/cmdline").write_text("/usr/sbin/mariadbd\0--datadir=/dbmnt/--bootstrap\0")
    assert probe.Servers(str(tmp_path)).running()


@pytest.mark.parametrize("question", ["--version", "--help\0--verbose", "--validate-config"])
def test_server_that_is_only_asked_something_is_no_server(tmp_path: Path, question: str) -> None:
    process(tmp_path, 7, "mariadbd")
    (tmp_path / "7/cmdline").write_text(f"/usr/sbin/mariadbd\0{question}\0")
    assert not probe.Servers(str(tmp_path)).running()


def test_holes_and_zeros_do_not_count_and_contents_and_places_do(tmp_path: Path) -> None:
    def made(*writes: tuple[int, bytes]) -> str:
        path = tmp_path / "lun.img"
        path.unlink(missing_ok=True)
        with path.open("wb") as file:
            file.truncate(8 << 20)
            for position, data in writes:
                file.seek(position)
                file.write(data)
        return digest.sparse(path)

    empty = made()
    assert made((1 << 20, bytes(4096))) == empty
    assert made((1 << 20, b"x")) != empty
    assert made((1 << 20, b"x")) != made((2 << 20, b"x"))
    assert made((1 << 20, b"x")) == made((1 << 20, b"x"))
