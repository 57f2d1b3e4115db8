"""The shared LUNs, their volume group and filesystem, and how a node sees them."""
