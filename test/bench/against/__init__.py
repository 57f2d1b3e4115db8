"""Today's code beside a release and beside the bare commands: ``make bench AGAINST=commit``."""
