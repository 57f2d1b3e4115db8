"""The operations: all that hadb reads from a node or does to it, a file for each subject.

Each is handed a :class:`hadb_core.host.Host`. Execution functions wrap them, states import them, and the master has a
node carry out those that are marked with :func:`hadb_core.host.remote`. Nothing else in hadb_core imports this folder.
"""
