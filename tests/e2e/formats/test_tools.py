"""Directories that the real goose, golang-migrate, dbmate, sql-migrate, tern and node-pg-migrate migrate as well: one half each, and
back again. Flyway's and Atlas' as those tools read them, with the tables that they write."""

import base64
import hashlib
import os
import re
import subprocess
from typing import List

from ..support.processes import BOUND, wait_until
from ..support.site import CliTest, Ended, Site, syzygy
from ..support.tools import tools


class Tool:
    """One of them, at work on a site's directory and database."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.url = site.database.replace("postgresql://", "postgres://") + "?sslmode=disable"

    def run(self, *arguments: str) -> str:
        environment = {**os.environ, "PATH": f"{tools()}:{os.environ['PATH']}", "DATABASE_URL": self.url}
        done = subprocess.run(arguments, env=environment, cwd=self.site.scratch.path, capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise AssertionError(f"{arguments} failed:\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def id(self, number: int) -> str:
        """What Syzygy calls the migration that write() makes of this number."""
        return str(number)

    def write(self, number: int, up: str, down: str) -> None:
        raise NotImplementedError

    def up(self) -> None:
        """Everything that is pending, also in gaps."""
        raise NotImplementedError

    def down(self) -> None:
        """The last one."""
        raise NotImplementedError

    def pending(self) -> List[int]:
        raise NotImplementedError


class Goose(Tool):
    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(
            **{f"m{number:05}_m": f"-- +goose Up\n-- +goose StatementBegin\n{up}\n-- +goose StatementEnd\n-- +goose Down\n{down};\n"}
        )

    def goose(self, *arguments: str) -> str:
        return self.run("goose", "-dir", self.site.dir, "-no-color", *arguments)

    def up(self) -> None:
        self.goose("-allow-missing", "postgres", self.url, "up")

    def down(self) -> None:
        self.goose("postgres", self.url, "down")

    def pending(self) -> List[int]:
        lines = self.goose("postgres", self.url, "status").splitlines()
        return [int(line.rsplit("--", 1)[1].strip()[:5]) for line in lines if "Pending" in line]


class Dbmate(Tool):
    def id(self, number: int) -> str:
        return f"2024010100000{number}"

    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(**{f"m{self.id(number)}_m": f"-- migrate:up\n{up};\n\n-- migrate:down\n{down};\n"})

    def dbmate(self, *arguments: str) -> str:
        return self.run("dbmate", "--url", self.url, "--migrations-dir", self.site.dir, "--no-dump-schema", *arguments)

    def up(self) -> None:
        self.dbmate("migrate")

    def down(self) -> None:
        self.dbmate("rollback")

    def pending(self) -> List[int]:
        lines = self.dbmate("status").splitlines()
        return [int(line.split("]")[1].split("_")[0].strip()[-1]) for line in lines if line.startswith("[ ]")]


class GolangMigrate(Tool):
    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(**{f"m{number}_m.up": up, f"m{number}_m.down": down})

    def migrate(self, *arguments: str) -> str:
        return self.run("migrate", "-path", self.site.dir, "-database", self.url, *arguments)

    def up(self) -> None:
        self.migrate("up")

    def down(self) -> None:
        self.migrate("down", "1")

    def version(self) -> int:
        return int(self.migrate("version"))

    def pending(self) -> List[int]:
        version = self.version()
        return [n for n in range(1, 9) if n > version and os.path.exists(os.path.join(self.site.dir, f"{n}_m.up.sql"))]


class SqlMigrate(Tool):
    """Debian's."""

    def __init__(self, site: Site) -> None:
        super().__init__(site)
        with open(site.path("dbconfig.yml"), "w", encoding="utf-8") as file:
            file.write(f"development:\n  dialect: postgres\n  datasource: {self.url}\n  dir: {site.dir}\n")

    def id(self, number: int) -> str:
        return f"2024010100000{number}"

    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(**{f"m{self.id(number)}-m": f"-- +migrate Up\n{up};\n\n-- +migrate Down\n{down};\n"})

    def up(self) -> None:
        self.run("sql-migrate", "up")

    def down(self) -> None:
        self.run("sql-migrate", "down")

    def pending(self) -> List[int]:
        return [int(number) for number in re.findall(r"Would apply migration \d+(\d)-m", self.run("sql-migrate", "up", "-dryrun"))]


class Tern(Tool):
    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(**{f"m{number:03}_m": f"{up};\n\n---- create above / drop below ----\n\n{down};\n"})

    def tern(self, *arguments: str) -> str:
        return self.run("tern", *arguments, "--conn-string", self.url, "--migrations", self.site.dir)

    def up(self) -> None:
        self.tern("migrate")

    def down(self) -> None:
        self.tern("migrate", "--destination", "-1")

    def pending(self) -> List[int]:
        ((version, last),) = re.findall(r"version: +(\d+) of (\d+)", self.tern("status"))
        return list(range(int(version) + 1, int(last) + 1))


class NodePgMigrate(Tool):
    def id(self, number: int) -> str:
        return f"170406720000{number}"

    def write(self, number: int, up: str, down: str) -> None:
        self.site.write(**{f"m{self.id(number)}_m": f"-- Up Migration\n{up};\n\n-- Down Migration\n{down};\n"})

    def migrate(self, *arguments: str) -> str:
        return self.run("node-pg-migrate", *arguments, "--migrations-dir", self.site.dir)

    def up(self) -> None:
        self.migrate("up")

    def down(self) -> None:
        self.migrate("down")

    def pending(self) -> List[int]:
        return [int(number) for number in re.findall(r"> - \d+(\d)_m", self.migrate("up", "--dry-run"))]


class NodePgMigrateInAnyOrder(NodePgMigrate):
    """Unless told so, it refuses a table with a gap."""

    def migrate(self, *arguments: str) -> str:
        return super().migrate(*arguments, "--no-check-order")


class Together(CliTest):
    def adopt(self, site: Site) -> Ended:
        adopted = syzygy("history", "adopt", "--target", site.target, "--database", site.database, "--dir", site.dir)
        self.assertEqual(adopted.code, 0, adopted.err)
        self.assertIn("will keep that table up to date", adopted.out)
        return adopted

    def migrated(self, site: Site, *more: str) -> str:
        run = site.alone(*more)
        self.assertEqual(run.code, 0, run.err)
        return run.err

    def refused(self, site: Site, says: str) -> None:
        run = site.alone()
        self.assertEqual(run.code, 65, run.err)
        self.assertIn(says, run.err)
        self.assertIn("syzygy history adopt", run.err)

    def half_and_half(self, make: "type[Tool]") -> None:
        site = self.site(True)
        tool = make(site)
        for number in (1, 2):
            tool.write(number, f"CREATE TABLE t{number} (x int)", f"DROP TABLE t{number}")
        tool.up()
        for number in (3, 4):
            tool.write(number, f"CREATE TABLE t{number} (x int)", f"DROP TABLE t{number}")
        self.refused(site, "every migration would be applied again")
        self.assertIn("adopted 2 migrations", self.adopt(site).out)
        self.migrated(site)
        self.assertLessEqual({"t1", "t2", "t3", "t4"}, set(self.tables(site)))
        self.assertEqual(tool.pending(), [])
        # The tool goes back one step: Syzygy must hear of it.
        tool.down()
        self.assertEqual(tool.pending(), [4])
        self.refused(site, "has reverted")
        self.assertIn("the revert of 1 migration", self.adopt(site).out)
        self.migrated(site)
        self.assertIn("t4", self.tables(site))
        self.assertEqual(tool.pending(), [])
        # Syzygy goes back, and the tool applies that and one more.
        self.migrated(site, "--revert-to", tool.id(3))
        self.assertEqual(tool.pending(), [4])
        tool.write(5, "CREATE TABLE t5 (x int)", "DROP TABLE t5")
        tool.up()
        self.refused(site, "has applied")
        self.assertIn("adopted 2 migrations", self.adopt(site).out)
        self.assertIn("nothing to do", self.migrated(site))
        self.assertEqual(tool.pending(), [])

    def test_goose_and_syzygy_take_turns(self) -> None:
        self.half_and_half(Goose)

    def test_dbmate_and_syzygy_take_turns(self) -> None:
        self.half_and_half(Dbmate)

    def test_golang_migrate_and_syzygy_take_turns(self) -> None:
        self.half_and_half(GolangMigrate)

    def test_sql_migrate_and_syzygy_take_turns(self) -> None:
        self.half_and_half(SqlMigrate)

    def test_tern_and_syzygy_take_turns(self) -> None:
        self.half_and_half(Tern)

    def test_node_pg_migrate_and_syzygy_take_turns(self) -> None:
        self.half_and_half(NodePgMigrate)

    def gap(self, make: "type[Tool]", settings: str = "migrates_at_startup = false\n") -> "tuple[Site, Tool]":
        """3 is post-deploy and held back, while 4 is applied."""
        site = self.site(True)
        with open(site.path("syzygy.toml"), "w") as file:
            file.write(settings)
        tool = make(site)
        for number in (1, 2):
            tool.write(number, f"CREATE TABLE t{number} (x int)", f"DROP TABLE t{number}")
        tool.up()
        self.adopt(site)
        tool.write(3, "DROP TABLE t1", "CREATE TABLE t1 (x int)")
        tool.write(4, "CREATE TABLE t4 (x int)", "DROP TABLE t4")
        self.migrated(site, "--pre-deploy", "--config", site.path("syzygy.toml"))
        self.assertLessEqual({"t1", "t2", "t4"}, set(self.tables(site)))
        return site, tool

    def closed_by_the_tool(self, make: "type[Tool]") -> None:
        site, tool = self.gap(make)
        self.assertEqual(tool.pending(), [3])
        tool.up()
        self.assertNotIn("t1", self.tables(site))
        self.refused(site, "has applied")
        self.assertIn("past the release gate, which may", syzygy("doctor", "--database", site.database, "--dir", site.dir).out)
        self.assertIn("adopted 1 migration ", self.adopt(site).out)
        self.assertIn("nothing to do", self.migrated(site))

    def closed_by_syzygy(self, make: "type[Tool]") -> None:
        site, tool = self.gap(make)
        self.assertEqual(tool.pending(), [3])
        self.migrated(site, "--post-deploy")
        self.assertNotIn("t1", self.tables(site))
        self.assertEqual(tool.pending(), [])

    def test_a_gap_that_goose_closes(self) -> None:
        self.closed_by_the_tool(Goose)

    def test_a_gap_that_dbmate_closes(self) -> None:
        self.closed_by_the_tool(Dbmate)

    def test_a_gap_that_sql_migrate_closes(self) -> None:
        self.closed_by_the_tool(SqlMigrate)

    def test_a_gap_that_node_pg_migrate_closes(self) -> None:
        self.closed_by_the_tool(NodePgMigrateInAnyOrder)

    def test_a_gap_in_gooses_table_that_syzygy_closes(self) -> None:
        self.closed_by_syzygy(Goose)

    def test_a_gap_in_dbmates_table_that_syzygy_closes(self) -> None:
        self.closed_by_syzygy(Dbmate)

    def test_a_gap_in_sql_migrates_table_that_syzygy_closes(self) -> None:
        self.closed_by_syzygy(SqlMigrate)

    def test_a_gap_in_node_pg_migrates_table_that_syzygy_closes(self) -> None:
        site, _ = self.gap(NodePgMigrateInAnyOrder)
        self.migrated(site, "--post-deploy")
        self.assertEqual(NodePgMigrate(site).pending(), [])

    def test_of_two_files_of_one_number_the_one_that_ran_is_adopted(self) -> None:
        site = self.site(True, m1_b="/* A licence,\n   in two lines. */\n-- +migrate Up\nCREATE TABLE b ();\n")
        SqlMigrate(site).up()
        site.write(m1_a="-- +migrate Up\nCREATE TABLE a ();\n")
        self.adopt(site)
        self.migrated(site, "--allow-out-of-order")
        self.assertLessEqual({"a", "b"}, set(self.tables(site)))

    def test_a_heading_of_the_files_own_direction_is_a_remark(self) -> None:
        site = self.site(True)
        tool = GolangMigrate(site)
        tool.write(1, "-- Up migration\nCREATE TABLE a ()", "-- Down migration\nDROP TABLE a")
        self.migrated(site)
        tool.write(2, "CREATE TABLE b ();\n-- Down migration\nDROP TABLE a", "")
        self.assertEqual(site.alone().code, 65)
        self.assertIn("a", self.tables(site))

    def test_a_migration_that_puts_a_trigger_on_its_tools_table(self) -> None:
        site = self.site(True)
        Tern(site).write(
            1,
            "CREATE TABLE log (version int); CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS "
            "$$ BEGIN INSERT INTO log VALUES (new.version); RETURN new; END $$; "
            "CREATE TRIGGER note AFTER UPDATE ON schema_version FOR EACH ROW EXECUTE FUNCTION note()",
            "DROP TABLE log",
        )
        self.migrated(site)
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            self.assertEqual(connection.execute("SELECT version FROM log").fetchall(), [(1,)])

    def test_golang_migrates_row_stays_before_a_gap_and_says_so(self) -> None:
        site, tool = self.gap(GolangMigrate)
        assert isinstance(tool, GolangMigrate)
        self.assertEqual(tool.version(), 2)
        shown = syzygy("history", "--database", site.database)
        self.assertIn("stays at 2 until the migrations before 4 are applied too", shown.out)
        self.migrated(site, "--post-deploy")
        self.assertEqual(tool.version(), 4)
        self.assertNotIn("stays at", syzygy("history", "--database", site.database).out)

    def test_an_application_that_migrates_at_start_up_finds_nothing_pending(self) -> None:
        for make in (Goose, GolangMigrate, Dbmate):
            with self.subTest(make.__name__):
                site, tool = self.gap(make, settings="")
                self.assertEqual(tool.pending(), [])
                tool.up()
                self.assertIn("t1", self.tables(site))
                said = syzygy("doctor", "--database", site.database, "--dir", site.dir).out
                self.assertIn("which Syzygy has yet to apply", said)
                self.assertNotIn("migrates_at_startup", said)
                self.migrated(site, "--revert-to", tool.id(2))
                self.assertEqual(tool.pending(), [3, 4])
                self.migrated(site, "--pre-deploy")
                # The marks count, whatever the setting says by now.
                with open(site.path("syzygy.toml"), "w") as file:
                    file.write("migrates_at_startup = false\n")
                self.migrated(site, "--post-deploy", "--config", site.path("syzygy.toml"))
                self.assertEqual(("t1" in self.tables(site), tool.pending()), (False, []))

    def test_the_history_of_an_earlier_version_is_recorded_ahead_only_with_the_setting(self) -> None:
        site, tool = self.gap(Goose)
        with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
            connection.execute("DELETE FROM syzygy.audit WHERE what = 'records-ahead'")
        where = ("--database", site.database, "--dir", site.dir)
        self.assertIn("migrates_at_startup = true", syzygy("migrate", *site.common("eu-west", 1), *where, "--pre-deploy").err)
        self.assertRegex(syzygy("doctor", *where).out, r"when it starts, that applies 0*3 past the release gate")
        self.assertEqual(tool.pending(), [3])
        with open(site.path("syzygy.toml"), "w") as file:
            file.write("migrates_at_startup = true\n")
        self.migrated(site, "--pre-deploy", "--config", site.path("syzygy.toml"))
        self.assertEqual(tool.pending(), [])

    def test_a_migration_that_goose_applies_before_the_claim_is_not_repeated(self) -> None:
        break_glass = ("--break-glass", "--ignore-gate", "--reason", "outage")
        for flags, has_read in (((), "elected"), (break_glass, "applying without the daemon")):
            with self.subTest(has_read):
                site = self.site(True)
                tool = Goose(site)
                tool.write(1, "CREATE TABLE t1 (x int);", "DROP TABLE t1")
                self.migrated(site)
                tool.write(2, "INSERT INTO t1 VALUES (1);", "DELETE FROM t1")
                with self.postgres.connect(site.database.rsplit("/", 1)[1]) as connection:
                    connection.execute("BEGIN")
                    connection.execute("SELECT FROM syzygy.fence FOR UPDATE")
                    run = site.start(*site.migrate("eu-west", *flags, quorum=1), name="late")
                    wait_until("it has read the history", lambda: has_read in run.output() or not run.running())
                    tool.up()
                    connection.execute("ROLLBACK")
                    code = run.wait(BOUND)
                    self.assertEqual((code, connection.execute("SELECT x FROM t1").fetchall()), (65, [(1,)]), run.output())
                self.assertIn("syzygy history adopt", run.output())
                self.adopt(site)
                self.assertIn("nothing to do", self.migrated(site))

    def test_terns_row_stays_before_a_gap(self) -> None:
        site, tool = self.gap(Tern)
        self.assertEqual(tool.pending(), [3, 4])
        self.migrated(site, "--post-deploy")
        self.assertEqual(tool.pending(), [])


class AsTheirToolsReadThem(CliTest):
    def sql(self, site: Site, *statements: str) -> List[str]:
        with self.postgres.connect(site.database.rsplit("/", 1)[1].partition("?")[0]) as connection:
            for statement in statements[:-1]:
                connection.execute(statement)
            found = connection.execute(statements[-1])
            return [str(row[0]) for row in found] if found.description else []

    def ends_well(self, site: Site, *command: str) -> str:
        run = syzygy(*command, "--target", site.target, "--database", site.database, "--dir", site.dir) if command else site.alone()
        self.assertEqual(run.code, 0, run.err)
        return run.out + run.err

    def sum(self, site: Site) -> None:
        """Writes atlas.sum as Atlas does."""
        running, lines = hashlib.sha256(), []
        for name in sorted(name for name in os.listdir(site.dir) if name.endswith(".sql")):
            with open(os.path.join(site.dir, name), "rb") as file:
                running.update(name.encode() + file.read())
            lines.append((name, base64.b64encode(running.digest()).decode()))
        whole = base64.b64encode(hashlib.sha256("".join(name + value for name, value in lines).encode()).digest()).decode()
        with open(os.path.join(site.dir, "atlas.sum"), "w", encoding="utf-8") as file:
            file.write(f"h1:{whole}\n" + "".join(f"{name} h1:{value}\n" for name, value in lines))

    def atlas_rows(self, site: Site, *rows: str) -> None:
        self.sql(
            site,
            """CREATE TABLE atlas_schema_revisions (version varchar PRIMARY KEY, description varchar NOT NULL, type bigint NOT NULL DEFAULT 2,
               applied bigint NOT NULL DEFAULT 0, total bigint NOT NULL DEFAULT 0, executed_at timestamptz NOT NULL DEFAULT now(),
               execution_time bigint NOT NULL DEFAULT 1, error text, error_stmt text, hash varchar NOT NULL DEFAULT '', partial_hashes jsonb,
               operator_version varchar NOT NULL DEFAULT 'Atlas CLI')""",
            "INSERT INTO atlas_schema_revisions (version, description, type, applied, total) VALUES " + ", ".join(rows),
        )

    def test_a_database_that_flyway_began_with_a_baseline_file(self) -> None:
        site = self.site(
            True,
            mV1__a="CREATE TABLE a (x int);",
            mV2__b="UPDATE a SET x = x * 100;",
            mV3__c="CREATE TABLE c (x int);",
            mV4__d="CREATE TABLE d (x int);",
        )
        self.sql(
            site,
            "CREATE TABLE a (x int)",
            "INSERT INTO a VALUES (5)",
            """CREATE TABLE flyway_schema_history (installed_rank int PRIMARY KEY, version varchar(50), description varchar(200) NOT NULL,
               type varchar(20) NOT NULL, script varchar(1000) NOT NULL, checksum int, installed_by varchar(100) NOT NULL,
               installed_on timestamp NOT NULL DEFAULT now(), execution_time int NOT NULL, success boolean NOT NULL)""",
            "INSERT INTO flyway_schema_history VALUES (1, '3', 'all', 'SQL_BASELINE', 'B3__all.sql', null, 'p', now(), 0, true)",
        )
        self.ends_well(site, "history", "adopt")
        self.ends_well(site)
        self.assertEqual(self.sql(site, "SELECT x FROM a"), ["5"])
        self.assertEqual(self.tables(site), ["a", "d", "flyway_schema_history"])

    def test_a_new_database_begins_with_flyways_baseline_file(self) -> None:
        site = self.site(
            True, mV1__a="SELECT nonsense;", mV2__b="SELECT nonsense;", mB2__all="CREATE TABLE b (x int);", mV3__c="CREATE TABLE c (x int);"
        )
        self.ends_well(site)
        self.assertEqual(self.tables(site), ["b", "c", "flyway_schema_history"])
        self.assertIn("nothing to do", self.ends_well(site))

    def settings(self, site: Site, text: str) -> None:
        with open(os.path.join(site.dir, "flyway.conf"), "w", encoding="utf-8") as file:
            file.write(text)

    def test_names_without_a_schema_belong_to_flyways_default_schema(self) -> None:
        site = self.site(
            True,
            mV1__a="CREATE TABLE ship (x int);",
            mV2__b="-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY i ON ship (x);",
            mV3__c="CREATE TABLE said AS SELECT current_setting('search_path') AS path, '${flyway:defaultSchema}' AS filled;",
        )
        self.settings(site, "flyway.schemas=Shop,other\n")
        self.ends_well(site)
        self.assertEqual(self.sql(site, 'SELECT path || filled FROM "Shop".said'), ['"Shop", "$user", publicShop'])
        self.assertEqual(self.sql(site, "SELECT nspname FROM pg_namespace WHERE nspname = 'other'"), ["other"])
        self.assertIn("nothing to do", self.ends_well(site))

    def test_an_address_with_a_search_path_wins_over_flyways_default_schema(self) -> None:
        site = self.site(
            True, mV1__a="CREATE TABLE said AS SELECT current_setting('search_path') AS path, '${flyway:defaultSchema}' AS filled;"
        )
        self.settings(site, "flyway.defaultSchema=shop\n")
        self.sql(site, "CREATE SCHEMA tenant")
        site.database += "?search_path=tenant"
        self.assertIn("instead of the schema shop from Flyway's settings", self.ends_well(site))
        self.assertEqual(self.sql(site, "SELECT path || filled FROM tenant.said"), ["tenanttenant"])

    def test_a_schema_that_flyway_may_not_create_is_asked_for(self) -> None:
        site = self.site(True, mV1__a="CREATE TABLE ship (x int);")
        self.settings(site, "flyway.defaultSchema=shop\nflyway.createSchemas=false\n")
        run = site.alone()
        self.assertEqual(run.code, 80, run.err)
        self.assertIn('CREATE SCHEMA "shop"', run.err)
        self.assertEqual(self.tables(site), [])
        self.sql(site, 'CREATE SCHEMA "shop"')
        self.ends_well(site)
        self.assertEqual(self.sql(site, "SELECT x FROM shop.ship"), [])

    def test_flyways_own_table_is_the_one_in_its_default_schema(self) -> None:
        site = self.site(True, mV1__a="SELECT nonsense;", mV2__b="CREATE TABLE b (x int);")
        self.settings(site, "flyway.defaultSchema=shop\n")
        table = """(installed_rank int PRIMARY KEY, version varchar(50), description varchar(200) NOT NULL, type varchar(20) NOT NULL,
                   script varchar(1000) NOT NULL, checksum int, installed_by varchar(100) NOT NULL, installed_on timestamp NOT NULL DEFAULT now(),
                   execution_time int NOT NULL, success boolean NOT NULL)"""
        row = "INSERT INTO {}.flyway_schema_history VALUES (1, '{}', 'a', 'SQL', 'V1__a.sql', null, 'p', now(), 0, true)"
        self.sql(
            site,
            "CREATE SCHEMA shop",
            *(f"CREATE TABLE {schema}.flyway_schema_history {table}" for schema in ("public", "shop")),
            row.format("public", 2),
            row.format("shop", 1),
        )
        self.assertIn("adopted 1 migration ", self.ends_well(site, "history", "adopt"))
        self.ends_well(site)
        self.assertEqual(self.sql(site, "SELECT version FROM shop.flyway_schema_history ORDER BY 1"), ["1", "2"])
        self.assertEqual(self.sql(site, "SELECT x FROM shop.b"), [])

    def test_a_new_database_begins_with_atlas_checkpoint(self) -> None:
        site = self.site(True, m20240301_state="-- atlas:checkpoint\n\nCREATE TABLE a (x int);\n", m20240401_b="CREATE TABLE b (x int);\n")
        self.sum(site)
        self.ends_well(site)
        self.assertEqual(self.tables(site), ["a", "b"])

    def test_a_database_that_atlas_began_with_a_checkpoint(self) -> None:
        site = self.site(
            True,
            m20240101_a="CREATE TABLE a (x int);\n",
            m20240301_state="-- atlas:checkpoint\n\nCREATE TABLE a (x int);\n",
            m20240401_b="CREATE TABLE b (x int);\n",
        )
        self.sum(site)
        self.atlas_rows(site, "('20240301', 'state', 2, 1, 1)")
        self.sql(site, "CREATE TABLE a (x int)")
        self.ends_well(site, "history", "adopt")
        self.ends_well(site)
        self.assertEqual(self.tables(site), ["a", "atlas_schema_revisions", "b"])

    def test_what_atlas_migrate_set_has_settled_is_not_half_done(self) -> None:
        site = self.site(
            True, m20240101_a="CREATE TABLE a (x int);\n", m20240201_b="CREATE TABLE b (x int);\n", m20240301_c="CREATE TABLE c (x int);\n"
        )
        self.sum(site)
        self.atlas_rows(site, "('20240101', 'a', 6, 1, 2)", "('20240201', 'b', 4, 0, 0)")
        self.assertIn("adopted 2 migrations", self.ends_well(site, "history", "adopt"))
        self.ends_well(site)
        self.assertEqual(self.tables(site), ["atlas_schema_revisions", "c"])

    def test_clusters_with_other_values_of_a_placeholder_are_told_and_no_value_is(self) -> None:
        site = self.site(True, mV1__a="CREATE TABLE a (x text DEFAULT $a$${token}$a$);")
        runs = [
            site.start(*site.migrate(party, "--placeholder", f"token={value}", "--on-divergence", "fail", quorum=2), name=party)
            for party, value in (("eu-west", "s3cret-one"), ("us-east", "s3cret-two"))
        ]
        codes = [run.wait(60) for run in runs]
        self.assertNotIn(0, codes, site.said())
        self.assertIn("step 1: its placeholder values differ", site.said())
        self.assertNotIn("s3cret", site.said())
        self.assertEqual(self.tables(site), [])
