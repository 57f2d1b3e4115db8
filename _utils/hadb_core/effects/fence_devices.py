"""Running the agent of a fence device as Pacemaker would, with the CIB's parameters, but without Pacemaker."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path

from hadb_core import files
from hadb_core.errors import HadbError
from hadb_core.pacemaker import cib_agents, cib_devices
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.process import RunAll, run


def primitive(cib: ET.Element, device: str) -> ET.Element:
    """Return a device's part of the CIB. Raises HadbError where it has none."""
    found = cib.find(f".//primitive[@id='{device}'][@class='stonith']")
    if found is None:
        raise HadbError(f"{device} is not in the CIB")
    return found


def call(
    run_all: RunAll, device: ET.Element, action: str, node: str = "", timeout: float | None = None
) -> None:
    """Carry out an action, for a ``node`` unless it is ``monitor``. Raises CommandFailed with the agent's words."""
    agent, options = device.get("type", ""), {**parameters(device), "action": action}
    if node:
        known = cib_agents.metadata(run(run_all, [agent, "-o", "metadata"]).out)["parameters"]
        options = {**cib_devices.naming(node, options, known), **options}
    stored = {
        key: files.stripped(Path(cib_devices.STORE, device.get("id", ""), key))
        for key, value in options.items()
        if value == cib_devices.STORED
    }
    stdin = "".join(
        f"{key}={value}\n" for key, value in (options | stored).items() if not key.startswith("pcmk_")
    )
    run(run_all, [agent], stdin=stdin, timeout=timeout, hide=stored.values())
