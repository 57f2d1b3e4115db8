"""What becomes of each thing that a pair built by hand has: kept, changed or refused. Pure."""
