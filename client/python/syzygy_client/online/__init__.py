"""Online steps: the SQL that applies a migration to PostgreSQL without blocking writes, in a generated file beside the migration.

Writing them needs the ``syzygy`` program:

- ``planning`` sends the statements from ``django_sql`` and ``live`` through ``engine``, and ``recipes`` turns the resulting files into steps.
  ``messages`` rewords what the program prints.
- ``drafts`` does so for ``makemigrations``, and ``conversion`` for an existing migration. Both write through ``saving``.

Applying them does not:

- ``migration`` has the base class. ``steps_file`` binds the file to its migration, and reads each ``step`` with ``first_format``, or with
  ``second_format`` and its ``grammar``. ``binding`` binds it to the tables.
- ``executor`` fits them into ``migrate``, and ``unfinished`` refuses a plan that would repeat or skip a step. ``in_tests`` is for test databases.
- ``runner`` applies steps, with ``position`` and ``names``. ``copies`` tells which removed columns they keep current.
"""

from .migration import Online

__all__ = ["Online"]
