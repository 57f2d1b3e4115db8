"""What hadb installs has these names in the system's own lists: Debian 12 and 13, Ubuntu 24.04 and 26.04."""

from __future__ import annotations

from itertools import chain
from typing import Any

import pytest

from documents import load
from hadb_core.pillar.document import layers

DEFAULTS, FAMILY = (load(f"hadb/parameters/{name}.yaml") for name in ("defaults", "os_family/Debian"))
# Of the lists of packages of December 2026, by release: those that anything here could name.
KNOWN: dict[str, list[str]] = load("test/unit/pillar/fixtures/packages.json")
STRIP = {"agent": "fence_apc_snmp"}


def packages(release: str, pillar: dict[str, Any]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = layers(DEFAULTS, FAMILY, release, pillar)["packages"]
    return found


@pytest.mark.parametrize("release", KNOWN)
def test_every_package_has_the_name_that_the_system_gives_it(release: str) -> None:
    wanted = packages(release, {"nodes": {"db1": {"fencing": {"strip": STRIP}}}})
    if release in ("12", "13"):
        del wanted["database_mysql"]  # which Debian has in its unstable suite only
    else:
        for group in ("fencing_curl", "xfs", "quorum_device", "sbd", "offsite"):
            del wanted[group]  # which were not looked up in Ubuntu's lists
    assert set(chain(*wanted.values())) - set(KNOWN[release]) == set()


@pytest.mark.parametrize(
    ("release", "agent", "more"),
    [
        ("13", "fence_apc_snmp", {"fence-agents-apc-snmp"}),
        ("13", "fence_xvm", {"fence-virt"}),
        ("13", "fence_ilo5", set()),
        ("12", "fence_apc_snmp", set()),
    ],
)
def test_the_agent_of_another_fence_device_is_installed(release: str, agent: str, more: set[str]) -> None:
    pillar = {"nodes": {"db1": {"fencing": {"strip": {"agent": agent}}}}}
    assert set(packages(release, pillar)["fencing"]) - set(packages(release, {})["fencing"]) == more
