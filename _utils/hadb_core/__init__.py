"""The core of hadb: parse, model, validate, plan.

Its folders are functions from values to values, but for six: ``effects`` has what modules and runners
share that acts, ``checks`` looks at a node, ``status`` asks the cluster, ``backup`` and ``monitor`` are services,
``port`` serves the agents. Beside them stand the doors to the world: ``process`` for commands, ``files`` and
``untrusted``. Nothing here imports Salt.
"""

# The one place for it. After a change `make docs` writes it into FORMULA and hadb/release.jinja.
VERSION = "1.3.0.dev0"
# What the resource agents remember between two actions; agent.sh has the same path.
AGENT_STATE = "/run/hadb/agents"
# How each file begins that hadb writes in the place of a package's.
MANAGED = "# Managed by Salt (hadb"
