"""The core of hadb: parse, model, validate, plan.

Its folders are functions from values to values, but for three: ``effects`` has what modules and runners
share that acts, ``backup`` and ``monitor`` are services. Beside them stand the doors to the world:
``process`` for commands, ``files``, and ``daemon``. Nothing here imports Salt.
"""

VERSION = "1.0.0"
