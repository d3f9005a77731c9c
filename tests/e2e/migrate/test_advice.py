"""Refusals of databases are provoked, and what the message says to do is typed as it is printed: then the same command works."""

import os
import re
import signal
import subprocess
import unittest
from typing import List

from ..support.postgres import SUPERUSER, superuser_url
from ..support.processes import BOUND, free_port, wait_until
from ..support.site import CliTest, Ended, Site, syzygy

TABLE = "CREATE TABLE lamps (id serial PRIMARY KEY, on_since date);"


def advised(run: Ended) -> List[str]:
    """The lines to type: they stand alone, indented; a marker may stand in a sentence."""
    lines = re.finditer(r"^  (\S.*)$|[Aa]dd (-- syzygy:\S+) to the file", run.err, re.MULTILINE)
    return [line[1] or line[2] for line in lines]


class Advice(CliTest):
    def as_role(self, site: Site, role: str, rights: str = "") -> None:
        """From now on the site's database is used by a new role."""
        with self.postgres.connect(site.database.rsplit("/", 1)[1], SUPERUSER) as connection:
            connection.execute(f"CREATE ROLE {role} LOGIN")
            if rights:
                connection.execute(rights)
        site.database = site.database.replace("postgres@", f"{role}@")

    def follow(self, site: Site, run: Ended) -> None:
        """Types it all, as an administrator: SQL into the database, a marker into the last file, the rest into a shell."""
        commands = advised(run)
        self.assertNotEqual(commands, [], run)
        for command in commands:
            if command.startswith("-- syzygy:"):
                last = os.path.join(site.dir, sorted(os.listdir(site.dir))[-1])
                with open(last, encoding="utf-8") as file:
                    text = file.read()
                with open(last, "w", encoding="utf-8") as file:
                    file.write(f"{command}\n{text}")
            elif command.startswith("chmod "):
                self.assertEqual(os.system(command), 0)
            else:
                with self.postgres.connect(site.database.rsplit("/", 1)[1], SUPERUSER) as connection:
                    connection.execute(command)

    def until_it_works(self, site: Site, times: int) -> None:
        for _ in range(times):
            run = site.alone()
            if run.code == 0:
                return
            self.follow(site, run)
        run = site.alone()
        self.assertEqual(run.code, 0, run)

    def type(self, text: str, number: int = 0) -> Ended:
        """A command of syzygy that a message advises, as it is printed, in a shell."""
        word = r"""(?:'[^']*'|"[^"]*"|[\w./:@?=&%+-]+)"""
        commands = [found.rstrip(".:") for found in re.findall(rf"syzygy(?: {word})+", text) if " --" in found]
        self.assertGreater(len(commands), number, text)
        command = commands[number].replace('--reason "..."', '--reason "a test"')  # the placeholder itself is refused
        shell = f'syzygy() {{ {os.environ["SYZYGY"]} "$@"; }}; {command}'
        done = subprocess.run(["sh", "-c", shell], capture_output=True, text=True, timeout=BOUND, cwd="/")
        return Ended(done.returncode, done.stdout, done.stderr + f"\n(typed: {command})")

    def typed_well(self, text: str, number: int = 0) -> Ended:
        run = self.type(text, number)
        self.assertEqual(run.code, 0, run.err)
        return run

    def test_what_another_tool_applied(self) -> None:
        for number, applied in ((0, "applied 0002_bulbs"), (1, "applied 0001_lamps")):  # taken over; or another application's
            site = self.site(True)
            site.write(**{"m0001_lamps.up": TABLE, "m0002_bulbs.up": "CREATE TABLE bulbs (id int);"})
            with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
                connection.execute("CREATE TABLE schema_migrations (version bigint NOT NULL PRIMARY KEY, dirty boolean NOT NULL)")
                connection.execute("INSERT INTO schema_migrations VALUES (1, false)")
                if number == 0:
                    connection.execute(TABLE)
            self.typed_well(site.alone().err, number)
            run = site.alone()
            self.assertEqual(run.code, 0, run.err)
            self.assertIn(applied, run.err)

    def test_a_file_that_was_changed(self) -> None:
        site = self.site(m0001_lamps="CREATE TABLE lamps (id int);")
        self.assertEqual(site.alone().code, 0)
        site.write(m0001_lamps="CREATE TABLE lamps (id int);  -- the old ones")
        self.typed_well(site.alone().err)
        self.assertEqual(site.alone().code, 0)

    def test_a_command_whose_end_nobody_knows(self) -> None:
        site = self.site()
        run = site.start(
            "exec", *site.common("eu-west", 1), "--plan-hash", "b1", "--", "sh", "-c", f"touch {site.path('ran')}; sleep 300", name="exec"
        )
        wait_until("the command runs", lambda: os.path.exists(site.path("ran")))
        run.stop(signal.SIGTERM)
        site.until("INDETERMINATE")
        again = ["exec", *site.common("eu-west", 1), "--plan-hash", "b1", "--", "true"]
        self.typed_well(syzygy(*again).err, 1)  # if it is not done
        self.assertEqual(syzygy(*again).code, 80, "it is told that it failed")

    def test_a_step_whose_end_nobody_knows(self) -> None:
        site = self.site(True, m0001_slow="-- syzygy:no-transaction\nCREATE TABLE lamps AS SELECT pg_sleep(300) IS NULL AS slept;")
        run = site.start(*site.migrate("eu-west", quorum=1), name="eu-west")
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            find = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"
            wait_until("the statement runs", lambda: connection.execute(find).fetchone())
            connection.execute(f"SELECT pg_terminate_backend(pid) FROM ({find}) AS theirs")
        self.assertEqual(run.wait(), 84, run.output())
        self.typed_well(run.output(), 1)  # if it is not done
        site.write(m0001_slow="CREATE TABLE lamps (id int);")
        self.assertEqual(site.alone().code, 0)

    def test_a_guard_that_is_missing(self) -> None:
        site = self.site(True)
        wrapped = ["exec", *site.common("eu-west", 1), "--plan-hash", "b1", "--database", site.database, "--mode", "require", "--", "true"]
        self.typed_well(syzygy(*wrapped).err.replace("--database URL", f"--database {superuser_url(site.database)}"))
        self.assertEqual(syzygy(*wrapped).code, 0)
        site = self.site(True)
        self.as_role(site, "advised_guard", f"GRANT CREATE ON DATABASE {site.database.rsplit('/', 1)[1]} TO advised_guard")
        script = self.typed_well(syzygy("guard", "install", "--database", site.database).err).out
        with self.postgres.connect(site.database.rsplit("/", 1)[1], SUPERUSER) as connection:
            connection.execute(script)

    def test_a_migration_that_another_stage_has_to_precede(self) -> None:
        site = self.site(m0001_lamps="CREATE TABLE lamps (id int, age int);")
        self.assertEqual(site.alone().code, 0)
        site.write(m0002_drop="ALTER TABLE lamps DROP COLUMN age;", m0003_add="ALTER TABLE lamps ADD COLUMN age text;")
        self.typed_well(site.alone("--pre-deploy").err)
        self.assertEqual(site.alone("--pre-deploy").code, 0)

    def test_the_first_deployment_while_the_daemon_is_down(self) -> None:
        site = self.site(m0001_lamps="CREATE TABLE lamps (id int);", m0002_drop="DROP TABLE lamps;")
        nowhere = f"127.0.0.1:{free_port()}"
        migrate = [nowhere if word == site.daemon.grpc else word for word in site.migrate("eu-west", quorum=1)]
        run = syzygy(*migrate, "--break-glass", "--reason", "the daemon is down")
        self.assertEqual(run.code, 0, run.err)

    def test_a_second_role_is_told_all_that_it_lacks(self) -> None:
        site = self.site(True, m0001_lamps=TABLE)
        self.assertEqual(site.alone().code, 0)
        self.as_role(site, "advised_second", "GRANT CREATE ON SCHEMA public TO advised_second")
        site.write(m0002_bulbs="CREATE TABLE bulbs (id int);")
        self.until_it_works(site, 1)
        site.write(m0003_fill="INSERT INTO lamps (on_since) VALUES ('2026-01-01');")
        self.until_it_works(site, 1)
        site.write(m0004_more="ALTER TABLE lamps ADD COLUMN watts int;")
        self.until_it_works(site, 1)

    def test_a_first_role_is_told_how_to_begin(self) -> None:
        site = self.site(True, m0001_lamps=TABLE)
        self.as_role(site, "advised_first")
        self.until_it_works(site, 2)

    def test_a_procedure_that_commits_runs_with_the_marker(self) -> None:
        fill = "CREATE PROCEDURE fill() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO lamps DEFAULT VALUES; COMMIT; INSERT INTO lamps DEFAULT VALUES; END $$;"
        site = self.site(True, m0001_lamps=TABLE + fill, m0002_fill="CALL fill();")
        self.until_it_works(site, 1)

    def test_a_limit_of_the_role_ends_no_migration(self) -> None:
        site = self.site(True, m0001_wait="SELECT pg_sleep(0.5);")
        name = site.database.rsplit("/", 1)[1]
        self.as_role(
            site, "advised_hasty", f"ALTER ROLE advised_hasty SET statement_timeout = '100ms'; ALTER DATABASE {name} OWNER TO advised_hasty"
        )
        self.assertEqual(site.alone().code, 0)
        site.write(m0002_wait="SELECT pg_sleep(0.6);")
        site.database += "?statement_timeout=100ms"  # but one that is asked for does, and is named
        self.assertIn("statement_timeout of 100ms", site.alone().err)

    def test_the_databases_own_sentence_comes_first_and_has_real_lines(self) -> None:
        site = self.site(True, m0001_lamps=TABLE, m0002_more="ALTER TABLE candles ADD COLUMN wicks int;")
        run = site.alone("--result", site.path("result"))
        self.assertRegex(run.err, r"0002_more\.sql:1: ERROR: relation \"candles\" does not exist\n")
        self.assertNotIn("\\n", run.err)

    def test_no_piece_of_a_password_is_shown(self) -> None:
        site = self.site(True, m0001_lamps=TABLE)
        site.database = site.database.replace("postgres@", "postgres:Qm9v/ZmFy+cXU4=@")
        for run in (site.alone(), syzygy("doctor", "--database", site.database), syzygy("doctor", "--databse", site.database)):
            self.assertNotEqual(run.code, 0)
            for piece in ("Qm9v", "ZmFy", "cXU4"):
                self.assertNotIn(piece, run.out + run.err)

    def test_a_database_that_does_not_answer_is_waited_for(self) -> None:
        site = self.site(m0001_lamps=TABLE)
        site.database = f"postgresql://postgres@127.0.0.1:{free_port()}/shop"
        run = site.alone("--connect-timeout", "1s")
        self.assertEqual(run.code, 66, run)
        self.assertIn("--connect-timeout", run.err)


if __name__ == "__main__":
    unittest.main()
