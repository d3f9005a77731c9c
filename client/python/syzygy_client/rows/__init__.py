"""What runs :class:`~syzygy_client.operations.ForEachRow`: the loop over locked batches, its cursor, and the form of its migration."""
