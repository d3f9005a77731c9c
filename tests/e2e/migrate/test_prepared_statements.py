"""A migration's PREPARE can be retried, although a rollback does not undo it."""

import unittest

from ..support.pooler import Pooler
from ..support.project import ProjectTest

# Every first attempt ends as after a lock timeout.
SCHEMA = """
CREATE TABLE notes (id int);
CREATE SEQUENCE attempts;
CREATE FUNCTION contend() RETURNS int LANGUAGE plpgsql AS
  $$ BEGIN IF nextval('attempts') % 2 = 1 THEN RAISE lock_not_available; END IF; RETURN 1; END $$;
"""
INSERT = "INSERT INTO notes VALUES (contend())"
MIGRATIONS = [
    f"PREPARE Fill AS {INSERT}; EXECUTE fill; DEALLOCATE fill;",
    f"""PREPARE "O'dd $1" (int) AS {INSERT}; EXECUTE "O'dd $1" (1);""",
    f"DO $$ BEGIN PREPARE fill AS {INSERT}; END $$; EXECUTE fill;",
    f"DO $$ BEGIN EXECUTE format('PREPARE dynamic AS %s', '{INSERT}'); END $$; EXECUTE dynamic;",
    f"PREPARE fill AS {INSERT}; DO $$ BEGIN IF false THEN PREPARE fill AS SELECT 2; END IF; END $$; EXECUTE fill;",
    f"-- syzygy:no-transaction\nPREPARE earlier AS {INSERT}; BEGIN; PREPARE fill AS SELECT 1; EXECUTE earlier; COMMIT;",
]


class PreparedStatements(ProjectTest):
    def assert_retried(self, migrations, pooler=None):
        files = {f"m{number:04}_fill": "-- syzygy:stage post_deploy\n" + text for number, text in enumerate(migrations, 1)}
        shop = self.project(True, **files)
        shop.sql(SCHEMA)
        if pooler:
            shop.env["DATABASE_URL"] = pooler.of(shop.env["DATABASE_URL"])
        self.ends(0, shop.run("migrate", *shop.coordination()))
        self.assertEqual(shop.sql("SELECT count(*) FROM notes"), [(len(migrations),)])

    def test_a_direct_connection(self):
        self.assert_retried(MIGRATIONS)

    def test_a_pooler(self):
        pooler = Pooler(self.postgres, default_pool_size="1")
        self.addCleanup(pooler.close)
        self.assert_retried(MIGRATIONS[:-1], pooler)


if __name__ == "__main__":
    unittest.main()
