"""Released clients and daemons beside the new ones, on each shared store. See __main__.py."""
