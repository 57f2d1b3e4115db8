"""What the test says of this node, before or after the cluster was built."""

import json
import time
from pathlib import Path

import salt.version

from hadb_core.pillar import document as documents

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
    return {topic: known[topic] for topic in topics}
