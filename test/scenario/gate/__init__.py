"""`make faults`: the long tests in shards, each of which passes alone, and the record of their tries."""
