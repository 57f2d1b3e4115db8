"""What a site writes: the schema, the merged document, its faults."""
