"""The server: its option file, instance, databases, accounts and passwords."""
