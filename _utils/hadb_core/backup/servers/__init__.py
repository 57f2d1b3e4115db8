"""Working with database servers: sessions, a hot copy of the live one, and the trial server that runs from a copy."""
