"""Runs the migration histories of public projects through the syzygy program. docs/contributing/testing.md describes the check."""
