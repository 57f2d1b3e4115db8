"""The whole cluster, seen from the master: questions to the nodes, preflight, proofs, progress."""
