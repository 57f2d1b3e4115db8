"""Sets of tables in the live server: loaded beside those in use, exchanged with them, and kept for an undo."""
