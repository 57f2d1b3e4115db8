"""What the real multipath, LVM, apt and servers say of a host that has settings of its own."""

from __future__ import annotations

import re

import chroots
import host_chroot
import pytest
from backup_site import any_server
from database_chroot import REPO

from documents import document
from hadb_core.effects import block, multipath_trial
from hadb_core.storage import multipath_carried, multipath_config, multipath_site

WWID, OTHER = "36001405000000000000000000000001", "36001405000000000000000000000002"
OURS = multipath_config.render(
    [WWID], document()["storage"]["multipath"] | {"extra_wwids": [OTHER]}, "0x0a1:aptpl"
)


def section(name, *lines):
    return "\n".join((f"{name} {{", *lines, "}\n"))


def entry(wwid, *lines):
    return section("multipaths", section("multipath", *lines, f'wwid "{wwid}"'))


HARMLESS = (
    section(
        "defaults",
        "skip_kpartx yes",
        "user_friendly_names yes",
        "no_path_retry queue",
        "reservation_key file",
    ),
    section("overrides", "skip_kpartx yes", "no_path_retry queue"),
    entry(OTHER, "alias boot", "no_path_retry queue"),
    entry(WWID, "failback immediate"),
)
HARMFUL = {
    f"skip_kpartx of LUN {WWID} is yes": entry(WWID, "skip_kpartx 1"),
    f"alias of LUN {WWID} is db": entry(WWID, "alias db"),
    f"no_path_retry of LUN {WWID} is queue": entry(WWID, "no_path_retry queue"),
    f"reservation_key of LUN {WWID} is 0x5": entry(WWID, "reservation_key 0x5"),
    "find_multipaths is strict": section("defaults", "find_multipaths strict"),
    "queue_without_daemon is yes": section("defaults", "queue_without_daemon yes"),
    "fast_io_fail_tmo is 60": section("overrides", "fast_io_fail_tmo 60"),
}


@pytest.fixture(params=chroots.SUITES)
def host(request, tmp_path, monkeypatch):
    with host_chroot.running(tmp_path, chroots.chroot(request.param)) as made:
        monkeypatch.setattr(multipath_trial, "DROP_INS", tmp_path / "etc/multipath/conf.d")
        monkeypatch.setattr(multipath_trial.process, "find", str)
        yield made


def test_a_drop_in_is_refused_only_where_it_wins_for_a_lun_of_the_cluster(host):
    host.write("/etc/multipath/conf.d/a.conf", "".join(HARMLESS))
    multipath_trial.check(host.run_all, OURS)
    for words, text in HARMFUL.items():
        host.write("/etc/multipath/conf.d/0.conf", text)
        with pytest.raises(multipath_site.Overruled, match=f"^{words} and not [^;]*/0.conf. What"):
            multipath_trial.check(host.run_all, OURS)


def test_of_the_sites_own_file_all_that_is_harmless_goes_on_counting(host):
    carried = multipath_carried.carried("".join((*HARMLESS, *HARMFUL.values())), [WWID])
    assert "".join(HARMLESS) in carried
    multipath_trial.check(host.run_all, OURS, carried)


def test_lvm_is_able(host):
    assert block.is_lvm_able(host.run_all)


@pytest.mark.faults
def test_the_lvm_of_ubuntu_22_04_is_not_able(tmp_path):
    with host_chroot.running(tmp_path, chroots.with_packages("bullseye", ["lvm2"])) as old:
        assert "2.03.11" in old.type("lvm version")
        assert not block.is_lvm_able(old.run_all)


def test_unattended_upgrades_leave_out_what_is_built_from_the_sources_of_cluster_and_server(host):
    host.write("/etc/apt/apt.conf.d/99zz-hadb", (REPO / "hadb/files/unattended-upgrades.conf").read_text())
    patterns = host.type("apt-config dump --format=%v%n Unattended-Upgrade::Package-Blacklist").split()
    sources = dict(map(str.split, host.type("dpkg-query -Wf '${Package} ${source:Package}\\n'").splitlines()))
    of_ours = "pacemaker|corosync|kronosnet|libqb|resource-agents|fence-agents|mariadb|galera|mysql"
    assert {name for name in sources if re.match("|".join(patterns), name)} == {
        name for name, source in sources.items() if re.match(of_ours, source)
    }


ROTATE = """
import os
from hadb_core.effects.db_session import DbSession
from hadb_core.monitor.logs import Logs

session, logs = DbSession("/run/mysqld/mysqld.sock"), Logs("/etc/hadb/my.cnf")
session.rows("SET GLOBAL slow_query_log_file = 'slow.log', GLOBAL slow_query_log = 1, GLOBAL long_query_time = 0")
session.close()
logs.rotate(session)
for path in ("/var/log/mysql/error.log", "/dbmnt/mysql/slow.log"):
    os.unlink(path)
    logs.rotate(session)
    assert os.path.exists(path), path
session.rows("SELECT 'afterwards'")
"""


@any_server
def test_the_server_writes_to_new_logs_after_a_rotation(site):
    done = site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", ROTATE], check=False)
    assert not done.returncode, done.stderr
    assert "afterwards" in (site.work / "dbmnt/mysql/slow.log").read_text()
