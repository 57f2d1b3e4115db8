"""Files, services, maps and initramfs images of a node: what is read, what is run, what a wait ends with."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from hadb_core.effects import arrival
from hadb_core.errors import Refused
from refusal import refused
from support import load

WWID = "360014051000000000000000000000000"


@pytest.fixture
def node(monkeypatch, tmp_path):
    """Return the module; ``ran`` holds commands, ``codes`` the exit codes of those that do not succeed."""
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
    services: list[tuple[str, str]] = []
    salt: dict[str, Any] = {
        "cmd.run_all": run_all,
        "service.status": lambda name: True,
        "service.enable": lambda name: services.append(("enable", name)),
        "service.start": lambda name: services.append(("start", name)),
        "halvm.paths": lambda wwids: [{"wwid": WWID, "multipath": None}],
    }
    module = load("_modules/hastorage.py", salt=salt)
    monkeypatch.setattr(module, "_BOOT", str(tmp_path))
    monkeypatch.setattr(module, "_MODULES", str(tmp_path / "modules"))
    monkeypatch.setattr(module.multipath_trial, "DROP_INS", tmp_path / "conf.d")
    monkeypatch.setattr(shutil, "which", lambda program: module.salt.utils.path.which(program))
    monkeypatch.setattr(module.salt.utils.path, "which", lambda program: None)
    module.out, module.err = out, err
    monkeypatch.setattr(arrival.time, "sleep", lambda seconds: None)
    module.ran, module.codes, module.seen, module.services = ran, codes, seen, services
    return module


def test_a_file_that_is_not_there_has_no_text(node, tmp_path):
    assert node.text(str(tmp_path / "none")) is None
    (tmp_path / "file").write_text("x")
    assert node.text(str(tmp_path / "file")) == "x"


def test_images_older_than_the_file_are_outdated(node, tmp_path, monkeypatch):
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: "/usr/sbin/update-initramfs")
    for version in ("6.1", "6.12"):
        (tmp_path / "modules" / version).mkdir(parents=True)
    # update-initramfs and DKMS keep backups beside the images.
    for name, age in (("initrd.img-6.1", 100), ("initrd.img-6.1.bak", 90), ("initrd.img-6.1.old-dkms", 80),
                      ("initrd.img-6.12", 300), ("file", 200)):  # fmt: skip
        (tmp_path / name).touch()
        os.utime(tmp_path / name, (age, age))
    old = str(tmp_path / "initrd.img-6.1")
    assert node.outdated_initramfs(str(tmp_path / "file")) == [old]
    assert node.outdated_initramfs(str(tmp_path / "none"), changing=True) == [
        old,
        str(tmp_path / "initrd.img-6.12"),
    ]
    node.update_initramfs([old])
    assert node.ran == [["update-initramfs", "-u", "-k", "6.1"]]
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: program == "dracut")
    node.update_initramfs(node.outdated_initramfs(str(tmp_path / "file")))
    assert node.ran[1:] == [["dracut", "--force", old, "6.1"]]


def test_without_initramfs_tools_nothing_is_outdated(node, monkeypatch, tmp_path):
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: None)
    assert node.outdated_initramfs(str(tmp_path / "none")) == []


def test_lvm_reads_a_configuration_before_it_is_in_force(node, tmp_path):
    (tmp_path / "lvm.conf").write_text("of the site, with a word that LVM does not know")
    file = tmp_path / "lvmlocal.conf"
    node.write_lvmlocal(str(file), "new")
    assert node.seen == {"lvm.conf": "", "lvmlocal.conf": "new"}
    assert (file.read_text(), oct(file.stat().st_mode & 0o777)) == ("new", "0o644")
    node.codes["lvmconfig"], node.err["lvmconfig"] = 5, '  Configuration setting "devices/broken" unknown.\n'
    with refused(
        Refused,
        'LVM does not accept the new {file}: Configuration setting "devices/broken" unknown. (broken = 1). What to do: the old file stays in use; correct hadb:storage:lvm',
        file=file,
    ):
        node.write_lvmlocal(str(file), "broken = 1")
    assert file.read_text() == "new"


def test_the_sites_lvm_conf_is_read_by_itself(node, tmp_path, monkeypatch):
    (tmp_path / "lvm.conf").write_text("the site's")
    assert node.lvm_site(str(tmp_path / "lvm.conf")) == {"lists": {}, "devices_file": True}
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: program)
    node.out |= {
        "lvmconfig": 'devices {\n\tfilter="r|x|"\n}\n',
        "lvm": "  vgcreate - Create a volume group\n",
    }
    assert node.lvm_site(str(tmp_path / "lvm.conf")) == {
        "lists": {"devices/filter": ["r|x|"]},
        "devices_file": False,
    }
    assert node.seen == {"lvm.conf": "the site's"}


@pytest.mark.parametrize("before", ["old", None])
def test_a_multipath_conf_that_multipath_refuses_leaves_the_old_one_in_place(
    node, tmp_path, monkeypatch, before
):
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: program)
    file = tmp_path / "multipath.conf"
    if before:
        file.write_text(before)
    node.err["unshare"] = "1.2 | /etc/multipath.conf line 1, invalid keyword: new\n"
    with refused(
        Refused,
        "multipath does not accept the new /etc/multipath.conf: /etc/multipath.conf line 1, invalid keyword: new (new). What to do: the old file stays in use; correct hadb:storage:multipath",
    ):
        node.write_multipath_conf(str(file), "new")
    assert node.seen["multipath.conf"] == "new"
    assert (file.read_text() if file.exists() else None) == before
    assert [argv[0] for argv in node.ran] == ["unshare"]


@pytest.mark.parametrize("before", ["devices {}", None])
def test_a_refusal_leaves_the_carried_settings_as_they_were(node, tmp_path, monkeypatch, before):
    monkeypatch.setattr(node.salt.utils.path, "which", lambda program: program)
    file, drop_in = tmp_path / "multipath.conf", tmp_path / "carried.conf"
    monkeypatch.setattr(node.multipath_carried, "PATH", str(drop_in))
    if before:
        drop_in.write_text(before)
    node.err["unshare"] = "1.2 | /etc/multipath.conf line 1, invalid keyword: new\n"
    with pytest.raises(Exception, match="invalid keyword"):
        node.write_multipath_conf(str(file), "new", carried="blacklist {}")
    assert (drop_in.read_text() if drop_in.exists() else None) == before


@pytest.mark.parametrize("running", [True, False])
def test_a_running_multipathd_reads_its_new_configuration(node, tmp_path, running):
    node.__salt__["service.status"] = lambda name: running
    node.write_multipath_conf(str(tmp_path / "multipath.conf"), "defaults {}")
    assert (tmp_path / "multipath.conf").read_text() == "defaults {}"
    assert node.ran == ([["multipathd", "reconfigure"]] if running else [])


def test_multipathd_runs_now_and_at_boot(node):
    node.start_multipathd()
    assert node.services == [("enable", "multipathd"), ("start", "multipathd")]


def map_after(node, looks):
    """Let the map appear at the given look."""
    seen = iter(range(looks))
    node.__salt__["halvm.paths"] = lambda wwids: [
        {"wwid": WWID, "multipath": WWID if next(seen, None) is None else None}
    ]


def test_a_map_is_waited_for_and_its_file(node):
    map_after(node, 3)
    node.make_map(WWID)
    assert node.ran == [["udevadm", "settle", "--timeout", "30", f"--exit-if-exists=/dev/mapper/{WWID}"]]


def test_multipathd_is_asked_once_for_a_map_that_does_not_come(node, monkeypatch):
    monkeypatch.setattr(node, "_MAP_PATIENCE", -1)
    map_after(node, 3)
    node.make_map(WWID)
    assert [argv[0] for argv in node.ran] == ["multipathd", "udevadm"]


def test_the_maps_of_several_luns_are_awaited_together(node):
    node.__salt__["halvm.paths"] = lambda wwids: [{"wwid": wwid, "multipath": wwid} for wwid in wwids]
    node.make_map([WWID, "2"])
    assert [argv[-1].rpartition("/")[2] for argv in node.ran] == [WWID, "2"]


def test_the_wait_for_a_map_ends(node, monkeypatch):
    monkeypatch.setattr(node, "_MAP_TIMEOUT", -1)
    with refused(
        Refused,
        "there is no multipath map for LUN 360014051000000000000000000000000. What to do: `multipath -v3 -d` shows why",
    ):
        node.make_map(WWID)


def test_the_map_that_a_kernel_makes_of_nvme_paths_itself_is_explained(node, monkeypatch):
    monkeypatch.setattr(node, "_MAP_TIMEOUT", -1)
    with refused(
        Refused,
        "there is no multipath map for LUN eui.0025385b71b00001. What to do: the kernel joins the paths of NVMe disks by itself: boot with nvme_core.multipath=N, or set hadb:storage:multipath:manage to false",
    ):
        node.make_map("eui.0025385b71b00001")


# Of sg3-utils 1.46 and 1.48, shortened; mpathpersist writes 0x1.
@pytest.mark.parametrize(("said", "keeps"), [("(PTPL_C): 1\n  Type Mask Valid(TMV): 0", True), ("(PTPL_C): 0", False),
                                             ("(PTPL_C): 0x1", True)])  # fmt: skip
def test_an_array_says_whether_it_keeps_registrations(node, said, keeps):
    node.__salt__["halvm.paths"] = lambda wwids: [{"wwid": WWID, "paths": ["sda", "sdb"]}]
    node.out["sg_persist"] = f"Report capabilities response:\n  Persist Through Power Loss Capable{said}\n"
    assert node.keeps_registrations([WWID]) is keeps
    node.codes["sg_persist"] = 5
    assert node.keeps_registrations([WWID]) is None


def test_a_map_without_its_file_is_an_error(node):
    node.codes["udevadm"] = 1
    map_after(node, 0)
    with refused(
        Refused,
        "there is no /dev/mapper/360014051000000000000000000000000 after 30 s, though the kernel has the map. What to do: check `journalctl -u systemd-udevd`",
    ):
        node.make_map(WWID)


def test_a_directory_is_told_with_what_it_hides(node, tmp_path):
    place = tmp_path / "a/b"
    told = {"exists": False, "mounted": False, "entries": [], "resolved": str(place)}
    assert node.directory(str(place)) == told
    node.make_directory(str(place))
    (place / "file").touch()
    assert node.directory(str(place)) == {**told, "exists": True, "entries": ["file"]}
    (tmp_path / "link").symlink_to(place)
    assert node.directory(str(tmp_path / "link"))["resolved"] == str(place)
    assert node.directory("/proc") == {"exists": True, "mounted": True, "entries": [], "resolved": "/proc"}
