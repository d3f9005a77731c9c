"""syzygyd: its stores, its failures and its security."""
