"""lvmlocal.conf and multipath.conf: what they say, and whom they must never lock out."""

from __future__ import annotations

import re

import pytest
from inline_snapshot import snapshot
from storage_shapes import ONE, TWO, nodes, partitioned, refusal

from hadb_core import timeouts
from hadb_core.errors import Invalid, Refused
from hadb_core.storage import lvm_config, multipath_config
from refusal import refused

SETTINGS = {"polling_interval": 5, "no_path_retry": 2, "fast_io_fail_tmo": 5}
MOUNTED = nodes("nodes-mounted.json")


def accepted(text: str, *aliases: str) -> bool:
    """Return LVM's own verdict on a device with these names: the first pattern that matches a name decides about
    it, one accepted name is enough, and a device that nothing matches passes (lib/filters/filter-regex.c)."""
    patterns = re.findall(r'"([ar])\|(.*?)\|"', text)
    verdicts = [
        next((kind for kind, pattern in patterns if re.search(pattern, name)), "") for name in aliases
    ]
    return "a" in verdicts or "r" not in verdicts


@pytest.mark.parametrize(
    ("aliases", "seen"),
    [
        ((f"/dev/mapper/{ONE}-part1", f"/dev/disk/by-id/scsi-{ONE}-part1", "/dev/dm-1"), True),
        ((f"/dev/mapper/{ONE}",), True),
        (("/dev/sda1", f"/dev/disk/by-id/scsi-{ONE}-part1"), False),
        (("/dev/sdd", f"/dev/disk/by-id/scsi-{ONE}", f"/dev/disk/by-id/wwn-0x{ONE[1:]}"), False),
        (("/dev/sdz", f"/dev/disk/by-id/scsi-{TWO}"), True),
        (("/dev/vda2", "/dev/disk/by-id/virtio-root"), True),
        (("/dev/md0",), True),
    ],
)
def test_lvm_sees_shared_luns_only_through_multipath_and_everything_else_as_before(aliases, seen):
    assert accepted(lvm_config.render([ONE], []), *aliases) is seen


def test_lvm_takes_the_host_name_as_its_system_id_and_no_lock_manager():
    text = lvm_config.render([ONE], [])
    assert 'system_id_source = "uname"' in text
    assert "use_lvmlockd = 0" in text
    assert "volume_list" not in text


def test_without_multipath_nothing_is_filtered():
    assert "filter =" not in lvm_config.render([], [])


@pytest.mark.parametrize(
    "render",
    [lambda wwid: lvm_config.render([wwid], []), lambda wwid: multipath_config.render([wwid], SETTINGS)],
)
def test_what_is_no_wwid_never_reaches_a_file(render):
    with pytest.raises(Invalid):
        render('x" }')


def test_the_list_of_what_may_start_at_boot_is_written():
    assert 'auto_activation_volume_list = [ "root-vg" ]' in lvm_config.render([ONE], ["root-vg"])


def test_finds_the_groups_that_mounted_filesystems_need():
    assert lvm_config.vgs_in_use(MOUNTED, {"254:2"}, ()) == {"db-vg": ["db-vol"]}
    assert lvm_config.vgs_in_use(MOUNTED, (), {"254:2"}) == {"db-vg": ["db-vol"]}
    assert lvm_config.vgs_in_use(MOUNTED, {"98:0"}, ()) == {}


def test_finds_the_group_under_an_encrypted_root():
    crypt = MOUNTED["dm-2"]._replace(name="dm-3", dev="254:3", dm_name="root_crypt", dm_uuid="CRYPT-LUKS2-1")
    stacked = {**MOUNTED, "dm-2": MOUNTED["dm-2"]._replace(holders=("dm-3",)), "dm-3": crypt}
    assert lvm_config.vgs_in_use(stacked, {"254:3"}, ()) == {"db-vg": ["db-vol"]}


def test_refuses_a_list_that_leaves_out_what_this_host_needs_to_boot():
    with refused(
        Refused,
        "hadb:storage:lvm:auto_activation_volume_list leaves out root-vg, which this host uses now: it would not boot. What to do: add root-vg to the list",
    ):
        lvm_config.check_lists([], ["other"], ["root-vg"], "db-vg")


def test_accepts_a_list_that_names_a_single_volume_of_it():
    lvm_config.check_lists([], ["root-vg/root", "root-vg/swap"], ["root-vg"], "db-vg")
    lvm_config.check_lists([], [], ["root-vg"], "db-vg")


def test_refuses_a_list_that_would_activate_the_cluster_s_volume_at_boot():
    with refused(
        Refused,
        "hadb:storage:lvm:auto_activation_volume_list contains db-vg: a booting node would activate the cluster's volume. What to do: remove db-vg from the list; Pacemaker activates it",
    ):
        lvm_config.check_lists([], ["root-vg", "db-vg"], ["root-vg"], "db-vg")


def test_refuses_the_seed_s_volume_list_because_lvm_activate_would_not_start():
    with refused(
        Refused,
        "activation/volume_list = ['root-vg', 'db-vg'] keeps the cluster from starting: ocf:heartbeat:LVM-activate with system IDs exits with \"Both system_id_source & volume_list cannot be defined!\". What to do: use hadb:storage:lvm:auto_activation_volume_list, which keeps volumes inactive at boot",
    ):
        lvm_config.check_lists(["root-vg", "db-vg"], [], ["root-vg"], "db-vg")


def test_multipath_gets_exactly_the_listed_luns_and_never_queues_for_ever():
    text = multipath_config.render([TWO, ONE], SETTINGS)
    assert f'\twwid "^{ONE}$"\n\twwid "^{TWO}$"\n' in text
    assert 'blacklist {\n\twwid ".*"\n}' in text
    for line in (
        "user_friendly_names no",
        "find_multipaths no",
        "polling_interval 5",
        "no_path_retry 2",
        "fast_io_fail_tmo 5",
    ):
        assert f"\t{line}\n" in text
    assert "retry queue" not in re.sub("#.*", "", text)


def test_a_node_without_paths_sees_errors_within_half_a_minute():
    assert timeouts.error_bound(SETTINGS, detection=10) == 30


def test_refuses_to_take_multipath_from_a_lun_that_this_host_uses():
    assert multipath_config.left_out(MOUNTED, [ONE]) == []
    used = multipath_config.left_out(MOUNTED, [TWO])
    # One that cannot be looked at is not taken for empty.
    for luns in ([], [partitioned(inside="ext4")], [partitioned(name="data")]):
        with pytest.raises(Refused, match=f"uses {ONE}.*leave it out"):
            multipath_config.check_left_out(used, luns)
    multipath_config.check_left_out(used, [partitioned()])


SETTINGS_TOLD = {"polling_interval": 5, "no_path_retry": 2, "fast_io_fail_tmo": 7}
MAPPED = nodes("nodes-mounted.json")
DOTTED, PLAIN = "SQEMU.1", "36001"  # a dot of a WWID must not match any other character

LVMLOCAL_HEAD = """\
# Managed by Salt (hadb); changes by hand are overwritten.
# LVM reads this file after lvm.conf and it wins, so that lvm.conf stays the distribution's own.

global {
	# A volume group belongs to one host; the others refuse to touch it (lvmsystemid(7)).
	system_id_source = "uname"
	use_lvmlockd = 0
}
devices {
	# The filter below would be ignored with a devices file.
	use_devicesfile = 0
"""
FILTER = (
    r"""	# Of the shared LUNs only the multipath map, never a single path.
	global_filter = [ "a|^/dev/mapper/36001(-part[0-9]+)?$|", "a|^/dev/mapper/SQEMU[.]1(-part[0-9]+)?$|", """
    r""""r|^/dev/disk/by-id/[a-z]+-36001(-part[0-9]+)?$|", "r|^/dev/disk/by-id/[a-z]+-SQEMU[.]1(-part[0-9]+)?$|" ]
"""
)
BOOT = """\
activation {
	auto_activation_volume_list = [ "root-vg", "data/one" ]
}
"""


@pytest.mark.parametrize(
    ("wwids", "boot", "text"),
    [
        ([DOTTED, PLAIN], ["root-vg", "data/one"], LVMLOCAL_HEAD + FILTER + "}\n" + BOOT),
        ([DOTTED, PLAIN], [], LVMLOCAL_HEAD + FILTER + "}\n"),
        ([], ["root-vg", "data/one"], LVMLOCAL_HEAD + "}\n" + BOOT),
        ([], [], LVMLOCAL_HEAD + "}\n"),
    ],
)
def test_the_whole_lvmlocal_conf(wwids, boot, text):
    assert lvm_config.render(wwids, boot) == text


def test_the_whole_multipath_conf():
    assert multipath_config.render([DOTTED, PLAIN, PLAIN], SETTINGS_TOLD) == snapshot("""\
# Managed by Salt (hadb); changes by hand are overwritten.
defaults {
	# A LUN gets its map also when only one path is there, as after booting with a dead fabric.
	find_multipaths no
	polling_interval 5
	# A path that the kernel has failed keeps its interval, which would have grown fourfold: its return would be seen late.
	max_polling_interval 5
	# Nothing else would end the wait for a path.
	queue_without_daemon no
	# For other LUNs, where neither their array's entry nor the site says otherwise.
	no_path_retry 2
}
blacklist {
	wwid ".*"
}
blacklist_exceptions {
	wwid "^36001$"
	wwid "^SQEMU[.]1$"
}
overrides {
	fast_io_fail_tmo 7
}
# These entries win over all other sections. The map is /dev/mapper/WWID on both nodes, and its partition is mapped at boot.
# A node that has lost its storage sees I/O errors, so that Pacemaker can move the database.
multipaths {
	multipath {
		wwid 36001
		user_friendly_names no
		skip_kpartx no
		no_path_retry 2
	}
	multipath {
		wwid SQEMU.1
		user_friendly_names no
		skip_kpartx no
		no_path_retry 2
	}
}
""")


@pytest.mark.parametrize(
    "render",
    [lambda wwids: lvm_config.render(wwids, []), lambda wwids: multipath_config.render(wwids, SETTINGS_TOLD)],
)
def test_all_that_are_no_wwids_are_told_at_once(render):
    with pytest.raises(Invalid) as error:
        render([PLAIN, "a b", ""])
    assert error.value.faults == snapshot(
        (
            "hadb:storage:luns: 'a b' is not a WWID; take it from `salt-call halvm.luns`",
            "hadb:storage:luns: '' is not a WWID; take it from `salt-call halvm.luns`",
        )
    )


@pytest.mark.parametrize(
    ("volume_list", "boot", "reason", "remedy"),
    [
        (
            ["root-vg", "db-vg"],
            ["root-vg"],
            "activation/volume_list = ['root-vg', 'db-vg'] keeps the cluster from starting: ocf:heartbeat:LVM-activate with "
            'system IDs exits with "Both system_id_source & volume_list cannot be defined!"',
            "use hadb:storage:lvm:auto_activation_volume_list, which keeps volumes inactive at boot",
        ),
        (
            [],
            ["other"],
            "hadb:storage:lvm:auto_activation_volume_list leaves out home-vg, root-vg, which this host uses now: it would not "
            "boot",
            "add home-vg, root-vg to the list",
        ),
        (
            [],
            ["root-vg/root", "home-vg", "db-vg"],
            "hadb:storage:lvm:auto_activation_volume_list contains db-vg: a booting node would activate the cluster's volume",
            "remove db-vg from the list; Pacemaker activates it",
        ),
    ],
)
def test_lists_that_would_keep_this_host_or_the_cluster_down_are_told(volume_list, boot, reason, remedy):
    assert refusal(lambda: lvm_config.check_lists(volume_list, boot, ["root-vg", "home-vg"], "db-vg")) == (
        reason,
        remedy,
    )


def test_luns_that_this_host_uses_through_multipath_are_told_sorted():
    second = MAPPED["dm-0"]._replace(name="dm-9", dm_name="0" + TWO, dm_uuid=f"mpath-0{TWO}")
    with_two = {**MAPPED, "dm-9": second}
    used = multipath_config.left_out(with_two, [TWO])
    assert refusal(lambda: multipath_config.check_left_out(used, [])) == snapshot(
        (
            "this host uses 0360014052000000000000000000000000, 360014051000000000000000000000000 through multipath, and the new multipath.conf would leave it out",
            "list such LUNs under hadb:storage:multipath:extra_wwids",
        )
    )


def test_a_map_that_nothing_is_built_on_may_be_left_out():
    assert multipath_config.left_out({"dm-0": MAPPED["dm-0"]._replace(holders=())}, []) == []


def test_the_bound_until_errors_is_the_sum_of_all_waits():
    assert timeouts.error_bound(
        {"polling_interval": 3, "no_path_retry": 4, "fast_io_fail_tmo": 50}, 1000
    ) == (1000 + 50 + 3 + 3 * 4)


def test_a_lun_that_is_mounted_straight_from_its_map_is_in_use():
    bare = {name: node for name, node in MOUNTED.items() if not node.dm_uuid.startswith(("part", "LVM-"))}
    assert multipath_config.left_out(bare, [TWO], [{"wwid": ONE, "mounts": []}]) == []
    assert multipath_config.left_out(bare, [TWO], [{"wwid": ONE, "mounts": ["/srv"]}]) == [ONE]
