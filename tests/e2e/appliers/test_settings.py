"""The rows of the table about the settings and privileges of the migrating role."""

from . import case, table


class SettingsTest(case.RowsTest, rows=table.SETTINGS):
    pass
