"""Real calls of every function of ``hadb`` and ``ipmitool``, and of the runner."""

from __future__ import annotations

import json

from hadb_core import VERSION
from scenario.functions.function_call import ACTIVE, MASTER, PASSIVE, Call, Known, Runner, State
from scenario.lab import is_lone_level

_TOPICS = [
    "system",
    "luns",
    "volume",
    "bmc",
    "cipher_zero",
    "corosync",
    "cluster",
    "clients",
    "reservations",
    "configuration",
    "clock",
]
_OTHER = "lab-only-other"
_SLOW_INSTALLATION = r"""set -e; umask 022; mkdir -p $SCRATCH/slow/DEBIAN; cd $SCRATCH/slow/DEBIAN
printf 'Package: hadb-slow\nVersion: 1\nArchitecture: all\nMaintainer: lab\nDescription: slow\n' >control
printf '#!/bin/sh\ntouch %s/began; sleep 30\n' $SCRATCH >postinst; chmod 755 postinst
dpkg-deb --build $SCRATCH/slow $SCRATCH/slow.deb
systemd-run --collect dpkg --install $SCRATCH/slow.deb
wait_for '[ -e $SCRATCH/began ]'
"""


def _address(k: Known) -> dict[str, str]:
    """The active node's BMC, asked from the passive one: it is the passive node that has to fence the active one."""
    return {"address": k.bmc(ACTIVE)}


def _passwords(old: str, new: str):
    """Return what a pillar says while the active node's BMC is to get another password."""
    return lambda k: {
        "hadb:fencing:privlvl": "administrator",
        f"hadb:nodes:{k.active}:bmc:password": old,
        f"hadb:nodes:{k.active}:bmc:new_password": new,
    }


def _lets_in(password: str) -> str:
    """Return a script that fails unless the BMC lets this password in; no pillar is asked."""
    return f"IPMI_PASSWORD={password} ipmitool -I lanplus -C 3 -H $BMC -U hadb -E chassis power status | grep -q 'is on'"


def _backups(_k: Known) -> dict[str, str]:
    """Return what a pillar says that has backups; test_backup.py makes some."""
    return {"hadb:backup:directory": "/backup"}


_CLAIM = {"who": "a test", "lock": "none", "number": 1.5, "has_begun": False, "is_urgent": False}

NODE = (
    Call("hadb.document", PASSIVE, {}, lambda a, k: a["storage"]["vg"] == k.vg and "lab-only" not in json.dumps(a)),
    Call("hadb.faults", PASSIVE, {}, lambda a, k: a == []),
    Call("hadb.version", PASSIVE, {"code": {"modules/hadb.py": "0" * 64, "modules/nowhere.py": "0" * 64}},
         lambda a, k: a["core"] == VERSION and a["stale"] == [] and a["outdated"] == ["modules/hadb.py", "modules/nowhere.py"]),
    Call("hadb.look", PASSIVE, {},
         lambda a, k: a["corosync_pending"]["impact"] == "none" and a["states"] and a["facts"]["clients"]),
    State("hadb.node_reported", PASSIVE, {}, lambda a, k: a["comment"] == "This node is part of the cluster"),
    Call("hadb_lease.turn", PASSIVE, {"claim": _CLAIM, "give_back": True}, lambda a, k: a == {},
         shows="test -s /run/hadb-turn.json"),
    Call("hadb.half_installed", PASSIVE, {}, lambda a, k: a is False),
    Call("hadb.facts", PASSIVE, {"topics": _TOPICS}, lambda a, k: set(a) == {*_TOPICS, "digest", "release"}
         and not any(isinstance(found, dict) and "error" in found for found in a.values())
         and all(client["ok"] for client in a["clients"])),
    Call("hadb.surroundings", PASSIVE, {"seconds": 1}, lambda a, k: a["hostname"] == k.passive and bool(a["luns"]) and "vec1" in a["heard"] and bool(a["portals"])),
    Call("hadb.living", ACTIVE, {}, lambda a, k: "primitive db-fs" in a["objects"] and "db-vg" in a["luns"].values() and "socket" in a["options"]),
    Call("hadb.said", ACTIVE, {"days": 1}, lambda a, k: "pacemaker-controld" in {speaker for _, speaker, _ in a}),
    Call("hadb.answering", PASSIVE, lambda k: {"addresses": [k.vip]}, lambda a, k: all(a.values())),
    Call("hadb.collect", PASSIVE, {"hours": 1}, lambda a, k: a["files"] > 20 and a["bytes"] > 0,
         shows="tar -xzOf /var/lib/hadb/report.tar.gz cluster/cib.xml | grep -q '<cib '"),
    Call("hadb.collected", PASSIVE, {}, lambda a, k: a.startswith("H4sI"), undo="rm -r /var/lib/hadb"),
    Call("hadb.duty", PASSIVE, {}, lambda a, k: a["here"] is False),
    Call("hadb.service_settings", PASSIVE, {}, lambda a, k: a["links"] == ["vec1", "vec2"] and a["luns"] == [k.wwid]),
    Call("hadb.interfaces", PASSIVE, {}, lambda a, k: a == {"vec1": "vec1", "vec2": "vec2", "vec0": "vec0"}),
    Call("hadb.duty", ACTIVE, {}, lambda a, k: a["here"] is True),
    Call("hadb.packages", PASSIVE, {}, lambda a, k: {"pacemaker", "lvm2"} <= set(a)),
    Call("hadb.simulated_upgrade", PASSIVE, {}, lambda a, k: a["removed"] == a["removed_but_needed"] == []),
    # dpkg is at work, on a package whose postinst waits.
    State("hadb.packages_whole", PASSIVE, {}, lambda a, k: a["result"] is True and not a["changes"] and "Waited for dpkg (process" in a["comment"],
          before=_SLOW_INSTALLATION, shows="[ \"$(dpkg-query -W -f '${Status}' hadb-slow)\" = 'install ok installed' ]",
          undo="dpkg --purge hadb-slow"),
    # A package is unpacked and not configured, as after a power cut.
    Call("hadb.half_installed", PASSIVE, {}, lambda a, k: a is True,
         before="cd $SCRATCH && apt-get -q download net-tools && dpkg --unpack net-tools_*.deb"),
    State("hadb.packages_whole", PASSIVE, {}, lambda a, k: a["result"] is True and list(a["changes"]) == ["packages"],
          shows="[ \"$(dpkg-query -W -f '${Status}' net-tools)\" = 'install ok installed' ]", undo="dpkg --purge net-tools"),
)  # fmt: skip

BMC = (
    Call("ipmitool.power_status", PASSIVE, _address, lambda a, k: a == "on"),
    Call("ipmitool.chassis_status", PASSIVE, _address, lambda a, k: a["System Power"] == "on"),
    Call("ipmitool.mc_info", PASSIVE, _address, lambda a, k: a["IPMI Version"] == "2.0"),
    Call("ipmitool.lan", PASSIVE, _address, lambda a, k: "Cipher Suite Priv Max" in a),
    Call("ipmitool.sel", PASSIVE, _address, lambda a, k: a == []),
    Call("ipmitool.identity", PASSIVE, _address, lambda a, k: a["guid"] == k.guid(ACTIVE) and a["is_own"] != "same"),
    Call("ipmitool.login", PASSIVE, lambda k: {**_address(k), "password": "file"}, lambda a, k: a["power"] == "on" and a["cause"] == ""),
    Call("ipmitool.access", PASSIVE, _address, lambda a, k: a == {"power": "on", "faults": []}),
    # The lab's nodes have no BMC inside.
    Call("ipmitool.local_address", PASSIVE, {}, lambda a, k: a is None, shows="[ ! -e /dev/ipmi0 ]"),
    Call("ipmitool.users", PASSIVE, _address, lambda a, k: [user["name"] for user in a if user["messaging"]] == ["hadb"]),
    Call("ipmitool.cipher_zero_refused", PASSIVE, _address, lambda a, k: a is True),
    # It has power; what off and cycle do is shown on every fencing, with the same tool.
    Call("ipmitool.power", PASSIVE, lambda k: {**_address(k), "action": "on"}, lambda a, k: a is None,
         shows=_lets_in("lab-only-bmc")),
    Call("ipmitool.change_password", PASSIVE, _address, lambda a, k: a["proven"] is True and a["file"] is True,
         pillar=_passwords("lab-only-bmc", _OTHER), shows=f"grep -qx {_OTHER} /etc/hadb/bmc/$BMC && {_lets_in(_OTHER)}"),
    Call("ipmitool.change_password", PASSIVE, _address, lambda a, k: a["proven"] is True and a["file"] is True,
         pillar=_passwords(_OTHER, "lab-only-bmc"), shows=f"grep -qx lab-only-bmc /etc/hadb/bmc/$BMC && {_lets_in('lab-only-bmc')}"),
    Call("ipmitool.passwords", PASSIVE, lambda k: {"wanted": k.wanted()},
         lambda a, k: set(a) == {".", *k.wanted()} and set(a.values()) == {"the pillar's password"}),
)  # fmt: skip

RUNNER = (
    Runner("hadb.status", MASTER, {}, lambda a, k: a["database"] == k.active and set(a["vips"].values()) == {k.active}
           and a["fencing"] == k.lab.fences and a["holds"] == []),
    Runner("hadb.check", MASTER, {}, lambda a, k: a["pillar"] == "valid" and a["preflight"] == "passed"),
    Runner("hadb.verify", MASTER, {}, lambda a, k: all(key == "findings" or one == "proven" or is_lone_level(one) for key, one in a.items())),
    Runner("hadb.pending", MASTER, {}, lambda a, k: a == {"waiting": {}}),
    Runner("hadb.accounts", MASTER, {}, lambda a, k: a["would change"] == "nothing" and "nova@%" in a["accounts"]["pillar"]),
    Runner("hadb.activity", MASTER, {}, lambda a, k: a["node"] == k.active and a["tables"] and "unread" not in a),
    Runner("hadb.rotate", MASTER, {}, lambda a, k: a["result"] == "the pillar replaces no password"),
    Runner("hadb.rotate", MASTER, {"key": True}, lambda a, k: a["result"] == "Corosync has a new key, and all checks pass"),
    # There and back: what comes after relies on who is active.
    Runner("hadb.switchover", MASTER, {}, lambda a, k: a["result"] == f"{k.passive} has the database" and a["outage"].endswith(" s")),
    Runner("hadb.switchover", MASTER, lambda k: {"to": k.active}, lambda a, k: a["result"] == f"{k.active} has the database"),
    Runner("hadb.history", MASTER, {"days": 1}, lambda a, k: f" {k.passive} -> {k.active}, " in a["history"][-1]
           and a["history"][-1].count("hadb.switchover") == 1),
    Runner("hadb.why", MASTER, {}, lambda a, k: f" {k.passive} -> {k.active}, " in a["cause"]
           and "hadb.switchover" in a["journals"][0] and f"db-server on {k.active}: " in a["journals"][-1]),
    Runner("hadb.maintain", MASTER, {}, lambda a, k: a["result"].startswith(f"{k.passive} is in standby")),
    Runner("hadb.maintain", MASTER, {"done": True}, lambda a, k: a["result"].startswith(f"{k.passive} is online, all checks pass")),
    Runner("hadb.drill", MASTER, {}, lambda a, k: [one.partition(":")[0] for one in a["plan"]] == [f"fence-{k.passive}-bmc", f"fence-{k.active}-bmc"]),
    Runner("hadb.drill", MASTER, {"yes": True}, lambda a, k: k.passive in a["result"]
           and float(a["outage"][k.passive].split()[0]) < 5 < float(a["outage"][k.active].split()[0])),
    Runner("hadb.switchover", MASTER, lambda k: {"to": k.active}, lambda a, k: a["result"] == f"{k.active} has the database"),
    Runner("hadb.backup", MASTER, {"test": True}, lambda a, k: a == {"backups": {}, "restorable": []}, pillar=_backups),
    Runner("hadb.copy", MASTER, {"remove": True}, lambda a, k: a["result"].startswith("No copy on "), pillar=_backups),
    Runner("hadb.offsite", MASTER, {"test": True}, lambda a, k: False, raises="no restic repository", pillar=_backups),
    Runner("hadb.restore", MASTER, {}, lambda a, k: False, raises="no backup", pillar=_backups),
    Runner("hadb.report", MASTER, {"name": "/tmp/hadb-test", "hours": 1}, lambda a, k: a["files"] > 40 and "not in it" not in a,
           shows="tar -tzf /tmp/hadb-test.tar.gz | grep -q db2/journal.txt", undo="rm /tmp/hadb-test.tar.gz"),
    Runner("hadb.discover", MASTER, {"first": "db1", "second": "db2"}, lambda a, k: f"address: {k.lab.pillar['nodes']['db2']['address']}" in a),
    Runner("hadb.adopt", MASTER, {"first": "db1", "second": "db2"}, lambda a, k: a["result"].startswith("the cluster is hadb's")),
    # Of what it prints: it never ends by itself.
    Runner("hadb.watch", MASTER, {}, lambda a, k: f"look at system: {k.passive}" in a),
)  # fmt: skip
