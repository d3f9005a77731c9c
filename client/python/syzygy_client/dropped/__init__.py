"""Keeps a copy of what a migration destroys on PostgreSQL, in the tables that ``syzygy dropped`` lists and restores.

- ``forecast`` generates the SQL of a migration, and ``reader`` finds the losses in it. ``moves`` adds what earlier steps have verified.
- ``store`` runs the statements in shared_sql, which decide what to copy and how. The ``syzygy`` program runs the same files.
- ``step`` puts those statements around one migration or online step, and ``problems`` words its failures.
- ``keeper`` fits that into one ``migrate`` command, with the options from ``config``. Before an expiry, it asks the ``standbys``.
"""
