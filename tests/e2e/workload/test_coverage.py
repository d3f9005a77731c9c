"""An export and its verification concern the application's statements, as production runs them."""

import json
import subprocess
import unittest
from pathlib import Path

from ..support.postgres import OWNER, _binaries, administer, superuser_url
from ..support.processes import BOUND
from ..support.replication import Server
from ..support.site import Site, syzygy
from ..support.usage import PRELOAD, StatisticsTest, url_of

PRE = "-- syzygy:stage pre_deploy\n"


class Coverage(StatisticsTest):
    def dump(self, site):
        subprocess.run(
            [Path(_binaries(), "pg_dump"), "--schema-only", "-f", site.path("schema.sql"), superuser_url(site.database)],
            check=True,
            timeout=BOUND,
        )
        return "--schema", site.path("schema.sql")

    def verify(self, site, *flags, code=0):
        Path(site.path("workload.json")).write_text(syzygy("workload", "export", "--database", site.database).out)
        scratch = self.server.scratch_url
        ended = syzygy(
            "verify", "--dir", site.dir, "--workload", site.path("workload.json"), "--scratch", scratch, "--output", "json", *flags
        )
        self.assertEqual(code, ended.code, ended.out + ended.err)
        return json.loads(ended.out)

    def test_only_the_applications_statements_count(self):
        site = self.shop("CREATE TABLE pg_search_documents (id int); GRANT SELECT ON pg_search_documents TO shop;")
        site.write(m0002_note="ALTER TABLE orders ADD remark text;")
        self.assertEqual(0, site.alone().code)
        self.client(url_of(site, self.server, "shop")).execute("SELECT id FROM pg_search_documents")
        site.write(m0003_note="ALTER TABLE customers ADD remark text;")
        report = self.verify(site, *self.dump(site))
        self.assertEqual((1, 0), (report["checked"], report["unchecked"]), Path(site.path("workload.json")).read_text())

    def test_a_migrations_statement_counts_once_the_application_sends_it_too(self):
        seed = "INSERT INTO customers (id) VALUES (1);"
        site = self.shop(seed)
        application = self.client(url_of(site, self.server, "shop"))
        application.execute("SELECT id FROM orders")
        site.write(
            m0002_tenant=PRE + "ALTER TABLE customers ADD tenant int NOT NULL DEFAULT 1; ALTER TABLE customers ALTER tenant DROP DEFAULT;"
        )
        self.verify(site)
        application.execute(seed)
        self.verify(site, code=1)

    def test_a_search_path_that_only_production_sets(self):
        site = self.shop(
            "CREATE SCHEMA app; CREATE TABLE app.users (id int, fax text); GRANT USAGE ON SCHEMA app TO shop; GRANT SELECT ON app.users TO shop;"
        )
        administer(site.database, f'ALTER ROLE shop IN DATABASE "{site.database.rsplit("/", 1)[1]}" SET search_path = app')
        self.client(url_of(site, self.server, "shop")).execute("SELECT fax FROM users")
        site.write(m0002_drop=PRE + "ALTER TABLE app.users DROP fax;")
        self.assertEqual(["SELECT fax FROM users"], [one["query"] for one in self.verify(site, code=1)["findings"]])

    def test_health_checks_do_not_make_up_for_unchecked_calls(self):
        site = self.shop()
        self.client(site.database).execute("CREATE TABLE by_hand (id int); GRANT SELECT ON by_hand TO shop")
        application = self.client(url_of(site, self.server, "shop"))
        for statement in ["SELECT id FROM by_hand"] + ["SELECT 1"] * 100:
            application.execute(statement)
        site.write(m0002_note="ALTER TABLE orders ADD remark text;")
        self.assertEqual(0, self.verify(site, code=2)["callCoverage"])

    def test_new_objects_belong_to_the_role_that_migrates(self):
        site = Site(self.daemon, self.server)
        self.addCleanup(site.close)
        administer(site.database, f'CREATE EXTENSION pg_stat_statements; ALTER DATABASE "{site.database.rsplit("/", 1)[1]}" OWNER TO shop')
        owner = url_of(site, self.server, "shop")
        site.write(m0001_users="CREATE TABLE users (id int); CREATE VIEW directory AS SELECT id FROM users;")
        self.assertEqual(0, syzygy("migrate", "--local", "--database", owner, "--dir", site.dir).code)
        self.client(owner).execute(f"GRANT USAGE ON SCHEMA syzygy TO {OWNER}; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO {OWNER}")
        self.client(owner).execute("SELECT id FROM directory")
        site.write(
            m0002_phones=PRE
            + "CREATE TABLE phones (id int); CREATE OR REPLACE VIEW directory AS SELECT id FROM users JOIN phones USING (id);"
        )
        self.assertEqual([], self.verify(site, *self.dump(site))["findings"])

    def test_the_export_has_its_period_and_warns_of_evictions(self):
        server = Server(self.image.data, PRELOAD + "\npg_stat_statements.max = 100")
        self.addCleanup(server.close)
        server.administer(f"CREATE EXTENSION pg_stat_statements; GRANT pg_read_all_stats TO {OWNER}")
        self.client(server.url).execute("".join(f"SET app.setting_{n} = 1;" for n in range(200)))
        ended = syzygy("workload", "export", "--database", server.url)
        workload = json.loads(ended.out)
        self.assertGreater(workload["period_seconds"], 0)
        evictions = server.value("SELECT dealloc FROM pg_stat_statements_info")  # the export's own last queries can cause one more
        self.assertRegex(ended.err, f"has evicted its rarest entries ({evictions}|{evictions - 1}) times")


if __name__ == "__main__":
    unittest.main()
