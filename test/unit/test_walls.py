"""Each folder of hadb_core is a room: what it may import is written here, and in docs/architecture.md."""

import ast
from pathlib import Path

import hadb_core

CORE = Path(hadb_core.__file__).parent
DOORS = {
    "storage": set(),
    "database": set(),
    "effects": {"storage", "database", "fencing", "pacemaker", "past"},
    "checks": {"storage", "database", "corosync", "fencing", "pacemaker", "pillar", "effects", "port"},
    "backup": {"database", "effects", "checks"},
    "heartbeat": set(),
    "corosync": set(),
    "fencing": set(),
    "pacemaker": {"storage"},
    "status": {"pacemaker", "effects", "checks"},
    "monitor": {"pacemaker", "database", "corosync", "effects", "checks", "status", "port", "sites"},
    "port": {"effects"},
    "sites": {"backup", "database", "effects"},
    "drill": {"checks", "corosync", "database", "effects", "pacemaker", "pillar", "status", "storage"},
    "adoption": {"pacemaker", "storage", "database", "corosync"},
    "past": set(),
    "pillar": {"pacemaker", "storage", "database", "corosync", "fencing"},
    "orch": {"pillar", "pacemaker", "storage", "database"},
}
# The operations may use every room, and no room may use them.
DOORS["ops"] = set(DOORS)
# The folders of backup/. Each imports only those after it, and none the services that lie above them.
BACKUP_LAYERS = ["remote", "restore", "save", "tables", "servers", "routes", "store"]

ACTING = {"effects", "checks", "backup", "status", "monitor", "port", "drill", "sites", "ops"}
# What reaches the world: modules, and methods wherever they come from.
WORLD = ("hadb_core.files", "hadb_core.untrusted", "hadb_core.process.run", "hadb_core.process.directly", "salt",
         "hadb_core.process.bounded", "hadb_core.process.start", "hadb_core.process.find", "hadb_core.waiting",
         "subprocess", "socket", "shutil", "fcntl", "urllib.request", "threading")
TOUCHES = {"open", "read_text", "read_bytes", "write_text", "exists", "is_dir", "is_file", "is_mount", "iterdir",
           "glob", "stat", "statvfs", "sleep", "monotonic", "time", "now"}


def imported(source):
    imports = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]
    return [f"{getattr(node, 'module', None) or ''}.{alias.name}".strip(".") for node in imports for alias in node.names]


def rooms_imported(source):
    """The folders of hadb_core that a file names in its imports."""
    return {name.split(".")[1] for name in imported(source) if name.startswith("hadb_core.")} & DOORS.keys()


def room_of(path):
    """The folder of hadb_core that a file lies in, however deep; "" for a file at the top."""
    return path.relative_to(CORE).parts[0] if path.parent != CORE else ""


def backup_parts_imported(source):
    """The folders and services of backup/ that a file names in its imports."""
    return {name.split(".")[2] for name in imported(source) if name.startswith("hadb_core.backup.")}


def effects(source):
    """What a file imports or calls that runs a program, opens a file or looks at the clock."""
    calls = [node.func for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call)]
    called = {getattr(one, "attr", "") for one in calls} | ({getattr(one, "id", "") for one in calls} & {"open"})
    return (called & TOUCHES) | {one for one in WORLD for name in imported(source) if f"{name}.".startswith(f"{one}.")}


def test_every_folder_is_a_known_room():
    assert {room_of(path) for path in CORE.glob("*/**/*.py")} == DOORS.keys()


def test_no_import_crosses_a_wall():
    crossed = {
        str(path.relative_to(CORE)): sorted(beyond)
        for path in CORE.rglob("*.py")
        if (beyond := rooms_imported(path.read_text()) - DOORS.get(room_of(path), set()) - {room_of(path)})
    }
    assert crossed == {}


def test_the_folders_of_backup_import_in_one_direction():
    assert {path.parent.name for path in CORE.glob("backup/*/**/*.py")} == set(BACKUP_LAYERS)
    upwards = {
        str(path.relative_to(CORE)): sorted(above)
        for at, layer in enumerate(BACKUP_LAYERS)
        for path in CORE.glob(f"backup/{layer}/*.py")
        if (above := backup_parts_imported(path.read_text()) - set(BACKUP_LAYERS[at:]))
    }
    assert upwards == {}
    assert backup_parts_imported("from hadb_core.backup import job, save") == {"job", "save"}


def test_the_other_rooms_are_pure():
    pure = [path for path in CORE.glob("*/**/*.py") if room_of(path) not in ACTING]
    assert {path.name: found for path in pure if (found := effects(path.read_text()))} == {}
    assert effects("from hadb_core import files\nPath('/').exists()") == {"hadb_core.files", "exists"}


def test_an_import_is_seen_however_it_is_written():
    assert rooms_imported("from hadb_core.pillar import schema") == {"pillar"}
    assert rooms_imported("from hadb_core import orch") == {"orch"}
    assert rooms_imported("def f():\n    import hadb_core.storage.lvm_report") == {"storage"}
    assert rooms_imported("from hadb_core.errors import HadbError") == set()
