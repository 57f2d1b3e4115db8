"""Asking multipath what it would make of a ``multipath.conf`` and the site's drop-ins. Nothing is changed."""

from __future__ import annotations

import tempfile
from pathlib import Path

from hadb_core import files, process
from hadb_core.process import RunAll, run
from hadb_core.storage import multipath_carried, multipath_config, multipath_site

DROP_INS = Path(multipath_carried.PATH).parent
# In a mount namespace of its own: multipath has no option for other files.
_TRIAL = 'mount --bind "$1" /etc && exec multipath -t'


def check(run_all: RunAll, content: str, carried: str = "") -> None:
    """Raise Refused as ``multipath_site.check`` does, where multipath is installed.

    carried
        The drop-in that would be written with it.
    """
    if not process.find("multipath"):
        return
    drop_ins = {str(one): files.read(one) or "" for one in DROP_INS.glob("*.conf")}
    drop_ins |= {multipath_carried.PATH: carried} if carried else {}
    with tempfile.TemporaryDirectory(prefix="hadb-multipath-") as etc:
        files.replace(Path(etc, "multipath.conf"), content)
        for path, text in drop_ins.items():
            files.replace(Path(etc, "multipath/conf.d", Path(path).name), text)
        said = run(run_all, ["unshare", "--mount", "sh", "-c", _TRIAL, "sh", etc])
    multipath_site.check(said.err, said.out, multipath_config.PATH, content, drop_ins)
