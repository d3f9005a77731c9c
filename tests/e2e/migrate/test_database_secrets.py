"""The credentials for the target database: short-lived passwords, mounted password files, and the system's certificate authorities."""

import os
import pty
import signal
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from ..support.certificates import self_signed
from ..support.daemon import Daemon
from ..support.postgres import OWNER, SUPERUSER, Postgres
from ..support.site import Ended, Site, syzygy

DATABASE_ERROR, USAGE = 66, 2


class DatabaseSecretsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.postgres = self.enterContext(closing(Postgres()))
        self.site = self.enterContext(closing(Site(self.enterContext(closing(Daemon())), self.postgres)))
        self.database = self.site.database.rsplit("/", 1)[1]
        self.postgres.administer(f"CREATE ROLE shop LOGIN PASSWORD 'spring'; ALTER DATABASE {self.database} OWNER TO shop")
        rules = f"host all {OWNER},{SUPERUSER} 127.0.0.1/32 trust\nhost all shop 127.0.0.1/32 scram-sha-256\n"
        Path(self.postgres.data, "pg_hba.conf").write_text(rules)
        self.postgres.restart(signal.SIGINT)
        self.url = f"postgresql://shop@127.0.0.1:{self.postgres.port}/{self.database}"
        self.site.write(m0001_items="CREATE TABLE items (id int);\n")

    def migrate(self, url: str, *flags: str, **env: str) -> Ended:
        return syzygy("migrate", *self.site.common("eu-west", quorum=1), "--database", url, "--dir", self.site.dir, *flags, env=env)

    def plan(self, url: str, *flags: str, **env: str) -> Ended:
        return self.migrate(url, "--plan", *flags, **env)

    def test_the_password_command_runs_again_after_the_password_has_changed(self) -> None:
        """The migration changes the password and ends its own session, so the applier has to log in again."""
        with self.postgres.connect(self.database, SUPERUSER) as connection:
            connection.execute("CREATE SEQUENCE attempts; GRANT ALL ON attempts TO PUBLIC")
        self.site.write(
            m0002_rotate="ALTER ROLE shop PASSWORD 'summer';\n",
            m0003_disconnect="SELECT pg_terminate_backend(pg_backend_pid()) WHERE nextval('attempts') = 1;\n",
        )
        command = f"psql -XAt {self.site.database} -c \"SELECT CASE WHEN is_called THEN 'summer' ELSE 'spring' END FROM attempts\""
        ended = self.migrate(self.url, "--password-command", command)
        self.assertEqual(ended.code, 0, ended.err)
        self.assertNotRegex(ended.out + ended.err + self.site.daemon.log(), "spring|summer")
        with self.postgres.connect(self.database) as connection:
            self.assertEqual(connection.execute("SELECT last_value FROM attempts").fetchall(), [(2,)])

    def test_the_command_gets_the_host_and_overrides_the_url(self) -> None:
        expected = f"127.0.0.1 {self.postgres.port} shop {self.database}"
        command = f'[ "$PGHOST $PGPORT $PGUSER $PGDATABASE" = "{expected}" ] && echo spring'
        ended = self.plan(self.url.replace("shop@", "shop:stale@"), SYZYGY_PASSWORD_COMMAND=command, PGHOST="other")
        self.assertEqual(ended.code, 0, ended.err)
        linted = syzygy("lint", self.site.dir, "--database", self.url, "--password-command", command)
        self.assertEqual(linted.code, 0, linted.out + linted.err)

    def test_a_command_that_prompts_is_not_repeated_at_a_terminal(self) -> None:
        runs = Path(self.site.dir, "runs")
        migrate = [os.environ["SYZYGY"], "migrate", "--local", "--database", self.url, "--dir", self.site.dir]
        terminals = pty.openpty()
        for end in terminals:
            self.addCleanup(os.close, end)
        ended = subprocess.run(
            [*migrate, "--password-command", f"echo ran >> {runs}; read code < /dev/tty"], stderr=terminals[1], timeout=120, check=False
        )
        self.assertEqual((ended.returncode, runs.read_text()), (DATABASE_ERROR, "ran\n"))

    def test_a_failing_command_is_named_without_its_output(self) -> None:
        failed = self.plan(self.url, "--password-command", "echo spring; echo 'not logged in' >&2; exit 3")
        self.assertEqual(failed.code, DATABASE_ERROR, failed.err)
        self.assertRegex(failed.err, r"(?s)not logged in.*--password-command exited with status 3")
        wrong = self.plan(self.url, "--password-command", "echo autumn")
        self.assertEqual(wrong.code, DATABASE_ERROR, wrong.err)
        self.assertIn("--password-command", wrong.err)
        self.assertNotRegex(failed.err + wrong.err, "spring|autumn")

    def test_the_configuration_file_cannot_run_a_command(self) -> None:
        config, marker = Path(self.site.path("syzygy.toml")), Path(self.site.path("ran"))
        config.write_text(f'password_command = "touch {marker}; echo spring"\n')
        ended = self.plan(self.url, "--config", str(config))
        self.assertEqual(ended.code, USAGE, ended.err)
        self.assertIn("SYZYGY_PASSWORD_COMMAND", ended.err)
        self.assertFalse(marker.exists())

    def test_a_password_file_may_be_readable_but_not_writable_by_its_group(self) -> None:
        passfile = Path(self.site.path("pgpass"))
        passfile.write_text("*:*:*:shop:spring\n")
        passfile.chmod(0o440)
        self.assertEqual(self.plan(f"{self.url}?passfile={passfile}").code, 0)
        self.assertEqual(self.plan(self.url, PGPASSFILE=str(passfile)).code, 0)
        passfile.chmod(0o660)
        self.assertEqual(self.plan(f"{self.url}?passfile={passfile}").code, DATABASE_ERROR)

    def test_a_long_statement_probes_the_server_with_the_mounted_password_file(self) -> None:
        passfile = Path(self.site.path("pgpass"))
        passfile.write_text("*:*:*:shop:spring\n")
        passfile.chmod(0o440)
        self.site.write(m0002_slow="SELECT pg_sleep(12);\n")  # the first probe is due after 10 s
        ended = self.migrate(f"{self.url}?passfile={passfile}")
        self.assertEqual(ended.code, 0, ended.err)
        self.assertNotRegex(ended.err, "has group or world access|no new connection")

    def test_the_authorities_of_the_system_verify_the_certificate_and_the_host(self) -> None:
        owner = os.stat(self.postgres.data)
        certificate, key = self_signed(f"{self.postgres.data}/server", "localhost")
        for file in (certificate, key):
            os.chown(file, owner.st_uid, owner.st_gid)
        with open(f"{self.postgres.data}/postgresql.conf", "a", encoding="utf-8") as settings:
            settings.write("ssl = on\n")
        self.postgres.restart(signal.SIGINT)
        by_address = self.site.database
        by_name = by_address.replace("127.0.0.1", "localhost") + "?hostaddr=127.0.0.1"

        trusted = self.plan(f"{by_name}&sslrootcert=system", SSL_CERT_FILE=certificate)
        self.assertEqual(trusted.code, 0, trusted.err)
        for url, env, reason in (
            (f"{by_name}&sslrootcert=system", {}, "certificate verify failed"),
            (by_name, {"PGSSLROOTCERT": "system"}, "certificate verify failed"),
            (f"{by_address}?sslrootcert=system", {"SSL_CERT_FILE": certificate}, "does not match host name"),
            (f"{by_name}&sslrootcert=system&sslmode=require", {}, "sslmode=verify-full"),
            (f"{by_name}&sslrootcert=system", {"PGSSLMODE": "prefer"}, "sslmode=verify-full"),
        ):
            with self.subTest(url=url, env=env):
                refused = self.plan(url, **env)
                self.assertNotEqual(refused.code, 0, refused.err)
                self.assertIn(reason, refused.err)


if __name__ == "__main__":
    unittest.main()
