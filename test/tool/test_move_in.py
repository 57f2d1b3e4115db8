"""docs/howto/move-in.md, typed as it stands: real Nova moves from Debian 12's server to hadb's on Debian 13."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
from scenario.wait import until
from two_sites import PASSWORD as OF_LINK
from two_sites import PATIENCE, Side, identity, moving_in, writing

from documents import ROOT
from hadb_core.database import db_sites

NOVA = Path(sys.prefix).with_name("venv-nova") / "bin"
PAGE = (ROOT / "docs/howto/move-in.md").read_text(encoding="utf-8")
PASSWORD = "tool-test-nova"

# Nova is installed by `make faults`.
pytestmark = pytest.mark.faults


@pytest.fixture
def old_and_new(sites, tmp_path):
    pem, collations = identity(tmp_path), {"loose-character-set-collations": "utf8mb3=utf8mb3_general_ci"}
    both = (
        Side(sites("bookworm"), 1, pem),
        Side(sites("trixie"), 9, pem, **db_sites.OF_MOVING_IN, **collations),
    )
    for side in both:
        side.site.query(f"ALTER USER nova IDENTIFIED BY '{PASSWORD}'", "DROP USER hadb_site")
        side.table, side.password = "nova.instances (uuid, display_name) VALUES (UUID(), {})", PASSWORD
    both[0].site.query(*(f"CREATE DATABASE {name}" for name in ("nova_api", "nova", "nova_cell0")))
    yield both
    both[1].stop_keeping()


def test_nova_moves_in_under_load_and_never_asks_the_old_server_again(old_and_new, tmp_path):
    look, dump, cells = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
    (account,), (connection,) = (
        re.findall(rf"```{kind}\n(.*?)```", PAGE, re.DOTALL) for kind in ("sql", "ini")
    )
    connection = connection.replace("change-me-nova", PASSWORD)
    old, new = old_and_new
    at_old, at_new = (f"127.0.0.1:{side.site.port}" for side in old_and_new)

    def controller(address, script):
        (tmp_path / "nova.conf").write_text(
            "[DEFAULT]\ntransport_url = fake://\n" + connection.replace("10.20.0.50", address)
        )
        manage = f'nova-manage() {{ {NOVA}/nova-manage --config-file={tmp_path}/nova.conf "$@"; }}\n'
        done = subprocess.run(["bash", "-ec", manage + script], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    cell = controller(
        at_old,
        "nova-manage api_db sync; nova-manage cell_v2 map_cell0; nova-manage db sync; "
        "nova-manage cell_v2 create_cell --verbose",
    ).split()[-1]
    old.site.sql(account.replace("10.20.0.%", "127.0.0.1").replace("'change-me-site'", repr(OF_LINK)))
    assert "utf8mb3_general_ci" in old.site.run(["sh", "-ec", look]).stdout
    moving_in(old, new)
    with writing(old, new) as taken:
        until(lambda: len(taken) > 5, PATIENCE, "no writes", 0.1)
        old.site.run(["sh", "-ec", f"cd /tmp; {dump}"])
        (old.site.work / "tmp/old.sql").rename(new.site.outside("/run/seed"))
        new.site.call("dbsite.seed", replace=True)
        new.wait_for()
    old.site.query("SET GLOBAL read_only = ON")
    new.promote()
    arrived = {int(name) for (name,) in new.site.query("SELECT display_name FROM nova.instances")}
    assert arrived == {row for row, _ in taken} and {site for _, site in taken} == {1}
    old.site.kill()
    controller(at_new, f"CELL={cell}\n" + cells.replace("10.20.0.50", at_new))
    listed = controller(at_new, "nova-manage cell_v2 list_cells")
    assert (listed.count(f"@{at_new}/nova"), at_old in listed) == (2, False)
