"""syzygy capture, with the real tools."""
