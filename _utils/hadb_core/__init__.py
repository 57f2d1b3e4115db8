"""The core of hadb: parse, model, validate, plan.

Its folders are functions from values to values, but for eight: ``ops`` has the operations, ``effects`` what they
share that acts, ``checks`` looks at a node, ``status`` asks the cluster, ``backup`` and ``monitor`` are services,
``port`` serves the agents, and ``drill`` injects faults. Beside them stand the doors to the world: ``process`` for
commands, ``files`` and ``untrusted``. Nothing here imports Salt.
"""

import sys

# Salt syncs this to every minion, and its loader logs a traceback for anything but an ImportError.
if sys.version_info < (3, 10):  # noqa: UP036
    raise ImportError("hadb needs Python 3.10 or newer")

# The one place for it. After a change `make docs` writes it into FORMULA and hadb/release.jinja.
VERSION = "1.4.0.dev0"
# What the resource agents remember between two actions; agent.sh has the same path.
AGENT_STATE = "/run/hadb/agents"
# How each file begins that hadb writes in the place of a package's.
MANAGED = "# Managed by Salt (hadb"
