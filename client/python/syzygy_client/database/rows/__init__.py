"""What runs :class:`~syzygy_client.operations.ForEachRow`: the loop over locked batches, and its cursor."""
