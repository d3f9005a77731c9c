"""Rolling a release back after its drop has run, with regions, while that release serves."""

import re
import shlex
import signal

import psycopg

from ..support.regions import REGIONS, Shop
from ..support.site import CliTest

USERS = "CREATE TABLE users (id int PRIMARY KEY, fax text NOT NULL); INSERT INTO users VALUES (1, '555');"
DROP_FAX = """ALTER TABLE users ADD visits bigint;
-- syzygy:ignore dropped-data because visits does not replace it
ALTER TABLE users DROP fax;
-- syzygy:down
ALTER TABLE users ADD fax text NOT NULL DEFAULT '';
ALTER TABLE users ALTER fax DROP DEFAULT;
ALTER TABLE users DROP visits;
"""
RENAME = "ALTER TABLE users RENAME fax TO telefax;\n-- syzygy:down\nALTER TABLE users RENAME telefax TO fax;\n"


class Rollback(CliTest):
    def cli(self, release, *words, code=0, region="eu"):
        ended = self.shop.run(region, release, *words)
        self.assertEqual(ended.code, code, ended.out + ended.err)
        return ended.out + ended.err

    def type(self, said, command):
        words = shlex.split(re.search(f"run: syzygy ({command}.*)", said)[1])
        return self.cli("v2", *({"...": "test", "$DATABASE_URL": self.shop.site.database}.get(word, word) for word in words))

    def sql(self, statement):
        with psycopg.connect(self.shop.site.database, autocommit=True) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def release(self, migration, *flags):
        """Leaves v2 running in every region, after its post-deploy steps."""
        self.shop = Shop(self.site(postgres=True))
        self.shop.release("v1", m0001_users=USERS)
        self.shop.configure("v1", keep_dropped="7d", steps_files=True, hold="0")
        self.shop.release("v2", "v1", m0002_change=migration)
        self.cli("v2", "split", "migrations/0002_change.sql", *flags)
        self.cli("v1", "migrate", "--pre-deploy")
        self.shop.instance("eu", "v1").stop(signal.SIGTERM)
        self.cli("v2", "migrate", "--pre-deploy")
        for region in REGIONS:
            self.shop.instance(region, "v2")
        self.post_deploy("--deployed")

    def post_deploy(self, *flags):
        for region in REGIONS:
            self.cli("v2", "migrate", "--post-deploy", *flags, region=region)

    def test_each_command_prints_the_next(self):
        self.release(DROP_FAX)
        self.cli("v1", "migrate", "--pre-deploy", code=65)
        waited = self.shop.run("eu", "v2", "migrate", "--revert-to", "0001", "--timeout", "1ms").err
        reverted = self.type(waited, "migrate")
        self.sql("INSERT INTO users (id, visits) VALUES (2, 7)")
        restored = self.type(reverted, "dropped restore")
        self.assertIn("0 reverted", self.type(waited, "migrate"))

        self.post_deploy()
        self.cli("v1", "migrate", "--pre-deploy")
        self.shop.instance("eu", "v1")
        self.sql(restored.partition("this script:")[2].partition("COMMIT;")[0] + "COMMIT")
        self.assertEqual(self.sql("SELECT id, fax, visits FROM users ORDER BY id"), [(1, "555", None), (2, "", 7)])
        self.type(restored, "presence gate --resume")

    def test_the_drop_runs_again_only_after_a_resume(self):
        self.release(DROP_FAX)
        reverted = self.cli("v2", "migrate", "--revert-to", "0001", "--pre-deploy")
        self.type(reverted, "dropped restore")
        status = self.cli("v2", "status")
        self.assertRegex(status, r"are paused, because migration 0002\S* was reverted\.\n\n  Next step\n.*gate --resume")
        self.assertNotIn("--deployed", status)
        self.post_deploy("--deployed")
        self.assertEqual(self.sql("SELECT fax FROM users"), [("555",)])
        self.type(reverted, "presence gate --resume")
        self.post_deploy("--deployed")
        self.assertEqual(self.sql("SELECT * FROM users"), [(1, None)])
        self.cli("v2", "dropped", "restore", "users.fax")
        self.assertEqual(self.sql("SELECT fax FROM users"), [("555",)])

    def test_after_a_rename_it_says_to_fix_forward(self):
        self.release(RENAME, "--bridge-renames")
        self.assertIn("fix forward", self.cli("v2", "migrate", "--revert-to", "0001", "--pre-deploy"))
        self.assertEqual(self.sql("SELECT telefax FROM users"), [("555",)])
