"""The rows of the table in which a migration locks a table against writes, and then against reads."""

from . import case, table


class UpgradesTest(case.RowsTest, rows=table.UPGRADES):
    pass
