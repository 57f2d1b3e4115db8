from __future__ import annotations

from pathlib import Path

import pytest

from hadblab import image_disk, image_kernel, image_root, images
from hadblab.errors import LabError
from hadblab.image_cache import Artefact, Cache, digest_files
from hadblab.run import run


@pytest.fixture
def cache(tmp_path: Path) -> Cache:
    return Cache(tmp_path / "cache", progress=lambda line: None)


def write(target: Path) -> None:
    (target / "made").write_text("content")


def test_failed_build_leaves_nothing_and_is_tried_again(cache: Cache):
    def fail(target: Path) -> None:
        write(target)
        raise LabError("no network")

    with pytest.raises(LabError, match="no network"):
        cache.get(Artefact("thing", "1"), fail)
    assert not [path for path in cache.home.iterdir() if path.is_dir()]
    assert (cache.get(Artefact("thing", "1"), write) / "made").exists()


def test_remains_of_a_killed_builder_are_not_built_upon(cache: Cache):
    remains = cache.home / "thing.partial"
    remains.mkdir(parents=True)
    (remains / "half").write_text("")
    made = cache.get(Artefact("thing", "1"), write)
    assert [path.name for path in made.iterdir()] == ["made"]


def test_prune_keeps_what_was_asked_for_and_what_is_being_built(cache: Cache):
    cache.get(Artefact("thing", "old"), write)
    fresh = Cache(cache.home, progress=lambda line: None)
    fresh.get(Artefact("thing", "new"), write)
    (cache.home / "other.partial").mkdir()
    assert fresh.prune() == ["thing-old"]
    assert {path.name for path in cache.home.iterdir() if path.is_dir()} == {"thing-new", "other.partial"}


@pytest.mark.parametrize("change", ["content", "mode", "name", "link"])
def test_every_change_of_an_input_file_changes_the_digest(tmp_path: Path, change: str):
    tree = tmp_path / "tree"
    tree.mkdir()
    script = tree / "script"
    script.write_text("one")
    (tree / "link").symlink_to("/dev/null")
    before = digest_files(tree)
    if change == "content":
        script.write_text("two")
    elif change == "mode":
        script.chmod(0o755)
    elif change == "name":
        script.rename(tree / "other")
    else:
        (tree / "link").unlink()
        (tree / "link").symlink_to("/dev/zero")
    assert digest_files(tree) != before


def test_blank_node_has_nothing_that_the_formula_installs():
    blank = set(image_root.packages("common", "node"))
    for distro in images.DISTROS:
        offered = set(image_root.packages("repo", f"repo-{distro}"))
        assert not blank & offered
        assert {"pacemaker", "corosync", "crmsh", "lvm2", "multipath-tools"} <= offered
        assert offered & {"mariadb-server", "mysql-server"}


def test_later_overlay_replaces_a_link_by_its_own_file(tmp_path: Path):
    (tmp_path / "etc").mkdir()
    (tmp_path / "outside").write_text("untouched")
    (tmp_path / "etc/fstab").symlink_to(tmp_path / "outside")
    image_disk.overlay(tmp_path, "common")
    assert (tmp_path / "outside").read_text() == "untouched"
    assert not (tmp_path / "etc/fstab").is_symlink()


def test_unknown_distribution_is_refused_before_anything_is_built(monkeypatch, tmp_path: Path):
    monkeypatch.setenv("HADB_LAB_HOME", str(tmp_path))
    with pytest.raises(LabError, match="unknown distribution 'debian11'"):
        images.ensure("debian11", images.SALT, lambda line: None)
    assert not list(tmp_path.iterdir())


def test_failed_command_says_itself_its_status_and_its_last_words():
    with pytest.raises(LabError) as caught:
        run(["sh", "-c", "echo one >&2; echo two >&2; exit 3"])
    assert str(caught.value).endswith("exit status 3: one | two")
    assert "\n" not in str(caught.value)


def test_command_that_is_not_there_and_one_that_hangs_are_lab_errors():
    with pytest.raises(LabError, match="No such file"):
        run(["/nonexistent/program"])
    with pytest.raises(LabError, match="no end after"):
        run(["sleep", "60"], timeout=0.1)


@pytest.mark.parametrize(
    ("console", "boots"),
    [
        ('until [ "$1" = -- ]; do shift; done; shift; echo "$* root=98:0"; echo Kernel panic', True),
        ('echo "Kernel command line: $*"; echo "ptrace set fp regs failed, errno = 14"', False),
    ],
)
def test_a_kernel_boots_only_if_its_first_process_speaks(tmp_path: Path, console: str, *, boots: bool):
    kernel = tmp_path / image_kernel.KERNEL
    # As the real one ends, either way.
    kernel.write_text(f"#!/bin/sh\n{console}\nkill 0\n")
    kernel.chmod(0o755)
    assert image_kernel.boots(tmp_path) is boots
