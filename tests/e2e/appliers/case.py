"""Turns rows of the table into tests: one for each row and tool, such as test_pg_dump_django."""

import os
import re
import unittest
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from . import tenant_tools
from .scene import Scene
from .table import Row
from .tenants import TenantScene
from .tools import Cli, Django, PlainDjango, Psql

TOOLS = {"cli": Cli, "django": Django, "psql": Psql, "plain_django": PlainDjango}  # by the field of a row
TENANT_TOOLS = {"cli": tenant_tools.Cli, "django": tenant_tools.Django, "psql": tenant_tools.Psql, "plain_django": tenant_tools.PlainDjango}
# No change to Syzygy affects the plain tools, so ./dev check compare runs them.
TESTED = ("psql", "plain_django") if os.environ.get("SYZYGY_PLAIN_TOOLS") else ("cli", "django")


class RowsTest(unittest.TestCase):
    """A subclass names its rows: `class TrafficTest(RowsTest, rows=TRAFFIC)`. Its scenes share a server and a daemon, one at a time."""

    def __init_subclass__(cls, rows: Sequence[Row]) -> None:
        super().__init_subclass__()
        for row in rows:
            for tool in TESTED:
                setattr(cls, re.sub(r"\W+", "_", f"test {row.name} {row.variant} by {tool}".lower()), _test_of(row, tool))

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = cls.enterClassContext(closing(Postgres()))
        cls.daemon = cls.enterClassContext(closing(Daemon("--kill-after", "500ms", "--lock-delay", "1s")))
        cls.server.administer("ALTER SYSTEM SET synchronous_commit = local")  # only a tool's role waits for a standby
        cls.server.vacuum_often()
        [(cls.version,)] = cls.server.administer("SELECT current_setting('server_version_num')::int / 10000")


def _test_of(row: Row, tool: str) -> Callable[[RowsTest], None]:
    def test(self: RowsTest) -> None:
        if self.version < row.since:
            self.skipTest(f"it needs PostgreSQL {row.since}")
        with ExitStack() as cleanup:
            kind, tools = (TenantScene, TENANT_TOOLS) if row.has_tenants else (Scene, TOOLS)
            scene = kind(self.server, self.daemon, tools[tool], row.change, cleanup)
            try:
                row.condition(scene)
                self.assertEqual(scene.outcome().name, getattr(row, tool).name)
            except AssertionError as error:
                error.add_note(scene.said())
                raise

    return test
