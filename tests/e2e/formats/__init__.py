"""The files and history tables of other migration tools."""
