"""Files, services, maps and initramfs images of a node: what is read, what is run, what a wait ends with."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from storage_host import pretend

from hadb_core.effects import arrival, multipath_trial
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import initramfs, lvm_setup, mount_point, multipath, volume
from hadb_core.storage import multipath_carried
from refusal import refused

WWID = "360014051000000000000000000000000"


@pytest.fixture
def node(monkeypatch, tmp_path):
    """Return a host with these ``programs``; ``ran`` holds commands, ``codes`` the exit codes of those that do not succeed."""
    ran: list[list[str]] = []
    codes: dict[str, int] = {}

    def run_all(argv, **how):
        ran.append(argv)
        environment.update(how.get("env", {}))
        if argv[0] == "lvmconfig":
            seen.update(
                {path.name: path.read_text() for path in Path(how["env"]["LVM_SYSTEM_DIR"]).iterdir()}
            )
        if argv[0] == "unshare":
            seen["multipath.conf"] = Path(argv[-1], "multipath.conf").read_text()
        return {
            "retcode": codes.get(argv[0], 0),
            "stdout": out.get(argv[0], ""),
            "stderr": err.get(argv[0], ""),
        }

    environment: dict[str, str] = {}
    seen: dict[str, str] = {}
    out: dict[str, str] = {}
    err: dict[str, str] = {}
    programs: set[str] = set()
    host = Host(run_all=run_all, find=lambda program: program if program in programs else None)
    pretend(monkeypatch, volume, paths=lambda wwids: [{"wwid": WWID, "multipath": None}])
    monkeypatch.setattr(initramfs, "_BOOT", tmp_path)
    monkeypatch.setattr(initramfs, "_MODULES", tmp_path / "modules")
    monkeypatch.setattr(multipath_trial, "DROP_INS", tmp_path / "conf.d")
    monkeypatch.setattr(shutil, "which", lambda program, **_: host.find(program))
    monkeypatch.setattr(arrival.time, "sleep", lambda seconds: None)
    return SimpleNamespace(host=host, programs=programs, ran=ran, codes=codes, out=out, err=err, seen=seen)


def test_images_older_than_the_file_are_outdated(node, tmp_path):
    node.programs.add("update-initramfs")
    for version in ("6.1", "6.12"):
        (tmp_path / "modules" / version).mkdir(parents=True)
    # update-initramfs and DKMS keep backups beside the images.
    for name, age in (("initrd.img-6.1", 100), ("initrd.img-6.1.bak", 90), ("initrd.img-6.1.old-dkms", 80),
                      ("initrd.img-6.12", 300), ("file", 200)):  # fmt: skip
        (tmp_path / name).touch()
        os.utime(tmp_path / name, (age, age))
    old = str(tmp_path / "initrd.img-6.1")
    assert initramfs.outdated(node.host, str(tmp_path / "file")) == [old]
    assert initramfs.outdated(node.host, str(tmp_path / "none"), is_changing=True) == [
        old,
        str(tmp_path / "initrd.img-6.12"),
    ]
    initramfs.update_initramfs(node.host, [old])
    assert node.ran == [["update-initramfs", "-u", "-k", "6.1"]]
    node.programs ^= {"update-initramfs", "dracut"}
    initramfs.update_initramfs(node.host, initramfs.outdated(node.host, str(tmp_path / "file")))
    assert node.ran[1:] == [["dracut", "--force", old, "6.1"]]


def test_without_initramfs_tools_nothing_is_outdated(node, tmp_path):
    assert initramfs.outdated(node.host, str(tmp_path / "none")) == []


def test_lvm_reads_a_configuration_before_it_is_in_force(node, tmp_path):
    (tmp_path / "lvm.conf").write_text("of the site, with a word that LVM does not know")
    file = tmp_path / "lvmlocal.conf"
    lvm_setup.write_lvmlocal(node.host, str(file), "new")
    assert node.seen == {"lvm.conf": "", "lvmlocal.conf": "new"}
    assert (file.read_text(), oct(file.stat().st_mode & 0o777)) == ("new", "0o644")
    node.codes["lvmconfig"], node.err["lvmconfig"] = 5, '  Configuration setting "devices/broken" unknown.\n'
    with refused(
        Refused,
        'LVM does not accept the new {file}: Configuration setting "devices/broken" unknown. (broken = 1). What to do: the old file stays in use; correct hadb:storage:lvm',
        file=file,
    ):
        lvm_setup.write_lvmlocal(node.host, str(file), "broken = 1")
    assert file.read_text() == "new"


def test_the_sites_lvm_conf_is_read_by_itself(node, tmp_path):
    (tmp_path / "lvm.conf").write_text("the site's")
    assert lvm_setup.site_lvm(node.host, str(tmp_path / "lvm.conf")) == ({}, True)
    node.programs.add("lvmconfig")
    node.out |= {
        "lvmconfig": 'devices {\n\tfilter="r|x|"\n}\n',
        "lvm": "  vgcreate - Create a volume group\n",
    }
    assert lvm_setup.site_lvm(node.host, str(tmp_path / "lvm.conf")) == ({"devices/filter": ["r|x|"]}, False)
    assert node.seen == {"lvm.conf": "the site's"}


@pytest.mark.parametrize("before", ["old", None])
def test_a_multipath_conf_that_multipath_refuses_leaves_the_old_one_in_place(node, tmp_path, before):
    node.programs.add("multipath")
    file = tmp_path / "multipath.conf"
    if before:
        file.write_text(before)
    node.err["unshare"] = "1.2 | /etc/multipath.conf line 1, invalid keyword: new\n"
    with refused(
        Refused,
        "multipath does not accept the new /etc/multipath.conf: /etc/multipath.conf line 1, invalid keyword: new (new). What to do: the old file stays in use; correct hadb:storage:multipath",
    ):
        multipath.write_multipath_conf(node.host, str(file), "new")
    assert node.seen["multipath.conf"] == "new"
    assert (file.read_text() if file.exists() else None) == before
    assert [argv[0] for argv in node.ran] == ["unshare"]


@pytest.mark.parametrize("before", ["devices {}", None])
def test_a_refusal_leaves_the_carried_settings_as_they_were(node, tmp_path, monkeypatch, before):
    node.programs.add("multipath")
    file, drop_in = tmp_path / "multipath.conf", tmp_path / "carried.conf"
    monkeypatch.setattr(multipath_carried, "PATH", str(drop_in))
    if before:
        drop_in.write_text(before)
    node.err["unshare"] = "1.2 | /etc/multipath.conf line 1, invalid keyword: new\n"
    with pytest.raises(Exception, match="invalid keyword"):
        multipath.write_multipath_conf(node.host, str(file), "new", carried="blacklist {}")
    assert (drop_in.read_text() if drop_in.exists() else None) == before


@pytest.mark.parametrize("running", [True, False])
def test_a_running_multipathd_reads_its_new_configuration(node, tmp_path, running):
    node.codes["systemctl"] = 0 if running else 3
    multipath.write_multipath_conf(node.host, str(tmp_path / "multipath.conf"), "defaults {}")
    assert (tmp_path / "multipath.conf").read_text() == "defaults {}"
    assert node.ran[1] == ["systemctl", "is-active", "multipathd.service"]
    assert node.ran[2:] == ([["multipathd", "reconfigure"]] if running else [])


@pytest.mark.parametrize("is_changed", [True, False])
def test_multipathd_runs_now_and_at_boot_as_its_unit_says_today(node, is_changed):
    node.out["systemctl"] = "yes" if is_changed else "no"
    multipath.start_multipathd(node.host)
    assert node.ran == [
        ["systemctl", "show", "--property=NeedDaemonReload", "--value", "multipathd.service"],
        *([["systemctl", "daemon-reload"]] if is_changed else []),
        ["systemctl", "enable", "multipathd.service"],
        ["systemctl", "start", "multipathd.service"],
    ]


def map_after(monkeypatch, looks):
    """Let the map appear at the given look."""
    seen = iter(range(looks))
    pretend(
        monkeypatch,
        volume,
        paths=lambda wwids: [{"wwid": WWID, "multipath": WWID if next(seen, None) is None else None}],
    )


def test_a_map_is_waited_for_and_its_file(monkeypatch, node):
    map_after(monkeypatch, 3)
    multipath.make_map(node.host, WWID)
    assert node.ran == [["udevadm", "settle", "--timeout", "30", f"--exit-if-exists=/dev/mapper/{WWID}"]]


def test_multipathd_is_asked_once_for_a_map_that_does_not_come(node, monkeypatch):
    monkeypatch.setattr(multipath, "_MAP_PATIENCE", -1)
    map_after(monkeypatch, 3)
    multipath.make_map(node.host, WWID)
    assert [argv[0] for argv in node.ran] == ["multipathd", "udevadm"]


def test_the_maps_of_several_luns_are_awaited_together(monkeypatch, node):
    pretend(monkeypatch, volume, paths=lambda wwids: [{"wwid": wwid, "multipath": wwid} for wwid in wwids])
    multipath.make_map(node.host, [WWID, "2"])
    assert [argv[-1].rpartition("/")[2] for argv in node.ran] == [WWID, "2"]


def test_the_wait_for_a_map_ends(node, monkeypatch):
    monkeypatch.setattr(multipath, "_MAP_TIMEOUT", -1)
    with refused(
        Refused,
        "there is no multipath map for LUN 360014051000000000000000000000000. What to do: `multipath -v3 -d` shows why",
    ):
        multipath.make_map(node.host, WWID)


def test_the_map_that_a_kernel_makes_of_nvme_paths_itself_is_explained(node, monkeypatch):
    monkeypatch.setattr(multipath, "_MAP_TIMEOUT", -1)
    with refused(
        Refused,
        "there is no multipath map for LUN eui.0025385b71b00001. What to do: the kernel joins the paths of NVMe disks by itself: boot with nvme_core.multipath=N, or set hadb:storage:multipath:manage to false",
    ):
        multipath.make_map(node.host, "eui.0025385b71b00001")


# Of sg3-utils 1.46 and 1.48, shortened; mpathpersist writes 0x1.
@pytest.mark.parametrize(("said", "keeps"), [("(PTPL_C): 1\n  Type Mask Valid(TMV): 0", True), ("(PTPL_C): 0", False),
                                             ("(PTPL_C): 0x1", True)])  # fmt: skip
def test_an_array_says_whether_it_keeps_registrations(monkeypatch, node, said, keeps):
    pretend(monkeypatch, volume, paths=lambda wwids: [{"wwid": WWID, "paths": ["sda", "sdb"]}])
    node.out["sg_persist"] = f"Report capabilities response:\n  Persist Through Power Loss Capable{said}\n"
    assert multipath.keeps_registrations(node.host, [WWID]) is keeps
    node.codes["sg_persist"] = 5
    assert multipath.keeps_registrations(node.host, [WWID]) is None


def test_a_map_without_its_file_is_an_error(monkeypatch, node):
    node.codes["udevadm"] = 1
    map_after(monkeypatch, 0)
    with refused(
        Refused,
        "there is no /dev/mapper/360014051000000000000000000000000 after 30 s, though the kernel has the map. What to do: check `journalctl -u systemd-udevd`",
    ):
        multipath.make_map(node.host, WWID)


def test_a_directory_is_told_with_what_it_hides(node, tmp_path):
    place = tmp_path / "a/b"
    told = {"exists": False, "mounted": False, "entries": [], "resolved": str(place)}
    assert mount_point.read(str(place)) == told
    mount_point.make_directory(node.host, str(place))
    (place / "file").touch()
    assert mount_point.read(str(place)) == {**told, "exists": True, "entries": ["file"]}
    (tmp_path / "link").symlink_to(place)
    assert mount_point.read(str(tmp_path / "link"))["resolved"] == str(place)
    assert mount_point.read("/proc") == {"exists": True, "mounted": True, "entries": [], "resolved": "/proc"}
