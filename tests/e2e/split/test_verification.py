"""The files of `syzygy split` stop before they lose data, and the statements that they print work."""

import json

from ..support.site import syzygy
from ..support.split import FILL, ITEMS, LATE, REFUSED, RENAME, ROWS, STEP_FAILED, WIDEN, SplitFilesTest

PARTITIONED = """CREATE TABLE items (id int, qty int, code text) PARTITION BY RANGE (id);
CREATE TABLE items_low PARTITION OF items FOR VALUES FROM (0) TO (100);
"""
AUDIT = """CREATE TABLE audit (id int);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (NEW.id); RETURN NEW; END';
CREATE TRIGGER known_audit AFTER UPDATE ON items FOR EACH ROW EXECUTE FUNCTION audit();
"""
UNKNOWN_TRIGGER = "CREATE TRIGGER unknown_audit AFTER UPDATE ON items FOR EACH ROW EXECUTE FUNCTION audit()"
ORIGINAL_COLUMNS = ["code text", "id integer NOT NULL", "qty integer"]
# The change, the column to read afterwards, and its values after old code has set row 1 to (11, 'x').
SWAPS = ((WIDEN, "qty", [11, 20]), (RENAME, "sku", ["x", "b"]))
OLD_WRITE = "UPDATE items SET qty = 11, code = 'x' WHERE id = 1"


class VerificationTest(SplitFilesTest):
    def pre_deploy(self, change: str, base: str = ITEMS + ROWS) -> None:
        self.split(change, "--bridge-renames", *(LATE if change == WIDEN else ()), base=base)
        self.migrate("--pre-deploy")

    def without_triggers(self, write: str) -> None:
        self.execute(f"ALTER TABLE items DISABLE TRIGGER USER; {write}; ALTER TABLE items ENABLE TRIGGER USER")

    def post_deploy(self, tool: str, fails: bool = False) -> str:
        if tool == "migrate":
            return self.migrate("--post-deploy", code=STEP_FAILED if fails else 0)
        errors = self.psql(*self.files("post_deploy"))
        self.assertEqual("ERROR" in errors, fails, errors)
        return errors

    def assert_stops(self, tool: str) -> str:
        before = (self.columns(), self.values("items::text"))
        output = self.post_deploy(tool, fails=True)
        self.assertEqual((self.columns(), self.values("items::text")), before)
        self.assertEqual(self.checks(), [])
        return output

    def test_swap_refuses_to_run_without_verification(self) -> None:
        for change, _, _ in SWAPS:
            with self.subTest(change):
                self.reset()
                self.pre_deploy(change)
                self.files("post_deploy")[0].unlink()
                self.assert_stops("migrate")
                self.assert_stops("psql")
                self.execute(OLD_WRITE)
                copy = "qty_syzygy_new = qty" if change == WIDEN else "sku = code"
                self.assertEqual(self.values(copy), [True, True])

    def test_repair_after_a_disabled_trigger(self) -> None:
        for tool in ("migrate", "psql"):
            for change, column, expected in SWAPS:
                with self.subTest(tool=tool, change=change):
                    self.reset()
                    self.pre_deploy(change)
                    self.without_triggers(OLD_WRITE)
                    self.execute(self.printed(self.assert_stops(tool), "UPDATE "))
                    self.post_deploy(tool)
                    self.assertEqual(self.values(column), expected)
                    self.assert_no_helpers()

    def test_abandon_after_a_disabled_trigger(self) -> None:
        for tool in ("migrate", "psql"):
            for change, _, _ in SWAPS:
                with self.subTest(tool=tool, change=change):
                    self.reset()
                    self.pre_deploy(change)
                    self.without_triggers(OLD_WRITE)
                    abandon = self.printed(self.assert_stops(tool), "DROP FUNCTION ")
                    verification, swap = self.files("post_deploy")
                    verification.write_text(f"-- syzygy:stage post_deploy\n{abandon}\n")
                    swap.unlink()
                    self.post_deploy(tool)
                    self.assertEqual(self.columns(), ORIGINAL_COLUMNS)
                    self.assertEqual(self.values("(qty, code)::text"), ["(11,x)", "(20,b)"])
                    self.assert_no_helpers()

    def test_abandon_after_a_failed_backfill(self) -> None:
        self.split("ALTER TABLE items ALTER COLUMN code TYPE int USING code::int;", *LATE)
        abandon = self.printed(self.migrate("--pre-deploy", code=STEP_FAILED), "DROP FUNCTION ")
        self.execute(OLD_WRITE)
        _, backfill, *rest = self.files()
        backfill.write_text(abandon)
        for file in rest:
            file.unlink()
        self.migrate()
        self.assertEqual(self.columns(), ORIGINAL_COLUMNS)
        self.assertEqual(self.values("code"), ["x", "b"])
        self.assert_no_helpers()

    def test_a_swap_keeps_a_not_null_that_partitions_also_declare(self) -> None:
        base = """CREATE TABLE items (id int, qty int NOT NULL, code text) PARTITION BY RANGE (id);
            CREATE TABLE items_low PARTITION OF items FOR VALUES FROM (0) TO (100) PARTITION BY HASH (id);
            CREATE TABLE items_even PARTITION OF items_low FOR VALUES WITH (MODULUS 2, REMAINDER 0);
            CREATE TABLE items_odd PARTITION OF items_low FOR VALUES WITH (MODULUS 2, REMAINDER 1);
            ALTER TABLE items_low ALTER qty SET NOT NULL;
            ALTER TABLE items_odd ALTER qty SET NOT NULL;
            """
        names = "SELECT (conrelid::regclass, conname, conislocal)::text FROM pg_constraint WHERE contype = 'n' AND conname ~ '^items' ORDER BY 1"
        self.pre_deploy(WIDEN, base + ROWS)
        before = self.column(names)  # PostgreSQL 18 names NOT NULL
        self.post_deploy("migrate")
        self.assertIn("qty bigint NOT NULL", self.columns())
        self.assertEqual((self.values("qty"), self.column(names)), ([10, 20], before))

    def test_partition_attached_between_the_halves(self) -> None:
        for tool, change, column, expected in (
            ("migrate", WIDEN, "qty", [10, 20, 30]),
            ("psql", RENAME, "sku", ["a", "b", "c"]),
            ("migrate", FILL, "label", ["A", "B", "C"]),
        ):
            with self.subTest(tool=tool, change=change):
                self.reset()
                self.pre_deploy(change, PARTITIONED + ROWS)
                self.execute(
                    "CREATE TABLE items_high (LIKE items); INSERT INTO items_high VALUES (100, 30, 'c');"
                    "ALTER TABLE items ATTACH PARTITION items_high FOR VALUES FROM (100) TO (200)"
                )
                self.execute(self.printed(self.assert_stops(tool), "UPDATE "))
                self.post_deploy(tool)
                self.assertEqual(self.values(column), expected)
                self.assert_no_helpers()

    def test_fill_does_not_keep_a_stale_value(self) -> None:
        self.pre_deploy(FILL)
        self.without_triggers(OLD_WRITE)
        self.execute(self.printed(self.assert_stops("migrate"), "UPDATE "))
        self.post_deploy("migrate")
        self.assertEqual(self.values("label"), ["X", "B"])

    def test_repair_of_a_fill_keeps_what_new_code_wrote(self) -> None:
        self.pre_deploy(FILL)
        self.without_triggers("INSERT INTO items (id, code, label) VALUES (3, 'c', 'mine'), (4, 'd', NULL)")
        self.execute(self.printed(self.assert_stops("migrate"), "UPDATE "))
        self.post_deploy("migrate")
        self.assertEqual(self.values("label"), ["A", "B", "mine", "D"])

    def test_repair_of_a_rename_keeps_what_new_code_inserted(self) -> None:
        self.pre_deploy(RENAME)
        self.without_triggers("INSERT INTO items (id, sku) VALUES (3, 'mine')")
        self.execute(self.printed(self.assert_stops("migrate"), "UPDATE "))
        self.post_deploy("migrate")
        self.assertEqual(self.values("sku"), ["a", "b", "mine"])

    def test_allowed_triggers_include_those_that_no_migration_creates(self) -> None:
        self.project.write(m0001_base=ITEMS + ROWS + AUDIT + "ALTER TABLE items ENABLE ALWAYS TRIGGER known_audit;", m0002_change=WIDEN)
        refused = self.try_split()
        self.assertEqual(refused.code, REFUSED, refused.err)
        for name in ("known_audit", "--allow-triggers"):
            self.assertIn(name, refused.err)
        self.assertEqual(self.try_split("--allow-triggers").code, 0)
        self.migrate("--to", "0001")
        self.execute(UNKNOWN_TRIGGER)
        self.migrate()
        self.assert_no_helpers()
        self.assertEqual(set(self.values("id", "audit")), {1, 2})
        self.assertEqual(self.values("qty"), [10, 20])

    def test_guard_stops_on_a_trigger_that_copies_rows_by_position(self) -> None:
        history = (
            "CREATE TABLE history (LIKE items);\n"
            "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO history SELECT NEW.*; RETURN NEW; END';\n"
            "CREATE TRIGGER keep_history AFTER INSERT ON items FOR EACH ROW EXECUTE FUNCTION keep();\n"
        )
        self.split(WIDEN, base=ITEMS + ROWS + history)
        self.assertIn("keep_history", self.migrate("--pre-deploy", code=STEP_FAILED))
        self.execute("INSERT INTO items VALUES (3, 30, 'c')")
        self.assertEqual(self.values("qty", "history"), [30])

    def test_lint_accepts_verified_swaps(self) -> None:
        self.split(WIDEN + RENAME, "--bridge-renames")
        findings = json.loads(syzygy("lint", str(self.dir), "--output", "json").out)["findings"]
        self.assertNotIn("unverified-swap", [finding["rule"] for finding in findings])
