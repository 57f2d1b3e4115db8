"""A real OpenStack control plane as the client of a lab."""
