"""Both minions are on one machine, so each keeps its lease in the test's folder."""

from pathlib import Path

import salt.loader.context


def _file():
    # The host of a renewal has no grains.
    grains = salt.loader.context.LoaderContext().named_context("__grains__")
    return Path(grains["hadb_pretend"], f"turn of {grains['id']}")
