from __future__ import annotations

import json

from topologies import default

from hadblab import seed
from hadblab.seed_files import Files


def files(name: str) -> Files:
    topology = default()
    return seed.contents(topology, topology.nodes[name])


def test_array_lies_about_no_write():
    saved = json.loads(files("san")["etc/rtslib-fb-target/saveconfig.json"].text)
    assert {(lun["plugin"], lun["write_back"]) for lun in saved["storage_objects"]} == {("block", False)}
