"""The directories and history tables of tools that these tests do not run: tables are as the tools' sources define them."""

import json
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

from ..support.postgres import administer
from ..support.site import CliTest, Ended, Site, syzygy

DIESEL_TRIGGER = """
CREATE FUNCTION forbid() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'use the server'; END $$;
CREATE TRIGGER forbid BEFORE INSERT ON __diesel_schema_migrations EXECUTE FUNCTION forbid();
"""
SQLITE_TRIGGER = "CREATE TRIGGER forbid BEFORE INSERT ON __diesel_schema_migrations BEGIN SELECT RAISE(ABORT, 'use the server'); END;"


class Formats(CliTest):
    def put(self, site: Site, files: dict[str, str]) -> None:
        for name, text in files.items():
            path = Path(site.dir, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def project(self, files: dict[str, str], postgres: bool = True) -> Site:
        site = self.site(postgres)
        self.put(site, files)
        return site

    def sql(self, site: Site, text: str) -> list[object]:
        """The first column of its rows."""
        if site.database.startswith("sqlite"):
            with closing(sqlite3.connect(site.path("target.db"))) as file:
                return [row[0] for row in file.execute(text)]
        with self.postgres.connect(site.database.rsplit("/", 1)[1].split("?")[0]) as connection:
            cursor = connection.execute(text)
            return [row[0] for row in cursor] if cursor.description else []

    def migrated(self, site: Site, *more: str) -> str:
        run = site.alone(*more)
        self.assertEqual(run.code, 0, run.err)
        return run.err

    def adopt(self, site: Site, *more: str) -> Ended:
        run = syzygy("history", "adopt", "--database", site.database, "--dir", site.dir, *more)
        self.assertEqual(run.code, 0, run.err)
        return run

    def test_diesel_runs_versions_of_two_widths_in_order(self) -> None:
        site = self.project(
            {
                "2026-01-05-100000_fees/up.sql": "CREATE TABLE fees (cents int); INSERT INTO fees VALUES (5);",
                "2026-02-05-100000-0000_to_cents/up.sql": "UPDATE fees SET cents = cents * 100;",
                "2026-03-05-100000_surcharge/up.sql": "UPDATE fees SET cents = cents + 20;",
            }
        )
        self.migrated(site)
        self.put(site, {"2026-04-05-100000-000a_note/up.sql": "ALTER TABLE fees ADD note text;"})
        self.migrated(site)
        self.assertIn("nothing to do", self.migrated(site))
        self.assertEqual(self.sql(site, "TABLE fees"), [520])
        self.assertEqual(
            self.sql(site, "SELECT version FROM __diesel_schema_migrations ORDER BY 1"),
            ["20260105100000", "202602051000000000", "20260305100000", "20260405100000000a"],
        )

    def test_a_later_prisma_folder_takes_the_number_of_an_applied_one(self) -> None:
        site = self.project(
            {
                "migration_lock.toml": "",
                "20250101090000_init/migration.sql": "CREATE TABLE trail (steps text); INSERT INTO trail VALUES ('');",
                "20250202090000_m/migration.sql": "UPDATE trail SET steps = steps || 'm';",
            }
        )
        self.migrated(site)
        older = site.path("older")
        shutil.copytree(site.dir, older)
        self.put(site, {f"20250202090000_{x}/migration.sql": f"UPDATE trail SET steps = steps || '{x[0]}';" for x in ("a", "z.sql")})
        self.migrated(site)
        self.assertIn("nothing to do", self.migrated(site))
        for source in (["--database", site.database], []):
            waited = syzygy("wait", "--target", site.target, "--daemon", site.daemon.grpc, "--dir", site.dir, *source)
            self.assertEqual(waited.code, 0, waited.err)
        site.dir = older
        self.assertIn("nothing to do", self.migrated(site))
        self.assertEqual(self.sql(site, "TABLE trail"), ["maz"])
        self.assertEqual(self.sql(site, "SELECT count(DISTINCT migration_name) FROM _prisma_migrations"), [4])

    def test_an_edit_is_not_accepted_while_a_pending_folder_shares_the_number(self) -> None:
        applied = "CREATE TABLE IF NOT EXISTS trail (step text); INSERT INTO trail VALUES ('m');"
        added = {"2_a/migration.sql": "INSERT INTO trail VALUES ('a');"}
        site = self.project({"migration_lock.toml": "", "2_m/migration.sql": applied})
        self.migrated(site)
        self.put(site, {"2_m/migration.sql": f"-- edited\n{applied}", **added})
        accept = ("history", "accept", "2", "--database", site.database, "--dir", site.dir, "--reason", "a comment")
        refused = syzygy(*accept)
        self.assertEqual(refused.code, 65, refused.err)
        self.assertIn("share the number 2", refused.err)
        shutil.rmtree(Path(site.dir, "2_a"))
        self.assertEqual(syzygy(*accept).code, 0)
        self.put(site, added)
        self.migrated(site)
        self.assertEqual(self.sql(site, "SELECT step FROM trail ORDER BY 1"), ["a", "m"])

    def test_lint_and_split_know_which_migration_of_a_number_is_applied(self) -> None:
        mixed = "ALTER TABLE t ADD {} int; ALTER TABLE t DROP {};"
        site = self.project({"1_t/migration.sql": "CREATE TABLE t (x int, y int);", "2_m/migration.sql": mixed.format("m", "x")})
        self.migrated(site)
        self.put(site, {"2_a/migration.sql": mixed.format("a", "y")})
        linted = syzygy("lint", "--dir", site.dir, "--database", site.database)
        self.assertIn("2_a/migration.sql", linted.out)
        self.assertNotIn("2_m/migration.sql", linted.out)
        self.assertIn("already applied", syzygy("split", f"{site.dir}/2_m/migration.sql", "--database", site.database).err)

    def test_the_advice_after_a_reset_covers_a_table_in_its_own_schema(self) -> None:
        journal = json.dumps({"entries": [{"idx": 0, "when": 1, "tag": "0000_a"}]})
        site = self.project({"0000_a.sql": "CREATE TABLE a ();", "meta/_journal.json": journal})
        local = ("migrate", "--local", "--dir", site.dir, "--database", site.database)
        self.assertEqual(syzygy(*local).code, 0)
        self.sql(site, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        self.sql(site, syzygy(*local).err.split("with: ")[1].splitlines()[0])
        self.assertEqual(syzygy(*local).code, 0)
        self.assertEqual(self.tables(site), ["a"])

    def test_prisma_creates_the_schema_of_its_url(self) -> None:
        site = self.project({"migration_lock.toml": "", "init/migration.sql": "CREATE TABLE carts (id int);"})
        site.database += "?schema=shop"
        self.migrated(site)
        self.assertEqual(self.sql(site, "SELECT migration_name FROM shop._prisma_migrations LEFT JOIN shop.carts ON true"), ["init"])

    def test_a_migration_may_use_the_table_of_its_tool(self) -> None:
        site = self.project({"1_a.up.sql": "CREATE TABLE a ();", "2_b.up.sql": "ALTER TABLE schema_migrations ADD data_version int;"})
        self.migrated(site)
        self.assertEqual(self.sql(site, "SELECT version FROM schema_migrations"), [2])
        self.assertIn("schema_migrations", syzygy("doctor", "--database", site.database, "--daemon", site.daemon.grpc).out)

    def test_no_table_is_created_if_the_format_is_uncertain(self) -> None:
        for name in ("1_a.up.sql", "V1__a.sql", "1_a/up.sql", "1_a/migration.sql", "1_a.sql"):
            site = self.project({name: "CREATE TABLE a ();"})
            self.migrated(site)
            self.assertEqual(self.tables(site), ["a"], name)

    def test_a_dump_may_create_the_table_itself(self) -> None:
        site = self.project({"1_dump.sql": "-- migrate:up\nCREATE TABLE public.schema_migrations (version varchar);"})
        self.migrated(site)
        self.assertIn("nothing to do", self.migrated(site))

    def test_a_failed_first_step_leaves_no_table(self) -> None:
        site = self.project({"1_a.sql": "-- +goose Up\nSELECT 1 / 0;"})
        self.assertEqual(site.alone().code, 80)
        self.assertEqual(self.tables(site), [])

    def test_a_second_application_ignores_the_table_created_for_the_first(self) -> None:
        site = self.project({"1_a.sql": "-- +goose Up\nCREATE TABLE a ();"})
        self.migrated(site)
        self.put(site, {"1_a.sql": "-- +goose Up\nCREATE TABLE b ();", "2_c.sql": "-- +goose Up\nCREATE TABLE c ();"})
        site.target += "-second"
        self.migrated(site, "--app", "second")
        self.assertEqual(self.sql(site, "SELECT version_id FROM goose_db_version ORDER BY 1"), [0, 1])

    def test_a_trigger_that_refuses_the_row_gets_a_warning(self) -> None:
        for postgres, trigger in ((True, DIESEL_TRIGGER), (False, SQLITE_TRIGGER)):
            texts = ("CREATE TABLE a (x int);", trigger, "CREATE TABLE b (x int);")
            site = self.project({f"2025-01-0{i}-000000_m/up.sql": text for i, text in enumerate(texts, 1)}, postgres)
            said = self.migrated(site)
            self.assertEqual(said.count("no longer updates that table"), 1, said)
            self.assertIn("use the server", said)
            self.assertIn("nothing to do", self.migrated(site))
            self.assertIn("b", self.tables(site))

    def test_a_role_that_may_not_create_the_table_gets_a_warning(self) -> None:
        journal = json.dumps({"entries": [{"idx": 0, "when": 1, "tag": "0000_a"}]})
        site = self.project({"0000_a.sql": "CREATE TABLE a ();", "meta/_journal.json": journal})
        administer(
            site.database, "CREATE ROLE modest LOGIN; CREATE SCHEMA syzygy AUTHORIZATION modest; GRANT CREATE ON SCHEMA public TO modest"
        )
        site.database = site.database.replace("postgres@", "modest@")
        self.assertIn("could not create Drizzle's table", self.migrated(site))
        self.assertEqual(self.tables(site), ["a"])

    def test_a_prisma_file_that_cannot_be_atomic_runs_statement_by_statement(self) -> None:
        files = {
            "1_init": "CREATE TYPE role AS ENUM ('user'); CREATE TABLE a (id int, role role DEFAULT 'user');",
            "2_guest": "ALTER TYPE role ADD VALUE 'guest'; ALTER TABLE a ALTER role SET DEFAULT 'guest';",
            "3_index": "ALTER TABLE a ADD note text; CREATE INDEX CONCURRENTLY a_note ON a (note);",
        }
        site = self.project({f"{name}/migration.sql": sql for name, sql in files.items()} | {"migration_lock.toml": ""})
        self.migrated(site, "--pre-deploy")
        self.assertEqual(self.sql(site, "INSERT INTO a DEFAULT VALUES RETURNING role"), ["guest"])
        self.assertEqual(self.sql(site, "SELECT count(*) FROM _prisma_migrations WHERE finished_at IS NOT NULL"), [3])
        self.assertEqual(self.sql(site, "SELECT indisvalid FROM pg_index WHERE indexrelid = 'a_note'::regclass"), [True])

    def test_a_syntax_error_at_a_no_break_space_names_it(self) -> None:
        site = self.project({"1_a.sql": "CREATE TABLE a (id int);\n-- syzygy:down\nDROP\u00a0TABLE a;\n"})
        self.migrated(site)
        self.assertIn("a no-break space (U+00A0)", site.alone("--revert-to", "zero").err)
        self.put(site, {"2_b.sql": "ALTER\u00a0TABLE a ADD b int;\n"})
        self.assertIn("a no-break space (U+00A0)", site.alone().err)
        self.assertIn("a no-break space (U+00A0)", syzygy("split", f"{site.dir}/2_b.sql", "--dir", site.dir).err)

    def test_gooses_rows_stay_in_the_order_of_their_versions(self) -> None:
        for postgres in (True, False):
            with self.subTest(postgres=postgres):
                site = self.project({"00001_a.sql": "-- +goose Up\nCREATE TABLE a (id int, fax text);\n"}, postgres)
                self.migrated(site)
                later = {"2_fax": "ALTER TABLE a DROP COLUMN fax", "3_b": "CREATE TABLE b (id int)", "4_c": "CREATE TABLE c (id int)"}
                self.put(site, {f"0000{name}.sql": f"-- +goose Up\n{sql};\n" for name, sql in later.items()})
                self.migrated(site, "--pre-deploy")
                self.migrated(site, "--post-deploy")
                self.assertEqual(self.sql(site, "SELECT version_id FROM goose_db_version ORDER BY id"), [0, 1, 2, 3, 4])

    def test_each_table_on_sqlite_is_recognised_and_kept(self) -> None:
        for name in (
            "golang-migrate",
            "sqlx",
            "goose",
            "dbmate",
            "sql-migrate",
            "flyway",
            "refinery",
            "diesel",
            "prisma",
            "atlas",
            "drizzle",
        ):
            with self.subTest(name):
                site = self.site()
                for title in ("first", "second"):
                    made = syzygy("new", title, "--dir", site.dir, "--format", name)
                    self.assertEqual(made.code, 0, made.err)
                self.migrated(site, "--format", name)
                for table in self.tables(site):
                    if table.startswith("syzygy_"):
                        self.sql(site, f"DROP TABLE {table}")
                self.assertRegex(self.adopt(site, "--format", name).out, "adopted 2 migrations .* will keep")

    def test_hasuras_history_is_refused_until_adopted(self) -> None:
        site = self.project({"1700000000000_a/up.sql": "CREATE TABLE IF NOT EXISTS a ();", "1700000500000_b/up.sql": "SELECT 1 / 0;"})
        self.sql(
            site,
            "CREATE SCHEMA hdb_catalog CREATE TABLE hdb_metadata () CREATE TABLE hdb_cron_events () "
            "CREATE TABLE hdb_version (hasura_uuid uuid, version text, cli_state jsonb);"
            "INSERT INTO hdb_catalog.hdb_version VALUES (gen_random_uuid(), '48', '{}')",
        )
        self.assertEqual(site.alone("--plan").code, 0)  # the engine alone runs no migrations
        self.sql(site, """UPDATE hdb_catalog.hdb_version SET cli_state = '{"migrations": {"default": {"1700000500000": false}}}'""")
        refused = site.alone()
        self.assertEqual(refused.code, 65)
        self.assertRegex(refused.err, "history of Hasura .* history adopt --at")
        self.adopt(site, "--at", "1700000500000")
        self.assertIn("nothing to do", self.migrated(site))

    def test_supabase_rows_have_the_name_and_the_statements(self) -> None:
        site = self.site(True)
        site.dir = site.path("supabase/migrations")
        self.put(site, {"20250101000000_plots.sql": "-- why\nCREATE TABLE \"p\" (a text DEFAULT '\\;');\nALTER TABLE p ADD b int;\n"})
        self.sql(site, "CREATE SCHEMA supabase_functions CREATE TABLE migrations (version text, inserted_at timestamptz)")  # not Ecto's
        self.migrated(site)
        self.assertEqual(
            self.sql(site, "SELECT name || statements FROM supabase_migrations.schema_migrations"),
            [["plots", "-- why\nCREATE TABLE \"p\" (a text DEFAULT '\\;')", "ALTER TABLE p ADD b int"]],
        )

    def test_refinerys_checksum_depends_on_the_width_of_its_versions(self) -> None:
        sums = []
        for postgres, last in ((True, "2"), (True, "20240131093000"), (False, "2"), (False, "20240131093000")):
            site = self.project({"V1__first.sql": "CREATE TABLE a (x int);\n", f"U{last}__b.sql": "CREATE TABLE b (x int);"}, postgres)
            self.migrated(site, "--format", "refinery")
            first, second = self.sql(site, "SELECT checksum FROM refinery_schema_history ORDER BY version")
            self.assertRegex(str(second), r"^\d+$")
            sums.append(first)
        self.assertEqual(sums[0], "2009097849574695815")  # from refinery itself
        self.assertNotEqual(sums[0], sums[1])
        self.assertEqual(sums[:2], sums[2:])

    def test_flyways_java_migrations_may_lie_outside_the_directory(self) -> None:
        site = self.project({"V1__a.sql": "SELECT 1 / 0;", "V3__c.sql": "CREATE TABLE c ();"})
        self.sql(
            site,
            "CREATE TABLE flyway_schema_history (installed_rank int, version text, description text, type text, script text, checksum int, "
            "installed_by text, execution_time int, success boolean);"
            "INSERT INTO flyway_schema_history (installed_rank, version, type, success) VALUES (1, '1', 'SQL', true), (2, '2', 'JDBC', true)",
        )
        self.assertRegex(self.adopt(site).out, "adopted 1 migration .* will keep")
        self.migrated(site)
        self.assertEqual(self.sql(site, "SELECT version FROM flyway_schema_history ORDER BY installed_rank"), ["1", "2", "3"])

    def test_split_adds_its_files_to_drizzles_journal(self) -> None:
        entries = [{"idx": 0, "when": 10, "tag": "0000_tents"}, {"idx": 1, "when": 20, "tag": "0001_beds"}]
        site = self.project(
            {
                "0000_tents.sql": "CREATE TABLE tents (id int, size text);",
                "0001_beds.sql": "ALTER TABLE tents ADD a int;--> statement-breakpoint\n"
                "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE tents DROP size;--> statement-breakpoint\n"
                "ALTER TABLE tents ADD b int;",
                "meta/_journal.json": json.dumps({"entries": entries}),
            }
        )
        run = syzygy("split", f"{site.dir}/0001_beds.sql")
        self.assertEqual(run.code, 0, run.err)
        *kept, added = json.loads(Path(site.dir, "meta/_journal.json").read_text())["entries"]
        self.assertEqual(kept, entries)
        self.assertEqual((added["idx"], added["when"], added["tag"]), (2, 21, "0002_drop_tents_size"))
        breakpoints = [Path(site.dir, f"{tag}.sql").read_text().count("--> statement-breakpoint") for tag in ("0001_beds", added["tag"])]
        self.assertEqual(breakpoints, [1, 0])
        self.migrated(site)
        self.assertEqual(self.sql(site, "SELECT created_at FROM drizzle.__drizzle_migrations ORDER BY id"), [10, 20, 21])
