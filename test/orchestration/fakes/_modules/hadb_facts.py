"""What the test says of this node, before or after the cluster was built."""

import json
import time
from pathlib import Path

import salt.version

from hadb_core.pacemaker import cib_devices, cib_fencing
from hadb_core.pillar import document as documents
from hadb_core.storage import reservation

__virtualname__ = "hadb"


def __virtual__():
    return __virtualname__


def facts(topics, pillar=None):
    """Return the topics that were asked for."""
    with documents.overlaid(__pillar__, pillar):
        place, settings = Path(__opts__["hadb_pretend"]), __salt__["hadb.document"]()
    built = any(place.glob("done/* hadb.cluster"))
    known = json.loads((place / f"{'built' if built else 'blank'}.json").read_text())[__opts__["id"]]
    known["system"].update(time=time.time(), salt=salt.version.__version__, digest=documents.digest(settings))
    known |= {"sbd": __salt__["sbd.status"](settings), "offsite": "", "clock": time.time()}
    if "top" in topics:
        known["top"] = list(__salt__["state.show_top"](queue=False, concurrent=True))
    if built:
        _follow(known, settings)
    return {**{topic: known[topic] for topic in topics}, "digest": documents.digest(settings)}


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
