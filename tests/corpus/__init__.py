"""Runs the migration histories of public projects through the syzygy program. docs/testing.md describes the check."""
