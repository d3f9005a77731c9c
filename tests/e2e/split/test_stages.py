"""The files of a split run in stages, let later migrations pass, and can be reverted one at a time."""

import psycopg

from ..support.split import FILL, ITEMS, RENAME, ROWS, SET_NOT_NULL, WIDEN, SplitFilesTest


class StagesTest(SplitFilesTest):
    def test_check_named_before_its_column(self) -> None:
        self.split(
            "-- syzygy:ignore dropped-data because it is unused\n"
            "ALTER TABLE items ADD CONSTRAINT heavy CHECK (kilos IS NULL OR kilos > 0), ADD COLUMN kilos int, DROP COLUMN code;"
        )
        self.migrate("--pre-deploy")
        self.execute("UPDATE items SET kilos = qty, code = 'x'")
        self.migrate("--post-deploy")
        self.assertEqual(self.columns(), ["id integer NOT NULL", "kilos integer", "qty integer"])
        self.assertEqual(self.values("kilos"), [10, 20])
        self.assertEqual(self.column("SELECT convalidated FROM pg_constraint WHERE conname = 'heavy'"), [True])

    def test_drop_column_if_exists(self) -> None:
        for setup in ("SELECT 1", "ALTER TABLE items ADD COLUMN draft text NOT NULL DEFAULT ''"):
            with self.subTest(setup):
                self.reset()
                self.split("ALTER TABLE items ADD COLUMN body text, DROP COLUMN IF EXISTS draft;")
                self.execute(setup)
                self.migrate("--pre-deploy")
                self.execute("INSERT INTO items (id, body) VALUES (3, 'new')")
                self.migrate("--post-deploy")
                self.assertEqual(self.columns(), ["body text", "code text", "id integer NOT NULL", "qty integer"])
                self.assertEqual(self.values("body"), [None, None, "new"])

    def test_replaced_foreign_key(self) -> None:
        self.split(
            "ALTER TABLE parts DROP CONSTRAINT owned, ADD CONSTRAINT owned FOREIGN KEY (item) REFERENCES items (id) ON DELETE RESTRICT;",
            base=ITEMS + ROWS + "CREATE TABLE parts (item int CONSTRAINT owned REFERENCES items (id) ON DELETE CASCADE);",
        )
        self.migrate("--pre-deploy")
        with self.assertRaises(psycopg.errors.ForeignKeyViolation):
            self.execute("INSERT INTO parts VALUES (99)")
        self.migrate("--post-deploy")
        self.assertEqual(self.column("SELECT confdeltype::text FROM pg_constraint WHERE conname = 'owned' AND convalidated"), ["r"])

    def test_stage_is_written_to_the_file(self) -> None:
        for stage, between in (("pre_deploy", [11, 21]), ("post_deploy", [10, 20])):
            with self.subTest(stage):
                self.reset()
                self.split("UPDATE items SET qty = qty + 1;\n", "--stage", stage)
                self.migrate("--pre-deploy")
                self.assertEqual(self.values("qty"), between)
                self.migrate("--post-deploy")
                self.assertEqual(self.values("qty"), [11, 21])

    def test_later_pre_deploy_migration_passes_pending_files(self) -> None:
        for change, column, table in ((RENAME, "sku text", "other"), (SET_NOT_NULL, "qty integer NOT NULL", "items")):
            with self.subTest(change):
                self.reset()
                self.split(change, "--bridge-renames", base=ITEMS + ROWS + "CREATE TABLE other (id int);")
                self.project.write(m0010_later=f"ALTER TABLE {table} ADD COLUMN later int;")
                self.migrate("--pre-deploy")
                self.assertIn("later integer", self.columns(table))
                self.assertLessEqual({"code text", "qty integer"}, set(self.columns()))
                self.migrate("--post-deploy")
                self.assertIn(column, self.columns())
                self.assert_no_helpers()


class RevertTest(SplitFilesTest):
    def state(self) -> object:
        triggers = self.column("SELECT (tgname, tgenabled)::text FROM pg_trigger ORDER BY 1")
        return self.columns(), self.checks(), triggers

    def assert_reverts(self, change: str, down: str) -> None:
        """Each down migration restores the schema from before its file, and the remaining files then apply again."""
        self.split(f"{change}\n-- syzygy:down\n{down}\n", "--bridge-renames")
        states = {"0001": self.state()}
        for file in self.files():
            self.migrate("--to", file.name[:4])
            states[file.name[:4]] = self.state()
        final = states.popitem()[1]
        rows = self.values("to_jsonb(items)")
        for version, state in reversed(states.items()):
            self.migrate("--revert-to", version)
            self.assertEqual(self.state(), state, version)
            self.execute("INSERT INTO items (id, qty, code) VALUES (3, 30, 'c'); DELETE FROM items WHERE id = 3")
            self.migrate()
            self.assertEqual((self.state(), self.values("to_jsonb(items)")), (final, rows), version)

    def test_type_change(self) -> None:
        self.assert_reverts(WIDEN, "ALTER TABLE items ALTER COLUMN qty TYPE int;")

    def test_rename(self) -> None:
        self.assert_reverts(RENAME, "ALTER TABLE items RENAME COLUMN sku TO code;")

    def test_fill(self) -> None:
        self.assert_reverts(FILL, "ALTER TABLE items DROP COLUMN label;")

    def test_set_not_null(self) -> None:
        self.assert_reverts(SET_NOT_NULL, "ALTER TABLE items ALTER COLUMN qty DROP NOT NULL;")

    def test_check(self) -> None:
        self.assert_reverts(
            "CREATE TABLE other (id int);\nALTER TABLE items ADD CONSTRAINT positive CHECK (qty > 0);",
            "ALTER TABLE items DROP CONSTRAINT positive;\nDROP TABLE other;",
        )
