"""A backup's checksums, and a working copy that is read while it is made."""

import hashlib
import json
from pathlib import Path

import pytest

from hadb_core.backup.restore import staging
from hadb_core.backup.store import manifest, progress, room
from hadb_core.process import directly

FILES = {
    "empty": b"",
    "shop/small.frm": b"x" * 100,
    "shop/large.ibd": bytes(range(256)) * 9000,
    "#deep/er/larger": bytes(range(256)) * 40000,
}


@pytest.fixture
def backup(tmp_path: Path) -> Path:
    folder = tmp_path / "backup"
    for name, content in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    manifest.write(folder, {})
    return folder


def test_the_manifest_has_the_sha256_of_each_file_by_its_relative_name(backup: Path) -> None:
    listed = json.loads((backup / manifest.NAME).read_text())["files"]
    assert listed == {name: hashlib.sha256(content).hexdigest() for name, content in FILES.items()}
    assert manifest.verify(backup)


@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize("fault", ["has a wrong checksum", "is missing"])
def test_a_backup_and_its_copy_name_a_file_that_differs(backup: Path, name: str, fault: str) -> None:
    (backup / name).write_bytes(FILES[name][:-1] + b"?")
    if fault == "is missing":
        (backup / name).unlink()
    with pytest.raises(manifest.Damaged, match=f"^{name} {fault}$"):
        manifest.verify(backup)
    copy = room.Disk(backup.with_name("copy"))
    copy.path.mkdir()
    opening = staging.opened(directly, backup, copy, "no option file", progress.silent)
    with pytest.raises(manifest.Damaged, match=f"^{name} {fault}$"), opening:
        pytest.fail("a server has started from it")
