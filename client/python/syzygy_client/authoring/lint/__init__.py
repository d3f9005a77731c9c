"""The implementation of ``manage.py syzygylint``. It runs ``syzygy lint`` on each migration's SQL, and maps the findings to Python files.

``options`` and ``selection`` choose the migrations. ``analysis.migration_sql`` generates their SQL, and ``analysis.migration_source``
locates their operations. ``project`` combines these, and ``report`` formats the result.
"""
