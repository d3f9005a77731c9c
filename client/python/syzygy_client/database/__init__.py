"""What this package does on a connection: the fence, lock waits, row loops and copies."""
