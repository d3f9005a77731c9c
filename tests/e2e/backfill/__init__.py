"""Backfills, and their reports to the daemon."""
