"""For each code that a node reports, what brings it about on a `fake_host.Host`, and words that it has to say."""

from __future__ import annotations

import dataclasses
import errno
import json
import math
import os
import shutil
import time
import xml.etree.ElementTree as ET
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import certificates
from fake_host import TIMEOUT, WWID, group, of_pacemaker

from hadb_core import files, notices, space
from hadb_core.backup import service
from hadb_core.backup.store import health
from hadb_core.checks import table
from hadb_core.database import db_directories
from hadb_core.effects import daemon, known_bmcs, redfish, sbd_lun, sizes
from hadb_core.findings import finding
from hadb_core.monitor import own_port
from hadb_core.port import arrivals
from hadb_core.process import directly
from hadb_core.storage import multipath_config, sbd

LISTENS = "   0: 00000000:0CEA 00000000:0000 0A 00000000:00000000 00:00000000\n"
UNKNOWN = "2026-12-19 18:30:46 0 [ERROR] mariadbd: unknown variable 'max_conections=500'"
FRESH = 2**32  # as the time of a copy that is never overdue
KEY, NEW_KEY = (f"sha256//{letter * 43}=" for letter in "AB")
NO_VOTE = "         1          1   A,NV,NMW db1 (local)\n"


class Harm(NamedTuple):
    """`act` comes before the monitor starts, `later` while it runs."""

    code: str
    words: str
    act: Callable = lambda host: None
    later: Callable = lambda host: None


def answering(word, answer):
    return lambda host: host.answers.update({word: answer})


def removing(name):
    return lambda host: host.remove(name)


def using(percent):
    return lambda host: host.space.append({"path": "/var", "space": percent, "inodes": 1})


def with_sbd(timeout=35, msgwait=70, identity="iTCO_wdt", sync_timeout=0, token=1000, **fencing):
    """sbd runs, on a LUN whose paths take 30 s to fail over. With these defaults nothing is wrong."""

    def act(host):
        host.document["fencing"].update(sbd={"wwid": "3600"}, **fencing)
        host.patch.setattr(sbd, "_MAPS", f"{host.home}/dev/disk/by-id/dm-uuid-mpath-")
        host.patch.setattr(sbd_lun, "UNCACHED", 0)
        host.write("sbd.pid", str(os.getpid()))
        host.write("dev/watchdog")
        host.write("sys/class/watchdog/watchdog0/identity", identity)
        host.write("dev/dm-1").write_bytes(sbd._HEADER.pack(b"SBD_SBD_", 2, 255, 512, timeout, 2, 1, msgwait))
        host.link("dev/disk/by-id/dm-uuid-mpath-3600", "dev/dm-1")
        host.link("block/dm-1", "block/dm-0")
        cmap = f"runtime.config.totem.token (u32) = {token}\nruntime.config.totem.consensus (u32) = 250\n"
        if sync_timeout:
            cmap += f"quorum.device.model (str) = net\nquorum.device.sync_timeout (u32) = {sync_timeout}\n"
        host.answers["quorum.device."] = cmap

    return act


def having(program, **answers):
    def act(host):
        host.patch.setenv("PATH", str(host.write(f"more/{program}", mode=0o755).parent), prepend=":")
        host.answers |= answers

    return act


def overrule_multipath(host):
    ours = multipath_config.render([WWID], host.document["storage"]["multipath"])
    host.patch.setattr(multipath_config, "PATH", str(host.write("multipath.conf", ours)))
    having("multipath", unshare=ours.replace("skip_kpartx no", 'skip_kpartx "yes"'))(host)


def protect_sbd_lun(host):
    def refuse(*_):
        raise OSError(errno.EROFS, os.strerror(errno.EROFS))

    host.patch.setattr(os, "pwrite", refuse)


def with_slow_paths(host):
    host.document["fencing"]["reservations"] = True
    host.write("block/sdb/queue/io_timeout", "180000\n")


def mute_relay(host):
    host.attributes["hadb-relay", host.node.other] = "on"
    host.watch()


def unsigned_relay(host):
    host.monitor._clients.relay.hear(b"hadb1" + bytes(16))
    mute_relay(host)


def close_port(host):
    host.attributes[own_port.ATTRIBUTE, host.other] = own_port.OPEN
    host.watch(1)
    host.monitor._own_port.judge(arrivals.Seen("vec0", has_passed=False))
    host.monitor._own_port._kept_out_at = math.inf  # the SYNs go on coming


def fill_volume(host):
    host.patch.setattr(files, "room", lambda _path: 0)


def grow_steadily(host):
    """For five days, by a fifth of what is free now each day."""
    now, (_, used, free) = time.time(), shutil.disk_usage(host.home)
    grown = {now - hours * space.HOUR: used - free * hours // 120 for hours in range(120, 0, -1)}
    record = [
        space.Sample(at, size, used + free - size, 0, {"tables": size}, {}) for at, size in grown.items()
    ]
    sizes.record(host.home / "dbmnt" / sizes.OF_VOLUME, record)


def of_server(code):
    """The server's probe has tests of its own, in test/unit/monitor and test/tool."""

    def plant(host):
        host.monitor._server._findings = [finding(code, "the probe says so", "look")]

    return Harm(code, "the probe says so", later=plant)


def of_bmc(code):
    """So have the logins to a BMC, in test/unit/fencing."""
    fault = finding(code, "the BMC says so", "look")
    return Harm(code, "the BMC says so", lambda host: host.bmc_faults.append(table.returned(fault)))


def with_redfish(shows, known=KEY, **fencing):
    """The peer's BMC shows a key, and this node knows one or not."""

    def act(host):
        host.document["fencing"].update(protocol="redfish", **fencing)
        host.patch.setattr(known_bmcs, "DIRECTORY", host.home / "redfish")
        host.patch.setattr(redfish, "is_installed", lambda: True)
        host.answers[redfish.CLIENT] = shows
        if known:
            known_bmcs.record(host.other, host.document["nodes"][host.other]["bmc"]["address"], known)

    return act


def with_backups(host):
    host.document["backup"] |= {"directory": "/backup", "log": True}


def of_archiver(code, words, **measured):
    def report(host):
        now = time.time()
        known = dataclasses.replace(health.Health(now, made=now, offsite_every=900), **measured)
        host.attributes[notices.BACKUP, host.name] = notices.written(*health.faults(known, "/backup", now))
        daemon.Reporter("hadb-backup.prom").export(lambda: service.gauges(known, now))

    return Harm(code, words, with_backups, report)


def of_scheduler(code, words, change=lambda host: None):
    def act(host):
        host.answers["crm_simulate"] = of_pacemaker("crm_simulate-nothing")
        change(host)

    return Harm(code, words, act)


def setting(path, name, value):
    def act(host):
        pairs = ET.SubElement(host.cib.find(path), "instance_attributes", id="planted")
        ET.SubElement(pairs, "nvpair", id="planted-pair", name=name, value=value)

    return act


def in_crm_mon(old, new):
    def act(host):
        assert old in host.answers["crm_mon"]
        host.answers["crm_mon"] = host.answers["crm_mon"].replace(old, new)

    return act


def ban(host):
    attributes = {"id": "cli-ban-db-on-db2", "rsc": "db", "node": "db2", "score": "-INFINITY"}
    ET.SubElement(host.cib.find("configuration/constraints"), "rsc_location", attributes)


def fail_probe(host):
    host.answers["crm_mon"] = of_pacemaker("crm_mon-not_installed")


def stop_fence_device(host):
    root = ET.fromstring(host.answers["crm_mon"])
    root.find(".//resource[@id='fence-db1']").set("failed", "true")
    host.answers["crm_mon"] = ET.tostring(root, encoding="unicode")


def leave_the_cluster(host):
    in_crm_mon('name="db2" id="2" online="true"', 'name="db2" id="2" online="false"')(host)


def remove_rule(host):
    constraints = host.cib.find("configuration/constraints")
    constraints.remove(constraints.find("*[@id='loc-db-health']"))


def pin(host):
    def simulate(_argv, cib):
        return of_pacemaker(
            "crm_simulate-nothing" if 'name="hadb-health" value="bad"' in cib else "crm_simulate-takeover"
        )

    host.answers["crm_simulate"] = simulate


def wait_for_token(host):
    host.write("corosync.conf", host.of_corosync("pair.conf").replace("token: 3000", "token: 30000"))
    host.answers["time_since_token"] = "stats.srp.time_since_token_last_received (u64) = 20000"


def stop_monitor(host):
    host.watch(5)
    host.watch = lambda *_: None
    host.attributes[notices.SERVICE, host.name] = ""


def silence(host):
    host.is_witnessed = False


def lose_gateway(host):
    silence(host)
    host.segment._alive = {"10.20.0.99": float("inf")}


def return_lately(host):
    silence(host)
    host.watch(25)
    host.is_witnessed = True


def lose_paths(host):
    host.watch(3)
    host.remove("block/dm-0/slaves/sdb")


def unmap(host):
    host.remove(f"dev/disk/by-id/dm-uuid-mpath-{WWID}")
    for number, disk in enumerate(("sda", "sdb")):
        host.write(f"block/{disk}/size", "2048")
        host.write(f"block/{disk}/dev", f"8:{16 * number}")
    host.answers["udevadm"] = "\n\n".join(
        f"E: SUBSYSTEM=block\nE: DEVPATH=/block/{disk}\nE: ID_SERIAL={WWID}" for disk in ("sda", "sdb")
    )


def hang_system_disk(host):
    host.monitor._system_disk._writing_since = 0
    host.monitor._system_disk.write = lambda: None


def mount_stranger(host):
    host.mount(host.home / "dbmnt")


def link_mount_point(host):
    (host.home / "dbmnt").rename(host.home / "elsewhere")
    host.link("dbmnt", "elsewhere")


def rename_account(host):
    host.document["database"]["user"] |= {"name": "nobody-knows-it", "uid": 4_000_000_000}


def renumber_account(host):
    host.document["database"]["user"]["uid"] = 4_000_000_000


def refuse_setting(host):
    def server(argv, _stdin):
        file = next(word.partition("=")[2] for word in argv if word.startswith("--defaults-file="))
        return (7, UNKNOWN) if "max_conections" in Path(file).read_text() else ""

    host.append("my.cnf", "[mysqld]\nmax_conections = 500\n")
    host.answers["--help"] = server


def with_option(line):
    return lambda host: host.append("my.cnf", f"[mysqld]\n{line.format(home=host.home)}\n")


def close_tmpdir(host):
    (host.home / "scratch").mkdir(mode=0o500)
    with_option("tmpdir = {home}/scratch")(host)


def differing(option):
    def act(host):
        with_option(f"{option} = {host.write('shared', 'ours')}")(host)
        host.attributes[notices.FILES, host.other] = f"{option}=0123456789abcdef"

    return act


def with_certificate(days):
    def act(host):
        with_option(f"ssl_cert = {host.write('cert.pem', certificates.issue('db', days=days).certificate)}")(
            host
        )

        def openssl(argv, stdin):
            return directly(argv, stdin=stdin, env={}, timeout=60)["stdout"]

        host.answers["openssl"] = openssl

    return act


def confine(host):
    host.write("kernel/profiles")
    host.write("apparmor.d/mysqld", f"{host.home}/bin/mysqld {{\n  #include <local/mysqld>\n}}\n")


def take_directory(host):
    host.patch.setitem(db_directories._OF_THE_SYSTEM, str(host.home / "log"), "755")


def bond(host, name="vec1", mode="active-backup 1", arp_interval=200, second=("0", "down", "1")):
    """Make a NIC a bond; `second` has the carrier, the bond's verdict and the count of links of its second port."""
    for file, text in {"slaves": "eth0 eth1", "mode": mode, "arp_interval": arp_interval}.items():
        host.write(f"net/{name}/bonding/{file}", f"{text}\n")
    for port, texts in {"eth0": ("1", "up", "1"), "eth1": second}.items():
        for file, text in zip(
            ("carrier", "bonding_slave/mii_status", "carrier_up_count"), texts, strict=True
        ):
            host.write(f"net/{port}/{file}", f"{text}\n")


def with_one_bond(host, links=("vec1", "vec2"), **options):
    """Put heartbeat links on VLANs of the site's own bond0. The running Corosync has a token of 3000 ms."""
    lacp = {"mode": "802.3ad 4", "lacp_rate": "fast 1", "arp_interval": 0, "miimon": 100, "downdelay": 0}
    for file, text in (lacp | options).items():
        host.write(f"net/bond0/bonding/{file}", f"{text}\n")
    for link in links:
        host.link(f"net/{link}/lower_bond0", "net/bond0")


def lose_vote(host):
    host.append("corosync.conf", "quorum {\n  device {\n    net {\n      host: 10.20.0.30\n    }\n  }\n}\n")
    host.answers |= {"corosync-quorumtool": NO_VOTE, "-m icmap": (1, ""), "pgrep": (1, "")}


def upgrade_collation(host):
    rows = (
        {"kind": "new tables", "value": "utf8mb3=utf8mb3_uca1400_ai_ci"},
        {"kind": "tables", "name": "nova"},
    )
    host.answers["CHARACTER_SET_COLLATIONS"] = "\n".join(map(json.dumps, rows))


def lack_files(host):
    in_force = {"open_files_limit": 1024, "max_connections": 594, "table_open_cache": 200}
    host.answers["@@open_files_limit"] = json.dumps(in_force)


def replace_root(host):
    host.answers["'kind', 'account'"] = host.answers["'kind', 'account'"].replace("unix_socket", "ed25519")


def outgrow(host):
    os.truncate(host.write("dbmnt/mysql/nova/instances.ibd"), 900 << 20)


def another_zone(host):
    offset = time.localtime().tm_gmtoff - 3600
    host.answers["--protocol=tcp"] = json.dumps({"version": "11.8.9", "zone": "SYSTEM", "offset": offset})


def installed(release):
    return answering("--version", f"mariadb from {release}-MariaDB, client 15.2")


HARMS = (
    Harm("storage-stalled", "cannot be read", later=lambda host: host.monitor._disks._unanswered.update({WWID: 0})),
    Harm("network-lost", "on interface vec0 is lost", later=silence),
    Harm("network-lost", "there is no interface vec0 for the VIPs", removing("net/vec0")),
    Harm("gateway-lost", "10.20.0.1 does not answer", later=lose_gateway),
    Harm("network-unsteady", "less than a minute", later=return_lately),
    Harm("vip-conflict", "another host (aa:bb)", later=lambda host: host.segment._rivals.update(vip="aa:bb")),
    Harm("vip-is-source", "start from the VIP", lambda host: setattr(host, "source", "10.20.0.50")),
    Harm("vip-unreachable", "cannot connect", later=lambda host: host.monitor._vips._failures.update(vip=(0, "no"))),
    Harm("relay-silent", "does not hear of new connections", later=mute_relay),
    Harm("relay-silent", "not signed with the Corosync key", later=unsigned_relay),
    Harm("server-silent", "does not answer", later=lambda host: setattr(host, "server_answers", False)),
    *map(of_server, ("commits-stalled", "writes-blocked", "connections-full", "overloaded", "read-only")),
    *map(of_server, ("server-refuses", "upgrade-due", "off-volume", "rows-blocked", "disk-slow")),
    *map(of_server, ("two-writers", "no-writer", "role-unkept", "site-silent")),
    *map(of_server, ("standby-diverged", "standby-stopped", "standby-behind", "standby-needs")),
    Harm("volume-full", "is full, so writes have stopped", fill_volume),
    of_scheduler("standby", "in standby", setting("configuration/nodes/*[@uname='db2']", "standby", "on")),
    of_scheduler("maintenance", "in maintenance", setting("configuration/nodes/*[@uname='db2']", "maintenance", "on")),
    of_scheduler("held", "banned from db2", ban),
    of_scheduler("node-offline", "not in the cluster", leave_the_cluster),
    of_scheduler("resource-failed", "db-lvm has failed there",
                 setting("status/*[@uname='db2']/transient_attributes", "fail-count-db-lvm#start_0", "INFINITY")),
    of_scheduler("probe-failed", "could not be probed", fail_probe),
    of_scheduler("node-joining", "joining the cluster", in_crm_mon('pending="false"', 'pending="true"')),
    of_scheduler("not-placed", "would not start"),
    of_scheduler("node-outdated", "too old to join db1", leave_the_cluster),
    Harm("heartbeat-silent", "no heartbeat for 20 s", wait_for_token),
    Harm("fence-device", "cannot fence it", stop_fence_device),
    Harm("monitor-stopped", "does not report", later=stop_monitor),
    Harm("rule-missing", "lacks hadb's rule", remove_rule),
    Harm("pinned", "keeps the database on db1", pin),
    Harm("files-removed", "the files of the running database are gone", removing("dbmnt/mysql/mysql")),
    Harm("files-removed", "/ib_logfile0): no node", lambda host: host.rename("dbmnt/mysql/ib_logfile0")),
    Harm("files-removed", "binlog.000002 is gone", lambda host: host.rename("dbmnt/mysql/binlog.000002")),
    Harm("files-forbidden", "has lost its access to", lambda host: (host.home / "dbmnt/mysql/ibdata1").chmod(0o400)),
    Harm("volume-untakeable", "cannot load its driver for ext4", lambda host: host.write("filesystems", "\txfs\n")),
    Harm("server-unstartable", "cannot use the directory", close_tmpdir),
    Harm("sockets-forbidden", "kernel.yama.ptrace_scope is 3", lambda host: host.write("ptrace_scope", "3\n")),
    Harm("path-lost", "has 1 of 2 paths: sdb is dead", answering("multipathd", "sda ready\nsdb faulty")),
    Harm("path-lost", "has 1 of 2 paths: sda is dead", lambda host: host.write("block/sda/device/state", "blocked")),
    Harm("path-lost", "has 1 of 2 paths: the kernel has removed the others", later=lose_paths),
    Harm("lun-unseen", "has 0 of 2 paths", answering("multipathd", "sda faulty\nsdb i/o timeout")),
    Harm("single-path", "has one path only", removing("block/dm-0/slaves/sdb")),
    Harm("paths-unwatched", "the kernel reports no state for sdb", removing("block/sdb/device/state")),
    Harm("lun-read-only", "the kernel has ro=1 for dm-0", lambda host: host.write("block/dm-0/ro", "1\n")),
    Harm("no-multipath", "has no multipath map", unmap),
    Harm("volume-unseen", "volume group db-vg is not seen, although its LUNs are", answering("vgs", (5, ""))),
    Harm("volume-unseen", "volume group db-vg lacks 17 physical volumes", answering("vgs", group(missing=17))),
    Harm("volume-foreign", "belongs to rescue", answering("vgs", group(owner="rescue"))),
    Harm("check-failed", "the check for volume-unseen, volume-foreign cannot tell", answering("vgs", TIMEOUT)),
    Harm("mount-point", "stranger is mounted at", mount_stranger),
    Harm("mount-point", "by a symbolic link", link_mount_point),
    Harm("hidden-files", "on the local disk: ibdata1", lambda host: host.write("dbmnt/ibdata1")),
    Harm("restore-unfinished", "the restore of nova has not finished",
         lambda host: host.write("dbmnt/mysql/.hadb-unfinished", '{"nova": "/backup/nova-before-x.sql"}')),
    Harm("volume-held", "the loop device loop0 on",
         lambda host: host.write("block/loop0/loop/backing_file", f"{host.home}/dbmnt/image\n")),
    Harm("filesystem-type", "the volume holds xfs", lambda host: host.mount(host.home / "dbmnt", "252:2", "xfs")),
    Harm("filesystem-errors", "has recorded 3 errors", lambda host: host.write("ext4/dm-2/errors_count", "3\n")),
    Harm("root-read-only", "takes no writes", removing("system")),
    Harm("system-disk-hung", "hangs", later=hang_system_disk),
    Harm("volume-growing", "What grows: tables", grow_steadily),
    Harm("disk-filling", "/var is filling up: 85 %", using(85)),
    Harm("disk-full", "/var is full: 97 %", using(97)),
    Harm("agent-missing", "agents/server is missing", lambda host: host.write("agents/server")),
    Harm("server-unstartable", "no mariadb server is installed", removing("bin/mysqld")),
    Harm("server-unstartable", "my.cnf is missing", removing("my.cnf")),
    Harm("server-unstartable", "user nobody-knows-it is missing", rename_account),
    Harm("server-unstartable", "not 4000000000", renumber_account),
    Harm("server-unstartable", "unknown variable 'max_conections=500'", refuse_setting),
    Harm("server-unstartable", "buffers need 64.0 GiB", with_option("innodb_buffer_pool_size = 64G")),
    Harm("server-unstartable", "init.sql (init_file) is missing", with_option("init_file = {home}/init.sql")),
    Harm("port-taken", "another program listens on port 3306", lambda host: host.write("sockets/tcp6", LISTENS)),
    Harm("server-older", "the database server is 10.11, but the data is of 11.8", installed("10.11.18")),
    Harm("server-newer", "a failover has no way back", installed("12.3.1")),
    Harm("apparmor", "AppArmor does not let the server use", confine),
    Harm("key-differs", "is not the same on both nodes", differing("file_key_management_filename")),
    Harm("file-differs", "(init_file) is not the same on both nodes", differing("init_file")),
    Harm("certificate-expiring", "expires in 4 days", with_certificate(days=5)),
    Harm("certificate-expired", "so clients that verify it fail", with_certificate(days=-1)),
    Harm("directory-taken", "log belongs to", take_directory),
    Harm("open-files-low", "may open 1024 files, and its settings need 8126", lack_files),
    Harm("root-unusable", "cannot log in by its socket", replace_root),
    Harm("collation", "new ones get utf8mb3_uca1400_ai_ci", upgrade_collation),
    Harm("buffer-pool-small", "the tables have 900 MiB", outgrow),
    Harm("redo-log-small", "the redo log has only 96 MiB", with_option("innodb_buffer_pool_size = 4G")),
    Harm("multipath-overruled", "is yes and not no", overrule_multipath),
    Harm("lvm-old", "inactive at boot", having("lvm", longhelp="vgcreate - Create a volume group")),
    Harm("updates-waiting", "the updates of pacemaker", having("unattended-upgrade", **{
        "apt-config": "\npacemaker\n",
        "dist-upgrade": "Inst bash [5.2] (5.3 Debian)\nInst pacemaker [3.0.0] (3.0.1 Debian)"})),
    Harm("kdump-cut-off", "has a crash kernel loaded", lambda host: host.write("kexec_crash_loaded", "1\n")),
    Harm("time-zone", "NOW() would jump by 60 minutes", another_zone),
    Harm("quorum-device", "10.20.0.30 does not vote for db1", lose_vote),
    Harm("sbd-stopped", "sbd does not run", lambda host: host.document["fencing"].update(sbd={"wwid": "3600"})),
    Harm("sbd-lun", "takes no writes (Read-only file system)", with_sbd(), protect_sbd_lun),
    Harm("sbd-lun", "no path to it works", with_sbd(), lambda host: (
        host.remove("block/dm-1"), (host.home / "block/dm-1/slaves").mkdir(parents=True))),
    Harm("sbd-lun", "has lost its SBD header", with_sbd(), lambda host: host.write("dev/dm-1")),
    Harm("watchdog-unsafe", "(iamt_wdt) only raises an alarm", with_sbd(identity="iamt_wdt")),
    Harm("watchdog-below-path", "is 34 s, but a path failover of 30 s", with_sbd(timeout=34)),
    Harm("watchdog-below-token", "take 41 s", with_sbd(token=40000)),
    Harm("watchdog-below-sync", "sync_timeout is 36 s", with_sbd(sync_timeout=36000)),
    Harm("sync-below-vote", "its vote can take 13 s", with_sbd(sync_timeout=10000)),
    Harm("msgwait-below-watchdog", "has a msgwait of 39 s", with_sbd(msgwait=39)),
    Harm("fencing-below-msgwait", "msgwait is 601 s", with_sbd(msgwait=601)),
    Harm("delay-below-pill", "the fencing delay is 5 s", with_sbd(delay=5)),
    Harm("operation-below-path", "waits 150 s for the LUNs, but a path failover takes 180 s", with_slow_paths),
    Harm("reservation-below-path", "waits 150 s for the array", with_slow_paths),
    Harm("link-down", "heartbeat link 0 (vec1, 172.16.1.1) has no connection to db",
         lambda host: host.answers.update({"-m stats": host.of_corosync("onelink.stats")})),
    Harm("corosync-restart-due", "needs a restart on both nodes for totem.interface",
         lambda host: host.write("corosync.conf", host.of_corosync("pair.conf").replace("5406", "6000"))),
    Harm("bond-cable-lost", "eth1 of the bond vec1 has no link", bond),
    Harm("token-below-bond", "802.3ad bond bond0 takes up to 3500 ms", with_one_bond),
    Harm("link-unwatched", "vec1 is of the kind team", lambda host: host.kinds.update(vec1="team")),
    Harm("port-closed", "does not let db1 in at TCP port 3306", later=close_port),
    Harm("bond-unwatched", "takes 90 s", lambda host: with_one_bond(host, lacp_rate="slow 0")),
    Harm("cib-unsaved", "is older", lambda host: host.cib.set("epoch", "9999")),
    Harm("bmc-key", f"it shows the key {NEW_KEY}, but hadb knows {KEY}", with_redfish(NEW_KEY)),
    Harm("bmc-key-bypassed", "only by the next level", with_redfish(NEW_KEY, reservations=True)),
    Harm("bmc-unpinned", "trusts whoever answers there", with_redfish(KEY, known="")),
    Harm("one-fencing-level", "only BMCs fence"),
    *map(of_bmc, ("bmc-login", "bmc-of-another", "bmc-address", "bmc-password-changing")),
    Harm("archive-stopped", "does not report", with_backups),
    of_archiver("archive-lag", "nothing is archived", through=0),
    of_archiver("backup-failed", "the share is full", failure="the share is full"),
    of_archiver("binlog-off", "no binary log", unlogged=True),
    of_archiver("backup-missing", "no backup of this database", made=0),
    of_archiver("backup-late", "hours old", made=1),
    of_archiver("archive-hole", "does not reach the present", hole="a binlog is missing"),
    of_archiver("binlog-filtered", "binlog_do_db", omissions=("binlog_do_db",)),
    of_archiver("backup-damaged", "shop.sold", damaged=("shop.sold: Corrupt",)),
    of_archiver("replay-failed", "wrong checksum", rehearsal=health.Rehearsal(failure="it has a wrong checksum")),
    of_archiver("share-growing", "will be full in", outgrown="/backup will be full in about 5 days"),
    of_archiver("share-filling", "has room for only one more backup", spare=199, needed=100),
    of_archiver("offsite-lost", "has no repository", offsite=health.Offsite(FRESH, lost="it has no repository")),
    of_archiver("offsite-failed", "no route", offsite=health.Offsite(0, "no route")),
    of_archiver("offsite-late", "no off-site copy yet", offsite=health.Offsite()),
    of_archiver("offsite-check", "no pack", offsite=health.Offsite(FRESH, check=health.Chore(0, "no pack"))),
    of_archiver("offsite-prune", "denied", offsite=health.Offsite(FRESH, prune=health.Chore(0, "denied"))),
)  # fmt: skip
