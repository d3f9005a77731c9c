"""`migrate` verifies the column swaps that `syzygy split` 0.1.0 wrote, without changing their files or hashes."""

import json
import shutil
from pathlib import Path

from ..support.site import syzygy
from ..support.split import ROWS, STEP_FAILED, SplitFilesTest

FIXTURES = Path(__file__).parents[1] / "fixtures" / "released_split"
UPGRADE_GUIDE = Path(__file__).parents[3] / "docs" / "upgrade.md"
IGNORE_NOT_NULL = "AND (d.classid, d.objid) NOT IN (SELECT tableoid, oid FROM pg_constraint WHERE contype = 'n')"
# Computed by syzygy 0.1.0 for the fixture "widen" and the target "released".
RELEASED_PLAN_HASH = "86648084b073b02fbd5c4a2b16cf41d4a3aa6173962621cc4fb7bc974b282d92"
RELEASED_CHECKSUMS = [
    "71f18cc8650d6904f374de1538b6975518a674aadd77ad4b8fa6f669e123fa41",
    "8baa096ff5c8ca9c78c07f8b033292179ee5d8d113df5499048b3927584dec6b",
    "238abe731c4f0316749cbc47d7be931ac0ce9ed13c1eb9b8364a36e21eb0eba3",
    "dbb058bff15c63f9deba55e234a757be1fd9e920aa90e9715625573c30c44c6f",
]
TRIGGER = """
CREATE FUNCTION compute() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.qty := length(NEW.code); RETURN NEW; END';
CREATE TRIGGER trg_compute BEFORE INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION compute();
"""


class ReleasedFilesTest(SplitFilesTest):
    def copy(self, fixture: str) -> None:
        shutil.copytree(FIXTURES / fixture, self.dir, dirs_exist_ok=True)

    def pre_deploy(self, fixture: str, setup: str = ROWS) -> str:
        self.copy(fixture)
        self.migrate("--to", "0001")
        self.execute(setup)
        return self.migrate("--pre-deploy")

    def pre_deploy_not_null(self, setup: str) -> None:
        """On PostgreSQL 18, the file's own check rejects a NOT NULL column until it is edited as the manual says."""
        if self.column("SELECT current_setting('server_version_num')::int")[0] < 180000:
            self.pre_deploy("quoted", setup)
            return
        self.copy("quoted")
        self.migrate("--to", "0001")
        self.execute(setup)
        self.assertIn("would be lost with it", self.migrate("--pre-deploy", code=STEP_FAILED))
        self.assertIn(IGNORE_NOT_NULL, UPGRADE_GUIDE.read_text())
        check = self.dir / "0002_change.sql"
        check.write_text(check.read_text().replace("LIMIT 1", f"{IGNORE_NOT_NULL} LIMIT 1"))
        self.migrate("--pre-deploy")

    def assert_stops(self, table: str = "items") -> str:
        """The post-deploy run fails and changes nothing. Returns its output."""
        before = (self.columns(table), self.values("t::text", table + " t"))
        output = self.migrate("--post-deploy", code=STEP_FAILED)
        self.assertEqual((self.columns(table), self.values("t::text", table + " t")), before)
        self.assertEqual([name for name in self.checks() if "verify" in name], [])
        return output

    def repair_and_finish(self, output: str) -> None:
        self.execute(self.printed(output, "UPDATE "))
        self.finish()

    def finish(self) -> None:
        self.migrate("--post-deploy")
        self.assert_no_helpers()

    def test_forced_row_security(self) -> None:
        security = "ALTER TABLE items ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY visible ON items USING (id > 1)"
        self.assertRegex(self.pre_deploy("widen", ROWS + security), "warning: .*row-level security")
        self.assertIn("row-level security would hide rows from the copy", self.migrate("--post-deploy", code=STEP_FAILED))
        output = self.migrate("--post-deploy", "--keep-dropped", "0", code=STEP_FAILED)
        self.assertIn("BYPASSRLS", output)
        self.execute("INSERT INTO items VALUES (3, 30, 'c')")
        self.administer(self.printed(output, "UPDATE "))
        self.migrate("--post-deploy", "--keep-dropped", "0")
        self.assert_no_helpers()
        self.execute("ALTER TABLE items NO FORCE ROW LEVEL SECURITY")
        self.assertEqual(self.values("qty"), [10, 20, 30])

    def test_child_tables(self) -> None:
        self.pre_deploy("widen", ROWS + "CREATE TABLE child () INHERITS (items)")
        self.execute("INSERT INTO child VALUES (3, 30, 'c')")
        output = self.assert_stops()
        self.execute("INSERT INTO child VALUES (4, 40, 'd'); UPDATE child SET qty = 31 WHERE id = 3")
        self.repair_and_finish(output)
        self.assertEqual(self.values("qty"), [10, 20, 31, 40])

    def test_trigger_that_fires_after_the_copy(self) -> None:
        self.assertRegex(self.pre_deploy("widen", TRIGGER + ROWS), "warning: .*trg_compute")
        self.execute("UPDATE items SET code = 'three' WHERE id = 1")
        output = self.assert_stops()
        self.assertIn("trg_compute", output)
        self.execute("INSERT INTO items (id, code) VALUES (3, 'abc')")
        self.repair_and_finish(output)
        self.assertEqual(self.values("qty"), [5, 1, 3])

    def test_truncated_value(self) -> None:
        self.pre_deploy("limit", ROWS + "UPDATE items SET code = 'AB-1234-5678' WHERE id = 1")
        output = self.assert_stops()
        self.execute("UPDATE items SET qty = 11 WHERE id = 1")
        self.assert_stops()
        self.execute("UPDATE items SET code = 'AB-5678' WHERE id = 1")
        self.repair_and_finish(output)
        self.assertEqual(self.values("code"), ["AB-5678", "b"])
        self.assertIn("code character varying(8)", self.columns())

    def test_using_that_fills_nulls(self) -> None:
        self.pre_deploy("fill_nulls", "INSERT INTO items VALUES (1, 10, '4'), (2, 20, NULL)")
        output = self.assert_stops()
        self.execute("INSERT INTO items VALUES (3, 30, '5')")
        self.repair_and_finish(output)
        self.assertEqual(self.values("code"), [4, 0, 5])

    def test_writes_of_a_replication_session(self) -> None:
        for fixture, column, expected in (("widen", "qty", [11, 21]), ("rename", "sku", ["x", "y"])):
            with self.subTest(fixture):
                self.reset()
                self.pre_deploy(fixture)
                self.administer("SET session_replication_role = replica; UPDATE items SET qty = 11, code = 'x' WHERE id = 1")
                output = self.assert_stops()
                self.administer("SET session_replication_role = replica; UPDATE items SET qty = 21, code = 'y' WHERE id = 2")
                self.repair_and_finish(output)
                self.assertEqual(self.values(column), expected)

    def test_healthy_rename(self) -> None:
        self.pre_deploy("rename")
        self.execute("UPDATE items SET sku = 'new' WHERE id = 1; INSERT INTO items (id, code) VALUES (3, 'old')")
        self.assertRegex(self.migrate("--post-deploy"), r"warning: .*0004_change_post_deploy\.sql.*items\.sku")
        self.assertEqual(self.values("sku"), ["new", "b", "old"])
        self.assert_no_helpers()

    def test_healthy_volatile_using(self) -> None:
        self.pre_deploy("volatile")
        copies = self.values("code_syzygy_new")
        self.finish()
        self.assertEqual(self.values("code"), copies)
        self.assertNotIn(None, copies)

    def test_healthy_using_with_a_volatile_function_of_the_user(self) -> None:
        self.pre_deploy("volatile")
        self.execute("CREATE FUNCTION token() RETURNS uuid LANGUAGE sql AS 'SELECT gen_random_uuid()'")
        (definition,) = self.column("SELECT pg_get_functiondef('syzygy_items_code_sync'::regproc)")
        self.execute(definition.replace("gen_random_uuid()", "token()"))
        copies = self.values("code_syzygy_new")
        self.finish()
        self.assertEqual(self.values("code"), copies)

    def test_quoted_names(self) -> None:
        table = '"My Shop"."Order Items"'
        self.pre_deploy_not_null(f"INSERT INTO {table} VALUES (1, 10)")
        self.administer(f'SET session_replication_role = replica; UPDATE {table} SET "Unit Count" = 11')
        self.repair_and_finish(self.assert_stops(table))
        self.assertEqual(self.values('"Unit Count"', table), [11])
        self.assertIn("Unit Count bigint NOT NULL", self.columns(table))

    def test_healthy_swap_after_a_setting(self) -> None:
        self.pre_deploy("search_path", "INSERT INTO shop.items VALUES (1, 10, 'a')")
        self.finish()
        self.assertEqual(self.values("qty", "shop.items"), [10])
        self.assertIn("qty bigint", self.columns("shop.items"))

    def test_failed_swap_after_a_setting(self) -> None:
        self.pre_deploy("search_path", "INSERT INTO shop.items VALUES (1, 10, 'a')")
        self.administer("SET session_replication_role = replica; UPDATE shop.items SET qty = 11")
        self.repair_and_finish(self.assert_stops("shop.items"))
        self.assertEqual(self.values("qty", "shop.items"), [11])

    def test_not_null_column_with_a_row_that_was_not_copied(self) -> None:
        table = '"My Shop"."Order Items"'
        self.pre_deploy_not_null(f"CREATE TABLE child () INHERITS ({table})")
        self.execute("INSERT INTO child VALUES (1, 10)")
        output = self.assert_stops(table)
        self.execute("INSERT INTO child VALUES (2, 20)")
        self.repair_and_finish(output)
        self.assertEqual(self.values('"Unit Count"', table), [10, 20])

    def test_reformatted_swap(self) -> None:
        self.pre_deploy("widen")
        (swap,) = self.files("post_deploy")
        text = swap.read_text().replace("DROP TRIGGER", "-- reviewed\ndrop /* the bridge */ trigger\n ")
        swap.write_text(text.replace("ALTER TABLE items DROP COLUMN qty", 'alter table "items"\n  drop column QTY -- old\n'))
        self.administer("SET session_replication_role = replica; UPDATE items SET qty = 11 WHERE id = 1")
        self.repair_and_finish(self.assert_stops())
        self.assertEqual(self.values("qty"), [11, 20])

    def test_swap_without_the_optional_keyword_column(self) -> None:
        self.pre_deploy("widen")
        (swap,) = self.files("post_deploy")
        swap.write_text(swap.read_text().replace("DROP COLUMN", "DROP").replace("RENAME COLUMN", "RENAME"))
        self.administer("SET session_replication_role = replica; UPDATE items SET qty = 11 WHERE id = 1")
        self.repair_and_finish(self.assert_stops())
        self.assertEqual(self.values("qty"), [11, 20])

    def test_checksums_and_plan_hash_are_the_released_ones(self) -> None:
        self.reset("released")
        self.copy("widen")
        done = syzygy("plan", str(self.dir), "--target", "released", "--database", self.project.database, "--output", "json")
        self.assertEqual(json.loads(done.out)["plan_hash"], RELEASED_PLAN_HASH)
        self.migrate()
        self.assertEqual(self.column("SELECT content FROM syzygy.history ORDER BY seq"), RELEASED_CHECKSUMS)

    def test_lint_reports_each_swap(self) -> None:
        for fixture in sorted(path for path in FIXTURES.iterdir() if path.is_dir()):
            with self.subTest(fixture.name):
                findings = json.loads(syzygy("lint", str(fixture), "--output", "json").out)["findings"]
                flagged = [Path(finding["file"]).name for finding in findings if finding["rule"] == "unverified-swap"]
                self.assertEqual(flagged, [max(file.name for file in fixture.iterdir())])
