"""Keeps the rows that a migration overwrites or deletes on PostgreSQL, for ``syzygy dropped restore``. See shared_sql/change_log.sql.

- ``forecast`` guesses the tables from the operations, before the migration holds any lock; ``code_writes`` reads their functions.
- ``reads`` lists what it seems to read, for a restore after a later drop.
- ``log`` owns the migration's change log, and arms tables for it; ``triggers`` takes the locks for that.
- ``watch`` arms further tables just before their first write, and has the server check each transaction. What it finds are ``gaps``.

``applying.observed.changed_keeper`` fits that into one ``migrate`` command.
"""
