"""A migration that hashes values must say whether their copy may stay."""

from ..support.steps import commit, git
from .case import POST, REFUSED, DroppedTest

CLIENTS = """CREATE TABLE clients (id int PRIMARY KEY, token text, token_hash text);
INSERT INTO clients SELECT i, 'live_key_' || i FROM generate_series(1, 3) i;
CREATE FUNCTION hash_token(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT md5($1)';
"""
HASH = "UPDATE clients SET token = encode(sha256(token::bytea), 'hex') WHERE length(token) <> 64;\n"
FILL = "UPDATE clients SET token_hash = hash_token(token) WHERE token_hash IS NULL AND id > 0;\n"
DROP = "ALTER TABLE clients DROP COLUMN token;\n"
QUESTION = "stay in a copy for a rollback"


class Secrets(DroppedTest):
    def setUp(self):
        super().setUp()
        self.configure("steps_files = true")
        self.migrate(CLIENTS)
        git(self.app, "init", "--initial-branch", "main")
        commit(self.app)

    def has_tokens(self):
        return any("live_key" in str(self.sql(f"TABLE syzygy_dropped.{copy['copy']}")) for copy in self.copies())

    def rules(self, text, *flags):
        self.write(POST + text)
        return {one["rule"] for one in self.app.json("lint", *flags)["findings"] if one["rule"].endswith("-secret")}

    def test_check_fails_until_the_author_erases_or_keeps(self):
        self.write(HASH)
        self.ends(REFUSED, self.run_cli("split", "--stage", "post_deploy"), QUESTION, "-- syzygy:no-copy")
        self.ends(REFUSED, self.run_cli("check"), QUESTION, "-- syzygy:no-copy", "-- syzygy:ignore overwritten-secret")
        for answer, is_kept in ("-- syzygy:no-copy\n", False), ("-- syzygy:ignore overwritten-secret because we may roll back\n", True):
            self.write(answer + HASH)
            self.ends(0, self.run_cli("split", "--stage", "post_deploy"))
            self.ends(0, self.run_cli("check"))
            self.assertNotIn("purge", self.migrate(answer + HASH).err)
            self.assertEqual(self.has_tokens(), is_kept)
            self.sql("UPDATE clients SET token = 'live_key_' || id")
            commit(self.app)

    def test_without_an_answer_migrate_keeps_the_copy_and_its_command_purges_it(self):
        for text in POST + HASH, POST + FILL + DROP:
            ended = self.migrate(text, said=["keeps a copy of the unprotected values"])
            self.assertTrue(self.has_tokens())
            self.follow(ended, "dropped purge")
            self.assertFalse(self.has_tokens())
            self.assertNotIn("purge", self.ends(0, self.run_cli("migrate", "--local")).err)
            if text == POST + HASH:
                self.sql("UPDATE clients SET token = 'live_key_' || id")

    def test_the_copy_of_another_column_is_not_to_be_purged(self):
        self.migrate("ALTER TABLE clients ADD notes text DEFAULT 'keep';")
        ended = self.migrate(POST + FILL + "ALTER TABLE clients DROP COLUMN token, DROP COLUMN notes;")
        self.assertEqual(ended.err.count("dropped purge"), 1, ended.err)
        self.follow(ended, "dropped purge")
        self.assertEqual(self.kept(), [("clients", 3), ("clients.notes", 3)])

    def test_each_way_to_lose_the_plain_values_is_asked_about(self):
        move = "CREATE TABLE keys AS SELECT id, token_hash FROM clients LIMIT 0; INSERT INTO keys SELECT id, md5(token) FROM clients;"
        for text, rule in (
            ("UPDATE clients c SET token = pgcrypto.crypt(c.token, gen_salt('bf'));", "overwritten"),
            (
                "UPDATE clients SET token = s.hashed FROM (SELECT id, md5(token) hashed FROM clients) s WHERE s.id = clients.id;",
                "overwritten",
            ),
            (f"DO $$ BEGIN {HASH} END $$;", "overwritten"),
            ("-- syzygy:backfill\n" + HASH, "overwritten"),
            ("UPDATE clients SET token_hash = md5(token), token = NULL;", "overwritten"),
            (move + "DELETE FROM clients;", "overwritten"),
            ("ALTER TABLE clients ALTER token TYPE bytea USING pgp_sym_encrypt(token, 'key');", "dropped"),
            (FILL + DROP, "dropped"),
            (move + "DROP TABLE clients;", "dropped"),
        ):
            with self.subTest(text):
                self.assertEqual(self.rules(text), {f"{rule}-secret"})
                self.assertEqual(self.rules(text, "--keep-dropped", "0"), set())
        self.assertEqual(self.rules(HASH, "--keep-changed", "off"), set())

    def test_a_drop_is_asked_about_a_release_after_its_digest(self):
        self.assertEqual(self.rules(DROP), set())
        self.migrate(POST + FILL)
        commit(self.app)
        self.assertEqual(self.rules("UPDATE clients SET token = lower(token);"), set())
        self.assertEqual(self.rules("ALTER TABLE clients DROP COLUMN token_hash;"), set())
        self.write(DROP)
        self.ends(REFUSED, self.run_cli("check"), "column token_hash of table clients", QUESTION)
