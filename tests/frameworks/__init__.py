"""Ships one list of schema changes with a small application for each framework, with and without Syzygy. See README.md."""
