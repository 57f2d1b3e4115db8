"""Fence devices beside the BMCs, ``hadb:nodes:NODE:fencing``: any fence agent, held against what it says about itself."""

from __future__ import annotations

import difflib
import hashlib
from collections.abc import Collection, Mapping
from typing import Any

from hadb_core import secret_values
from hadb_core.findings import Finding, finding
from hadb_core.pacemaker.cib_primitive import text

# hadb.fencing keeps a file there for each BMC's password, by its address, and for each secret of these devices.
SECRETS = "/etc/hadb/bmc"
# Where a parameter has this value, the fencer reads it from DEVICE/PARAMETER in that directory; see cibsecret(8).
STORED, STORE = "lrm://", "/var/lib/pacemaker/lrm/secrets"

# What agents call the outlet, or the name by which a chassis or a hypervisor knows the machine.
_TARGET = ("port", "plug")
_OFF = 2

Document = Mapping[str, Any]


def others(document: Document, node: str) -> Mapping[str, Any]:
    """Return the devices beside the BMC that fence a node, by the names that the pillar gives them."""
    found: Mapping[str, Any] = document["nodes"][node].get("fencing", {})
    return found


def names(document: Document, node: str) -> list[str]:
    """Return what the cluster calls the devices that fence a node; the BMC's comes first."""
    bmc = [f"fence-{node}"] if "bmc" in document["nodes"][node] else []
    return [*bmc, *(f"fence-{node}-{name}" for name in others(document, node)), *of_sbd(document, node)]


def of_sbd(document: Document, node: str) -> list[str]:
    """Return the name of the device that sends a node its poison pill, or nothing."""
    return [f"fence-{node}-sbd"] if document["fencing"].get("sbd") else []


def parameters(document: Document, node: str, name: str) -> dict[str, str]:
    """Return a device's parameters for the CIB: for each secret, how it is read from a file that only root can read."""
    device = others(document, node)[name]
    secrets = device.get("secrets", {})
    # hadb/fencing/passwords.sls gives the files their names.
    scripts = {f"{key}_script": f"cat {SECRETS}/{node}-{name}-{key}" for key in secrets if _has_script(key)}
    return _options(device) | scripts | {key: STORED for key in secrets if not _has_script(key)}


def open_secrets(document: Document) -> list[str]:
    """Return a fault for each option that is a secret. A redacted document would give the device ``(hidden)`` for it."""
    return [
        f"{one.found}; {one.remedy}"
        for node in document["nodes"]
        for name, device in others(document, node).items()
        for one in _open_secrets(f"hadb:nodes:{node}:fencing:{name}", device)
    ]


def stored(document: Document) -> dict[str, str]:
    """Return the pillar's key of each secret that Pacemaker reads itself, by its file below :data:`STORE`."""
    return {
        f"fence-{node}-{name}/{key}": f"hadb:nodes:{node}:fencing:{name}:secrets:{key}"
        for node in document["nodes"]
        for name, device in others(document, node).items()
        for key in device.get("secrets", {})
        if not _has_script(key)
    }


def store_files(file: str, secret: str) -> dict[str, str]:
    """Return the text of such a file, and that of the checksum without which Pacemaker does not use it."""
    value = _on_a_line(secret)
    checksum = hashlib.md5(value.encode(), usedforsecurity=False).hexdigest()
    return {file: f"{value}\n", f"{file}.sign": f"{checksum}\n"}


def question(node: str, device: Mapping[str, Any], known: Collection[str], secrets: Mapping[str, str]) -> str:
    """Return what an agent reads when it is asked for the power of a node, as Pacemaker gives it its parameters."""
    given = _options(device) | {key: _on_a_line(value) for key, value in secrets.items()}
    lines = {"action": "status", **naming(node, given, known), **given}
    return "".join(f"{key}={value}\n" for key, value in lines.items())


def naming(node: str, given: Collection[str], known: Collection[str]) -> dict[str, str]:
    """Return the parameters that Pacemaker adds to the ``given`` ones, to tell an agent which node is meant."""
    target = next((key for key in _TARGET if key in known), "")
    return {"nodename": node, **({target: node} if target and not set(given) & set(_TARGET) else {})}


def faults(path: str, device: Mapping[str, Any], known: Collection[str]) -> list[Finding]:
    """Return which parameters the agent does not have, which it would ignore, and which passwords it cannot read from a file.

    path
        Where the pillar has the device.
    known
        ``parameters`` of :func:`hadb_core.pacemaker.cib_agents.metadata`.
    """
    agent = device["agent"]
    # To ask the device with `(hidden)` for its password could lock the account.
    found = _open_secrets(path, device)
    for part in ("options", "secrets"):
        for key in (key for key in device.get(part, {}) if key not in known):
            near = difflib.get_close_matches(key, known, 1)
            remedy = (
                f"rename `{path}:{part}:{key}` to `{near[0]}`" if near else f"remove `{path}:{part}:{key}`"
            )
            found.append(_fault(f"{agent} has no parameter {key}", remedy))
    for key in filter(_has_script, device.get("secrets", {})):
        if key in known and f"{key}_script" not in known:
            why = f"{agent} has no parameter {key}_script, by which hadb hands over a password"
            found.append(_fault(why, f"use another way to log in than `{path}:secrets:{key}`"))
    return found


def answer(path: str, node: str, code: int, said: str) -> list[Finding]:
    """Return what is wrong with a device by what its agent answered to :func:`question`.

    code
        Its exit code: 0 for on, 2 for off.
    said
        What it printed.
    """
    if code == _OFF:
        wrong = (
            f"{path} says that its machine is off, but {node} is running: it would fence a different machine"
        )
        return [_fault(wrong, f"correct `{path}:options`")]
    if code:
        lines = [line.strip() for line in said.splitlines() if line.strip()]
        wrong = (
            f"{path} does not report the power state of {node}: {lines[-1] if lines else f'exit code {code}'}"
        )
        return [_fault(wrong, f"correct `{path}`, or repair the device")]
    return []


def _open_secrets(path: str, device: Mapping[str, Any]) -> list[Finding]:
    return [
        _fault(f"{path}:options:{key}: has a secret", "`salt-run hadb.check` says where it belongs")
        for key, value in device.get("options", {}).items()
        if secret_values.is_secret(key, value)
    ]


def _has_script(key: str) -> bool:
    """Agents have a twin of each password that runs a command, and none of a community, a key or a token."""
    return "passw" in key


def _on_a_line(secret: str) -> str:
    """Return a secret for an agent's standard input, from which the agent strips a pair of double quotes."""
    return f'"{secret}"' if len(secret) > 1 and secret[0] == secret[-1] == '"' else secret


def _options(device: Mapping[str, Any]) -> dict[str, str]:
    return {key: text(value) for key, value in device.get("options", {}).items()}


def _fault(found: str, remedy: str) -> Finding:
    return finding("fence-device", found, remedy)
