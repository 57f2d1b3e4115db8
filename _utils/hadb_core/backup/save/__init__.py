"""Making and checking backups, archiving binlogs, and removing both when retention lets them go."""
