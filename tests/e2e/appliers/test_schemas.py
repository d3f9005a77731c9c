"""The rows of the table about partitions, and about rows that a constraint rejects."""

from . import case, table


class SchemasTest(case.RowsTest, rows=table.SCHEMAS):
    pass
