"""Regions, votes, instances and the release gate."""
