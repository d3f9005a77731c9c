"""syzygy workload export, against a real pg_stat_statements."""

import json
import re
import signal
import unittest
from typing import Any, Dict

from ..support.postgres import SUPERUSER, superuser_url
from ..support.replication import Server
from ..support.site import Site, syzygy
from ..support.usage import StatisticsTest, url_of

# Every secret is `hunter` or a number with 7654. Each query has its own alias, so that it gets its own entry.
QUERIES = [
    "SELECT id AS q01 FROM orders /* hunter /* hunter */ hunter */ WHERE note = 'hunter' -- hunter",
    "DECLARE a CURSOR WITH HOLD FOR SELECT id AS q02, E'hunter\\'hunter', U&'hunter' FROM orders WHERE id > 7654",
    "DECLARE b CURSOR WITH HOLD FOR SELECT $q$hunter $$ hunter$q$ AS q03, 'hunter'\n'hunter', X'7654', 7654.5e-2, .7654",
    "DECLARE c CURSOR WITH HOLD FOR SELECT total::numeric(10, 2) AS q04 FROM orders WHERE at > now() - interval '7654 days' ORDER BY 1",
    "PREPARE p (int) AS SELECT id AS q05, note FROM orders WHERE id = $1 AND note <> 'hunter' AND total < 7654; EXECUTE p (7654)",
    "EXPLAIN SELECT count(*) AS q06, id FROM orders WHERE note LIKE 'hunter%' GROUP BY 2 LIMIT 7654",
    "SELECT id AS q07 FROM orders WHERE id IN (76541, 76542, 76543) AND at < date '7654-01-01' + interval '7654' hour",
]
OTHERS = [
    "DO $$ BEGIN PERFORM 'hunter' FROM orders; END $$",
    "DECLARE e CURSOR WITH HOLD FOR SELECT U&'hunt!0065r' UESCAPE '!'",
    "SET application_name = 'hunter'",
    "NOTIFY hunted, 'hunter'",
    "COMMENT ON TABLE orders IS 'hunter'",
    "ALTER ROLE shop PASSWORD 'hunter'",
    "CREATE TEMP TABLE copied AS SELECT 'hunter' AS a",
    "COPY (SELECT 'hunter', 7654 FROM orders) TO '/dev/null' (NULL 'hunter')",
    "COPY orders FROM '/dev/null' (NULL 'hunter') WHERE note = 'hunter'",
    "SELECT note || 'hunter' FROM orders GROUP BY note || 'hunter'",
    "SET standard_conforming_strings = off",
    r"DECLARE d CURSOR WITH HOLD FOR SELECT id, 'a\' hunter \'b' FROM customers",
    r"SELECT note || 'a\' hunter \'b' FROM customers GROUP BY note || 'a\' hunter \'b'",
]


class Export(StatisticsTest):
    def export(self, *arguments: str) -> Dict[str, Any]:
        ended = syzygy("workload", "export", *arguments)
        self.assertEqual(0, ended.code, ended.err)
        return {**json.loads(ended.out), "said": ended.err}

    def test_no_secret_reaches_the_file_and_queries_stay_preparable(self) -> None:
        site = self.shop()
        client = self.client(superuser_url(site.database))
        for statement in QUERIES + OTHERS:
            client.execute(statement)
        recorded = client.execute("SELECT count(*) FROM pg_stat_statements WHERE strpos(query, 'hunter') > 0").fetchall()[0][0]
        self.assertGreater(recorded, 5, "the server itself keeps secrets")

        workload = self.export("--database", site.database)
        self.assertNotRegex(json.dumps(workload), "hunt|7654")
        self.assertGreaterEqual(workload["withheld"], 3)
        texts = [statement["text"] for statement in workload["statements"]]
        checker = self.client(site.database).pgconn
        for number in range(1, len(QUERIES) + 1):
            (text,) = {text for text in texts if f"q{number:02}" in text}
            self.assertEqual(b"", checker.prepare(b"", text.encode()).error_message, text)

    def test_roles_calls_and_history_with_a_replica(self) -> None:
        site = self.shop()
        standby = self.standby()
        for server, role, calls in ((self.server, "shop", 2), (standby, "shop", 3), (standby, "postgres", 1)):
            client = self.client(url_of(site, server, role))
            for number in range(calls):
                client.execute(f"SELECT total FROM orders WHERE id = {number}")

        replica = ["--replica", url_of(site, standby)]
        workload = self.export("--database", site.database, *replica, *replica)
        self.assertEqual((1, ["0001"]), (workload["syzygy_workload"], workload["applied"]))
        self.assertEqual(int(str(self.server.value("SHOW server_version_num"))), workload["server_version"])
        text = "SELECT total FROM orders WHERE id = $1"
        self.assertEqual(
            [{"role": "postgres", "calls": 1, "text": text}, {"role": "shop", "calls": 5, "text": text}],
            [statement for statement in workload["statements"] if not statement["text"].startswith("INSERT INTO orders")],
            "and none of Syzygy's own statements",
        )
        self.assertNotIn("warning", workload["said"])
        self.assertIn(f"names 0 of 1 standbys ({standby.NAME}", self.export("--database", site.database)["said"])
        standby.kill()
        ended = syzygy("workload", "export", "--database", site.database, *replica)
        self.assertEqual((66, ""), (ended.code, ended.out))

    def test_the_printed_commands_complete_the_setup_and_nothing_is_written(self) -> None:
        server = Server(self.image.data, "shared_preload_libraries = 'auto_explain'")
        self.addCleanup(server.close)
        site = Site(self.daemon, server)
        self.addCleanup(site.close)
        admin = self.client(superuser_url(site.database))
        admin.execute('CREATE ROLE "Monitor" LOGIN; ALTER ROLE "Monitor" SET default_transaction_read_only = on')
        for role, expected in ((SUPERUSER, 2), ("Monitor", 1)):
            ended = syzygy("workload", "export", "--database", url_of(site, server, role))
            self.assertEqual((66, ""), (ended.code, ended.out))
            commands = re.findall(r": ((?:ALTER|CREATE|GRANT) .*;)$", ended.err, re.MULTILINE)
            self.assertEqual(expected, len(commands), ended.err)
            for command in commands:
                admin.execute(command)
            server.restart(signal.SIGINT)
            admin = self.client(superuser_url(site.database))
        self.assertEqual("auto_explain, pg_stat_statements", server.value("SHOW shared_preload_libraries"))
        self.assertIsNone(self.export("--database", url_of(site, server, "Monitor"))["applied"])
        self.assertEqual([(None,)], admin.execute("SELECT to_regnamespace('syzygy')").fetchall())

    def test_sqlite_is_refused(self) -> None:
        self.assertEqual(2, syzygy("workload", "export", "--database", "sqlite:///orders.db").code)


if __name__ == "__main__":
    unittest.main()
