"""Compares what a released program and the new one answer about the same migration files."""
