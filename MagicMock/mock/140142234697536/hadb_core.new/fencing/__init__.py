"""The nodes' BMCs."""
