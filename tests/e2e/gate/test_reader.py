"""An instance that can read the history needs no daemon, and the messages lead to a role that can do only that."""

import re
import unittest

from ..support.processes import wait_until
from ..support.site import CliTest, nobody, syzygy

USERS = "CREATE TABLE users (id int);"
REMEDY = "set syzygy.reader.secret"
INSTANCE = ("--party", "eu", "--release", "v1", "--start-within", "200ms", "--", "true")


class Reader(CliTest):
    def test_commands_that_only_read_advise_a_sufficient_read_only_grant(self) -> None:
        site = self.site(postgres=True, m0001_users=USERS)
        self.assertEqual(site.alone().code, 0)
        database = self.enterContext(self.postgres.connect(site.database.rsplit("/", 1)[1]))
        env = {"SYZYGY_TARGET": site.target, "SYZYGY_DIR": site.dir, "SYZYGY_DAEMON": nobody(), "SYZYGY_TIMEOUT": "1s"}
        commands = (("wait",), ("run", *INSTANCE), ("can-deploy",), ("history",), ("migrate", "--dry-run"), ("backfill", "status"))
        for number, command in enumerate(commands):
            with self.subTest(command[0]):
                role = f"app_{number}"
                self.postgres.administer(f"CREATE ROLE {role} LOGIN")
                env["SYZYGY_DATABASE"] = site.database.replace("postgres@", f"{role}@")
                grant = f"GRANT USAGE ON SCHEMA syzygy TO {role}; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO {role};"
                refused = syzygy(*command, env=env)
                self.assertEqual(re.findall("GRANT .*;", refused.err), [grant], refused.err)
                self.assertNotIn("no syzygy migrate has run", refused.err)
                database.execute(grant)
                allowed = syzygy(*command, env=env)
                self.assertEqual((allowed.code, "GRANT" in allowed.err), (0, False), allowed.err)

    def test_wait_names_the_remedy_only_where_a_database_helps(self) -> None:
        site = self.site(m0001_users=USERS)
        wait = ("wait", "--target", site.target, "--daemon", nobody(), "--connect-timeout", "200ms")
        for awaited, helps in {("--dir", site.dir): True, ("--plan-hash", "v1"): False}.items():
            ended = syzygy(*wait, *awaited)
            self.assertEqual((ended.code, REMEDY in ended.err), (69, helps), ended.err)

    def test_an_empty_store_brings_the_remedy_before_the_timeout(self) -> None:
        site = self.site(m0001_users=USERS)
        where = ("--target", site.target, "--daemon", self.daemon.grpc, "--dir", site.dir)
        waiting = [site.start("wait", *where, name="wait"), site.start("run", *where, *INSTANCE, name="run")]
        wait_until("both name the remedy", lambda: all(REMEDY in one.output() for one in waiting))
        self.assertEqual(site.alone().code, 0)
        self.assertEqual([(one.wait(), one.output().count(REMEDY)) for one in waiting], [(0, 1)] * 2, site.said())


if __name__ == "__main__":
    unittest.main()
