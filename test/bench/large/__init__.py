"""What a buffer pool of gigabytes adds to the pause: ``make large``."""
