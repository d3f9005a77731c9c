"""The grammar of steps files."""
