"""What ``migrate`` keeps in the database until old code has stopped."""
