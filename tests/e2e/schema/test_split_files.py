"""`check --rows` and `drift` give the same answers for the files of `split` as for the migration that they replace."""

import json

from tests.e2e.schema.project import PRE, SchemaCase

TABLES = (
    PRE
    + """CREATE TYPE mood AS ENUM ('sad', 'calm');
CREATE TABLE items (id serial PRIMARY KEY, qty bigint, code text, mood mood, note text);
CREATE TABLE lines (id int, item_id int REFERENCES items);
CREATE INDEX ON items (code);
INSERT INTO items (qty, code, mood) VALUES (1, '1', 'sad'), (5000000000, 'x', 'calm'), (NULL, 'x', 'calm');"""
)
KEY = "ALTER TABLE items ALTER id TYPE bigint; ALTER TABLE lines ALTER item_id TYPE bigint;"
RENAME = "ALTER TABLE items RENAME code TO sku;"
FILL = "ALTER TABLE items ADD twice bigint; UPDATE items SET twice = qty * 2;"
ENUM = """CREATE TYPE mood_new AS ENUM ('sad'); ALTER TABLE items ALTER mood TYPE mood_new USING mood::text::mood_new;
ALTER TYPE mood RENAME TO mood_old; ALTER TYPE mood_new RENAME TO mood; DROP TYPE mood_old;"""
FOLLOW = ("--fill", "follow")
LATE = ("--stage", "post_deploy")
REQUIRED = "ALTER TABLE items ALTER note SET NOT NULL;"


class SplitFilesTest(SchemaCase):
    def split(self, change, *flags):
        self.migrations(TABLES)
        self.syzygy("migrate", "--local")
        self.commit()
        self.migrations(TABLES, change)
        self.syzygy("split", "migrations/0002_m.sql", "--bridge-renames", *flags)

    def rows(self):
        done = self.syzygy("check", "--rows", "--output", "json", code=None)
        return [check.get("rows", check.get("why")) for check in json.loads(done.stdout)["rows"]]

    def test_rows_are_counted_through_each_recipe_and_after_it(self):
        for change, flags, counts in (
            (ENUM, (), [2]),
            ("ALTER TABLE items ALTER qty TYPE int;", LATE, [1]),
            ("ALTER TABLE items ALTER code TYPE int USING code::int;", LATE, ["the query failed with SQLSTATE 22P02"]),
            ("ALTER TABLE items ALTER qty TYPE numeric, ALTER qty SET NOT NULL;", LATE, [1]),
            (KEY, (), []),
            (RENAME + "ALTER TABLE items ADD CONSTRAINT one UNIQUE (sku);", LATE, [2]),
            (FILL, FOLLOW, [0]),
            ("ALTER TABLE items RENAME TO goods; ALTER TABLE goods ADD CHECK (qty < 9);", ("--stage", "pre_deploy"), [1]),
        ):
            with self.subTest(change):
                self.setUp()
                self.split(change, *flags)
                (self.root / "migrations/0099_m.sql").write_text(REQUIRED.replace("items", "goods" if "goods" in change else "items"))
                self.assertEqual(self.rows(), [*counts, 3])

    def test_rows_are_counted_between_the_stages(self):
        self.split("ALTER TABLE items ALTER qty TYPE numeric, ALTER qty SET NOT NULL;", *LATE)
        self.syzygy("migrate", "--local", "--pre-deploy")
        self.assertEqual(set(self.rows()), {1})

    def test_a_write_to_a_bridged_column_reaches_its_copy(self):
        self.split("ALTER TABLE items ALTER qty TYPE numeric;", *LATE)
        files = sorted((self.root / "migrations").iterdir())
        files[-1].write_text(files[-1].read_text().replace("DO $syzygy$", "UPDATE items SET qty = 1;\nDO $syzygy$", 1))
        (self.root / "migrations/0099_m.sql").write_text("ALTER TABLE items ALTER qty SET NOT NULL;")
        self.assertRegex(self.rows()[-1], "writes column qty first")

    def test_no_drift_between_the_stages(self):
        for change, flags in ((RENAME, ()), (FILL, FOLLOW), ("ALTER TABLE items ALTER qty TYPE numeric;", LATE)):
            with self.subTest(change):
                self.setUp()
                self.split(change, *flags)
                self.syzygy("migrate", "--local", "--pre-deploy", PGOPTIONS="-c search_path=public,elsewhere")
                self.assertEqual(self.drift(), [])

    def test_a_changed_bridge_is_drift(self):
        self.split(RENAME)
        self.syzygy("migrate", "--local", "--pre-deploy")
        self.sql("CREATE OR REPLACE FUNCTION syzygy_items_sku_sync() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'")
        self.assertEqual(self.drift(), ["changed function public.syzygy_items_sku_sync()"])

    def test_a_function_of_the_project_may_store_the_search_path(self):
        self.migrations(PRE + "CREATE FUNCTION one() RETURNS int LANGUAGE sql SET search_path FROM CURRENT AS 'SELECT 1';")
        self.syzygy("migrate", "--local")
        self.assertEqual(self.drift(), [])
