"""What modules, runners and hadb's services share that asks a program, a file, the network or the clock."""
