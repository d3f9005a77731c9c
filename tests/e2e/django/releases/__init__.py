"""Generated releases of a Django project, deployed in two stages while the old and the new models are in use (test_releases.py)."""
