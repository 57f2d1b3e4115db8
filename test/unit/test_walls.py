"""Each folder of hadb_core is a room: what it may import is written here, and in docs/architecture.md."""

import ast
from pathlib import Path

import hadb_core

CORE = Path(hadb_core.__file__).parent
DOORS = {
    "storage": set(),
    "database": set(),
    "backup": {"database"},
    "heartbeat": set(),
    "corosync": set(),
    "fencing": set(),
    "pacemaker": {"storage"},
    "monitor": {"pacemaker", "storage", "database", "corosync"},
    "adoption": {"pacemaker", "database", "corosync"},
    "past": set(),
    "pillar": {"pacemaker", "storage", "database", "corosync", "fencing"},
    "orch": {"pillar", "pacemaker", "storage"},
}


def rooms_imported(source):
    """The folders of hadb_core that a file names in its imports."""
    imports = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]
    names = [f"{getattr(node, 'module', None) or ''}.{alias.name}".strip(".") for node in imports for alias in node.names]
    return {name.split(".")[1] for name in names if name.startswith("hadb_core.")} & DOORS.keys()


def test_every_folder_is_a_known_room():
    assert {path.parent.name for path in CORE.glob("*/*.py")} == DOORS.keys()


def test_no_import_crosses_a_wall():
    crossed = {
        str(path.relative_to(CORE)): sorted(beyond)
        for path in CORE.rglob("*.py")
        if (beyond := rooms_imported(path.read_text()) - DOORS.get(path.parent.name, set()) - {path.parent.name})
    }
    assert crossed == {}


def test_an_import_is_seen_however_it_is_written():
    assert rooms_imported("from hadb_core.pillar import schema") == {"pillar"}
    assert rooms_imported("from hadb_core import orch") == {"orch"}
    assert rooms_imported("def f():\n    import hadb_core.storage.lvm_report") == {"storage"}
    assert rooms_imported("from hadb_core.errors import HadbError") == set()
