"""Online steps: the SQL that applies a migration to PostgreSQL without blocking writes, in a generated file beside the migration.

Planning them needs the ``syzygy`` program:

- ``planning`` sends the statements from ``django_sql`` and ``live`` through ``engine``, and ``recipes`` turns the resulting files into steps.
  ``messages`` rewords what the program prints. The package ``authoring`` saves the result.

Applying them does not:

- ``migration`` has the base class. ``steps_file`` binds the file to its migration, and reads it with ``analysis.steps``. ``binding`` binds
  it to the tables.
- ``runner`` applies steps, with ``position`` and ``names``. ``copies`` tells which removed columns they keep current.
- ``applying.online_steps`` fits them into ``migrate``. ``in_tests`` is for test databases.
"""

from .migration import Online

__all__ = ["Online"]
