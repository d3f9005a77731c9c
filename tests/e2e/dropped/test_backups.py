"""Copies, keeping triggers and restores harm no dump, standby or subscriber."""

import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from ..support.processes import BOUND, wait_until
from ..support.replication import Image, Server, Standby
from .case import POST, REFUSED, USERS, DroppedTest

DOCS = Path(__file__).parents[3] / "docs"
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, cents int); INSERT INTO orders SELECT i, i FROM generate_series(1, 200) i;\n"
NEGATE = "-- syzygy:backfill\nUPDATE orders SET cents = -1 WHERE cents > 0;\n"
WIPE = POST + "UPDATE users SET fax = NULL WHERE id > 0;\n"
KILLED = -signal.SIGKILL
WHOLE = 'pg_dump "$DATABASE_URL"'
OWN_TABLES = "FROM pg_class WHERE relkind = 'r' AND (relnamespace = to_regnamespace('syzygy_dropped') OR relname = 'changed_rows')"


def advised_dumps():
    """As shell commands: a whole backup, those that messages print, and the manual's dumps of the schema."""
    manual = "".join((DOCS / page).read_text() for page in ("capture.md", "history.md", "tenants.md"))
    of_schema = re.findall(r"^(pg_dump --schema-only [^>]*) >", manual, re.MULTILINE)
    assert len(of_schema) == 3, of_schema
    of_schema = {command.replace(" URL", ' "$DATABASE_URL"').replace("template", "public") for command in of_schema}
    return [WHOLE, f"{WHOLE} --exclude-table='syzygy_dropped.*'", f"{WHOLE} --exclude-schema=syzygy", *sorted(of_schema)]


class Backups(DroppedTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.image = Image()
        cls.addClassCleanup(cls.image.close)

    def setUp(self):
        super().setUp()
        self.primary = self.enterContext(closing(Server(self.image.data)))
        self.primary.administer("CREATE ROLE shop LOGIN; CREATE ROLE backup LOGIN IN ROLE pg_read_all_data; CREATE ROLE application")
        self.primary.administer("CREATE DATABASE shop OWNER shop")
        self.app.env["DATABASE_URL"] = self.primary.url_of("shop", "shop")
        self.loaded = set()

    def standby(self):
        return self.enterContext(closing(Standby(self.primary, "max_standby_streaming_delay = -1")))

    def shell(self, command, url, text=None):
        path = os.path.dirname(self.primary.program("pg_dump")) + os.pathsep + os.environ["PATH"]
        environment = {**os.environ, "PATH": path, "DATABASE_URL": url}
        arguments = ["bash", "-o", "pipefail", "-c", command]
        done = subprocess.run(arguments, input=text, capture_output=True, text=True, timeout=BOUND, env=environment)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")
        return done.stdout

    def load(self, dump):
        dump = re.sub(r"(?m)^\\(?:un)?restrict .*", "", dump)  # its key differs each time
        self.assertIn("CREATE TABLE", dump)
        if dump not in self.loaded:
            self.loaded.add(dump)
            self.primary.drop_database("loaded")
            self.primary.administer("CREATE DATABASE loaded STRATEGY FILE_COPY")
            self.shell('psql -Xq -1 -v ON_ERROR_STOP=1 "$DATABASE_URL"', self.primary.scratch_url.removesuffix("postgres") + "loaded", dump)

    @contextmanager
    def dump_with_early_snapshot(self):
        """The dump has its snapshot before the body runs, and reads the definitions afterwards. Requires the table `brake`."""
        waiting = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'pg_dump' AND wait_event_type = 'Lock'"
        with self.primary.connect("shop", "shop") as holder, ThreadPoolExecutor() as pool:
            with holder.transaction():
                holder.execute("LOCK brake")
                dump = pool.submit(self.shell, WHOLE, self.primary.url_of("shop", "backup"))
                wait_until("the dump waits for its first table", lambda: self.primary.administer(waiting))
                yield
            self.load(dump.result())
        wait_until("the dump's session ends", lambda: not self.primary.administer(waiting.partition(" AND ")[0]))

    def test_every_advised_dump_loads_at_every_phase(self):
        standby = self.standby()

        def check(phase):
            standby.catch_up()
            for server, command in ((server, command) for server in (self.primary, standby) for command in advised_dumps()):
                with self.subTest(phase, command=command, on_standby=server is standby):
                    self.load(self.shell(command, server.url_of("shop", "backup")))
            readable = (
                f"SELECT relname {OWN_TABLES} AND relname ~ '^(syzygy_|change)' AND has_table_privilege('application', oid, 'select')"
            )
            self.assertEqual(self.sql(readable), [], phase)

        self.migrate(USERS + ORDERS + "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO application;")
        for point in "target_changes_after_commit", "target_batch_after_commit:2":
            self.migrate(NEGATE, "--batch-rows", "50", code=KILLED, SYZYGY_KILL_AT=point)
            check(point)
        self.migrate(NEGATE)
        self.restore("0002", "--as", "changed_rows")
        check("a disabled trigger, and an export")
        for point in "restore.planned", "restore.advanced":
            self.restore("0002", code=KILLED, SYZYGY_KILL_AT=point)
            check(point)
        self.restore("0002")
        self.migrate("DROP TABLE orders;")
        self.restore("orders", code=KILLED, SYZYGY_KILL_AT="restore.advanced:2")
        check("a finished restore, and half of a dropped table")

        self.app.administer("CREATE PUBLICATION everything FOR ALL TABLES")
        self.migrate(WIPE, code=KILLED, SYZYGY_KILL_AT="target_step_after_commit")
        check("an unlogged log with its trigger")

    def test_a_dump_loads_although_triggers_come_and_go_while_it_reads_the_schema(self):
        self.migrate("CREATE TABLE brake ();" + USERS)
        self.migrate(WIPE, code=KILLED, SYZYGY_KILL_AT="target_step_after_commit")
        with self.dump_with_early_snapshot(), self.primary.connect("shop", "shop") as reader, reader.transaction():
            reader.execute("SELECT FROM users")  # so that the trigger is only disabled
            self.migrate(WIPE, "--lock-patience", "200ms")
        with self.dump_with_early_snapshot():
            self.migrate(POST + "DELETE FROM users;", code=KILLED, SYZYGY_KILL_AT="target_step_after_commit")
        self.migrate(POST + "DELETE FROM users;", said=["kept 3 changed rows"])
        self.assertEqual(self.sql("SELECT proname FROM pg_proc WHERE pronamespace = 'syzygy_dropped'::regnamespace"), [])

    def test_the_dump_that_doctor_advises_omits_an_export(self):
        self.migrate(USERS)
        self.migrate(WIPE)
        self.primary.administer("ALTER ROLE application LOGIN")
        for schema in "public", "syzygy":
            self.sql(f"GRANT USAGE ON SCHEMA {schema} TO application; GRANT SELECT ON ALL TABLES IN SCHEMA {schema} TO application")
            self.sql(f"GRANT SELECT ON ALL SEQUENCES IN SCHEMA {schema} TO application")
        self.restore("0002", "--as", "changed_rows")
        said = self.ends(0, self.run_cli("doctor", "--local"), "except a copy: application").out
        command = " ".join(re.search(r"pg_dump(\s+--exclude\S+)+", said)[0].split())
        self.load(self.shell(f'{command} "$DATABASE_URL"', self.primary.url_of("shop", "application")))

    def test_expiry_leaves_the_copy_that_a_named_standby_reads(self):
        standby = self.standby()
        replica = ("migrate", "--local", "--replica", standby.url_of("shop", "shop"))
        self.migrate(USERS + ORDERS)
        self.migrate("DROP TABLE orders; DROP TABLE users;")
        expire = """UPDATE pg_description SET description = regexp_replace(description, '"expires_at": [0-9]+', '"expires_at": 1')"""
        self.app.administer(expire + " WHERE description ~ '^syzygy:copy'")
        standby.catch_up()
        ((orders,),) = self.sql(f"SELECT oid::regclass::text {OWN_TABLES} AND relname ~ '^orders'")
        with standby.connect("shop", "backup") as dump, dump.transaction():
            dump.execute(f"SELECT FROM {orders}")
            self.ends(0, self.run_cli(*replica), "removed the expired copy")
            standby.catch_up()
            self.assertEqual(self.kept(), [("orders", 200)])
        self.ends(0, self.run_cli(*replica))
        self.assertEqual(self.kept(), [])

    def test_a_journal_is_not_published_and_its_loss_is_noticed(self):
        self.migrate(USERS)
        self.migrate(POST + "DELETE FROM users;")
        self.app.administer("CREATE PUBLICATION everything FOR ALL TABLES")
        self.restore("0002")
        self.assertEqual(self.sql("SELECT tablename FROM pg_publication_tables WHERE tablename ~ '^syzygy_changes'"), [])
        self.sql("DELETE FROM users WHERE id = 1")
        self.primary.crash()
        self.primary.start()
        refused = self.restore("0002", code=REFUSED, said=["a crash or failover", "--as changed_rows"])
        self.assertEqual(self.sql("SELECT count(*) FROM users"), [(2,)])
        self.run_script(refused)
        self.restore("0002")
        self.assertEqual(self.sql("SELECT count(*) FROM users"), [(3,)])
