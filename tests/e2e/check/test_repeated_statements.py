"""Files with many statements that differ only in their values, which share one analysis."""

import sqlite3
import unittest

from ..support.site import CliTest

TABLE = "CREATE TABLE countries (id int PRIMARY KEY, name text);"


def inserts(ids):
    return "".join(f"INSERT INTO countries (id, name) VALUES ({n}, 'country {n}');\n" for n in ids)


class RepeatedStatementsTest(CliTest):
    def rows(self, site):
        query = "SELECT id, name FROM countries ORDER BY id"
        if site.database.startswith("sqlite"):
            with sqlite3.connect(site.path("target.db")) as connection:
                return connection.execute(query).fetchall()
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            return connection.execute(query).fetchall()

    def test_every_statement_runs(self):
        seed = inserts(range(20)) + "".join(f"UPDATE countries SET name = 'land {n}' WHERE id = {n};\n" for n in range(10))
        files = {"atomic": seed, "wrapped": f"BEGIN;\n{seed}COMMIT;\n", "no transaction": f"-- syzygy:no-transaction\n{seed}"}
        for postgres in (True, False):
            for kind, text in files.items():
                with self.subTest(postgres=postgres, file=kind):
                    site = self.site(postgres=postgres, m0001_table=TABLE, m0002_seed=text)
                    self.assertEqual(site.alone().code, 0)
                    self.assertEqual(self.rows(site), [(n, f"land {n}" if n < 10 else f"country {n}") for n in range(20)])

    def test_a_failure_names_the_line_of_the_repeated_statement(self):
        for postgres in (True, False):
            with self.subTest(postgres=postgres):
                site = self.site(postgres=postgres, m0001_table=TABLE, m0002_seed=inserts([*range(8), 1, 9]))
                ended = site.alone()
                self.assertEqual(ended.code, 80)
                self.assertIn("0002_seed.sql:9", ended.err)
                self.assertEqual(self.rows(site), [])


if __name__ == "__main__":
    unittest.main()
