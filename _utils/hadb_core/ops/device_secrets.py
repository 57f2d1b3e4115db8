"""The secrets of fence devices that Pacemaker reads from files of its own, for root only. No plan shows one."""

from __future__ import annotations

from pathlib import Path

from hadb_core import files
from hadb_core.host import Host
from hadb_core.pacemaker import cib_devices
from hadb_core.pillar import document as documents
from hadb_core.plan import Plan, Step
from hadb_core.settings import Document


def plan(host: Host, document: Document, directory: str) -> Plan:
    """Return which files in Pacemaker's directory have to be written, and which are of a device that has gone."""
    wanted = _wanted(host, document, directory)
    ours = set(filter(_is_ours, Path(directory).glob("fence-*/*")))
    writes = [
        Step("write", str(path), "not as in the pillar" if path.exists() else None, "as in the pillar")
        for path, text in wanted.items()
        if files.read(path) != text or path.stat().st_mode & 0o077
    ]
    removals = [Step("remove", str(path), "not in the pillar", None) for path in sorted(ours - set(wanted))]
    return Plan((*writes, *removals))


def apply(host: Host, document: Document, directory: str, planned: Plan) -> None:
    """Carry out what :func:`plan` has returned."""
    wanted = _wanted(host, document, directory)
    for step in planned.steps:
        if step.do == "write":
            files.replace(step.path, wanted[Path(step.path)], mode=0o600)
        else:
            Path(step.path).unlink()


def _wanted(host: Host, document: Document, directory: str) -> dict[Path, str]:
    return {
        Path(directory, file): text
        for place, key in cib_devices.stored(document).items()
        for file, text in cib_devices.store_files(place, documents.secret(host.pillar, key)).items()
    }


def _is_ours(path: Path) -> bool:
    """Of each secret that hadb has stored it has a file of its own too, which a later state removes."""
    return Path(cib_devices.SECRETS, f"{path.parent.name.removeprefix('fence-')}-{path.stem}").exists()
