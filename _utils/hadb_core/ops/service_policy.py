"""``/usr/sbin/policy-rc.d``, which packages ask before they start or stop a service: hadb's guard, and the site's own.

The guard is a plain file, because update-alternatives replaces only links, and a diversion keeps packages' files off
its place. It finds the site's policy anew at each call, so one that is installed later counts at once.
"""

from __future__ import annotations

import glob
import os
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files
from hadb_core.host import Host
from hadb_core.ops import apt
from hadb_core.plan import Plan, Step

_POLICY = Path("/usr/sbin/policy-rc.d")
_OF_SITE = Path("/usr/sbin/policy-rc.d.site")
_ALTERNATIVE = Path("/etc/alternatives/policy-rc.d")
# How the guard of every release begins.
_MARK = "#!/bin/sh\n# Managed by hadb (Salt). Packages may not start, stop or restart"
_GUARD = f"""{_MARK} what Pacemaker or an operator
# decides about. 101 is "forbidden by policy", see /usr/share/doc/init-system-helpers/README.policy-rc.d.gz.
for word in "$@"; do
    case "${{word%.*}}" in
        corosync | corosync-qdevice | pacemaker | sbd | mariadb | mysql | mysqld) exit 101 ;;
    esac
done
# The site's own policy decides about all other services. It may be a wrapper that calls this file in turn.
[ -z "$HADB_POLICY_ASKED" ] || exit 0
export HADB_POLICY_ASKED=1
for policy in {_OF_SITE} {_ALTERNATIVE}; do
    [ ! -x "$policy" ] || exec "$policy" "$@"
done
exit 0
"""


def plan(host: Host, guard: bool, backups: Path) -> Plan:
    """Return what it takes to have the site's policy in force, behind the guard or without it.

    backups
        The minion's copies of the files that states have replaced.
    """
    diverted_to = Path(host.run("dpkg-divert", "--truename", str(_POLICY)).out)
    steps, remarks = [], []
    for overwritten, place in _overwritten(is_diverted=diverted_to == _OF_SITE):
        if copy := _last_of_the_site(backups / overwritten.relative_to("/")):
            paths = {"copy": copy, "place": place}
            steps.append(Step("restore", str(place), "overwritten by hadb", f"as {copy}", paths))
        elif overwritten != _POLICY:
            remarks.append(
                f"An earlier hadb has overwritten {overwritten}, and {backups} has no copy: put it back, or "
                f"reinstall the package that `dpkg --search {overwritten}` names"
            )
    has_guard = not _POLICY.is_symlink() and _is_hadbs(_POLICY)
    if guard:
        # A diversion of the site's own keeps packages off the place just as well.
        if diverted_to == _POLICY:
            steps.append(Step("divert", f"packages' {_POLICY}", None, f"diverted to {_OF_SITE}"))
        if os.path.lexists(_POLICY) and not has_guard and not _is_link_to_alternative():
            steps.append(Step("set_aside", str(_OF_SITE), None, f"the site's {_POLICY}"))
        if not (has_guard and files.read(_POLICY) == _GUARD and os.access(_POLICY, os.X_OK)):
            steps.append(Step("write_guard", str(_POLICY), None, "hadb's guard, then the site's policy"))
    else:
        if has_guard or (os.path.lexists(_OF_SITE) and not os.path.lexists(_POLICY)):
            steps.append(Step("give_back", str(_POLICY), "hadb's guard", "the site's policy, if any"))
        if diverted_to == _OF_SITE:
            steps.append(Step("undivert", f"packages' {_POLICY}", f"diverted to {_OF_SITE}", None))
    return Plan(tuple(steps), tuple(remarks))


def _overwritten(is_diverted: bool) -> Iterator[tuple[Path, Path]]:
    """Yield each file that releases up to 1.3 may have written over, and the place for what it held.

    They wrote through a link, into the file at its end.
    """
    links = (path for path in (_POLICY, _OF_SITE, _ALTERNATIVE) if path.is_symlink() and _is_hadbs(path))
    yield from ((end, end) for end in sorted({link.resolve() for link in links} - {_POLICY}))
    # With the diversion this was seen to before: the site may have deleted its policy since.
    is_new_here = not is_diverted and not os.path.lexists(_OF_SITE)
    if is_new_here and not _POLICY.is_symlink() and _is_hadbs(_POLICY) and files.read(_POLICY) != _GUARD:
        yield _POLICY, _OF_SITE


def _last_of_the_site(copied: Path) -> Path | None:
    """Return the newest of Salt's copies of a file, ``NAME_TIME``, that is not a guard."""
    copies = (copy for copy in copied.parent.glob(f"{glob.escape(copied.name)}_*") if not _is_hadbs(copy))
    return max(copies, key=files.changed, default=None)


def _is_hadbs(path: Path) -> bool:
    return (files.read(path) or "").startswith(_MARK)


def _is_link_to_alternative() -> bool:
    return _POLICY.is_symlink() and _POLICY.readlink() == _ALTERNATIVE


def restore(host: Host, copy: Path, place: Path) -> None:
    """Put back what the site had. Salt's copy has the file's permissions, which say whether it was in force."""
    files.replace(place, copy.read_bytes(), mode=copy.stat().st_mode & 0o777)


def divert(host: Host) -> None:
    """Have dpkg put a package's policy beside the guard. A dpkg that runs would not hear of it."""
    apt.wait_for_lock(host.progress)
    host.run("dpkg-divert", "--local", "--no-rename", "--divert", str(_OF_SITE), "--add", str(_POLICY))


def undivert(host: Host) -> None:
    """Undo :func:`divert`."""
    apt.wait_for_lock(host.progress)
    host.run("dpkg-divert", "--local", "--no-rename", "--divert", str(_OF_SITE), "--remove", str(_POLICY))


def set_aside(host: Host) -> None:
    """Give the site's file or link its second name. It keeps the first until the guard comes: there is no gap."""
    if _OF_SITE.is_file() and not _OF_SITE.is_symlink():
        files.keep(_OF_SITE, _MARK)
    host.run("cp", "--archive", "--remove-destination", str(_POLICY), str(_OF_SITE))
    host.run("sync", "--file-system", str(_OF_SITE.parent))


def write_guard(host: Host) -> None:
    """Replace the file or the link itself, never what a link leads to."""
    files.replace(_POLICY, _GUARD, mode=0o755)


def give_back(host: Host) -> None:
    """Put in the guard's place what it would have asked."""
    if os.path.lexists(_OF_SITE):
        _OF_SITE.replace(_POLICY)
    elif _ALTERNATIVE.is_symlink():
        host.run("ln", "--symbolic", "--force", str(_ALTERNATIVE), str(_POLICY))
    else:
        _POLICY.unlink()
