"""``make release VERSION=x.y.z``: check the gate's results against the code, set the version, build the wheel, and tag.

Nothing is pushed. After an interrupt or a failure, the same command finishes the release.
"""

from __future__ import annotations

import argparse
import datetime
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Iterator
from pathlib import Path

import packaged
import version as copies
from pages import filled
from scenario import product
from scenario.gate import tries
from scenario.gate.report import Report
from scenario.gate.shards import SHARDS

_CHANGELOG, _RESULTS = "CHANGELOG.md", "test/results/reliability.md"
_UNRELEASED = "\n## Unreleased\n"
_PINNING_PAGES = ("README.md", "docs/howto/install.md", "docs/howto/upgrade.md")
# Where their commands name the release: after `git clone`, `git checkout`, pip's URL, and in gitfs_remotes.
_PIN = re.compile(r"(?P<before>--branch |checkout |\}@|- base: )(main|v\d+\.\d+\.\d+)\b")
_WHEELS = "build/dist"


def objections(root: Path, version: str, gate: Report, unaffected: Collection[str]) -> Iterator[str]:
    """Yield what keeps the checkout from being released under that number, each with its remedy."""
    current = _current_version(root)
    if version != current.partition(".dev")[0]:
        yield (
            f"the code is {current}, so give VERSION={current.partition('.dev')[0]}, not '{version}'; "
            f"for another number, change it in {copies.SOURCE}"
        )
    if _git(root, "tag", "--list", f"v{version}"):
        yield f"the tag v{version} exists; begin the next version as CONTRIBUTING.md says"
    if edited := _git(root, "status", "--porcelain"):
        yield f"commit or remove these first:\n{edited}"
    if current != version and _UNRELEASED not in (root / _CHANGELOG).read_text(encoding="utf-8"):
        yield f"{_CHANGELOG} has no section `{_UNRELEASED.strip()}`"
    yield from (f"{problem}; run `make faults`" for problem in gate.problems())
    if outdated := [name for name in gate.of_other_code() if name not in unaffected]:
        yield (
            f"these shards have run on other code: {','.join(outdated)}; run `make faults SHARDS=outdated`, "
            "or name in UNAFFECTED those that the changes since then cannot affect"
        )


def release(root: Path, version: str, gate: Report) -> Path:
    """Commit and tag a clean checkout as that release, and return its wheel. A failure leaves no file edited."""
    try:
        if _current_version(root) != version:
            _write_version(root, version, gate)
        wheel = _build_wheel(root)
        if _git(root, "status", "--porcelain"):
            _git(root, "commit", "--all", f"--message=Release {version}")
    finally:
        _git(root, "checkout", "HEAD", "--", ".")
    _git(root, "tag", "--annotate", f"--message=hadb {version}\n\n{gate.on_this_code()}", f"v{version}")
    return wheel


def _write_version(root: Path, version: str, gate: Report) -> None:
    def read(name: str) -> str:
        return (root / name).read_text(encoding="utf-8")

    texts = {
        copies.SOURCE: read(copies.SOURCE).replace(f'"{_current_version(root)}"', f'"{version}"'),
        _CHANGELOG: read(_CHANGELOG).replace(_UNRELEASED, f"\n## {version} - {datetime.date.today()}\n"),
        _RESULTS: filled(read(_RESULTS), "faults", gate.markdown()),
        **{page: _PIN.sub(rf"\g<before>v{version}", read(page)) for page in _PINNING_PAGES},
    }
    for name, text in texts.items():
        (root / name).write_text(text, encoding="utf-8")
    copies.write(root)


def _build_wheel(root: Path) -> Path:
    (root / _WHEELS).mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch:
        return Path(shutil.copy(packaged.build_wheel(Path(scratch), root=root), root / _WHEELS))


def _current_version(root: Path) -> str:
    return str(runpy.run_path(str(root / copies.SOURCE))["VERSION"])


def _git(root: Path, *words: str) -> str:
    return subprocess.check_output(["git", "-C", str(root), *words], text=True).rstrip()


def main(words: list[str], root: Path = copies.ROOT) -> int:
    """Carry out one command line; return 0 when the release is made, or in a dry run could be."""
    parser = argparse.ArgumentParser(prog="release", description="Makes a release of the checkout.")
    parser.add_argument("version", help="x.y.z")
    parser.add_argument("--unaffected", default="", metavar="a,b", help="shards whose older result holds")
    parser.add_argument("--dry-run", action="store_true", help="only check")
    chosen = parser.parse_args(words)
    version = chosen.version.strip().removeprefix("v")
    kept = tries.read(root / tries.FILE.relative_to(copies.ROOT))
    gate = Report([one.name for one in SHARDS], kept, product.fingerprint(root))
    if found := list(objections(root, version, gate, chosen.unaffected.replace(",", " ").split())):
        print("release: nothing was changed.", *found, sep="\n- ", file=sys.stderr)
        return 1
    print(gate.on_this_code())
    if chosen.dry_run:
        print(f"{version} can be released.")
        return 0
    try:
        wheel = release(root, version, gate)
    except subprocess.SubprocessError as error:
        print(f"release: {error} There is no tag yet; the same command finishes it.", file=sys.stderr)
        return 1
    print(f"v{version} is commit {_git(root, 'rev-parse', 'HEAD')}, and its wheel {wheel}.")
    print(f"To publish it: git push --atomic origin HEAD v{version}")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
