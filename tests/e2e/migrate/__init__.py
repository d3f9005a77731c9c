"""syzygy migrate: plans, the applier and recovery."""
