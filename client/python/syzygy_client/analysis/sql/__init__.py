"""Reads PostgreSQL statements by their words."""
