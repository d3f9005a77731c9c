"""Reads the functions of data migrations."""
