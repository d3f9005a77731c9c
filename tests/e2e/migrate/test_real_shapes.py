"""Generated files with the shapes of real ones are applied by Syzygy and by psql or sqlite3, and must leave the same schema and rows.

SYZYGY_SEED chooses the files. ./dev check corpus does the same with real projects.
"""

import os
import random
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from ...corpus.databases import Comparison, Database, PostgresDatabase, SqliteDatabase
from ...corpus.formats import Format, Migration
from ...corpus.program import Program
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
NO_TRANSACTION = "-- syzygy:no-transaction"
TEXTS = (
    "plain",
    "it's",
    "a;b",
    "-- no comment",
    "/* none",
    "$$",
    "back\\slash",
    "two\nlines",
    "tab\t",
    "blåbær 🙂",
    "",
    "COMMIT;",
    ":name ?",
)
COMMENTS = ("-- it's done; DROP TABLE item;\n", "/* BEGIN; ' \" */ ", "/*\n * A heading\n */\n", "--> statement-breakpoint\n", "--\n")


class Author:
    """Writes the statements of each shape as lists of words, and lays them out."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.last_id = 0

    def text(self) -> str:
        return "'" + self.random.choice(TEXTS).replace("'", "''") + "'"

    def row(self) -> str:
        self.last_id += 1
        return f"({self.last_id}, {self.text()}, {self.random.choice(('NULL', '-1', '0', '42', '1e3'))})"

    def many(self) -> range:
        return range(self.random.randint(100, 300))

    def some(self) -> range:
        return range(self.random.randint(6, 20))

    def inserts(self) -> list[list[str]]:
        return [["INSERT", "INTO", "item (id, name, amount)", "VALUES", self.row()] for _ in self.many()]

    def seed(self) -> list[list[str]]:
        return [["INSERT", "INTO", "item (id, name, amount)", "VALUES", ", ".join(self.row() for _ in self.many())] for _ in range(2)]

    def upserts(self) -> list[list[str]]:
        update = ["ON", "CONFLICT", "(id)", "DO", "UPDATE", "SET", "amount = item.amount + 1"]
        return [
            ["INSERT", "INTO", "item (id, name, amount)", "VALUES", f"({-(one % 3)}, {self.text()}, 0)", *update] for one in self.some()
        ]

    def changes(self) -> list[list[str]]:
        """Several shapes in turns, which are not idempotent."""
        shapes = (
            ["UPDATE", "item", "SET", "amount = amount + 1"],
            ["UPDATE", "item", "SET", "name = name || '!'"],
            ["DELETE", "FROM", "item"],
        )
        return [[*self.random.choice(shapes), "WHERE", f"id = {self.random.randint(0, self.last_id)}"] for _ in self.many()]

    def columns(self) -> list[list[str]]:
        return [["ALTER", "TABLE", "item", "ADD", "COLUMN", f'"Note {one};" text', "DEFAULT", self.text()] for one in self.some()]

    def tables(self) -> list[list[str]]:
        statements = []
        for one in self.some():
            statements.append(["CREATE", "TABLE", f"part_{one}", "(id integer PRIMARY KEY, name text)"])
            statements.append(["CREATE", "INDEX", f"part_{one}_name", "ON", f"part_{one} (name)"])
            statements.append(["INSERT", "INTO", f"part_{one}", "VALUES", f"({one}, {self.text()})"])
        return statements

    def layout(self, statements: list[list[str]]) -> str:
        choose = self.random.choice
        newline = choose(("\n", "\r\n"))
        gaps = choose(((" ",), (" ", "\t", "\n  ", " /* ; */ ")))
        ends = choose(((";\n",), (";",), (";\n\n", " ;;\n", "\n;\n", "; -- done;\n")))
        case = choose((str.upper, str.lower, str.title))
        text = ""
        for words in statements:
            text += choose(COMMENTS).replace("\n", newline) if self.random.random() < 0.1 else ""
            for word in words:
                text += (case(word) if word.isalpha() and word.isupper() else word) + choose(gaps).replace("\n", newline)
            text += (choose(("", ";", ";\n-- the end")) if words is statements[-1] else choose(ends)).replace("\n", newline)
        return text

    def files(self) -> list[str]:
        shapes = [self.seed, self.upserts, self.changes, self.columns, self.tables, self.inserts]
        self.random.shuffle(shapes)
        return [
            "\ufeffCREATE TABLE item (id integer PRIMARY KEY, name text NOT NULL, amount numeric);",
            *(self.layout(shape()) for shape in (self.inserts, *shapes)),
            f"{NO_TRANSACTION}\n{self.layout(self.inserts() + self.changes())}",
            "-- This migration was emptied.\r\n",
        ]


class Shapes:
    """The tests of both dialects."""

    def create(self, name: str) -> Database:
        raise NotImplementedError

    def dumps(self, database: Database) -> list[str]:
        raise NotImplementedError

    def setUp(self) -> None:
        self.root = Path(self.enterContext(closing(ScratchDirectory("shapes"))).path)
        self.syzygy = Program(Path(os.environ["SYZYGY"]), self.root)

    def write(self, directory: str, files: list[str]) -> list[Migration]:
        (self.root / directory).mkdir()
        migrations = []
        for number, text in enumerate(files, start=1):
            name = f"{number:04}_shape.sql"
            (self.root / directory / name).write_bytes(text.encode())
            atomic = NO_TRANSACTION not in text and "BEGIN TRANSACTION;" not in text
            migrations.append(Migration(name, [name], text.removeprefix("\ufeff"), atomic, Format(up_file=name)))
        return migrations

    def assert_applied_alike(self, directory: str, files: list[str]) -> tuple[Database, Database]:
        replayed, migrated = self.create(f"{directory}_replayed"), self.create(f"{directory}_migrated")
        replayed.replay(self.write(directory, files))
        self.syzygy.run("migrate", "--local", "--dir", directory, "--database", migrated.url)
        expected = replayed.snapshot()
        self.assertGreater(len(expected.rows), 100)
        differences = Comparison("").differences(expected, migrated.snapshot())
        self.assertFalse(differences, f"SYZYGY_SEED={SEED}\n{differences}")
        return replayed, migrated

    def test_generated_files_and_their_dumps(self) -> None:
        replayed, migrated = self.assert_applied_alike("written", Author(SEED).files())
        self.syzygy.run("lint", "written", "--dialect", migrated.url.split(":")[0], codes=(0, 1))
        self.syzygy.run("drift", "--dir", "written", "--database", migrated.url)
        for number, dump in enumerate(self.dumps(replayed)):
            self.assert_applied_alike(f"dump_{number}", [dump])

    def test_a_failure_among_similar_statements_names_its_line(self) -> None:
        ids = list(range(200))
        line = random.Random(SEED).randint(10, len(ids))
        ids[line - 1] = 0
        self.write("failing", ["CREATE TABLE item (id integer PRIMARY KEY);", "".join(f"INSERT INTO item VALUES ({id});\n" for id in ids)])
        database = self.create("failing")
        failed = self.syzygy.run("migrate", "--local", "--dir", "failing", "--database", database.url, codes=(80,))
        self.assertRegex(failed.err, rf"0002_shape\.sql:{line}\b")
        self.assertEqual(database.snapshot().rows, [])


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, timeout=60).stdout.decode()


class PostgresShapes(Shapes, unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = cls.enterClassContext(closing(Postgres()))

    def create(self, name: str) -> Database:
        return PostgresDatabase(self.server, name)

    def dumps(self, database: Database) -> list[str]:
        return [output_of(Postgres.program("pg_dump"), "--no-owner", *flags, database.url) for flags in ([], ["--column-inserts"])]


class SqliteShapes(Shapes, unittest.TestCase):
    def create(self, name: str) -> Database:
        return SqliteDatabase(self.root / f"{name}.db")

    def dumps(self, database: Database) -> list[str]:
        """Outside a transaction, because it sets a pragma before its BEGIN."""
        return [f"{NO_TRANSACTION}\n{output_of('sqlite3', '-init', '/dev/null', str(database.path), '.dump')}"]


if __name__ == "__main__":
    unittest.main()
