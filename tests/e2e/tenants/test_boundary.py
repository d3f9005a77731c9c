"""A migration that runs in every tenant stays within each tenant's schema, and a new lead does not release pending drops."""

import json
import re
import subprocess
import unittest

from ..support.diagnostics import unwrapped
from ..support.repository import Repository
from .fleet import DROP_FAX, LEAD, USERS, FleetTest
from .silent_sql import FIXED_PATHS, HARMLESS, SEARCHES

PRE = "-- syzygy:stage pre_deploy\n"
POST = "-- syzygy:stage post_deploy\n"
OWN = """
CREATE TYPE mood AS ENUM ('calm');
CREATE TABLE users (id serial PRIMARY KEY, email text);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
INSERT INTO users VALUES (1, 'a');
"""
SHARED = """
CREATE TABLE public.plans (id int PRIMARY KEY, price int);
CREATE INDEX plans_price ON public.plans (price);
CREATE TABLE public.log (entry text);
CREATE FUNCTION public.run(code text) RETURNS void LANGUAGE plpgsql AS 'BEGIN EXECUTE code; END';
INSERT INTO public.plans VALUES (1, 10);
"""
DRIZZLE_KEY = 'CREATE TABLE notes (id int PRIMARY KEY, user_id int REFERENCES "public"."users" (id) ON DELETE CASCADE);'

OF_ANOTHER_TENANT = [
    "CREATE TABLE notes (user_id int REFERENCES {}.users)",
    "CREATE TABLE tags (id int PRIMARY KEY); ALTER TABLE users ADD tag int REFERENCES {}.tags",
    "CREATE VIEW emails AS SELECT email FROM {}.users",
    "CREATE TABLE notes (id int DEFAULT nextval('{}.users_id_seq'))",
    "ALTER TABLE users ADD mood {}.mood",
    "CREATE TRIGGER touch BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION {}.touch()",
    "CREATE FUNCTION total() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM {}.users'",
    "DELETE FROM users WHERE id IN (SELECT id FROM {}.users)",
    "DO $$ BEGIN DELETE FROM {}.users; END $$",
    "DO $$ BEGIN EXECUTE format('TRUNCATE {}.%I', lower('USERS')); END $$",
    "SET search_path = {}; DELETE FROM users",
]
OF_A_SHARED_OBJECT = [
    "UPDATE plans SET price = price * 2",
    "UPDATE public.plans SET price = price * 2",
    "DROP TABLE IF EXISTS log",
    "DROP INDEX CONCURRENTLY IF EXISTS plans_price",
    "CREATE TABLE IF NOT EXISTS public.more (id int)",
    "DROP EXTENSION IF EXISTS citext CASCADE",
]


class Boundary(FleetTest):
    def deployed(self, lead, first=OWN):
        fleet = self.fleet("acme", "birch")
        fleet.env["SYZYGY_DATABASE"] = fleet.home.url + ("" if lead == "public" else f"?search_path={lead},public")
        fleet.sql(LEAD, SHARED)
        fleet.release("v1", m0001_own=first)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        fleet.release("v2", "v1")
        return fleet

    def ship(self, fleet, sql, stage=PRE):
        alone = "-- syzygy:no-transaction" if "CONCURRENTLY" in sql else ""
        (fleet.checkout("v2") / "migrations/0002_change.sql").write_text(f"{stage}{alone}\n{sql};\n")
        return fleet.run("v2", "migrate", *(["--pre-deploy"] if stage == PRE else ["--post-deploy", "--deployed"]))

    def assert_untouched(self, fleet, lead):
        self.assertEqual(fleet.sql(LEAD, "SELECT DISTINCT step FROM syzygy.history"), [("0001",)])
        self.assertEqual(fleet.sql(LEAD, "SELECT * FROM public.plans"), [(1, 10)])
        for schema in (lead, *fleet.tenants):
            self.assertEqual(fleet.sql(LEAD, f"SELECT * FROM {schema}.users"), [(1, "a")])

    def test_names_are_refused_before_the_lead_takes_a_post_deploy_step(self):
        for lead, statements in (
            ("public", [sql.format("public") for sql in OF_ANOTHER_TENANT] + OF_A_SHARED_OBJECT),
            (
                LEAD,
                [OF_ANOTHER_TENANT[0].format(schema) for schema in (LEAD, "birch")]
                + [sql for sql in OF_A_SHARED_OBJECT if "public" not in sql],
            ),
        ):
            fleet = self.deployed(lead)
            for sql in statements:
                with self.subTest(lead=lead, sql=sql):
                    self.ends(65, self.ship(fleet, sql, POST), "0002_change.sql:3", "-- syzygy:allow-shared")
            self.assert_untouched(fleet, lead)

    def test_a_namesake_in_public_is_shared_only_if_it_lists_the_tenants(self):
        fleet = self.deployed(LEAD, OWN + "CREATE TABLE tenants (id int PRIMARY KEY);")
        fleet.sql(LEAD, "CREATE TABLE public.users (id int PRIMARY KEY)")
        self.ends(65, self.ship(fleet, DRIZZLE_KEY), "instead of its own users")
        self.ends(65, self.ship(fleet, f"CREATE TABLE notes (id int REFERENCES {LEAD}.tenants)"), "instead of its own tenants")
        self.ends(0, self.ship(fleet, "DO $$ BEGIN CREATE TABLE notes (id int REFERENCES public.tenants); END $$"))

    def test_the_server_rolls_back_what_no_name_shows(self):
        fleet = self.deployed("public")
        fleet.sql(LEAD, "CREATE VIEW public.report AS SELECT email FROM acme.users UNION SELECT email FROM birch.users")
        for sql, said in (
            ("UPDATE plans SET price = price * 2", "writes to public.plans"),
            ("DELETE FROM public.users", "writes to public.users"),
            ("ALTER TABLE plans ADD note text", "changes public.plans"),
            ("DROP FUNCTION public.touch", "changes public.touch"),
            ("ALTER TABLE users DROP email CASCADE", "changes public.report"),
            ("CREATE TABLE notes (id int REFERENCES public.users)", "depend on public.users"),
            ("ALTER TABLE users ADD mood public.mood", "depend on public.mood"),
        ):
            with self.subTest(sql):
                self.ends(80, self.ship(fleet, f"SELECT public.run('{sql}')"), said, "allow_shared")
        self.assert_untouched(fleet, "public")

    def test_shared_objects_may_be_read_and_referenced(self):
        sql = """
        CREATE EXTENSION IF NOT EXISTS citext;
        CREATE TABLE notes (plan int REFERENCES public.plans, tenant int REFERENCES tenants, title citext, body public.citext);
        CREATE VIEW prices AS SELECT price, 'public.users' AS source, birch.users FROM public.plans, (SELECT 1 AS users) birch;
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.log VALUES ('x'); RETURN NEW; END $$;
        CREATE TRIGGER note AFTER INSERT ON notes FOR EACH ROW EXECUTE FUNCTION note();
        INSERT INTO notes (plan, title) SELECT id, public.citext_larger('a', 'B') FROM plans;
        ALTER TABLE notes DROP CONSTRAINT notes_plan_fkey;
        CREATE TEMP TABLE plans (id int);
        DELETE FROM plans"""
        for lead in ("public", LEAD):
            with self.subTest(lead):
                fleet = self.deployed(lead)
                self.ends(0, self.ship(fleet, sql))
                self.assertEqual(fleet.sql("birch", "SELECT plan, title FROM notes"), [(1, "B")])

    def test_a_sign_up_does_not_drop_the_objects_of_the_lead(self):
        drops = "DROP TABLE IF EXISTS gone, users; DO $$ BEGIN DROP TYPE IF EXISTS mood; END $$; DROP FUNCTION IF EXISTS touch();"
        fleet = self.deployed("public", PRE + drops + OWN + "ALTER INDEX users_pkey SET (fillfactor = 80);")
        odd = 'Zoë\'s $$ "shop"'
        fleet.add_tenant(odd)
        self.ends(0, fleet.run("v1", "migrate", "--tenant", odd))
        for schema in ("public", '"' + odd.replace('"', '""') + '"'):
            self.assertEqual(fleet.sql(LEAD, f"SELECT id, 'calm'::{schema}.mood FROM {schema}.users"), [(1, "calm")])

    def test_a_table_that_one_tenant_lacks_is_not_taken_from_the_lead(self):
        fleet = self.deployed("public", OWN + "CREATE TABLE notes (id int);")
        fleet.sql("birch", "DROP TABLE notes")
        self.ends(65, self.ship(fleet, "CREATE INDEX CONCURRENTLY notes_id ON notes (id)"), "birch", "public.notes")
        self.assertEqual(fleet.sql(LEAD, "SELECT schemaname FROM pg_indexes WHERE tablename = 'notes'"), [("acme",)])

    def test_tenants_share_a_session_but_nothing_in_it(self):
        fleet = self.deployed(LEAD)
        self.ends(0, self.ship(fleet, "PREPARE once AS SELECT 1; ALTER TABLE users ADD pid int DEFAULT pg_catalog.pg_backend_pid()"))
        self.assertEqual(fleet.sql("acme", "SELECT pid FROM users"), fleet.sql("birch", "SELECT pid FROM users"))
        body = "DECLARE usual mood := 'calm'; BEGIN RETURN pg_typeof(usual) = to_regtype('mood'); END"
        fleet.sql(LEAD, f"CREATE FUNCTION public.has_own_type() RETURNS bool LANGUAGE plpgsql AS $${body}$$")
        fleet.release("v3", "v2", m0003_call=PRE + "ALTER TABLE users ADD CHECK (public.has_own_type());")
        self.ends(0, fleet.run("v3", "migrate", "--pre-deploy"))

    def test_each_tenant_has_its_own_table_of_another_tool(self):
        fleet = self.fleet("acme")
        fleet.env["SYZYGY_DATABASE"] = fleet.home.url
        fleet.release("v1", m0001_users=f"-- migrate:up\n{USERS}\n-- migrate:down\nDROP TABLE users;")
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        fleet.add_tenant("birch")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "birch"))
        for schema in ("public", "acme", "birch"):
            self.assertEqual(fleet.sql(LEAD, f"SELECT version FROM {schema}.schema_migrations"), [("0001",)])

    def test_the_advised_setting_allows_it(self):
        fleet = self.deployed(LEAD)
        sql = "INSERT INTO public.log VALUES (current_schema())"
        refused = self.ends(65, self.ship(fleet, sql))
        fleet.configure("v2", allow_shared=json.loads(re.search(r"allow_shared = (\[.*\])", refused.err)[1]))
        self.ends(0, self.ship(fleet, sql))
        self.assertEqual(fleet.sql(LEAD, "SELECT * FROM public.log ORDER BY 1"), [("acme",), ("birch",), (LEAD,)])

    def test_shards_may_name_the_schema_that_all_of_them_have(self):
        fleet = self.fleet()
        shard = fleet.add_shard("b")
        fleet.env["SYZYGY_DATABASE"] = fleet.home.url
        fleet.sql(LEAD, "INSERT INTO public.tenants (name, shard) VALUES ('public', %s)", shard.name)
        fleet.release("v1", m0001_users=USERS, m0002_notes=DRIZZLE_KEY)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        with shard.server.connect(shard.name) as connection:
            connection.execute("SELECT FROM notes")

    def test_check_says_it_without_a_database(self):
        fleet = self.fleet()
        fleet.env.clear()
        fleet.release("v1", m0001_users=USERS)
        for command in (["init", "-qb", "main"], ["add", "."], ["commit", "-qm", "v1"]):
            subprocess.run(
                ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *command], cwd=fleet.checkout("v1"), check=True
            )

        def check(sql, tenants="SELECT name FROM public.tenants"):
            fleet.configure("v1", tenants=tenants)
            (fleet.checkout("v1") / "migrations/0002_notes.sql").write_text(sql)
            return fleet.run("v1", "check", "--base", "main")

        self.ends(65, check(DRIZZLE_KEY), "write users without the schema")
        self.ends(0, check(DRIZZLE_KEY.replace('"public".', "")))
        self.ends(0, check(DRIZZLE_KEY.replace('"public"', "auth")))
        self.ends(0, check("-- syzygy:allow-shared\n" + DRIZZLE_KEY))
        self.ends(0, check(DRIZZLE_KEY, "SELECT name, shard FROM public.tenants"), "will refuse")
        self.ends(0, check(DRIZZLE_KEY, None))
        self.assertNotIn("will refuse", check(DRIZZLE_KEY, "SELECT 'public', shard FROM public.tenants").err)
        self.ends(65, check(DRIZZLE_KEY, "VALUES ('acme', NULL), ('birch', 'far')"))

        def add_each(statements):
            for number, sql in enumerate(statements, 3):
                (fleet.checkout("v1") / f"migrations/{number:04}_more.sql").write_text(f"{PRE}{sql};")

        add_each(HARMLESS)
        self.assertNotRegex(unwrapped("".join(check("")[1:])), "fixed search_path|searches the catalog")
        add_each(FIXED_PATHS + SEARCHES)
        said = unwrapped("".join(self.ends(65, check(""))[1:]))
        self.assertEqual(
            (said.count("has a fixed search_path"), said.count("searches the catalog")), (len(FIXED_PATHS), len(SEARCHES)), said
        )
        self.assertEqual(check("", "SELECT name, shard FROM public.tenants").err.count("will refuse"), 1)

    def test_a_silent_crossing_stops_a_new_migration_but_no_replay(self):
        fleet = self.deployed("public", f"{OWN}{SEARCHES[0]};")
        for sql in (FIXED_PATHS[0], SEARCHES[0]):
            self.ends(65, self.ship(fleet, sql), "-- syzygy:allow-shared")
        self.assert_untouched(fleet, "public")
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "cedar"), "searches the catalog")
        self.ends(0, self.ship(fleet, "-- syzygy:allow-shared\n" + FIXED_PATHS[0]))

    def test_flyways_default_schema_is_the_tenants_own(self):
        own = "${flyway:defaultSchema}"
        sql = f"""{PRE}CREATE TABLE {own}.notes (user_id int REFERENCES "{own}".users);
            CREATE FUNCTION {own}.note() RETURNS void LANGUAGE sql SET search_path = {own} AS 'INSERT INTO notes VALUES (NULL)';
            DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_tables WHERE tablename = 'tags' AND schemaname = '{own}')
              THEN CREATE TABLE {own}.tags (id int); END IF; END $$;"""
        for lead in ("public", LEAD):
            with self.subTest(lead):
                fleet = self.fleet("acme", "birch", lead=lead)
                fleet.release("v1")
                fleet.configure("v1", tenants="SELECT name FROM public.tenants")
                folder = fleet.checkout("v1") / "migrations"
                (folder / "V1__users.sql").write_text(USERS)
                self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
                Repository(fleet.checkout("v1")).commit()
                (folder / "V2__notes.sql").write_text(sql.replace(f'"{own}"', lead))
                self.ends(65, fleet.run("v1", "migrate", "--pre-deploy"), f"would use {lead}.users")
                (folder / "V2__notes.sql").write_text(sql)
                self.ends(0, fleet.run("v1", "check", "--base", "HEAD", SYZYGY_DATABASE=""))
                self.assertNotIn("warning", self.ends(0, fleet.run("v1", "migrate", "--pre-deploy")).err)
                fleet.sql("acme", "SELECT birch.note()")
                self.assertEqual([len(fleet.sql(name, "TABLE notes UNION ALL TABLE tags")) for name in fleet.tenants], [0, 1])


class NewLead(FleetTest):
    def test_it_does_not_apply_the_pending_drop_of_an_existing_tenant(self):
        fleet = self.fleet("acme")
        fleet.release("v1", m0001_users=USERS)
        fleet.release("v2", "v1", m0002_fax=DROP_FAX)
        fleet.configure("v1", tenants=None)
        as_lead = ("--app", "acme", "--database", f"{fleet.home.url}?search_path=acme")
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy", *as_lead))
        for _ in range(2):
            self.ends(65, fleet.run("v2", "migrate", "--pre-deploy"), "--app acme", "search_path=acme")
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy", *as_lead))
        self.assertEqual(fleet.having("fax"), ["acme"])

    def test_nor_that_of_a_tenant_that_is_adopted_after_a_first_attempt(self):
        fleet = self.fleet("acme")
        fleet.sql("acme", USERS)
        fleet.release("v2", m0001_users=USERS, m0002_fax=DROP_FAX)
        self.assertNotEqual(fleet.run("v2", "migrate", "--pre-deploy").code, 0)
        self.ends(0, fleet.run("v2", "history", "adopt", "--at", "0001", "--tenant", "acme"))
        self.ends(65, fleet.run("v2", "migrate", "--pre-deploy"), "--app acme")
        self.assertEqual(fleet.having("fax"), ["acme"])

    def test_a_failed_first_deployment_continues(self):
        fleet = self.fleet("acme", "birch")
        fleet.release("v1", m0001_users=USERS)
        fleet.sql("birch", "CREATE TYPE users AS ENUM ()")
        self.ends(65, fleet.run("v1", "migrate", "--pre-deploy"), "tenant birch")
        self.assertEqual(fleet.having("fax"), ["acme"])
        fleet.sql("birch", "DROP TYPE users")
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))


if __name__ == "__main__":
    unittest.main()
