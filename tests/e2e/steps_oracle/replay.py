"""The expected database: the team's migrations as they were written, and the application's writes, run by the server alone."""

from collections import defaultdict
from typing import Any

import psycopg

from .changes import Column
from .project import Project

_COLUMNS = """
SELECT attname::text, format_type(atttypid, atttypmod), attnotnull,
  ARRAY(SELECT indexrelid::regclass::text FROM pg_index WHERE indrelid = attrelid AND attnum = ANY (indkey) ORDER BY 1)
FROM pg_attribute WHERE attrelid = 'items'::regclass AND attname <> 'id' AND attnum > 0 AND NOT attisdropped ORDER BY 1
"""
# Steps change the order of the columns, and nothing else.
_STATE = """
SELECT concat_ws(' ', table_name, column_name, data_type, is_nullable, column_default) FROM information_schema.columns
  WHERE table_schema = 'public' AND table_name <> 'goose_db_version'
UNION ALL SELECT pg_get_indexdef(indexrelid) || ' ' || indisvalid FROM pg_index WHERE indrelid = 'items'::regclass
UNION ALL SELECT concat_ws(' ', conname, contype, convalidated) FROM pg_constraint WHERE conrelid = 'items'::regclass AND contype <> 'n'
UNION ALL SELECT proname FROM pg_proc WHERE pronamespace = 'public'::regnamespace
UNION ALL SELECT tgname FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT to_jsonb(items)::text FROM items
"""


class Replay:
    def __init__(self, project: Project) -> None:
        self._project, self.database = project, project.new_database()
        self.migrations: dict[int, str] = {}  # by number; a squash changes nothing here
        self.writes: dict[int, list[str]] = defaultdict(list)  # by the number of the migration that old code does not know

    def run(self, *more: str, before: int | None = None) -> bool:
        """Builds the database anew, and then runs `more`. False if one of those fails."""
        numbers = sorted(one for one in {*self.migrations, *self.writes} if before is None or one < before)
        statements = [sql for one in numbers for sql in (*self.writes[one], self.migrations.get(one, ""))]
        self._sql(";".join(["DROP TABLE IF EXISTS items", *statements]))
        try:
            self._sql(";".join(more))
        except psycopg.DatabaseError:
            return False
        return True

    def columns(self, before: int | None = None) -> list[Column]:
        self.run(before=before)
        return [Column(*row) for row in self._sql(_COLUMNS)]

    def compare(self) -> None:
        self.run()
        expected, found = set(self._sql(_STATE)), set(self._project.sql(_STATE))
        assert found == expected, f"production lacks {sorted(expected - found)}, and also has {sorted(found - expected)}"

    def _sql(self, statement: str) -> list[Any]:
        return self._project.sql(statement, self.database)
