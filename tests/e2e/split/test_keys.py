"""What the split oracle does not generate for keys, indexes and enums: drift, down migrations, repeated changes, and messages."""

import json

from ..support.site import syzygy
from ..support.split import ITEMS, LATE, REFUSED, RENAME, ROWS, STEP_FAILED, WIDEN, SplitFilesTest

SHOP = """CREATE TABLE items (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, qty smallint CHECK (qty > 0));
CREATE TABLE lines (id int, item_id int REFERENCES items ON DELETE CASCADE);
CREATE INDEX by_qty ON items (qty DESC) WHERE qty > 1;
INSERT INTO items (qty) VALUES (10), (20);
INSERT INTO lines VALUES (1, 2);
"""
KEY = "ALTER TABLE items ALTER COLUMN id TYPE bigint;\n"
MOODS = "CREATE TYPE mood AS ENUM ('sad', 'calm');\nCREATE TABLE items (id int, mood mood);\nINSERT INTO items VALUES (1, 'calm');\n"
RENAME_VALUE = """BEGIN;
CREATE TYPE mood_new AS ENUM ('sad', 'fine');
ALTER TABLE items ALTER COLUMN mood TYPE mood_new USING (CASE mood::text WHEN 'calm' THEN 'fine' WHEN 'sad' THEN 'sad' END)::mood_new;
ALTER TYPE mood RENAME TO mood_old;
ALTER TYPE mood_new RENAME TO mood;
DROP TYPE mood_old;
COMMIT;
"""


class KeysTest(SplitFilesTest):
    def definitions(self):
        return self.column(
            "SELECT conname || ' ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace "
            "UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1"
        )

    def test_a_key_and_its_references_take_larger_values(self):
        self.split(KEY + "ALTER TABLE lines ALTER COLUMN item_id TYPE bigint;", base=SHOP)
        before = self.definitions()
        self.migrate("--pre-deploy")
        self.assertEqual(self.definitions(), before)
        self.execute("INSERT INTO items (qty) VALUES (30); SELECT setval('items_id_seq', 5000000000); INSERT INTO items (qty) VALUES (40)")
        self.execute("INSERT INTO lines VALUES (2, 5000000001); DELETE FROM items WHERE id = 2")
        self.assertEqual((self.values("id"), self.values("item_id", "lines")), ([1, 3, 5000000001], [5000000001]))
        self.assert_no_helpers()

    def test_the_swap_stops_if_a_definition_has_drifted(self):
        for change, drift, name in (
            (WIDEN, "DROP INDEX by_qty; CREATE INDEX by_qty ON items (qty DESC) WHERE qty > 2", "by_qty"),
            (KEY, "ALTER TABLE lines DROP CONSTRAINT lines_item_id_fkey, ADD FOREIGN KEY (item_id) REFERENCES items", "lines_item_id_fkey"),
        ):
            with self.subTest(name):
                self.reset()
                self.split(change, base=SHOP)
                self.execute(drift)
                before = self.definitions()
                self.assertRegex(self.migrate("--pre-deploy", code=STEP_FAILED), f"{name}.* differs from its replacement")
                self.assertLessEqual(set(before), set(self.definitions()))
                self.assertEqual((self.values("id"), self.values("qty")), ([1, 2], [10, 20]))

    def test_an_index_that_only_the_database_has(self):
        self.split(WIDEN, base=SHOP)
        self.execute("CREATE INDEX by_hand ON items ((qty + 1)); COMMENT ON INDEX by_hand IS 'urgent'")
        before = self.definitions()
        self.assertIn("by_hand depends on the column", self.migrate("--pre-deploy", code=STEP_FAILED))
        for file in self.files():
            file.unlink()
        self.project.write(m0002_change=WIDEN)
        self.assertEqual(self.try_split("--database", self.project.database).code, 0)
        self.migrate("--pre-deploy")
        self.assertEqual((self.definitions(), self.column("SELECT obj_description('by_hand'::regclass)")), (before, ["urgent"]))

    def test_a_column_is_converted_twice(self):
        self.split("ALTER TABLE items ALTER qty TYPE int;", base=SHOP)
        before = self.definitions()
        self.project.write(m0100_again=WIDEN)
        done = syzygy("split", str(self.dir / "0100_again.sql"))
        self.assertEqual(done.code, 0, done.err)
        self.migrate("--pre-deploy")
        self.assertEqual((self.definitions(), self.columns()), (before, ["id integer NOT NULL", "qty bigint"]))

    def test_each_file_can_be_reverted_and_applied_again(self):
        self.split(KEY + "-- syzygy:down\nALTER TABLE items ALTER COLUMN id TYPE int;\n", base=SHOP)
        before = self.definitions()
        for file in ("0005", "0001"):
            self.migrate()
            self.migrate("--revert-to", file)
        self.assertEqual((self.definitions(), self.columns()), (before, ["id integer NOT NULL", "qty smallint"]))

    def test_the_down_migration_of_a_swap_restores_its_sequence_and_constraints(self):
        serial = SHOP.replace("int GENERATED ALWAYS AS IDENTITY", "serial")
        widen, narrow = (f"ALTER SEQUENCE items_id_seq AS {name};\n" for name in ("bigint", "int"))
        down = "-- syzygy:down\nALTER TABLE items ALTER COLUMN id TYPE int;\n"
        for base, change in ((SHOP, KEY + down), (serial, KEY + down), (serial, KEY + widen + down + narrow)):
            with self.subTest(base=base, change=change):
                self.reset()
                self.split(change, base=base)
                done = syzygy("verify", "--down", "--dir", str(self.dir), "--from", "0001", "--scratch", self.postgres.scratch_url)
                self.assertEqual(done.code, 0, done.out + done.err)

    def test_two_renamed_columns_share_their_index(self):
        change = RENAME + "ALTER TABLE items RENAME COLUMN qty TO amount;\nCREATE INDEX pair ON items (sku, amount);\n"
        self.split(change, "--bridge-renames")
        self.migrate("--pre-deploy")
        self.assertEqual(sum("(sku, amount)" in definition for definition in self.definitions()), 1)
        self.migrate("--post-deploy")
        self.assertEqual(
            [one for one in self.definitions() if "sku" in one], ["CREATE INDEX pair ON public.items USING btree (sku, amount)"]
        )

    def test_a_renamed_enum_value_keeps_what_both_releases_write(self):
        self.project.write(m0001_base=MOODS, m0002_change=RENAME_VALUE)
        self.assertIn("Does new code work while rows still have 'calm'?", self.try_split().err)
        (self.dir / "0002_change.sql").unlink()
        self.split(RENAME_VALUE, *LATE, base=MOODS)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items VALUES (2, 'fine'), (3, 'calm'), (4, 'sad')")
        self.migrate("--post-deploy")
        self.assertEqual(self.values("mood::text"), ["fine", "fine", "fine", "sad"])
        self.assertEqual(self.column("SELECT enum_range(NULL::mood)::text"), ["{sad,fine}"])


class PartitionTest(SplitFilesTest):
    def test_new_code_omits_a_dropped_column_that_a_table_and_its_partitions_require(self):
        base = """CREATE TABLE items (id int, qty int NOT NULL) PARTITION BY LIST (id);
            CREATE TABLE rest PARTITION OF items (qty NOT NULL) DEFAULT PARTITION BY LIST (id);
            CREATE TABLE leaf PARTITION OF rest (qty NOT NULL) DEFAULT;"""
        self.split("ALTER TABLE items DROP COLUMN qty;", base=base)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items (id) VALUES (1)")
        self.migrate("--post-deploy")
        self.assertEqual((self.columns(), self.values("id")), (["id integer"], [1]))

    def test_new_code_omits_a_dropped_column_that_only_a_partition_requires(self):
        base = """CREATE TABLE items (id int, qty int) PARTITION BY LIST (id);
            CREATE TABLE rest PARTITION OF items DEFAULT;
            ALTER TABLE rest ALTER COLUMN qty SET NOT NULL;"""
        self.split("ALTER TABLE items DROP COLUMN qty;", base=base)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items (id) VALUES (1)")
        self.migrate("--post-deploy")
        self.assertEqual(self.values("items::text"), ["(1)"])


class MessagesTest(SplitFilesTest):
    def test_a_refusal_lists_those_that_would_follow(self):
        self.project.write(
            m0001_base=ITEMS + "CREATE TABLE events (day timestamp);",
            m0002_change=RENAME + "ALTER TABLE items ADD phone text NOT NULL;\nALTER TABLE events ALTER day TYPE timestamptz;\n",
        )
        done = self.try_split()
        self.assertEqual(done.code, REFUSED)
        self.assertRegex(done.err, r"(?s)--bridge-renames.*--default phone=.*TimeZone")

    def test_a_lock_hazard_without_a_recipe_is_reported(self):
        self.project.write(m0001_base=ITEMS, m0002_change="ALTER TABLE items ADD COLUMN position serial;")
        done = self.try_split()
        self.assertEqual(done.code, 0)
        self.assertIn("syzygy explain serial-column", done.err)

    def test_lint_reports_a_swap_that_may_lose_data(self):
        for change, reported in (("ALTER TABLE items ALTER qty TYPE bigint USING qty / 10;", True), (WIDEN, False), (RENAME, False)):
            with self.subTest(change):
                self.reset()
                self.split(change, "--bridge-renames", *LATE, base=ITEMS + ROWS)
                findings = json.loads(syzygy("lint", str(self.dir), "--output", "json").out)["findings"]
                self.assertEqual(any(one["rule"] == "dropped-data" and not one.get("ignoredBecause") for one in findings), reported)
