"""The setting `tenants`: what the query may do, and which schema each of its rows selects."""

import json
from pathlib import Path

from ..support.postgres import OWNER, Postgres
from .fleet import LEAD, USERS, Fleet, FleetTest

WHERE = "CREATE TABLE seen AS SELECT current_database()::text, current_schemas(false)::text[];"


class ListingTest(FleetTest):
    def project(self, *tenants: str, sql: str = USERS) -> Fleet:
        fleet = self.fleet(*tenants)
        fleet.release("v1", m0001_first=sql)
        return fleet

    def outcomes(self, code: int, fleet: Fleet, *flags: str, **env: str) -> dict[str, str]:
        listed = self.ends(code, fleet.run("v1", "list", "--output", "json", *flags, **env))
        self.assertNotIn("hunter2", listed.out + listed.err)
        return {entry["tenant"]: entry["outcome"] for entry in json.loads(listed.out)["tenants"]}

    def test_the_query_only_reads(self) -> None:
        fleet = self.project("acme")
        for query in (
            "DELETE FROM public.tenants RETURNING name",
            "SELECT 'acme'; COMMIT; DELETE FROM public.tenants",
            "SELECT nextval('public.tenants_id_seq')",
        ):
            self.ends(66, fleet.run("v1", "list", "--tenants", query), "one read-only SELECT")
        self.assertEqual(fleet.sql(LEAD, "SELECT name FROM public.tenants"), [("acme",)])
        self.ends(65, fleet.run("v1", "list", "--tenants", "SELECT generate_series(1, 1e12)"), "more than 100000 rows")
        self.ends(65, fleet.run("v1", "list", "--tenants", "SELECT 1, 2, 3"), "too many columns")
        self.assertEqual(self.outcomes(0, fleet, "--tenants", "SELECT 'acme' WHERE false; -- none yet"), {"@lead": "done"})

    def test_a_name_stays_text(self) -> None:
        names = ["Acme", 'a", public', "it's 100%", "x&port=1?\\é", "default"]
        fleet = self.project(*names, sql=WHERE)
        fleet.add_tenant("far", fleet.add_shard("b c?port=1"))
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        for name, database in fleet.databases.items():
            self.assertEqual(fleet.sql(name, "TABLE seen"), [(database.name, [name])])
        self.ends(0, fleet.run("v1", "list", "--tenant", names[1]), "1 applied")

    def test_a_tenant_can_take_an_applications_name(self) -> None:
        fleet = self.project()
        fleet.configure("v1", application="shop")
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        shared = ("--tenants", "", "--app", "shared", "--target", f"{fleet.site.target}-shared", "--database", fleet.home.url)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy", *shared))
        fleet.add_tenant("shop")
        fleet.add_tenant("shared")
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        self.assertEqual(fleet.having("fax"), [LEAD, "shop", "shared"])

    def test_a_bad_row_fails_alone(self) -> None:
        fleet = self.project("acme", "a" * 63)
        schemas = "NULL, '', repeat('a', 64), '$user', 'pg_temp', 'syzygy', E'a\\x1b[2J', 'gone', 'acme', 'acme', 'template'"
        url = f"postgresql://u:hunter2@127.0.0.1:{self.postgres.port}/x"
        fleet.configure("v1", tenants=f"SELECT unnest(ARRAY[{schemas}]), NULL UNION ALL VALUES ('b', '{url}'), ('c', 'nowhere')")
        failed = dict.fromkeys([*(f"(row {number})" for number in (1, 2, 3, 4, 5, 6, 7, 12)), "gone", "c"], "failed")
        self.assertEqual(self.outcomes(65, fleet), {"@lead": "done", "acme": "done", **failed})
        self.ends(65, fleet.run("v1", "list", "--tenant", "(row 7)"), "a\\x1b[2J")
        self.ends(0, fleet.run("v1", "list", "--tenant", "acme"))

    def test_the_rest_of_the_search_path_stays(self) -> None:
        fleet = self.project("acme", sql=WHERE)
        fleet.env["SYZYGY_DATABASE"] = fleet.home.url
        self.ends(65, fleet.run("v1", "list", PGOPTIONS="-c search_path=typo,public"), 'schema "typo" does not exist')
        fleet.sql(LEAD, f'ALTER DATABASE "{fleet.home.name}" SET search_path = "$user", {LEAD}, public')
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        self.assertEqual(fleet.sql("acme", "TABLE seen"), [(fleet.home.name, ["acme", "public"])])

    def test_flyways_settings_can_name_the_lead(self) -> None:
        fleet = self.fleet("acme")
        fleet.release("v1")
        fleet.configure("v1", tenants=f"VALUES ('acme'), ('{LEAD}')")
        (fleet.checkout("v1") / "migrations/V1__seen.sql").write_text(WHERE)
        (fleet.checkout("v1") / "flyway.conf").write_text(f"flyway.defaultSchema={LEAD}\nflyway.locations=filesystem:migrations\n")
        fleet.env["SYZYGY_DATABASE"] = fleet.home.url
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        self.assertEqual(fleet.sql("acme", "TABLE seen"), [(fleet.home.name, ["acme", "public"])])
        self.ends(0, fleet.run("v1", "history"), "the lead and tenant acme: 1 step applied")

    def test_shards_with_the_same_schemas(self) -> None:
        fleet = self.project("acme")
        shard = fleet.add_shard("b")
        with shard.server.connect(shard.name) as connection:
            connection.execute(f"CREATE SCHEMA acme; CREATE SCHEMA {LEAD}")
        fleet.configure("v1", tenants=f"VALUES ('{LEAD}', 'a'), ('acme', 'a'), ('{LEAD}', 'eu-2'), ('acme', 'eu-2')")
        fleet.env.update(SYZYGY_SHARD_A=fleet.home.url, SYZYGY_SHARD_EU_2=shard.url)
        self.assertEqual(list(self.outcomes(0, fleet)), ["@lead", "a/acme", "eu-2", "eu-2/acme"])
        self.ends(65, fleet.run("v1", "list", "--tenant", "acme"), "--tenant a/acme")
        self.ends(65, fleet.run("v1", "list", "--tenants", "VALUES ('acme', 'eu-2'), ('acme', 'eu_2')"), "would stand for")
        self.ends(2, fleet.run("v1", "workload", "export"), "covers one database")

    def test_a_shard_does_not_get_the_leads_password(self) -> None:
        server = Postgres()
        self.addCleanup(server.close)
        fleet = self.project()
        shard = fleet.add_shard("b", server)
        fleet.add_tenant("far", shard)
        server.administer(f"CREATE ROLE migrator LOGIN PASSWORD 'hunter2' IN ROLE {OWNER}")
        rules = Path(server.data, "pg_hba.conf")
        rules.write_text("host all migrator 127.0.0.1/32 password\n" + rules.read_text())
        server.administer("SELECT pg_reload_conf()")
        fleet.env[f"SYZYGY_SHARD_{shard.name.upper()}"] = shard.url.replace("postgres@", "migrator@")
        self.assertEqual(self.outcomes(0, fleet, **{f"SYZYGY_PASSWORD_COMMAND_{shard.name.upper()}": "echo hunter2"})["far"], "done")
        self.assertEqual(self.outcomes(66, fleet, PGPASSWORD="hunter2", SYZYGY_PASSWORD_COMMAND="echo hunter2")["far"], "failed")

    def test_what_cannot_cover_the_tenants_refuses(self) -> None:
        fleet = self.project("acme")
        self.ends(2, fleet.run("v1", "redo"), "only the lead")
        self.ends(2, fleet.run("v1", "exec", "--", "true"), "--tenants ''")
        self.ends(2, fleet.run("v1", "guard"), "--tenants ''")
        self.ends(0, fleet.run("v1", "guard", "--tenants", ""))
        self.ends(65, fleet.run("v1", "list", "--database", "sqlite:app.db"), "--tenants ''")
        self.ends(2, fleet.run("v1", "list", "--tenants", "", "--tenant", "acme"), "needs the setting")
        self.ends(65, fleet.run("v1", "list", "--tenant", "acne"), "does not list acne")
