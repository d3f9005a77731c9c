"""syzygy split: its recipes, and both releases between their steps."""
