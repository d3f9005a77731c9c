"""One release for all tenants and shards."""
