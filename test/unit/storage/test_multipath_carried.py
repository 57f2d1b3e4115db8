"""What goes on counting of a site's own multipath.conf."""

from __future__ import annotations

from hadb_core import MANAGED, files
from hadb_core.storage.multipath_carried import carried

OF_A_VENDOR = """\
defaults {
    user_friendly_names yes   # as the vendor's guide has it
    max_fds max
}
blacklist {
    device {
        vendor ".*"
    }
}
blacklist_exceptions
{
    property "(SCSI_IDENT_|ID_WWN)"
    wwid "3.*"
}
devices {
    device {
        vendor "3PARdata"
        prio alua
        no_path_retry queue
    }
}
multipaths {
    multipath {
        alias db
        wwid "360a"
    }
    multipath {
        wwid 360b
        alias root
    }
}
"""


def test_the_array_and_a_root_disk_keep_their_settings_and_the_shared_lun_gets_hadbs():
    counting = [
        line.strip() for line in carried(OF_A_VENDOR, ["360a"]).splitlines() if not line.startswith("#")
    ]
    assert " ".join(counting) == (
        "defaults { user_friendly_names yes   # as the vendor's guide has it max_fds max } "
        'blacklist_exceptions { property "(SCSI_IDENT_|ID_WWN)" } '
        'devices { device { vendor "3PARdata" prio alua no_path_retry queue } } '
        'multipaths { multipath { wwid "360a" } multipath { wwid 360b alias root } }'
    )


def test_a_file_with_nothing_but_what_hadb_decides_needs_no_drop_in():
    assert carried("", []) == carried("# A comment\ndefaults {\n    find_multipaths yes\n}\n", []) == ""


def test_each_text_of_the_site_is_kept_once_and_none_of_hadbs(tmp_path):
    path = tmp_path / "multipath.conf"
    for text in ("first", "first", f"{MANAGED})", "second"):
        path.write_text(text)
        files.keep(path, MANAGED)
    assert {one.name: one.read_text() for one in tmp_path.glob("*before*")} == {
        "multipath.conf.before-hadb": "first",
        "multipath.conf.before-hadb.1": "second",
    }
