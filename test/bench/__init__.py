"""The measurements: hadb beside Galera and beside an earlier release, and what its own work costs."""
