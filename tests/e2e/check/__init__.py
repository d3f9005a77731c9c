"""syzygy check and lint: the verdict, its questions and their answers."""
