"""The differential test of migration formats: each real tool decides the order, and takes turns with Syzygy on one database."""
