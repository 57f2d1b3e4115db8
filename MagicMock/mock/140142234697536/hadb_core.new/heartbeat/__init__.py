"""The direct cables between the nodes."""
