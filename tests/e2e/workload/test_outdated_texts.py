"""pg_stat_statements keeps the first text of an entry. What --unused-for and verify make of that after a rename or a correction."""

import re
import unittest

from ..support.postgres import administer
from ..support.processes import wait_until
from ..support.site import syzygy
from ..support.usage import StatisticsTest, url_of

PRE = "-- syzygy:stage pre_deploy\n"
RESET = re.compile(r"SELECT \S*pg_stat_statements_reset\(.*?\);")
SWAP = "ALTER TABLE orders RENAME total TO cents; ALTER TABLE orders ADD total numeric;"


class OutdatedTexts(StatisticsTest):
    def after(self, first_call, migration):
        """The site, and the URL of its application."""
        site = self.shop()
        application = url_of(site, self.server, "shop")
        self.client(application).execute(first_call)
        site.write(m0002_change=PRE + migration)
        self.assertEqual(0, site.alone().code)
        return site, application

    def held_run(self, site, window):
        run = site.start(*site.migrate("eu-west", "--unused-for", window, quorum=1), name="run")
        wait_until("the text is distrusted", lambda: RESET.search(run.output()) or not run.running())
        self.assertIn("called under an outdated text: SELECT sum(total) FROM orders", run.output())
        return run

    def verify(self, site, *flags):
        with open(site.path("workload.json"), "w", encoding="utf-8") as file:
            file.write(syzygy("workload", "export", "--database", site.database).out)
        return syzygy("verify", "--dir", site.dir, "--workload", file.name, "--scratch", self.server.scratch_url, *flags)

    def test_a_drop_is_held_after_a_successor_took_the_name(self):
        for swap, call, drop in (
            (SWAP, "SELECT sum(cents) FROM orders", "ALTER TABLE orders DROP cents;"),
            (
                "ALTER TABLE orders RENAME TO archive; CREATE TABLE orders (LIKE archive);",
                "SELECT sum(total) FROM archive AS orders",
                "DROP TABLE archive;",
            ),
        ):
            with self.subTest(drop):
                site, application = self.after("SELECT sum(total) FROM orders", swap)
                site.write(m0003_drop=drop)
                with self.calling(application, call):
                    self.assertTrue(self.held_run(site, "1h").running())

    def test_renewing_the_text_of_the_successors_query_releases_the_drop(self):
        site, application = self.after("SELECT 1", SWAP)
        site.write(m0003_drop="ALTER TABLE orders DROP cents;")
        client = self.client(application)
        for _ in range(500):  # so that the count is seen to fall
            client.execute("SELECT sum(total) FROM orders")
        with self.calling(application, "SELECT sum(total) FROM orders"):
            run = site.start(*site.migrate("eu-west", "--unused-for", "3s", quorum=1), name="run")
            wait_until("it advises a reset, or knows the entry's age", lambda: RESET.search(run.output()) or not run.running())
            if advice := RESET.search(run.output()):
                administer(site.database, advice[0])
            self.assertEqual(0, run.wait(), run.output())

    def test_verify_checks_a_statement_under_todays_names(self):
        site, _ = self.after("INSERT INTO customers (id, note) VALUES (1, 'a')", "ALTER TABLE customers RENAME note TO remark;")
        site.write(m0003_tenant=PRE + "ALTER TABLE customers ADD tenant int NOT NULL;")
        ended = self.verify(site)
        self.assertEqual(1, ended.code, ended.out + ended.err)
        self.assertIn("query: INSERT INTO customers (id, remark) VALUES ($1, $2)", ended.out)

    def test_a_corrected_query_passes_after_the_printed_reset(self):
        site, application = self.after("SELECT total FROM orders JOIN customers USING (id)", "SELECT 1;")
        site.write(m0003_total="ALTER TABLE customers ADD total int;")
        administer(site.database, RESET.search(self.verify(site).out)[0])
        self.client(application).execute("SELECT orders.total FROM orders JOIN customers USING (id)")
        ended = self.verify(site)
        self.assertEqual(0, ended.code, ended.out + ended.err)

    def test_verify_fails_if_it_could_not_check_most_calls(self):
        site, application = self.after("SELECT id FROM orders", "SELECT 1;")
        self.client(site.database).execute("CREATE TABLE by_hand (id int); GRANT SELECT ON by_hand TO shop")
        client = self.client(application)
        for _ in range(100):
            client.execute("SELECT id FROM by_hand")
        ended = self.verify(site)
        self.assertEqual(2, ended.code, ended.out + ended.err)
        self.assertEqual(0, self.verify(site, *ended.err.split()[-2:]).code)
        administer(site.database, RESET.search(ended.err)[0])
        self.assertEqual(0, self.verify(site).code)


if __name__ == "__main__":
    unittest.main()
