"""``hadb.drill``: its steps, the faults that they inject, the writer that counts commits, and the record of it all."""
