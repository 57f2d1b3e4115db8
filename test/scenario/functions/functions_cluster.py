"""Real calls of every function of ``corosync`` and ``pacemaker``."""

from __future__ import annotations

import re

from scenario.functions.function_call import ACTIVE, PASSIVE, Call, State

_KEY_FILE = "/etc/corosync/authkey"
_KEY = "hadb:corosync:authkey"


def _slower(text: str) -> str:
    """Return a corosync.conf with another token time."""
    return re.sub(r"\btoken: \d+", "token: 4000", text, count=1)


def _settled(answer, known) -> bool:
    return answer["settled"] and answer["lacking"] == []


COROSYNC = (
    Call("corosync.configuration", PASSIVE, {}, lambda a, k: k.lab.pillar["cluster_name"] in a),
    Call("corosync.validate", PASSIVE, {}, lambda a, k: a == []),
    Call("corosync.parse", PASSIVE, {}, lambda a, k: "totem" in [line.get("section") for line in a]),
    Call("corosync.running", PASSIVE, {}, lambda a, k: a is True),
    Call("corosync.pending", PASSIVE, {}, lambda a, k: a["running"] and a["impact"] == "none" and a["changes"] == {}),
    Call("corosync.membership", PASSIVE, {}, lambda a, k: a["members"] == k.nodes and a["quorate"] and a["two_node"]),
    Call("corosync.status", PASSIVE, {}, lambda a, k: a["votes"]["total"] == 2 and len(a["links"]) == 2
         and all(link["peers"][k.active]["connected"] for link in a["links"])),
    Call("corosync.authkey_fingerprint", PASSIVE, {}, lambda a, k: len(a) == 64),
    State("corosync.authkey_present", PASSIVE, {}, lambda a, k: a["result"] is True and bool(a["changes"]),
          before=f"chmod 0644 {_KEY_FILE}", shows=f"[ $(stat -c %a-%U {_KEY_FILE}) = 400-root ]"),
    State("corosync.authkey_present", PASSIVE, {}, lambda a, k: a["result"] is True and bool(a["changes"]),
          pillar=lambda k: {_KEY: k.corosync_key()},
          before=f"mv {_KEY_FILE} {_KEY_FILE}.kept", shows=f"cmp {_KEY_FILE} {_KEY_FILE}.kept",
          undo=f"mv -f {_KEY_FILE}.kept {_KEY_FILE}"),
    Call("corosync.minion_public_key", PASSIVE, {}, lambda a, k: a.startswith("-----BEGIN PUBLIC KEY-----")),
    Call("corosync.render", PASSIVE, lambda k: {"items": k.answers["corosync.parse"]},
         lambda a, k: a == k.answers["corosync.configuration"]),
    Call("corosync.diff", PASSIVE, lambda k: {"new": _slower(k.answers["corosync.configuration"])},
         lambda a, k: list(a["changes"]) == ["totem.token"] and a["impact"] == "reload"),
    Call("corosync.check", PASSIVE, lambda k: {"text": k.answers["corosync.configuration"] + "totem {\n\ttokem: 1\n}\n"},
         lambda a, k: False, raises="tokem"),
    Call("corosync.check", PASSIVE, lambda k: {"text": k.answers["corosync.configuration"]}, lambda a, k: a is None),
    # Nothing is pending, so it changes nothing; both nodes read their files again.
    Call("corosync.reload", PASSIVE, {}, lambda a, k: a is None, shows="corosync-quorumtool -s >/dev/null"),
    # The running Corosync does not look at the file again.
    Call("corosync.authkey_generate", PASSIVE, {}, lambda a, k: len(a) == 64 and a != k.answers["corosync.authkey_fingerprint"],
         before=f"mv {_KEY_FILE} {_KEY_FILE}.kept",
         shows=f"[ $(stat -c %a-%s {_KEY_FILE}) = 400-256 ]", undo=f"mv -f {_KEY_FILE}.kept {_KEY_FILE}"),
    Call("corosync.authkey_export", ACTIVE, lambda k: {"recipient_pem": k.answers["corosync.minion_public_key"]},
         lambda a, k: k.corosync_key()[:40] not in a and len(a) > 300),
    Call("corosync.authkey_new", ACTIVE, lambda k: {"recipients": {k.passive: k.answers["corosync.minion_public_key"]}},
         lambda a, k: len(a[k.passive]) > 300 and a[k.passive] != k.answers["corosync.authkey_export"]),
    Call("corosync.authkey_import", PASSIVE, lambda k: {"sealed": k.answers["corosync.authkey_export"]},
         lambda a, k: a == k.answers["corosync.authkey_fingerprint"],
         before=f"mv {_KEY_FILE} {_KEY_FILE}.kept", shows=f"cmp {_KEY_FILE} {_KEY_FILE}.kept",
         undo=f"mv -f {_KEY_FILE}.kept {_KEY_FILE}"),
)  # fmt: skip

PACEMAKER = (
    Call("pacemaker.status", PASSIVE, {}, lambda a, k: a["running"] and sorted(a["nodes"]) == k.nodes
         and a["cluster"]["with_quorum"] and a["failures"] == [] and a["holds"] == []),
    Call("pacemaker.where", PASSIVE, {}, lambda a, k: a == k.active),
    Call("pacemaker.configuration", PASSIVE, {}, lambda a, k: a["running"] and "db-server" in a["owned"]),
    Call("pacemaker.agents", PASSIVE, {"standard": "stonith"}, lambda a, k: "fence_ipmilan" in a),
    Call("pacemaker.metadata", PASSIVE, {"agent": "ocf:heartbeat:Filesystem"},
         lambda a, k: a["parameters"]["device"]["required"] is True),
    Call("pacemaker.properties", PASSIVE, {}, lambda a, k: a["maintenance-mode"]["type"] == "boolean"),
    Call("pacemaker.settled", PASSIVE, {"timeout": 60}, _settled),
    Call("pacemaker.simulate", PASSIVE, lambda k: {"standby": k.active},
         lambda a, k: set(k.lab.group) <= set(a["interrupted"]) and a["fenced"] == []),
    Call("pacemaker.simulate", PASSIVE, lambda k: {"lost": k.active}, lambda a, k: a["fenced"] == [k.active]),
    Call("pacemaker.adoption", PASSIVE, lambda k: {"document": k.document}, lambda a, k: (a["goes"], a["under_way"]) == ([], False)),
    Call("pacemaker.takeover", ACTIVE, {}, lambda a, k: a["ready"] and a["node"] == k.passive and a["obstacles"] == []),
    Call("pacemaker.headline", PASSIVE, {}, lambda a, k: a == f"OK: database on {k.active}, {k.passive} can take over"),
    Call("pacemaker.device_faults", PASSIVE, lambda k: {"node": k.active}, lambda a, k: a == []),
    Call("pacemaker.ban", PASSIVE, lambda k: {"resource": "db", "node": k.passive}, _settled,
         shows="cibadmin --query --scope constraints | grep -q cli-ban-db-on-$PASSIVE"),
    Call("pacemaker.clear", PASSIVE, {"resource": "db"}, _settled,
         shows="! cibadmin --query --scope constraints | grep -q cli-ban"),
    Call("pacemaker.stop", ACTIVE, {}, _settled, shows="! pidof mariadbd mysqld"),
    # Pacemaker chooses the node; the standby brings the database back to the active one.
    Call("pacemaker.start", ACTIVE, {}, _settled,
         shows="crm_resource --resource db-server --locate | grep -q 'is running on'"),
    Call("pacemaker.standby", ACTIVE, lambda k: {"node": k.passive}, _settled,
         shows="crm_attribute --node $PASSIVE --name standby --query | grep -q value=on"),
    Call("pacemaker.online", ACTIVE, lambda k: {"node": k.passive}, _settled,
         shows="! crm_attribute --node $PASSIVE --name standby --query | grep -q value=on"),
    Call("pacemaker.maintenance", PASSIVE, {"enabled": True}, lambda a, k: a is True,
         shows="crm_attribute --name maintenance-mode --query | grep -q value=true"),
    Call("pacemaker.maintenance", PASSIVE, {"enabled": False}, lambda a, k: a is False),
    Call("pacemaker.cleanup", PASSIVE, {}, _settled),
    State("pacemaker.settled", PASSIVE, {"timeout": 60}, lambda a, k: a["result"] is True and a["changes"] == {}),
    State("pacemaker.node_online", PASSIVE, lambda k: {"node": k.passive},
          lambda a, k: a["result"] is True and list(a["changes"]) == [f"node {k.passive} standby"],
          before="crm node standby $PASSIVE"),
    State("pacemaker.maintenance", PASSIVE, {"enabled": True},
          lambda a, k: a["result"] is True and a["changes"]["cluster maintenance-mode"]["new"] is True),
    State("pacemaker.maintenance", PASSIVE, {"enabled": False},
          lambda a, k: a["result"] is True and a["changes"]["cluster maintenance-mode"]["new"] is False),
    # There and back: what comes after relies on who is active.
    Call("pacemaker.move", PASSIVE, lambda k: {"node": k.passive}, _settled,
         shows="! cibadmin --query --scope constraints | grep -q cli-prefer"),
    Call("pacemaker.move", PASSIVE, lambda k: {"node": k.active}, _settled,
         shows="! cibadmin --query --scope constraints | grep -q cli-prefer"),
)  # fmt: skip

# By itself and last: the passive node comes back by booting.
FENCE = (
    Call("pacemaker.fence", ACTIVE, lambda k: {"node": k.passive, "confirm": k.active}, lambda a, k: False,
         raises="is not fenced without a confirmation"),
    Call("pacemaker.fence", ACTIVE, lambda k: {"node": k.passive, "confirm": k.passive},
         lambda a, k: a[0]["target"] == k.passive and a[0]["status"] == "success"),
)  # fmt: skip
