"""Old and new code write during a backfill and between the halves of a split, and no write is lost."""

from typing import Sequence

import psycopg

from ..support.split import FILL, ITEMS, REFUSED, RENAME, ROWS, WIDEN, SplitFilesTest

NAMES = "CREATE TABLE names (id int, name text); INSERT INTO names VALUES (1, 'one'), (2, 'two'), (3, 'three'), (4, 'four');\n"
JOIN = FILL.replace("upper(code) WHERE label IS NULL", "names.name FROM names WHERE names.id = items.id")
# About 500 pages, so a backfill takes several batches.
LARGE = ITEMS.replace(";", " WITH (fillfactor = 10);") + "INSERT INTO items SELECT n, n, 'c' || n FROM generate_series(1, 10000) n;"
PARTITIONED = """CREATE TABLE items (id int, qty int, code text) PARTITION BY LIST (code);
CREATE TABLE items_a PARTITION OF items FOR VALUES IN ('a');
CREATE TABLE items_b PARTITION OF items FOR VALUES IN ('b');
CREATE FUNCTION noop() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER noop BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION noop();
"""


class FillTest(SplitFilesTest):
    def finish(self, labels: Sequence[str]) -> None:
        self.migrate("--post-deploy")
        self.assertEqual(self.values("label"), labels)
        self.assertIn("label text NOT NULL", self.columns())
        self.assert_no_helpers()

    def test_new_code_never_reads_null(self) -> None:
        self.split(FILL)
        self.migrate("--pre-deploy")
        self.assertEqual(self.values("label"), ["A", "B"])
        self.execute("INSERT INTO items (id, code) VALUES (3, 'c'); UPDATE items SET code = 'x' WHERE id = 1")
        self.administer("SET session_replication_role = replica; INSERT INTO items (id, code) VALUES (4, 'd')")
        self.assertEqual(self.values("label"), ["X", "B", "C", "D"])
        self.finish(["X", "B", "C", "D"])

    def test_values_of_new_code_are_kept(self) -> None:
        self.split(FILL, "--fill", "once")
        self.migrate("--pre-deploy")
        self.execute("UPDATE items SET label = 'updated' WHERE id = 1")
        self.execute("UPDATE items SET label = 'B', code = 'x' WHERE id = 2")  # the value that it already has
        self.execute("INSERT INTO items (id, code, label) VALUES (3, 'c', 'inserted'), (4, 'd', 'D')")  # 'D' equals the expression
        self.execute("INSERT INTO items (id, code) VALUES (5, 'e')")
        self.execute("INSERT INTO items (id, label) VALUES (5, 'upserted') ON CONFLICT (id) DO UPDATE SET label = excluded.label")
        self.execute("UPDATE items SET code = 'later'")
        self.finish(["updated", "B", "inserted", "D", "upserted"])

    def test_new_code_never_reads_null_after_a_constant_fill(self) -> None:
        self.split(FILL.replace("upper(code)", "'none'"))
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items (id) VALUES (3)")
        self.assertEqual(self.values("label"), ["none"] * 3)
        self.finish(["none"] * 3)

    def test_null_that_new_code_wrote_is_kept(self) -> None:
        for value, filled, answer in (("upper(code)", "B", ()), ("'none'", "none", ("--stage", "pre_deploy"))):
            with self.subTest(value):
                self.reset()
                self.split(
                    f"ALTER TABLE items ADD COLUMN label text;\nUPDATE items SET label = {value};\n"
                    "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE items DROP COLUMN qty;\n",
                    *answer,
                )
                self.migrate("--pre-deploy")
                self.execute("UPDATE items SET label = NULL WHERE id = 1")
                self.migrate("--post-deploy")
                self.assertEqual(self.values("label"), [None, filled])

    def test_join_needs_a_stage(self) -> None:
        self.project.write(m0001_base=ITEMS + NAMES, m0002_change=JOIN)
        done = self.try_split()
        self.assertEqual(done.code, REFUSED, done.err)
        self.assertIn("--stage", done.err)
        self.assertEqual((self.dir / "0002_change.sql").read_text(), JOIN)

    def test_join_in_either_stage(self) -> None:
        for stage, between in (("pre_deploy", ["one", "two"]), ("post_deploy", [None, None])):
            with self.subTest(stage):
                self.reset()
                self.split(JOIN, "--stage", stage, base=ITEMS + ROWS + NAMES)
                self.migrate("--pre-deploy")
                self.assertEqual(self.values("label"), between)
                self.execute("INSERT INTO items (id) VALUES (3); INSERT INTO items (id, label) VALUES (4, 'inserted')")
                self.execute("UPDATE items SET label = 'updated' WHERE id = 2")
                self.finish(["one", "updated", "three", "inserted"])


class ConcurrentWritesTest(SplitFilesTest):
    def write_during_backfill(self, held: str, writes: Sequence[str] = ()) -> None:
        """Runs `writes` while the backfill waits for the uncommitted statement `held`, then applies the remaining files."""
        self.migrate("--to", "0002")
        with self.connect() as application:
            with application.transaction():
                application.execute(held)
                applier = self.start_migrate("--pre-deploy", "--keep-changed", "off")  # a keeping trigger would wait before the first batch
                self.wait_for_blocked_statement("ctid")
                for write in writes:
                    self.execute(write)
        self.assertEqual(applier.wait(), 0, applier.output())
        self.migrate("--post-deploy")
        self.assert_no_helpers()

    def changed(self, column: str, original: str) -> Sequence[object]:
        return self.values(f"id || '=' || coalesce({column}::text, 'NULL')", f"items WHERE {column} IS DISTINCT FROM {original}")

    def test_type_change(self) -> None:
        self.split(WIDEN, base=LARGE)
        writes = ["UPDATE items SET qty = -id WHERE id IN (1, 9999)", "INSERT INTO items VALUES (10001, 7, 'x')"]
        self.write_during_backfill("UPDATE items SET qty = NULL WHERE id = 6000", writes)
        self.assertEqual(self.changed("qty", "id"), ["1=-1", "6000=NULL", "9999=-9999", "10001=7"])

    def test_rename(self) -> None:
        self.split(RENAME, "--bridge-renames", base=LARGE)
        writes = ["UPDATE items SET code = 'old' WHERE id IN (1, 9998)", "UPDATE items SET sku = 'new' WHERE id IN (2, 9999)"]
        self.write_during_backfill("UPDATE items SET sku = 'held' WHERE id = 6000", writes)
        self.assertEqual(self.changed("sku", "'c' || id"), ["1=old", "2=new", "6000=held", "9998=old", "9999=new"])

    def test_upsert_of_an_unfilled_copy_does_not_reset_its_column(self) -> None:
        self.split(RENAME, "--bridge-renames", base=ITEMS.replace("code text", "code text NOT NULL DEFAULT 'none'") + ROWS)
        self.migrate("--to", "0002")
        with self.assertRaisesRegex(psycopg.Error, "different values"):
            self.execute("INSERT INTO items (id, sku) VALUES (1, NULL) ON CONFLICT (id) DO UPDATE SET sku = excluded.sku")
        self.migrate("--pre-deploy")
        self.assertEqual(self.values("sku"), ["a", "b"])

    def test_fill(self) -> None:
        self.split(FILL, base=LARGE)
        writes = ["UPDATE items SET code = 'old' WHERE id IN (1, 9998)", "UPDATE items SET label = 'new' WHERE id IN (2, 9999)"]
        self.write_during_backfill("UPDATE items SET label = 'held' WHERE id = 6000", writes)
        self.assertEqual(self.changed("label", "'C' || id"), ["1=OLD", "2=new", "6000=held", "9998=OLD", "9999=new"])

    def test_row_moves_to_another_partition(self) -> None:
        self.split(WIDEN, "--allow-triggers", base=PARTITIONED + ROWS)
        self.write_during_backfill("UPDATE items SET code = 'b' WHERE id = 1")
        self.assertEqual(self.values("qty", "items_b"), [10, 20])
