"""hadb beside the real apt and dpkg: their lock, a simulated upgrade, and the site's policy-rc.d."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import chroots
import pytest
from database_chroot import ENVIRONMENT, REPO

from documents import document  # type: ignore[import-not-found]

POLICY = "/usr/sbin/policy-rc.d"
BACKUPS = "/var/cache/salt/minion/file_backup"
# Installed packages write all over the system, so the chroot gets a layer for that.
_BOOT = """mount -t tmpfs layer "$1" && cd "$1" && mkdir upper work root &&
mount -t overlay -o "lowerdir=$0,upperdir=upper,workdir=work" layered root && mount --bind /dev root/dev &&
mount -t proc proc root/proc && mount --bind -o ro "$2" root/mnt && exec chroot root sh -c 'echo up; exec cat'"""
_PRELUDE = """
import json, pathlib, sys
from hadb_core.errors import HadbError
from hadb_core.host import Host
from hadb_core.ops import apt, service_policy
from hadb_core.outcome import carry_out, converge

told = []
host = Host(progress=told.append, document=lambda: json.loads(sys.argv[1]))

def policy(guard, test=False):
    plan = lambda: service_policy.plan(host, guard, pathlib.Path(sys.argv[2]))
    return converge("", plan=plan, apply=lambda steps: carry_out(host, service_policy, steps), test=test, done="")

try:
    print(json.dumps(eval(sys.argv[3])))
except HadbError as error:
    print(json.dumps({"error": str(error)}))
"""
# `package NAME VERSION [FIELD]` builds /srv/NAME_VERSION.deb of what is in /tmp/NAME.
# `offer` makes /srv apt's only source.
_SHELL = r"""
package() {
    mkdir -p /tmp/$1/DEBIAN
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n%b' \
        $1 $2 "${3:+$3\n}" >/tmp/$1/DEBIAN/control
    dpkg-deb -Znone --build /tmp/$1 /srv/$1_$2.deb >/dev/null
}
offer() {
    for deb in /srv/*.deb; do
        dpkg-deb --field $deb; printf 'Filename: ./%s\nSize: %s\n\n' ${deb##*/} $(stat -c %s $deb)
    done >/srv/Packages
    rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list
}
forbid_cron() { mkdir -p ${1%/*}; printf '#!/bin/sh\ncase "$*" in *cron*) exit 101 ;; esac\n' >$1; chmod 755 $1; }
"""
# The site's policy forbids cron. The last one does as policyrcd-script-zg2.
SITES = {
    "file": f"forbid_cron {POLICY}",
    "link": f"forbid_cron /usr/local/sbin/ours; ln -s ../local/sbin/ours {POLICY}",
    "package": f"forbid_cron /tmp/ours{POLICY}; package ours 1; dpkg --install /srv/ours_1.deb",
    "alternative": f"forbid_cron /usr/sbin/ours; update-alternatives --install {POLICY} policy-rc.d /usr/sbin/ours 10",
}
# What the state of release 1.3.0 does: Salt writes through a link, and keeps a copy.
AS_RELEASED = f"""end=$(readlink -f {POLICY})
if [ -e $end ]; then mkdir -p {BACKUPS}${{end%/*}}; cp $end {BACKUPS}${{end}}_$(date +%a_%b_%d_%T_%N_%Y); fi
cat >$end <<'END'
#!/bin/sh
# Managed by hadb (Salt). Packages may not start, stop or restart what Pacemaker or an operator
case "$*" in *pacemaker*) exit 101 ;; esac
END
chmod 755 $end"""
SLOW = """mkdir -p /tmp/slow/DEBIAN
printf '#!/bin/sh\\ntouch /tmp/began; until [ -e /tmp/go-on ]; do sleep 0.1; done\\n' >/tmp/slow/DEBIAN/postinst
chmod 755 /tmp/slow/DEBIAN/postinst; package slow 1
dpkg --install /srv/slow_1.deb >/dev/null 2>&1 &
timeout 60 sh -c 'until [ -e /tmp/began ]; do sleep 0.1; done'"""


class Node:
    """A Debian without a network, whose changes and processes end with the test."""

    def __init__(self, init: str) -> None:
        self._enter = ["nsenter", f"--target={init}", "--mount", "--net", "--pid", "--root", "--wd"]

    def _run(self, *argv: str) -> str:
        done = subprocess.run(
            [*self._enter, *argv], env=ENVIRONMENT, capture_output=True, text=True, timeout=180
        )
        assert not done.returncode, done
        return done.stdout

    def type(self, script: str) -> str:
        return self._run("sh", "-ec", _SHELL + script)

    def value(self, expression: str) -> Any:
        python = ("env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", _PRELUDE)
        return json.loads(self._run(*python, json.dumps(document()), BACKUPS, expression))

    def converge(self, guard: bool) -> dict[str, Any]:
        foreseen, real, again = self.value(f"policy({guard}, test=True), policy({guard}), policy({guard})")
        assert real["result"] is True and real["changes"] == foreseen["changes"], real
        assert (again["result"], again["changes"]) == (True, {})
        return dict(real)

    def forbidden(self) -> set[str]:
        """Return the services that a package's script would not restart."""
        said = self.type(
            "for unit in pacemaker cron ssh; do"
            " deb-systemd-invoke restart $unit.service 2>&1 | grep -q 'returned 101' && echo $unit; done; true"
        )
        return set(said.split())

    def policies(self) -> str:
        return self.type(
            "find /usr/sbin/policy-rc.d* -printf '%p %y %m %l\\n' 2>&1 || true; dpkg-divert --list '*policy-rc*'"
        )


@pytest.fixture(params=chroots.WITH_MARIADB)
def node(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Node]:
    unshare = ["unshare", "--mount", "--net", "--pid", "--kill-child"]
    argv = [*unshare, "sh", "-c", _BOOT, str(chroots.chroot(request.param)), str(tmp_path), str(REPO)]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as boot:
        assert boot.stdout and boot.stdout.readline() == b"up\n"
        made = Node(subprocess.check_output(["pgrep", "-P", str(boot.pid)], text=True).strip())
        made.type(f"rm -f {POLICY}")
        yield made


@pytest.mark.parametrize("site", SITES)
@pytest.mark.parametrize("order", ["site first", "hadb first", "site, then 1.3.0"])
def test_the_sites_policy_stays_in_force_and_is_given_back(node: Node, site: str, order: str) -> None:
    if order == "hadb first":
        node.converge(guard=True)
        assert node.forbidden() == {"pacemaker"}
        if site in ("package", "alternative"):
            node.type(SITES[site])
            assert node.forbidden() == {"pacemaker", "cron"}
        else:
            # Whoever replaces the guard by hand has it back with the next run.
            node.type(f"rm {POLICY}; {SITES[site]}")
    else:
        node.type(SITES[site])
    before = node.policies()
    if order == "site, then 1.3.0":
        node.type(AS_RELEASED)
        assert node.forbidden() == {"pacemaker"}
    node.converge(guard=True)
    assert node.forbidden() == {"pacemaker", "cron"}
    node.converge(guard=False)
    assert node.forbidden() == {"cron"}
    assert order == "hadb first" or node.policies() == before


@pytest.mark.parametrize("site", ["package", "alternative"])
def test_the_guard_outlasts_the_coming_and_going_of_a_policy(node: Node, site: str) -> None:
    without = node.policies()
    node.type(SITES[site])
    node.converge(guard=True)
    node.type(SITES[site])
    assert node.forbidden() == {"pacemaker", "cron"}
    node.type("dpkg --purge ours; update-alternatives --remove policy-rc.d /usr/sbin/ours")
    assert node.forbidden() == {"pacemaker"}
    node.converge(guard=False)
    assert node.policies() == without


@pytest.mark.parametrize("site", ["file", "alternative"])
def test_the_way_back_to_the_release_and_forth_again_loses_no_policy(node: Node, site: str) -> None:
    node.type(SITES[site])
    node.converge(guard=True)
    node.type(AS_RELEASED)
    assert "pacemaker" in node.forbidden()
    node.converge(guard=True)
    assert node.forbidden() == {"pacemaker", "cron"}


def test_after_the_releases_removal_one_command_gives_the_policy_back(node: Node) -> None:
    node.type(SITES["file"])
    node.converge(guard=True)
    node.type(f"rm {POLICY}; dpkg-divert --local --rename --remove {POLICY}")
    assert node.forbidden() == {"cron"}


@pytest.mark.parametrize("site", ["file", "alternative"])
def test_removal_gives_back_what_the_release_has_overwritten(node: Node, site: str) -> None:
    node.type(f"{SITES[site]}\n{AS_RELEASED}")
    node.converge(guard=False)
    assert node.forbidden() == {"cron"}


def test_an_overwritten_policy_of_which_there_is_no_copy_is_named(node: Node) -> None:
    node.type(f"{SITES['alternative']}\n{AS_RELEASED}\nrm -r {BACKUPS}")
    assert "has overwritten /usr/sbin/ours" in node.converge(guard=True)["comment"]
    assert node.forbidden() == {"pacemaker"}


def test_a_policy_that_calls_the_guard_in_turn_ends(node: Node) -> None:
    node.type(f"{SITES['file']}; echo 'exec {POLICY} \"$@\"' >>{POLICY}")
    node.converge(guard=True)
    assert node.forbidden() == {"pacemaker", "cron"}


def test_a_running_dpkg_is_named_and_waited_for_and_only_a_killed_one_is_broken(node: Node) -> None:
    node.type(SLOW)
    refused = node.value("setattr(apt, 'PATIENCE', 1), apt.half_installed(host)")["error"]
    assert "waited 1 s in vain for dpkg (process " in refused and "/var/lib/dpkg/lock-frontend" in refused
    # The package's script goes on only when hadb has said that it waits.
    releasing = "Host(progress=lambda line: pathlib.Path('/tmp/go-on').touch())"
    assert node.value(f"apt.half_installed({releasing}, progress=True)") is False
    node.type(f"rm /tmp/began /tmp/go-on\n{SLOW}\nkill -KILL $!; touch /tmp/go-on; offer")
    assert node.value("apt.half_installed(host)") is True
    assert node.value("apt.finish_installation(host), apt.half_installed(host)") == [None, False]


def test_the_simulation_tells_what_would_be_removed_and_a_hold_prevents_it(node: Node) -> None:
    node.type(
        """package rival 1; package spare 1; dpkg --install /srv/*.deb
        package rival 2 'Conflicts: spare, crmsh\\nPriority: required\\nEssential: yes'; offer
        printf '#!/bin/sh\\necho inactive\\n' >/usr/bin/systemctl"""
    )
    assert node.value("apt.simulated_upgrade(host)") == {
        "new_versions": {"rival": "2"},
        "removed": ["crmsh", "spare"],
        "removed_but_needed": ["crmsh"],
    }
    node.type("apt-mark hold crmsh")
    assert node.value("apt.simulated_upgrade(host)")["removed_but_needed"] == []
