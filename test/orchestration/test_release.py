"""`make release` on a copy of this checkout with made-up results of the gate, and the install commands afterwards."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from scenario import product
from scenario.gate import tries
from scenario.gate.shards import SHARDS
from scenario.results import RELEASE, Result

from documents import ROOT
from hadb_core import VERSION

NUMBER = f"{RELEASE}.9"
NAMED = Result("server killed", 1.0, [], cause="was killed (signal 9)")
PAGES = ("README.md", "docs/howto/install.md", "docs/howto/upgrade.md")


class Checkout:
    """One in which all shards have passed."""

    def __init__(self, root):
        self.root = shutil.copytree(
            ROOT, root, ignore=shutil.ignore_patterns(".git", "build", "__pycache__", ".*_cache")
        )
        source = root / "_utils/hadb_core/__init__.py"
        source.write_text(source.read_text().replace(VERSION, f"{NUMBER}.dev0"))
        subprocess.run([sys.executable, root / "tools/version.py"], check=True)
        (root / "CHANGELOG.md").write_text("# Changelog\n\n## Unreleased\n\n- News.\n")
        self.git("init", "--quiet", "--initial-branch=main")
        self.git("config", "user.name", "hadb")
        self.git("config", "user.email", "hadb@example.org")
        (root / "test/results/faults.jsonl").unlink()
        self.ran(*(one.name for one in SHARDS))

    def ran(self, *shards, **how):
        for name in shards:
            # The hash leaves the version out, which is the same in this checkout and in the copy.
            made = tries.Try(name, product.fingerprint(), "abc", "2027-01-08", 1, 1, scenarios=[NAMED])
            tries.add(tries.Try(**vars(made) | how), self.root / "test/results/faults.jsonl")
        self.commit()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message=Work")

    def git(self, *words):
        return subprocess.check_output(["git", *words], cwd=self.root, text=True).strip()

    def release(self, *words, **environment):
        argv = ["make", "--assume-old=venv", "release", f"PY={sys.executable}", f"VERSION={NUMBER}", *words]
        done = subprocess.run(
            argv, cwd=self.root, env=os.environ | environment, capture_output=True, text=True
        )
        return done.returncode == 0, done.stdout + done.stderr

    def refusal(self, *words, **environment):
        before = self.git("status", "--porcelain"), self.git("show-ref")
        is_made, said = self.release(*words, **environment)
        assert not is_made and (self.git("status", "--porcelain"), self.git("show-ref")) == before, said
        return said


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "checkout")


def pasted(page, having):
    blocks = re.findall(r"```sh\n(.*?)```", page.read_text(), re.DOTALL)
    (line,) = (line for block in blocks for line in block.splitlines() if having in line)
    return line


def test_the_pasted_commands_install_the_release_and_not_what_follows_it(checkout, tmp_path):
    root = checkout.root
    assert checkout.release("DRY_RUN=1")[0] and not checkout.git("tag")
    is_made, said = checkout.release()
    assert is_made and checkout.git("rev-parse", "HEAD") in said, said
    assert checkout.git("describe", "--dirty") == f"v{NUMBER}"
    assert f"{len(SHARDS)} of {len(SHARDS)} shards have passed on the code" in checkout.git("tag", "-n9")
    assert re.search(rf"\n## {NUMBER} - 20\d\d-\d\d-\d\d\n", (root / "CHANGELOG.md").read_text())
    (wheel,) = (root / "build/dist").glob(f"hadb_formula-{NUMBER}-*.whl")
    with zipfile.ZipFile(wheel) as packed:
        assert f'"{NUMBER}"' in packed.read("saltext/hadb/formula/hadb/release.jinja").decode()
    assert [page for page in PAGES if re.search(r"[ @]main\b", (root / page).read_text())] == []
    assert f"the tag v{NUMBER} exists" in checkout.refusal()

    (root / "FORMULA").write_text("version: later\n")
    checkout.commit()
    clone = pasted(root / "README.md", "git clone").replace("/srv/", f"{tmp_path}/")
    build = pasted(root / "docs/howto/install.md", "pip wheel")
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = os.environ | {"HADB_URL": f"file://{root}", "PATH": path}
    subprocess.run(["sh", "-ec", f"{clone}\n{build}"], cwd=tmp_path, env=environment, check=True)
    assert f"version: '{NUMBER}'" in (tmp_path / "formulas/hadb-formula/FORMULA").read_text()
    assert (tmp_path / wheel.name).exists()


def test_nothing_is_released_that_the_gate_has_not_passed(checkout):
    first, second = (one.name for one in SHARDS[:2])
    assert f"give VERSION={NUMBER}, not '9.9'" in checkout.refusal("VERSION=9.9")
    checkout.ran(first, failures=["a row is lost"])
    assert f"{first} has failed: a row is lost" in checkout.refusal(f"UNAFFECTED={first}")
    checkout.ran(first, second, product="older")
    assert f"other code: {second};" in checkout.refusal(f"UNAFFECTED={first}")
    is_made, said = checkout.release(f"UNAFFECTED={first}, {second}", "DRY_RUN=1")
    assert is_made and f"{len(SHARDS) - 2} of {len(SHARDS)} shards" in said, said

    checkout.ran(first, second)
    (checkout.root / "hadb/new.sls").write_text("")
    assert "?? hadb/new.sls" in checkout.refusal()
    checkout.commit()
    assert f"other code: {first},{second}," in checkout.refusal()


def test_a_release_that_has_failed_half_way_is_finished_by_the_same_command(checkout):
    assert "There is no tag yet" in checkout.refusal(PIP_NO_INDEX="1", PIP_FIND_LINKS="")
    assert checkout.release()[0]
    # As after an interrupt between the commit and the tag.
    commit = checkout.git("rev-parse", "HEAD")
    checkout.git("tag", "--delete", f"v{NUMBER}")
    assert checkout.release()[0]
    assert checkout.git("rev-list", "-1", f"v{NUMBER}") == commit
