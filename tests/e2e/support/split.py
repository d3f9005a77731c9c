"""A PostgreSQL database with a migrations directory, for tests that apply the files of `syzygy split`."""

import subprocess
from pathlib import Path
from typing import Any, List

import psycopg

from .processes import BOUND, Process, wait_until
from .site import LEASE, CliTest, Ended, syzygy

STEP_FAILED = 80
REFUSED = 65
ITEMS = "CREATE TABLE items (id int PRIMARY KEY, qty int, code text);\n"
ROWS = "INSERT INTO items VALUES (1, 10, 'a'), (2, 20, 'b');\n"
WIDEN = "ALTER TABLE items ALTER COLUMN qty TYPE bigint;\n"
FOLLOW = ("--fill", "follow")
LATE = ("--stage", "post_deploy")
RENAME = "ALTER TABLE items RENAME COLUMN code TO sku;\n"
SET_NOT_NULL = "ALTER TABLE items ALTER COLUMN qty SET NOT NULL;\n"
FILL = """ALTER TABLE items ADD COLUMN label text;
UPDATE items SET label = upper(code) WHERE label IS NULL;
ALTER TABLE items ALTER COLUMN label SET NOT NULL;
"""


class SplitFilesTest(CliTest):
    """Each test starts with an empty database and directory. Call reset() for another pair in a subtest."""

    def setUp(self) -> None:
        super().setUp()
        self.reset()

    def reset(self, target: str = "") -> None:
        self.project = self.site(True, target)
        self.database = self.project.database.rsplit("/", 1)[1]
        self.dir = Path(self.project.dir)

    def connect(self) -> "psycopg.Connection[Any]":
        return self.postgres.connect(self.database)

    def execute(self, sql: str) -> None:
        with self.connect() as connection:
            connection.execute(sql)

    def administer(self, sql: str) -> None:
        """Like execute(), as the superuser."""
        self.postgres.administer(sql, self.database)

    def column(self, query: str) -> List[Any]:
        with self.connect() as connection:
            return [row[0] for row in connection.execute(query)]

    def values(self, expression: str, table: str = "items") -> List[Any]:
        return self.column(f"SELECT {expression} FROM {table} ORDER BY id")

    def columns(self, table: str = "items") -> List[str]:
        """Sorted definitions, such as "id integer NOT NULL"."""
        return self.column(
            "SELECT attname || ' ' || format_type(atttypid, atttypmod) || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END "
            f"FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attname"
        )

    def checks(self) -> List[str]:
        return self.column(
            "SELECT conname FROM pg_constraint JOIN pg_namespace n ON n.oid = connamespace "
            "WHERE contype = 'c' AND conrelid <> 0 AND nspname <> 'syzygy' ORDER BY 1"
        )

    def assert_no_helpers(self) -> None:
        names = self.column(
            "SELECT tgname FROM pg_trigger UNION SELECT proname FROM pg_proc UNION SELECT attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid "
            "WHERE NOT attisdropped AND relnamespace::regnamespace::text <> 'syzygy_dropped'"
        )
        self.assertEqual([name for name in names + self.checks() if "syzygy_" in name], [])

    def files(self, stage: str = "") -> List[Path]:
        """The files after the base migration, optionally those of one stage."""
        return [file for file in sorted(self.dir.glob("*.sql"))[1:] if f"-- syzygy:stage {stage}" in file.read_text()]

    def try_split(self, *options: str) -> Ended:
        """Unless `options` answer the question about an input that stays, the column follows it."""
        command = ("split", str(self.dir / "0002_change.sql"), *options)
        done = syzygy(*command)
        return syzygy(*command, *FOLLOW) if "--fill " in done.err and "--fill" not in options else done

    def split(self, change: str, *options: str, base: str = ITEMS + ROWS) -> None:
        """Applies `base` as migration 0001 and splits `change` as migration 0002."""
        self.project.write(m0001_base=base)
        self.migrate()
        self.project.write(m0002_change=change)
        done = self.try_split(*options)
        self.assertEqual(done.code, 0, done.err)

    def migrate(self, *options: str, code: int = 0) -> str:
        """Runs `migrate`, checks its exit code and returns its standard error."""
        done = syzygy(*self.project.migrate("eu-west", *options, quorum=1))
        self.assertEqual(done.code, code, done.err)
        return done.err

    def start_migrate(self, *options: str) -> Process:
        return self.project.start(*self.project.migrate("eu-west", "--lease", LEASE, *options, quorum=1), name="migrate")

    def wait_for_blocked_statement(self, text: str) -> None:
        query = (
            f"SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%{text}%'"
        )
        wait_until(f"{text} waits for a lock", lambda: self.column(query))

    def psql(self, *files: Path) -> str:
        """Runs the up part of each file without ON_ERROR_STOP or a transaction, and returns the errors."""
        script = "".join(file.read_text().split("-- syzygy:down")[0] for file in files)
        command = ["psql", "--no-psqlrc", "--quiet", self.project.database]
        return subprocess.run(command, input=script, capture_output=True, text=True, timeout=BOUND, check=True).stderr

    def printed(self, output: str, start: str) -> str:
        """The whole line of `output` that begins with `start`, as an operator would copy it."""
        lines = [line for line in output.splitlines() if line.startswith(start)]
        self.assertTrue(lines, output)
        return lines[-1]
