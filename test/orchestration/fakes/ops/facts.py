"""What the test says of this node, before or after the cluster was built."""

import json
import time
from pathlib import Path

from hadb_core import VERSION
from hadb_core.host import remote
from hadb_core.ops import leases, sbd
from hadb_core.pacemaker import cib_devices, cib_fencing
from hadb_core.pillar import document as documents
from hadb_core.storage import reservation


@remote("hadb.facts")
def facts(host, topics, pillar=None, turn=None, parameters=None):
    """Return the topics that were asked for."""
    host.expect(parameters)
    with documents.overlaid(host.pillar, pillar):
        place, settings = Path(host.grains["hadb_pretend"]), host.document()
    built = any(place.glob("done/* hadb.cluster"))
    known = json.loads((place / f"{'built' if built else 'blank'}.json").read_text())[host.minion_id]
    known["system"].update(time=time.time(), salt=host.salt_version, digest=documents.digest(settings))
    known |= {"sbd": sbd.status(host, settings), "offsite": "", "clock": time.time()}
    known["drill"] = {"error": "a pretended node has no hardware"}
    if "top" in topics:
        known["top"] = host.top_environments()
    if built:
        _follow(known, settings)
    return {
        **({"turn": leases.turn(host, turn)} if turn else {}),
        **{topic: known[topic] for topic in topics},
        "digest": documents.digest(settings),
        "release": VERSION,
    }


def _follow(known, settings):
    """Let the cluster have the fence devices, VIPs and reservations of the pillar that this minion has."""
    resources = known["cluster"]["resources"]
    for node in settings["nodes"]:
        resources |= dict.fromkeys(cib_devices.names(settings, node), resources[f"fence-{node}"])
    for name, vip in settings["vips"].items():
        if resources.setdefault(f"vip-{name}", resources["db-server"])["node"] == known["system"]["hostname"]:
            known["system"]["interfaces"]["vec0"].append(f"{vip['address']}/24")
    if reservation.wanted(settings):
        resources[cib_fencing.RESERVATIONS] = resources["db-server"]
        key = reservation.keys(settings)["db1"]
        held = {"keys": [key], "held": {"key": key, "type": "Write Exclusive, registrants only"}, "paths": 1}
        known["reservations"] = {lun["wwid"]: held for lun in settings["storage"]["luns"]}
