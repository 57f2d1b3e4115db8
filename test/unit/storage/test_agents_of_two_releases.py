"""Files are replaced one by one while Pacemaker's monitors go on: an agent meets the common part of another release."""

import os
import subprocess
from pathlib import Path

import pytest
from scenario.formula import released


@pytest.mark.parametrize("release", ["90c44c6", "1c51678"])
@pytest.mark.parametrize("way", ["upgrade", "rollback"])
@pytest.mark.parametrize(("flags", "code"), [("rw", 0), ("rw,emergency_ro", 1)])
def test_the_monitor_of_the_filesystem_tells_the_truth(tmp_path: Path, release, way, flags, code):
    try:
        formula = released.unpack(tmp_path / "old", release)
    except released.NotThereError as error:
        pytest.skip(str(error))
    old, new = (root / "hadb/files/agents" for root in (formula, released.CHECKOUT))
    # The common part is replaced first, in both directions.
    agents, common = (old, new) if way == "upgrade" else (new, old)
    (tmp_path / "mounts").write_text(f"/dev/db-vg/db-vol {tmp_path} ext4 {flags} 0 0\n")
    for name in ("logger", "journalctl"):
        (tmp_path / name).symlink_to("/bin/true")
    environment = {
        "PATH": f"{tmp_path}:{os.environ['PATH']}", "HADB_LIB": str(common), "HADB_MOUNTS": f"{tmp_path}/mounts",
        "HADB_AGENT_STATE": str(tmp_path), "OCF_RESKEY_CRM_meta_timeout": "20000",
        "OCF_RESKEY_device": "/dev/db-vg/db-vol", "OCF_RESKEY_directory": str(tmp_path), "OCF_RESKEY_fstype": "ext4",
    }  # fmt: skip
    argv = ["sh", agents / "filesystem", "monitor"]
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=60)
    assert done.returncode == code, done.stderr
