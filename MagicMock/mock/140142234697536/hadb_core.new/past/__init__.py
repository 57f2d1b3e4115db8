"""What happened to the cluster and why, from the journals of both nodes."""
