"""Two clusters in one lab with one master: the topology, the pillar that gives each pair its own, and a hand on each."""

from __future__ import annotations

import copy
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from hadblab import topology_file
from scenario import containers
from scenario.formula.pillars import More, text
from scenario.lab import PILLAR, Lab
from scenario.sites import TOPOLOGY

NORTH, SOUTH = "north", "south"
NODES = {NORTH: ("db1", "db2"), SOUTH: ("db3", "db4")}
_CABLES = {"hb1": "hb3", "hb2": "hb4"}
# What a second pair adds to the last number of an address of the first one.
_APART = 2


def topology() -> dict[str, Any]:
    """Return the lab's topology with a second pair, like the first one; each has a LUN, which both see."""
    doc = topology_file.load(TOPOLOGY)
    for new in _CABLES.values():
        doc["networks"][new] = {"kind": "cable"}
    for old, new in zip(NODES[NORTH], NODES[SOUTH], strict=True):
        node = doc["nodes"][new] = copy.deepcopy(doc["nodes"][old])
        for card in node["interfaces"]:
            card["network"] = _CABLES.get(card["network"], card["network"])
            if "address" in card:
                card["address"] = _moved(card["address"])
        node["bmc"]["address"] = _moved(node["bmc"]["address"])
    for lun in doc["luns"]:
        lun["size_mib"] = doc["luns"][0]["size_mib"]
    return doc


def of_containers() -> tuple[dict[str, Any], list[dict[str, str]]]:
    """Return that topology with containers as nodes, and what the south's pillar has to say of its LUNs then."""
    machines = topology()
    containers.wire(machines)
    # A cluster of containers takes two LUNs.
    lun = machines["luns"][0]
    machines["luns"] = [
        lun | {"name": f"lun{number}", "serial": f"{number + 1}{'0' * 31}"} for number in range(4)
    ]
    return machines, [{"wwid": topology_file.parse(machines).luns[2].wwid}]


def pillars() -> dict[str, dict[str, Any]]:
    """Return each cluster's pillar, by its name."""
    north = yaml.safe_load(PILLAR.read_text(encoding="utf-8"))
    south = copy.deepcopy(north)
    hadb = south["hadb"]
    hadb["nodes"] = dict(zip(NODES[SOUTH], hadb["nodes"].values(), strict=True))
    for place in (
        *hadb["nodes"].values(),
        *(node["bmc"] for node in hadb["nodes"].values()),
        *hadb["vips"].values(),
    ):
        place["address"] = _moved(place["address"])
    spare = topology_file.parse(topology()).luns[1]
    hadb["storage"]["luns"] = [{"wwid": spare.wwid}]
    found = {NORTH: north, SOUTH: south}
    for name, pillar in found.items():
        pillar["hadb"]["cluster_name"] = name
    return found


def described(
    folder: Path, machines: dict[str, Any] | None = None, more: Mapping[str, More] | None = None
) -> tuple[Path, Path, dict[str, Lab]]:
    """Write topology and pillar into a folder, and return both files and a hand on each cluster.

    A minion gets the pillar of its own cluster, and the master none: it has to ask for the one that is named.

    machines, more
        Another :func:`topology`; by a cluster's name, what its pillar says besides.
    """
    folder.mkdir(parents=True, exist_ok=True)
    wires, everything = folder / "topology.json", folder / "pillar.sls"
    wires.write_text(json.dumps(machines or topology(), indent=1), encoding="utf-8")
    lines, labs = ["{% set id = grains['id'] %}"], {}
    for name, pillar in pillars().items():
        own = folder / f"{name}.sls"
        said = text((more or {}).get(name, {}), json.dumps(pillar))
        own.write_text(said, encoding="utf-8")
        labs[name] = Lab(own)
        lines += [f"{{% if id in {list(NODES[name])} %}}", said, "{% endif %}"]
    everything.write_text("\n".join(lines), encoding="utf-8")
    return wires, everything, labs


def _moved(address: str) -> str:
    network, _, number = address.rpartition(".")
    return f"{network}.{int(number) + _APART}"
