"""What can be wrong with a node: ``table`` has a row for each code, the other files its function."""
