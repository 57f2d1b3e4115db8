"""Real calls of the operations that a state would make only on a node that is new or damaged."""

from __future__ import annotations

from scenario.functions.function_call import PASSIVE, SCRATCH, Operation

_PROFILE = "/etc/apparmor.d/hadb-test"
# Beside the cables of the cluster: a bond over nothing.
_BOND = """modprobe bonding max_bonds=0
ip link add hadbbond type bond mode active-backup
ip link add hadbdummy type dummy"""
_LINKED = 'wait_for "! corosync-cfgtool -s | grep -q disconnected"'

OPERATIONS = (
    # The other cable carries the cluster meanwhile.
    Operation(
        "heartbeat.down",
        PASSIVE,
        lambda k: {"interface": k.cable},
        lambda a, k: a is None,
        shows='[ -z "$(ip -4 -o address show dev $CABLE)" ]',
    ),
    Operation(
        "heartbeat.up",
        PASSIVE,
        lambda k: {"interface": k.cable},
        lambda a, k: a is None,
        shows=f"ip -4 -o address show dev $CABLE | grep -q 172.16. && {_LINKED}",
    ),
    Operation(
        "heartbeat.link_up",
        PASSIVE,
        lambda k: {"interface": k.cable},
        lambda a, k: a is None,
        before="ip link set dev $CABLE down",
        shows=f'ip link show dev $CABLE | grep -q "[<,]UP[,>]" && {_LINKED}',
    ),
    Operation(
        "heartbeat.enslave",
        PASSIVE,
        {"bond": "hadbbond", "interface": "hadbdummy"},
        lambda a, k: a is None,
        before=_BOND,
        shows="ip -o link show dev hadbdummy | grep -q 'master hadbbond'",
    ),
    Operation(
        "heartbeat.bond_options",
        PASSIVE,
        {"bond": "hadbbond", "options": {"miimon": 250}},
        lambda a, k: a is None,
        shows="ip -d link show dev hadbbond | grep -q 'miimon 250'",
        undo="ip link del hadbdummy; ip link del hadbbond",
    ),
    Operation(
        "server_node.apparmor_permit",
        PASSIVE,
        {"path": "/etc/apparmor.d/local/hadb-test", "text": f"{SCRATCH}/** r,\n", "profile": _PROFILE},
        lambda a, k: a is None,
        before=f"echo 'profile hadb-test /usr/bin/hadb-test {{ include if exists <local/hadb-test> }}' >{_PROFILE}",
        shows="grep -q '^hadb-test ' /sys/kernel/security/apparmor/profiles",
        undo=f"apparmor_parser --remove {_PROFILE}; rm -f {_PROFILE} /etc/apparmor.d/local/hadb-test",
    ),
    # What is in memory only has `delalloc` between these two flags.
    Operation(
        "system.flush",
        PASSIVE,
        {},
        lambda a, k: a is None,
        before="echo new >/etc/hadb/new",
        shows="filefrag -v /etc/hadb/new | grep -q last,eof",
        undo="rm /etc/hadb/new",
    ),
    Operation(
        "multipath.keeps_registrations", PASSIVE, lambda k: {"wwids": [k.wwid]}, lambda a, k: a is True
    ),
    Operation(
        "multipath.write_multipath_conf",
        PASSIVE,
        {"path": f"{SCRATCH}/multipath.conf", "content": "defaults {\n\tno_such_setting 1\n}\n"},
        lambda a, k: False,
        raises="no_such_setting",
    ),
)
