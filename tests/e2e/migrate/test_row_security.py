"""Row-level security never hides rows from a migration unnoticed, and stops none that it cannot filter."""

import os
import tempfile
import unittest
from contextlib import closing
from pathlib import Path
from unittest import mock

from ..support.daemon import Daemon
from ..support.pooler import Pooler
from ..support.postgres import SUPERUSER
from ..support.replication import Image, Server
from ..support.site import Site, syzygy

FAILED = 80
NOTES = """CREATE TABLE notes (id int PRIMARY KEY, tenant int NOT NULL, tag text);
CREATE TABLE plans (id int PRIMARY KEY, name text);
CREATE TABLE tags (id int PRIMARY KEY, tag text);
INSERT INTO notes VALUES (1, 1, 'red'), (2, 2, 'blue');
INSERT INTO plans VALUES (1, 'free'), (2, 'paid');
ALTER TABLE notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
ALTER TABLE plans ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON notes USING (tenant = 1);
CREATE POLICY everything ON plans TO CURRENT_USER USING (true);
CREATE VIEW all_notes AS SELECT * FROM notes;
CREATE FUNCTION tag_of(n int) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT tag FROM notes WHERE id = n); END';
CREATE PROCEDURE copy_tags() LANGUAGE sql AS 'INSERT INTO tags SELECT id, tag FROM notes';
"""
COPY = "INSERT INTO tags SELECT id, tag FROM notes;\n"
MARKER = "-- syzygy:allow-filtered-rows\n"
OUTSIDE = "-- syzygy:no-transaction\n"
BACKFILL = "-- syzygy:backfill\nUPDATE {} SET {} = 'x';\n".format

image: Image
server: Server
daemon: Daemon


def setUpModule():
    global image, server, daemon
    image = unittest.enterModuleContext(closing(Image()))
    server = unittest.enterModuleContext(closing(Server(image.data)))
    daemon = unittest.enterModuleContext(closing(Daemon()))


class RowSecurityTest(unittest.TestCase):
    """The owner migrates. It sees one of the two notes, and every plan."""

    def setUp(self):
        self.site = self.enterContext(closing(Site(daemon, server)))
        self.database = self.site.database.rsplit("/", 1)[1]
        self.role, self.port, self.applied = f"owner_{self.database}", server.port, 0
        self.sql(f"CREATE ROLE {self.role} LOGIN; ALTER DATABASE {self.database} OWNER TO {self.role}")

    def sql(self, statement):
        """As the superuser, from whom no policy hides a row."""
        with server.connect(self.database, SUPERUSER) as connection:
            cursor = connection.execute(statement)
            return [row[0] for row in cursor] if cursor.description else None

    def migrate(self, text, *flags, code=0):
        """Writes the next migration, or replaces the one that has failed, and runs it."""
        self.site.write(**{f"m{self.applied + 1:04}_m": text})
        url = f"postgresql://{self.role}@127.0.0.1:{self.port}/{self.database}"
        ended = syzygy("migrate", *self.site.common("eu-west", quorum=1), "--database", url, "--dir", self.site.dir, *flags)
        self.assertEqual(ended.code, code, ended.err)
        self.applied += code == 0
        return ended.err

    def assert_stops(self, text):
        with self.subTest(text):
            said = self.migrate(text, code=FAILED)
            for part in ('policy for table "notes"', MARKER.strip(), f'allow_filtered_rows = ["{self.applied + 1:04}"]'):
                self.assertIn(part, said)
            self.assertEqual(self.sql("SELECT count(*) FROM tags"), [0])

    def test_whatever_would_be_filtered_stops(self):
        self.migrate(NOTES)
        for text in (
            COPY,
            "UPDATE notes SET tag = 'x';",
            "DELETE FROM notes;",
            "CREATE TABLE copy AS SELECT * FROM notes;",
            "INSERT INTO tags VALUES (2, tag_of(2));",
            "CALL copy_tags();",
            "-- syzygy:no-copy\nDO $$ BEGIN IF NOT EXISTS (SELECT FROM notes WHERE tenant = 2) THEN DROP TABLE notes CASCADE; END IF; END $$;",
            "DO $$ BEGIN EXECUTE format('UPDATE %I SET tag = NULL', 'no' || 'tes'); END $$;",
            f"DO $$ BEGIN {COPY} EXCEPTION WHEN OTHERS THEN NULL; END $$;",
            "SET row_security = on;" + COPY,
            "UPDATE tags SET tag = 'x'; RESET ALL;" + COPY,
            BACKFILL("notes", "tag"),
        ):
            self.assert_stops(text)

    def test_a_true_policy_of_one_table_does_not_cover_another(self):
        self.migrate(NOTES)
        self.migrate("UPDATE plans SET name = upper(name);")
        self.migrate(BACKFILL("plans", "name"))
        self.assertEqual(self.sql("SELECT name FROM plans"), ["x", "x"])
        for source in ("(SELECT tag FROM notes n WHERE n.id = plans.id)", "(SELECT max(tag) FROM all_notes)", "tag_of(id)"):
            self.assert_stops(f"UPDATE plans SET name = {source};")

    def test_a_policy_is_true_only_for_its_command_and_without_a_restrictive_one(self):
        self.migrate(NOTES)
        readable = "CREATE POLICY readable ON notes FOR SELECT USING (true);"
        self.assert_stops(readable + "UPDATE notes SET tag = 'x';")
        self.assert_stops(readable + "CREATE POLICY only_red ON notes AS RESTRICTIVE USING (tag = 'red');" + COPY)
        self.assert_stops("CREATE POLICY other ON notes TO postgres USING (true);" + COPY)
        self.migrate(readable + COPY)
        self.assertEqual(self.sql("SELECT count(*) FROM tags"), [2])

    def test_statements_that_skip_no_row_run(self):
        self.migrate(NOTES)
        self.migrate(
            "UPDATE tags SET tag = 'x';"
            "ALTER TABLE tags ADD FOREIGN KEY (id) REFERENCES notes;"
            "DO $$ BEGIN ALTER TABLE notes ADD FOREIGN KEY (tenant) REFERENCES plans NOT VALID; EXCEPTION WHEN duplicate_object THEN NULL; END $$;"
            "CREATE FUNCTION note_count() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM notes';"
            "INSERT INTO notes VALUES (3, 1, 'green');"
            "INSERT INTO notes SELECT id + 10, 1, name FROM plans;"
        )
        self.assertEqual(self.sql("SELECT count(*) FROM notes"), [5])

    def test_outside_a_transaction(self):
        self.migrate(NOTES)
        users = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print(f'"{self.role}" ""', file=users, flush=True)
        os.chmod(users.name, 0o644)
        pooler = self.enterContext(closing(Pooler(server, auth_file=users.name)))
        for self.port in (server.port, pooler.port):
            for text in (COPY, "CALL copy_tags();", f"BEGIN; {COPY} COMMIT;"):
                self.assert_stops(OUTSIDE + text)
            self.migrate(
                OUTSIDE
                + "UPDATE tags SET tag = 'x'; UPDATE plans SET name = 'x'; INSERT INTO plans VALUES (9); DELETE FROM plans WHERE id = 9;"
            )
        self.assert_stops(COPY)

    def test_the_marker_and_the_setting_accept_filtered_rows(self):
        self.migrate(NOTES)
        self.migrate(MARKER + COPY)
        self.assertEqual(self.sql("SELECT tag FROM tags"), ["red"])
        self.migrate("UPDATE notes SET tag = 'pink';", "--allow-filtered-rows", "0002", code=FAILED)
        self.migrate("UPDATE notes SET tag = 'pink';", "--allow-filtered-rows", "0003")
        self.assertEqual(self.sql("SELECT tag FROM notes ORDER BY id"), ["pink", "blue"])
        self.migrate(MARKER + BACKFILL("notes", "tag"))
        self.assertEqual(self.sql("SELECT tag FROM notes ORDER BY id"), ["x", "blue"])

    def test_a_migration_that_turns_row_security_off_keeps_it_off(self):
        self.migrate(NOTES)
        self.migrate("SET row_security = off; UPDATE tags SET tag = 'x'; UPDATE plans SET name = 'x';", code=FAILED)

    def test_a_first_deployment_is_exempt(self):
        self.migrate("-- syzygy:stage pre_deploy\n" + NOTES + COPY, "--pre-deploy")
        self.assertEqual(self.sql("SELECT tag FROM tags"), ["red"])

    def test_each_file_that_split_writes_has_the_marker(self):
        self.site.write(m0001_m=NOTES, m0002_m=MARKER + "CREATE INDEX a ON tags (tag);\nUPDATE notes SET tag = 'pink';\n")
        ended = syzygy("split", f"{self.site.dir}/0002_m.sql", "--dir", self.site.dir, "--stage", "post_deploy")
        self.assertEqual(ended.code, 0, ended.err)
        self.assertEqual([path.read_text().count(MARKER) for path in sorted(Path(self.site.dir).glob("*.sql"))], [0, 1, 1])

    def test_a_foreign_key_is_not_validated_on_hidden_rows(self):
        self.migrate(NOTES + "CREATE TABLE tenants (id int PRIMARY KEY); INSERT INTO tenants VALUES (1);")
        key = "ALTER TABLE notes ADD CONSTRAINT known FOREIGN KEY (tenant) REFERENCES tenants"
        validation = "; ALTER TABLE notes VALIDATE CONSTRAINT known;"
        for text in key + ";", f"{key} NOT VALID{validation}", f"DO $$ BEGIN {key}; END $$;", OUTSIDE + key + ";":
            self.assert_stops("-- syzygy:stage post_deploy\n" + text)
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (config := root / "syzygy.toml").write_text("steps_files = true\n")
        self.enterContext(mock.patch.dict(os.environ, SYZYGY_CONFIG=str(config)))
        self.site.write(m0002_m=key + ";")
        ended = syzygy("split", f"{self.site.dir}/0002_m.sql", "--dir", self.site.dir, "--stage", "post_deploy")
        self.assertEqual(ended.code, 0, ended.err)
        self.assert_stops(key + ";")
        self.assertEqual(self.sql("SELECT conname FROM pg_constraint WHERE contype = 'f'"), [])

    def test_a_validation_that_no_policy_can_mislead_runs(self):
        self.migrate(NOTES + "CREATE TABLE drafts (note int); ALTER TABLE drafts ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;")
        self.migrate(
            """-- syzygy:stage post_deploy
            ALTER TABLE drafts ADD FOREIGN KEY (note) REFERENCES notes;
            ALTER TABLE tags ADD FOREIGN KEY (id) REFERENCES notes;
            ALTER TABLE plans ADD FOREIGN KEY (id) REFERENCES plans;
            ALTER TABLE notes ADD CONSTRAINT positive CHECK (id > 0) NOT VALID; ALTER TABLE notes VALIDATE CONSTRAINT positive;"""
        )

    def test_the_steps_of_a_migration_have_its_consent(self):
        self.migrate(NOTES)
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (config := root / "syzygy.toml").write_text("steps_files = true\n")
        self.enterContext(mock.patch.dict(os.environ, SYZYGY_CONFIG=str(config)))

        def split(text):
            self.site.write(**{f"m{self.applied + 1:04}_m": text})
            ended = syzygy("split", f"{self.site.dir}/{self.applied + 1:04}_m.sql", "--dir", self.site.dir, "--stage", "post_deploy")
            self.assertEqual(ended.code, 0, ended.err)
            return text

        self.migrate(split(MARKER + "CREATE INDEX a ON tags (tag);\nUPDATE notes SET tag = 'pink';\n"))
        self.assertEqual(self.sql("SELECT tag FROM notes ORDER BY id"), ["pink", "blue"])
        text = split("CREATE INDEX b ON tags (tag, id);\nUPDATE notes SET tag = 'x';\n")
        setting = 'allow_filtered_rows = ["0003"]'
        self.assertIn(setting, self.migrate(text, code=FAILED))
        config.write_text(f"{setting}\nsteps_files = true\n")
        self.migrate(text)
        self.assertEqual(self.sql("SELECT tag FROM notes ORDER BY id"), ["x", "blue"])
