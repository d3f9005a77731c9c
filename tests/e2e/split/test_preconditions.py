"""`syzygy split` on tables that have triggers, publications or views, and what a swap does under its lock."""

from contextlib import closing

from ..support.postgres import OWNER
from ..support.site import syzygy
from ..support.split import FILL, ITEMS, LATE, REFUSED, RENAME, ROWS, STEP_FAILED, WIDEN, SplitFilesTest

STAMPED = """CREATE TABLE items (id int PRIMARY KEY, qty int, code text, revision int DEFAULT 0);
INSERT INTO items VALUES (1, 10, 'a'), (2, 20, 'b');
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.revision := OLD.revision + 1; RETURN NEW; END';
CREATE TRIGGER stamp BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION stamp();
"""
COPIES = (WIDEN, RENAME)


class PreconditionsTest(SplitFilesTest):
    def prepare(self, change, base=ITEMS + ROWS):
        self.project.write(m0001_base=base)
        self.migrate()
        self.project.write(m0002_change=change)

    def refusal(self, *options):
        done = self.try_split("--bridge-renames", *options)
        self.assertEqual(done.code, REFUSED, done.err)
        self.assertEqual(len(self.files()), 0)
        return done.err

    def live(self):
        return ("--database", self.project.database)


class TriggersTest(PreconditionsTest):
    def test_a_copy_fires_no_trigger_with_either_tool(self):
        self.let_owner_skip_triggers()
        for change in COPIES:
            for tool in (self.migrate, lambda: self.assertNotIn("ERROR", self.psql(*self.files()))):
                with self.subTest(change):
                    self.reset()
                    self.split(change, "--bridge-renames", base=STAMPED)
                    self.assertNotIn("fires these triggers", tool() or "")
                    self.execute("UPDATE items SET qty = 5 WHERE id = 2")
                    self.assertEqual((self.values("qty"), self.values("revision")), ([10, 5], [0, 1]))

    def test_nor_does_its_down_migration(self):
        self.let_owner_skip_triggers()
        self.split(WIDEN + "-- syzygy:down\nALTER TABLE items ALTER COLUMN qty TYPE int;\n", base=STAMPED)
        self.migrate()
        self.migrate("--revert-to", "0001")
        self.assertEqual((self.values("pg_typeof(qty)::text"), self.values("revision")), (["integer"] * 2, [0, 0]))

    def test_a_role_that_cannot_skip_them_is_told_what_to_grant(self):
        grant = f"GRANT SET ON PARAMETER session_replication_role TO {OWNER}"
        revoke = grant.replace("GRANT", "REVOKE").replace(" TO ", " FROM ")
        self.addCleanup(self.administer, revoke)
        self.prepare(WIDEN, STAMPED)
        self.assertIn(grant, self.refusal(*self.live()))
        self.assertEqual(self.try_split().code, 0)
        self.assertIn(grant, self.migrate(code=STEP_FAILED))
        self.assert_no_helpers()
        self.administer(grant)
        self.migrate("--to", "0002")
        self.administer(revoke)
        self.assertIn(grant, self.migrate(code=STEP_FAILED))
        self.assertIn("permission denied", self.psql(self.files()[1]))
        self.administer(grant)
        self.migrate()
        self.assertEqual(self.values("revision"), [0, 0])

    def test_an_empty_table_needs_no_privilege(self):
        self.split(WIDEN, base=STAMPED.replace("INSERT INTO", "-- INSERT INTO"))
        self.migrate()
        self.assertIn("qty bigint", self.columns())

    def test_the_flag_lets_them_fire_only_where_they_cannot_be_skipped(self):
        for may_skip, mode, revision in ((False, "", 1), (True, "", 0), (True, "ALWAYS", 1)):
            with self.subTest(may_skip=may_skip, mode=mode):
                self.reset()
                if may_skip:
                    self.let_owner_skip_triggers()
                self.split(WIDEN, "--allow-triggers", base=f"{STAMPED}ALTER TABLE items ENABLE {mode} TRIGGER stamp;")
                self.assertEqual("fires these triggers for every row: stamp" in self.migrate(), revision > 0)
                self.assertEqual(self.values("revision"), [revision] * 2)

    def test_the_guard_finds_a_trigger_that_fires_in_a_replica_session(self):
        self.let_owner_skip_triggers()
        self.split(WIDEN, base=STAMPED)
        self.execute("ALTER TABLE items ENABLE REPLICA TRIGGER stamp")
        self.assertIn("would fire trigger stamp", self.migrate(code=STEP_FAILED))

    def test_an_update_of_the_author_fires_them(self):
        self.prepare(FILL, STAMPED)
        self.assertIn("--allow-triggers", self.refusal())
        self.assertEqual(self.try_split("--allow-triggers").code, 0)
        self.migrate()
        self.assertEqual(self.values("revision"), [1, 1])

    def test_the_guard_finds_a_function_that_already_has_the_new_name(self):
        self.prepare(RENAME, STAMPED)
        self.execute("CREATE OR REPLACE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.SKU := 1; RETURN NEW; END'")
        self.assertIn("trigger function stamp already uses the name sku", self.refusal(*self.live()))


class PublicationsTest(PreconditionsTest):
    def test_the_guard_stops_before_a_published_table_gets_a_helper_column(self):
        for change, tables, helper in (
            (WIDEN, "TABLE items", "qty_syzygy_new"),
            (RENAME, "ALL TABLES", "sku"),
            (FILL, "TABLES IN SCHEMA public", "label_syzygy_state"),
        ):
            with self.subTest(tables):
                self.reset()
                self.split(change, "--bridge-renames")
                self.administer(f"CREATE PUBLICATION feed FOR {tables}")
                before = self.columns()
                self.assertRegex(self.migrate(code=STEP_FAILED), f"publication feed would send column {helper}.*--allow-published")
                self.assertEqual(self.columns(), before)

    def test_a_published_partition_counts(self):
        self.prepare(WIDEN, "CREATE TABLE items (id int, qty int) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF items DEFAULT;")
        self.execute("CREATE PUBLICATION feed FOR TABLE rest")
        self.assertIn("publication feed", self.refusal(*self.live()))

    def test_consent_leaves_the_publication_as_it_is(self):
        self.prepare(WIDEN, ITEMS + ROWS + "CREATE PUBLICATION feed FOR TABLE items;")
        self.assertIn("--allow-published", self.refusal())
        self.assertIn("add column qty_syzygy_new to table items on each subscriber", self.try_split("--allow-published").err)
        self.migrate()
        self.assertEqual(self.column("SELECT attnames::text FROM pg_publication_tables"), ["{id,code,qty}"])

    def test_a_list_of_other_columns_needs_no_consent(self):
        self.split(WIDEN, base=ITEMS + ROWS + "CREATE PUBLICATION feed FOR TABLE items (id, code);")
        self.migrate()
        self.assertIn("qty bigint", self.columns())


class DatabaseTest(PreconditionsTest):
    def test_split_runs_the_guard_and_changes_nothing(self):
        self.prepare(WIDEN)
        self.execute("CREATE VIEW stock AS SELECT qty FROM items")
        self.assertIn("view stock depends on the column", self.refusal(*self.live()))
        self.execute("DROP VIEW stock")
        self.assertEqual(self.try_split(*self.live()).code, 0)
        self.assert_no_helpers()

    def test_an_obstacle_that_a_pending_migration_may_remove_is_a_warning(self):
        self.prepare("DROP VIEW stock;", ITEMS + "CREATE VIEW stock AS SELECT qty FROM items;")
        self.project.write(m0003_widen=WIDEN)
        done = syzygy("split", str(self.dir / "0003_widen.sql"), *self.live())
        self.assertEqual(done.code, 0, done.err)
        self.assertIn("view stock depends on the column", done.err)

    def test_a_longer_varchar_keeps_its_unique_expression_index(self):
        base = "CREATE TABLE items (id int, code varchar(3)); CREATE UNIQUE INDEX one ON items (lower(code)); INSERT INTO items VALUES (1, 'a');"
        self.split("ALTER TABLE items ALTER COLUMN code TYPE varchar(9);", "--stage", "pre_deploy", base=base)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items VALUES (2, 'A'), (3, 'longer') ON CONFLICT (lower(code)) DO NOTHING")
        self.assertEqual(self.values("code"), ["a", "longer"])


class SwapLockTest(PreconditionsTest):
    BOTH = WIDEN + "ALTER TABLE lines ALTER COLUMN qty TYPE bigint;\n"

    def test_every_swap_has_read_the_catalog_before_the_first_exclusive_lock(self):
        self.split(self.BOTH, *LATE, base=ITEMS + ROWS + "CREATE TABLE lines (id int, qty int DEFAULT 7);")
        # The event trigger sees the first DDL of the transaction.
        self.migrate("--to", self.files()[-2].name[:4])
        self.execute("CREATE TABLE seen (locks text[])")
        self.administer("""CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
              INSERT INTO seen SELECT array_agg(relation::regclass || ' ' || mode ORDER BY relation::regclass::text, mode) FROM pg_locks
                WHERE pid = pg_backend_pid() AND relation = 'lines'::regclass AND NOT EXISTS (TABLE seen) HAVING count(*) > 0;
            END $$;
            CREATE EVENT TRIGGER note ON ddl_command_start WHEN TAG IN ('DROP TRIGGER') EXECUTE FUNCTION note()""")
        self.migrate()
        self.assertEqual(self.column("SELECT 'lines ShareUpdateExclusiveLock' = ANY (locks) FROM seen"), [True])
        self.assertEqual(self.column("SELECT 'lines AccessExclusiveLock' = ANY (locks) FROM seen"), [False])
        self.execute("INSERT INTO lines (id) VALUES (1)")
        self.assertEqual(self.values("qty", "lines"), [7])

    def test_an_index_that_is_being_built_is_found(self):
        self.split(WIDEN, *LATE)
        self.migrate("--to", self.files()[-2].name[:4])
        with self.connect() as other, closing(self.connect()) as swap:
            other.execute("BEGIN; CREATE INDEX late ON items (qty)")
            swap.pgconn.send_query(self.files()[-1].read_bytes())
            self.wait_for_blocked_statement("")
            other.execute("COMMIT")
            self.assertIn(b"index late depends on the column", swap.pgconn.get_result().error_message)
