"""Which backup and which binlogs lead to a moment, and what such a route lacks. Nothing here writes."""
