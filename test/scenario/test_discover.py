"""Two blank nodes write the pillar of their site."""

from __future__ import annotations

import pytest
import yaml

from scenario.formula.pillars import saying
from scenario.lab import Lab, document
from scenario.marks import needs_blank

pytestmark = pytest.mark.faults


@needs_blank
def test_the_pillar_that_the_nodes_write_is_the_site_s(blank: Lab) -> None:
    """All but passwords, BMCs, which a lab's node cannot ask, and how many addresses there are for clients."""
    with saying(blank, {"hadb": None}):
        done = blank.verb("salt-run", "--out=json", "hadb.discover", *blank.nodes, check=False)
        text = document(done)
    assert isinstance(text, str), text
    found = yaml.safe_load(text)["hadb"]
    for name, node in blank.pillar["nodes"].items():
        assert {key: found["nodes"][name][key] for key in ("address", "links")} == {
            key: node[key] for key in ("address", "links")
        }
    assert found["heartbeat"]["interfaces"] == blank.pillar["heartbeat"]["interfaces"]
    assert found["storage"]["luns"][0]["wwid"] == blank.storage["luns"][0]["wwid"]
    assert found["vips"]["nova"]["interface"] == blank.vip["interface"]
