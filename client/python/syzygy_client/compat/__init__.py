"""Keeps the module paths and classes of 0.6.0 importable. No other part of the package uses them."""
