"""The site's own lvm.conf and multipath drop-ins, against what the cluster needs."""

from __future__ import annotations

import pytest
from inline_snapshot import snapshot

from hadb_core.errors import Refused
from hadb_core.storage import lvm_config, lvm_site, multipath_config, multipath_site

WWID = "360014051000000000000000000000000"
SETTINGS = {"polling_interval": 5, "no_path_retry": 2, "fast_io_fail_tmo": 5}
PATH = "/etc/multipath.conf"
DROP_IN = "/etc/multipath/conf.d/vendor.conf"
# Of LVM 2.03.31: `filter=["a|^/dev/sda.*$|","r/.*/"]`, one pattern without brackets, and a list with a tag.
LVMCONFIG = """\
devices {
	filter=["a|^/dev/sda.*$|","r/.*/"]
	global_filter="r|^/dev/zvol|"
	dir="/dev"
}
activation {
	volume_list=["rootvg","@tag"]
}
"""


def test_the_lists_of_lvm_conf_are_read() -> None:
    assert lvm_site.parse(LVMCONFIG) == {
        "devices/filter": ["a|^/dev/sda.*$|", "r/.*/"],
        "devices/global_filter": ["r|^/dev/zvol|"],
        "activation/volume_list": ["rootvg", "@tag"],
    }
    assert lvm_site.parse("devices {\n}\n") == {}


@pytest.mark.parametrize(
    ("patterns", "hidden"),
    [
        (["a|^/dev/sda.*$|", "r/.*/"], "r/.*/"),
        (["a|^/dev/mapper/|", "r|.*|"], ""),
        (["a|^/dev/dm-|", "r|.*|"], ""),
        (["r|^/dev/cdrom|"], ""),
        (["r|^/dev/mapper/3600|", "a|.*|"], ""),
        (["r(/dev/dm-)", "r(mapper)", "r(disk)"], "r(mapper)"),
        (["r|[|"], ""),
        ([], ""),
    ],
)
def test_a_filter_hides_a_lun_as_lvm_says_it(patterns: list[str], hidden: str) -> None:
    assert lvm_site.rejecting(patterns, lvm_site.names_of(WWID)) == hidden


def test_all_that_keeps_lvm_from_the_volume_is_told_at_once() -> None:
    with pytest.raises(Refused) as error:
        lvm_site.check({"devices/filter": ["r/.*/"], "activation/volume_list": ["rootvg"]}, [WWID], "db-vg")
    assert str(error.value) == snapshot(
        'devices/filter in /etc/lvm/lvm.conf hides LUN 360014051000000000000000000000000 from LVM, by "r/.*/"; activation/volume_list in /etc/lvm/lvm.conf leaves out volume group db-vg, so LVM never activates it. What to do: put "a|^/dev/mapper/360014051000000000000000000000000|" before it; add "db-vg" to it'
    )


@pytest.mark.parametrize("volumes", [["db-vg"], ["rootvg", "db-vg/db-vol"], ["@tag"], ["@*"]])
def test_a_volume_list_with_the_group_or_a_tag_is_accepted(volumes: list[str]) -> None:
    lvm_site.check({"activation/volume_list": volumes}, [WWID], "db-vg")


def test_the_sites_global_filter_goes_on_counting() -> None:
    text = lvm_config.render([WWID], [], ["r|^/dev/zvol|"])
    assert f'by-id/[a-z]+-{WWID}(-part[0-9]+)?$|", "r|^/dev/zvol|" ]' in text
    assert "filter" not in lvm_config.render([], [], ["r|^/dev/zvol|"]).replace("filter below", "")


def test_an_lvm_without_devices_file_gets_no_word_of_it() -> None:
    assert "use_devicesfile" in lvm_config.render([WWID], [])
    assert "use_devicesfile" not in lvm_config.render([WWID], [], devices_file=False)


# Of LVM 2.03.31.
@pytest.mark.parametrize(
    ("said", "told"),
    [
        (
            '  Configuration setting "devices/use_devicesfile" unknown.\n  LVM configuration invalid.\n',
            'Configuration setting "devices/use_devicesfile" unknown. (use_devicesfile = 0)',
        ),
        (
            "  Parse error at byte 31 (line 3): expected a value\n  Failed to load config file /mnt/d/lvmlocal.conf\n",
            "Parse error at byte 31 (line 3): expected a value (use_devicesfile = 0 / })",
        ),
        ("no idea", "no idea"),
    ],
)
def test_what_lvm_says_against_a_file_is_told_with_the_line(said: str, told: str) -> None:
    assert lvm_config.complaint(said, "devices {\n\tuse_devicesfile = 0\n}\n") == told


def ours() -> str:
    return multipath_config.render([WWID], SETTINGS)


# Shortened from `multipath -t` of multipath-tools 0.11.1.
EFFECTIVE = """\
defaults {
	verbosity 2
	polling_interval 5
	user_friendly_names "no"
	find_multipaths "off"
}
devices {
	device {
		no_path_retry "queue"
	}
}
overrides {
	no_path_retry 2
	fast_io_fail_tmo 5
}
"""


def test_a_configuration_that_counts_as_it_is_written_is_accepted() -> None:
    multipath_site.check("", EFFECTIVE, PATH, ours(), {})
    elsewhere = f"3044.592589 | {DROP_IN} line 6, invalid keyword in the defaults section: bogus\n"
    multipath_site.check(elsewhere, EFFECTIVE, PATH, ours(), {DROP_IN: "defaults {\n\tbogus 3\n}"})


def test_a_file_of_the_site_that_overrules_is_named() -> None:
    drop_in = "overrides {\n\tfast_io_fail_tmo 60\n}\ndefaults {\n\tfind_multipaths yes\n}\n"
    effective = EFFECTIVE.replace("fast_io_fail_tmo 5", "fast_io_fail_tmo 60").replace('"off"', '"on"')
    with pytest.raises(Refused) as error:
        multipath_site.check("", effective, PATH, ours(), {DROP_IN: drop_in})
    assert str(error.value) == snapshot(
        "find_multipaths is yes and not no, because of /etc/multipath/conf.d/vendor.conf; fast_io_fail_tmo is 60 and not 5, because of /etc/multipath/conf.d/vendor.conf. What to do: remove these lines there; the cluster depends on the values of hadb"
    )


def test_a_lun_that_the_site_gives_another_name_is_named() -> None:
    named = f'multipaths {{\n\tmultipath {{\n\t\twwid "{WWID}"\n\t\talias "database"\n\t}}\n}}\n'
    with pytest.raises(Refused) as error:
        multipath_site.check("", EFFECTIVE + named, PATH, ours(), {DROP_IN: named})
    assert str(error.value) == snapshot(
        "alias of LUN 360014051000000000000000000000000 is database and not 360014051000000000000000000000000, because of /etc/multipath/conf.d/vendor.conf. What to do: remove these lines there; the cluster depends on the values of hadb"
    )


def test_what_multipath_says_against_the_file_is_told_with_the_line() -> None:
    said = f"3044.583971 | {PATH} line 5, invalid keyword in the defaults section: find_multipath\n"
    with pytest.raises(Refused) as error:
        multipath_site.check(said, "", PATH, "a\nb\nc\nd\n\tfind_multipath no\n", {})
    assert str(error.value) == snapshot(
        "multipath does not accept the new /etc/multipath.conf: /etc/multipath.conf line 5, invalid keyword in the defaults section: find_multipath (find_multipath no). What to do: the old file stays in use; correct hadb:storage:multipath"
    )
