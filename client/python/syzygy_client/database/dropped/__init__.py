"""Keeps a copy of what a migration destroys on PostgreSQL, in the tables that ``syzygy dropped`` lists and restores.

- ``forecast`` generates the SQL of a migration, and ``analysis.sql.drops`` finds the losses in it.
- ``moves`` adds what earlier steps have verified.
- ``store`` runs the statements in shared_sql, which decide what to copy and how. The ``syzygy`` program runs the same files.
- ``step`` puts those statements around one migration or online step, and ``problems`` words its failures.
- ``config`` has the options, and ``standbys`` tells whether an expiry must wait.

``applying.dropped_keeper`` fits that into one ``migrate`` command.
"""
