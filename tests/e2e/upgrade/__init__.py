"""Upgrades. test_stored_data.py opens what each version stored, and is part of the suite.

The other modules run the last release beside the new programs, for `./dev check upgrade`. They find it through fleet.released().
"""
