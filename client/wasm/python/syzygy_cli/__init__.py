"""The commands of ``syzygy`` that need no database, as WebAssembly. Run them with ``python -m syzygy_cli``; there is no Python interface."""
