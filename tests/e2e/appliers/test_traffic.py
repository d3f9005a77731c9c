"""The rows of the table in which the application holds the tables."""

from . import case, table


class TrafficTest(case.RowsTest, rows=table.TRAFFIC):
    pass
