"""The rows of the table in which each tenant has a schema."""

import unittest

from ..tenants.silent_sql import FIXED_PATHS, HARMLESS, SEARCHES
from . import case, table
from .tenant_tools import verdicts_of_django


class TenantsTest(case.RowsTest, rows=table.TENANTS):
    pass


class SilentSqlTest(unittest.TestCase):
    def test_django_judges_the_examples_as_the_cli_does(self) -> None:
        """tenants/test_boundary.py gives the CLI the same examples."""
        expected = {**dict.fromkeys(FIXED_PATHS, "path"), **dict.fromkeys(SEARCHES, "search"), **dict.fromkeys(HARMLESS, "")}
        self.assertEqual(verdicts_of_django(list(expected)), expected)
