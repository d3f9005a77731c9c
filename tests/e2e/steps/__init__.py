"""Steps files, and migrations that are half finished."""
