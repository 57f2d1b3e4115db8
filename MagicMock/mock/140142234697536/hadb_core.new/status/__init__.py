"""Whether clients are served and the passive node could take over: the one verdict that all commands share."""
