"""The rows of the table in which autovacuum holds a table."""

from . import case, table


class VacuumTest(case.RowsTest, rows=table.VACUUM):
    pass
