"""The rows of the table in which the tool is stopped or frozen, or loses its standby."""

from . import case, table


class InterruptionsTest(case.RowsTest, rows=table.INTERRUPTIONS):
    pass
