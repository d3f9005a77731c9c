"""What each migration does on PostgreSQL, as the server shows it. The ``syzygy`` program runs the same shared_sql/counts.sql.

- ``counter`` counts its rows. In a rehearsal, ``locks`` times its locks, and ``storage`` finds its rewrites.
- ``report`` has the results, and prints them.
- ``observer`` fits that, and ``changed_keeper``, into one ``migrate`` command.
- ``rehearsal`` keeps a rehearsal and production apart. ``aliases`` shows what a migration sends to other databases.
"""
