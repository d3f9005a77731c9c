"""Helpers that know nothing of migrations."""
