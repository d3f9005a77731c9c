"""What `split` says about prepared statements holds behind a PgBouncer that keeps them, which needs version 1.21 or later.

./dev check pgbouncer runs this module, and sets SYZYGY_TEST_PGBOUNCER.
"""

import psycopg

from ..support.pooler import Pooler
from ..support.split import RENAME, SplitFilesTest

SHOP = """CREATE TABLE items (id serial PRIMARY KEY, code text, label text);
CREATE TABLE lines (id serial PRIMARY KEY, item_id int REFERENCES items);
CREATE FUNCTION label() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.label := 'item ' || NEW.id; RETURN NEW; END $$;
CREATE TRIGGER label BEFORE INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION label();
INSERT INTO items (code) VALUES ('a');
"""
KEY = "ALTER TABLE items ALTER COLUMN id TYPE bigint;\nALTER TABLE lines ALTER COLUMN item_id TYPE bigint;\n"
WORKS, CHANGED_RESULT_TYPE = "", "0A000"


class Client:
    """Prepares each statement once and never again, as pgx and asyncpg do."""

    def __init__(self, connection, statements):
        self._connection, self._names = connection.pgconn, [f"s{number}".encode() for number in range(len(statements))]
        for name, statement in zip(self._names, statements, strict=True):
            self._connection.prepare(name, statement.encode())

    def run(self):
        """The SQLSTATE of each statement."""
        results = [self._connection.exec_prepared(name, None) for name in self._names]
        return [(result.error_field(psycopg.pq.DiagnosticField.SQLSTATE) or b"").decode() for result in results]


class PreparedStatementsTest(SplitFilesTest):
    def setUp(self):
        super().setUp()
        # With one server connection, every client meets the statements that another has prepared.
        self.pooler = Pooler(self.postgres, max_prepared_statements="100", default_pool_size="1")
        self.addCleanup(self.pooler.close)

    def client(self, *statements):
        return Client(self.enterContext(psycopg.connect(self.pooler.of(self.project.database), autocommit=True)), statements)

    def release(self, change, *options):
        """Returns what `split` says."""
        self.let_owner_skip_triggers()
        self.project.write(m0001_base=SHOP)
        self.migrate()
        self.project.write(m0002_change=change)
        done = self.try_split(*options)
        self.assertEqual(done.code, 0, done.err)
        return done.err

    def test_a_rename_fails_only_a_star(self):
        self.assertIn("a prepared SELECT *", self.release(RENAME, "--bridge-renames"))
        uses = ("SELECT id, {0} FROM items", "INSERT INTO items ({0}) VALUES ('b') RETURNING id, {0}", "UPDATE items SET {0} = 'c'")
        old, star = self.client(*(use.format("code") for use in uses)), self.client("SELECT * FROM items")
        self.assertEqual(old.run() + star.run(), [WORKS] * 4)

        self.migrate("--pre-deploy")
        new = self.client(*(use.format("sku") for use in uses))
        self.assertEqual(old.run() + new.run(), [WORKS] * 6)
        self.assertEqual(star.run(), [CHANGED_RESULT_TYPE])

        self.migrate("--post-deploy")
        self.assertEqual(new.run(), [WORKS] * 3)
        self.pooler.command("RECONNECT")
        self.assertEqual(star.run(), [WORKS])
        self.assertEqual(self.values("sku"), ["c"] * 5)

    def test_a_type_change_under_a_new_name_fails_nothing(self):
        move = "ALTER TABLE orders ADD state phase;\nUPDATE orders SET state = status::phase;\nALTER TABLE orders DROP status;\n"
        base = "CREATE TABLE orders (id int PRIMARY KEY, status text NOT NULL);\nINSERT INTO orders VALUES (1, 'new');\n"
        self.split("CREATE TYPE phase AS ENUM ('new', 'paid');\n" + move, base=base)
        url = self.pooler.of(self.project.database)
        old, new = (self.enterContext(psycopg.connect(url, autocommit=True, prepare_threshold=0)) for _ in range(2))

        def write(connection, column, value):
            upsert = f"INSERT INTO orders (id, {column}) VALUES (1, %s) ON CONFLICT (id) DO UPDATE SET {column} = excluded.{column}"
            self.assertEqual(connection.execute(f"{upsert} RETURNING {column}", [value]).fetchall(), [(value,)])

        def read(connection, column):
            return connection.execute(f"SELECT {column} FROM orders WHERE id = %s", [1]).fetchone()[0]

        write(old, "status", "paid")
        self.assertEqual(read(old, "status"), "paid")
        self.migrate("--pre-deploy")
        write(new, "state", "new")
        self.assertEqual(read(old, "status"), "new")
        write(old, "status", "paid")
        self.assertEqual(read(new, "state"), "paid")
        self.migrate("--post-deploy")
        write(new, "state", "new")
        self.assertEqual(read(new, "state"), "new")
        prepared = new.execute("SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE '% orders %'", prepare=False)
        self.assertEqual(prepared.fetchone(), (4,))

    def test_a_key_change_fails_only_what_returns_the_key_until_the_pooler_reconnects(self):
        self.assertRegex(self.release(KEY), "PgBouncer.* RECONNECT")
        others = self.client("INSERT INTO items (code) VALUES ('b')", "INSERT INTO lines (item_id) VALUES (1)", "SELECT code FROM items")
        read = "SELECT id FROM items"
        reader = self.client(read)
        self.assertEqual(others.run() + reader.run(), [WORKS] * 4)

        self.migrate("--pre-deploy")
        self.assertEqual(others.run(), [WORKS] * 3)
        restarted = self.client(read)
        self.assertEqual(reader.run() + restarted.run(), [CHANGED_RESULT_TYPE] * 2)

        self.pooler.command("RECONNECT")
        self.assertEqual(others.run() + reader.run() + restarted.run(), [WORKS] * 5)
        self.assertEqual(self.values("label"), ["item 1", "item 2", "item 3", "item 4"])
