"""What is mounted at a directory."""

from hadb_core import mounts

TABLE = mounts.parse(
    "22 1 98:0 / / rw,relatime shared:1 - ext4 /dev/root ro,errors=remount-ro\n"
    "41 22 252:1 / /dbmnt rw,noatime shared:27 - ext4 /dev/mapper/db--vg-db--vol rw\n"
    "42 22 252:2 / /a\\134b\\040c rw shared:28 - xfs /dev/x rw\n"
    "43 41 0:50 / /dbmnt rw - tmpfs  rw\n"
)


def test_the_last_mount_at_a_directory_hides_the_others():
    assert mounts.at(TABLE, "/dbmnt") == ("0:50", "/dbmnt", "tmpfs", "", ("rw", "rw"))
    assert mounts.at(TABLE, "/dbmnt/") == mounts.at(TABLE, "/dbmnt/.") == TABLE[-1]


def test_only_the_mount_point_itself_counts():
    assert not mounts.at(TABLE, "/dbmnt/mysql") and not mounts.at(TABLE, "/db")


def test_blanks_and_backslashes_are_unescaped():
    assert mounts.at(TABLE, "/a\\b c").type == "xfs"


def test_a_filesystem_that_the_kernel_has_made_read_only_has_that_option():
    assert "ro" in mounts.at(TABLE, "/").options
