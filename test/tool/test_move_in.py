"""docs/howto/move-in.md, typed as it stands: real Nova moves from Debian 12's server to hadb's on Debian 13."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
from database_chroot import Node, database

from documents import ROOT

NOVA = Path(sys.prefix).with_name("venv-nova") / "bin"
PAGE = (ROOT / "docs/howto/move-in.md").read_text(encoding="utf-8")
OLD, NEW = "127.0.7.51", "127.0.7.50"
PASSWORD = "tool-test-nova"

# Nova is installed by `make faults`.
pytestmark = pytest.mark.faults


@pytest.fixture
def server(tmp_path):
    made = []

    def start(suite, address, **settings):
        node = Node(
            suite, tmp_path / suite, {"hadb": {"database": {"accounts": {"nova": {"password": PASSWORD}}}}}
        )
        made.append(node)
        node.made(database("mariadb", 3306, **settings) | {"bind_address": address})
        node.start()
        done = node.state("dbinstance.content_present", name="/dbmnt/mysql", mount_point="/dbmnt", flavour="mariadb",
                          presets=["openstack_nova"], databases={}, accounts={"nova": {}})  # fmt: skip
        assert done["result"], done["comment"]
        return node

    yield start
    for node in made:
        node.stop()


def test_nova_moves_in_and_never_asks_the_old_server_again(server, tmp_path):
    look, dump, load, cells = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
    (connection,) = re.findall(r"```ini\n(.*?)```", PAGE, re.DOTALL)
    connection = connection.replace("change-me-nova", PASSWORD)
    old = server("bookworm", OLD)
    new = server("trixie", NEW, **{"loose-character-set-collations": "utf8mb3=utf8mb3_general_ci"})

    def controller(address, script):
        (tmp_path / "nova.conf").write_text(
            "[DEFAULT]\ntransport_url = fake://\n" + connection.replace("10.20.0.50", address)
        )
        manage = f'nova-manage() {{ {NOVA}/nova-manage --config-file={tmp_path}/nova.conf "$@"; }}\n'
        done = subprocess.run(["bash", "-ec", manage + script], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    cell = controller(
        OLD,
        "nova-manage api_db sync; nova-manage cell_v2 map_cell0; nova-manage db sync; "
        "nova-manage cell_v2 create_cell --verbose",
    ).split()[-1]
    old.sql("INSERT INTO nova.instances (uuid, display_name) VALUES (UUID(), 'one')")
    assert "utf8mb3_general_ci" in old.run(["sh", "-ec", look]).stdout
    counted = old.run(["sh", "-ec", f"cd /tmp; {dump}"]).stdout
    (old.work / "tmp/nova.sql").rename(new.work / "tmp/nova.sql")
    assert new.run(["sh", "-ec", f"cd /tmp; {load}"]).stdout == counted
    assert counted.split()[1::2] == ["1", "2"]
    old.stop()
    controller(NEW, f"CELL={cell}\n" + cells.replace("10.20.0.50", NEW))
    listed = controller(NEW, "nova-manage cell_v2 list_cells")
    assert (listed.count(f"@{NEW}/nova"), OLD in listed) == (2, False)
