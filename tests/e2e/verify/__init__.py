"""syzygy verify, against real servers and real clients."""
