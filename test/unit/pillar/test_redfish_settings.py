"""What the pillar may say about Redfish BMCs."""

from __future__ import annotations

from typing import Any

import pytest

from documents import load
from hadb_core.pacemaker import cib_fencing
from hadb_core.pillar import document, document_faults

CA = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"


def layers(fencing: dict[str, Any], **bmc: str) -> tuple[Any, Any, str, Any]:
    pillar = load("test/lab/pillar.sls")["hadb"]
    pillar["fencing"] = fencing
    for node in pillar["nodes"].values():
        node["bmc"] |= {"system": "/redfish/v1/Systems/1", **bmc}
    return load("hadb/parameters/defaults.yaml"), load("hadb/parameters/os_family/Debian.yaml"), "13", pillar


@pytest.mark.parametrize(("given", "seconds"), [({}, "60"), ({"timeout": 90}, "90")])
def test_a_site_with_fence_redfish_gets_the_agent_that_checks_keys(
    given: dict[str, int], seconds: str
) -> None:
    site = layers({"agent": "fence_redfish", **given})
    (device,) = cib_fencing.devices(document.layers(*site), "db1")
    options = {pair.get("name"): pair.get("value") for pair in device.iter("nvpair")}
    assert (document_faults.of_pillar(*site), device.get("type")) == ([], "fence_hadb")
    assert (options["system"], options["power_timeout"]) == ("/redfish/v1/Systems/1", seconds)


@pytest.mark.parametrize("ca", [CA, "/etc/ssl/bmc-ca.pem"])
def test_a_ca_is_text_or_a_file_and_needs_redfish(ca: str) -> None:
    assert document_faults.of_pillar(*layers({"protocol": "redfish"}, ca=ca)) == []
    assert "bmc:ca: has no effect over IPMI" in document_faults.of_pillar(*layers({}, ca=ca))[0]


def test_a_ca_with_its_key_is_refused_without_showing_it() -> None:
    key = CA.replace("CERTIFICATE", "PRIVATE KEY").replace("MIIB", "canary")
    faults = document_faults.of_pillar(*layers({"protocol": "redfish"}, ca=CA + key))
    assert "bmc:ca: has a secret" in faults[0] and "canary" not in "".join(faults)
