"""syzygy verify --down."""

from tests.e2e.schema.project import DOWN, PRE, SchemaCase

USERS = PRE + "CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL DEFAULT '');"
CORRECT = PRE + "ALTER TABLE users ADD age int;" + DOWN + "ALTER TABLE users DROP age;"
FAULTY = (
    "ALTER TABLE users DROP name;" + DOWN + "ALTER TABLE users ADD name text;",
    "CREATE TABLE a (id int);" + DOWN + "DROP TABLE a;\nDROP TABLE misspelled;",
    "INSERT INTO users (id) VALUES (1);" + DOWN + "DELETE FROM users WHERE id = 2;",
)


class DownTest(SchemaCase):
    def found(self, *flags, code):
        report = self.json("verify", "--down", *flags, code=code)
        return [(one["rule"], one["migration"], one["line"]) for one in report["findings"]], report["downsChecked"], report["withoutDown"]

    def test_each_fault_is_found_and_does_not_affect_later_migrations(self):
        self.migrations(USERS, *FAULTY, CORRECT, "CREATE TABLE b (id int);" + DOWN)
        expected = ([("down-differs", "0002", 3), ("down-fails", "0003", 4), ("cannot-reapply", "0004", 3)], 4, 2)
        self.assertEqual(self.found("--from", "zero", code=1), expected)
        self.use_sqlite()
        self.assertEqual(self.found("--from", "zero", code=1), expected)

    def test_column_order_and_concurrent_indexes(self):
        outside = "-- syzygy:no-transaction\n"
        self.migrations(
            PRE + "CREATE TABLE t (a int, b int);",
            "ALTER TABLE t DROP a;" + DOWN + "ALTER TABLE t ADD a int;",
            outside + "CREATE INDEX CONCURRENTLY i ON t (b);" + DOWN + outside + "DROP INDEX CONCURRENTLY i;",
        )
        self.assertEqual(self.found("--from", "0001", code=0), ([], 2, 0))

    def test_by_default_the_migrations_of_the_branch_are_new(self):
        self.migrations(USERS, FAULTY[1])
        self.syzygy("verify", "--down", code=2, said=["--from zero"])
        self.commit()
        self.migrations(USERS, FAULTY[1], FAULTY[0])
        message = "changed column name on table public.users (expected text NOT NULL DEFAULT ''::text, found text)"
        self.syzygy("verify", "--down", code=1, said=[message, "1 down migration checked"])
        self.syzygy("verify", "--down", "--write-baseline", "known.json")
        self.syzygy("verify", "--down", "--baseline", "known.json")

    def test_with_a_workload_and_a_dump(self):
        self.migrations("SELECT 1;", PRE + FAULTY[0])
        self.sql(USERS)
        (self.root / "dump.sql").write_text(self.dump(self.database, "--schema-only"))
        (self.root / "queries.sql").write_text("SELECT name FROM users;\n")
        findings, _, _ = self.found("--from", "0001", "--schema", "dump.sql", "--workload", "queries.sql", code=1)
        self.assertEqual([rule for rule, _, _ in findings], ["broken-query", "down-differs"])
