"""Both minions are on one machine, so each keeps its lease in the test's folder."""

from pathlib import Path


def _file(host):
    return Path(host.grains["hadb_pretend"], f"turn of {host.minion_id}")
