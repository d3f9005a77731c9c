"""Runs the examples of the manual's topic pages in a small project, and compares their output with the page."""

import unittest

from .support.manual import Block, ExampleTest, code_blocks, page, sections
from .support.pooler import Pooler
from .support.processes import wait_until
from .support.redis import Redis
from .support.replication import Image, Server
from .support.usage import PRELOAD

PROJECT = """\
git init -q -b main && mkdir migrations
cat > migrations/0001_shop.sql <<'END'
CREATE TABLE users (id bigint PRIMARY KEY, name text NOT NULL, email text);
CREATE TABLE teams (id bigint PRIMARY KEY, owner bigint);
END
echo 'dir = "migrations"' > syzygy.toml
git add . && git commit -qm shop
syzygy migrate --local
psql "$DATABASE_URL" -c "INSERT INTO users SELECT n, 'user ' || n FROM generate_series(1, 12) n"
"""
REGIONS = """\
echo 'target = "shop"
regions = ["eu", "us"]' >> syzygy.toml
export SYZYGY_REGION=eu SYZYGY_RELEASE=v2
syzygyd --store memory: 2> ../daemon.log &
"""
WITH_STEPS = "echo 'steps_files = true' >> syzygy.toml\n"
STOP_DAEMON = "kill %1\n"


def examples(name, *titles):
    """The `sh` and `text` blocks of these sections of a page. The introduction has the title ""."""
    found = [block for title in titles for block in code_blocks(sections(page(name))[title]) if block.language in ("sh", "text")]
    assert found, f"{name} has no example in {titles}"
    return found


def sh(*scripts):
    return Block("sh", "".join(scripts))


class Pages(ExampleTest):
    @classmethod
    def setUpClass(cls):
        image = Image()
        cls.addClassCleanup(image.close)
        cls.server = Server(image.data, PRELOAD, "wal_level = logical")
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        self.database = self._testMethodName
        self.url = self.create(self.database)

    def create(self, database):
        self.server.create_database(database)
        return self.server.url.removesuffix("postgres") + database

    def query(self, database, statement):
        with self.server.connect(database) as connection:
            result = connection.execute(statement)
            return result.fetchall() if result.description else None

    def locally(self, blocks, before="", **variables):
        self.follow([sh(PROJECT, before), *blocks], DATABASE_URL=self.url, SYZYGY_SCRATCH=self.server.url, **variables)

    def in_a_region(self, blocks, before=""):
        self.follow([sh(PROJECT, REGIONS, before), *blocks, sh(STOP_DAEMON)], DATABASE_URL=self.url)

    def test_the_readmes_rename(self):
        self.locally(examples("README.md", ""), WITH_STEPS)

    def test_steps_files(self):
        self.locally(examples("docs/steps.md", "The daily routine with Prisma or Drizzle", "Abandon a half-finished change"), WITH_STEPS)

    def test_a_lock_wait(self):
        report = """\
psql "$DATABASE_URL?application_name=reporting" -c 'BEGIN; TABLE users' \\
  -c '\\! touch ../locked; until grep -qs "queries are blocked" ../output-*; do sleep 0.1; done' > /dev/null &
until [ -e ../locked ]; do sleep 0.1; done
"""
        self.in_a_region(examples("docs/applying.md", ""), report)

    def test_pgbouncer(self):
        pooler = Pooler(self.server)
        self.addCleanup(pooler.close)
        self.in_a_region(examples("docs/applying.md", "PgBouncer"), f"DATABASE_URL={pooler.of(self.url)}\n")

    def test_logical_replication(self):
        # On one server, CREATE SUBSCRIPTION would wait for itself if it created the slot.
        subscribe = """\
psql "$DATABASE_URL" -c 'CREATE PUBLICATION shop FOR TABLE users' -c "SELECT pg_create_logical_replication_slot('shop', 'pgoutput')"
psql "$SUBSCRIBER_URL" -f migrations/0001_shop.sql \\
  -c "CREATE SUBSCRIPTION shop CONNECTION '$DATABASE_URL' PUBLICATION shop WITH (create_slot = false)"
echo 'ALTER TABLE users RENAME COLUMN name TO full_name;' > migrations/0002_full_name.sql
syzygy split migrations/0002_full_name.sql --bridge-renames --allow-published
export SYZYGY_LOCAL=true
"""
        catch_up = """\
psql "$DATABASE_URL" -c "INSERT INTO users (id, full_name) VALUES (13, 'new')"
until psql "$SUBSCRIBER_URL" -c 'TABLE users' | grep -q new; do sleep 0.1; done
"""
        release, finish = examples("docs/applying.md", "Logical replication")
        self.locally([release, sh(catch_up), finish], subscribe, SUBSCRIBER_URL=self.create("subscriber"))
        self.query(self.database, "UPDATE users SET full_name = 'changed' WHERE id = 1")
        rows = "SELECT to_jsonb(users) FROM users ORDER BY id"
        wait_until("the subscriber has the same rows", lambda: self.query("subscriber", rows) == self.query(self.database, rows))
        self.query("subscriber", "DROP SUBSCRIPTION shop")

    def test_a_backfill(self):
        self.locally(examples("docs/backfills.md", ""), """psql "$DATABASE_URL" -c "UPDATE users SET email = 'ADA@example.com'"\n""")
        self.assertEqual(self.query(self.database, "SELECT DISTINCT email FROM users"), [("ada@example.com",)])

    def test_json_output(self):
        self.in_a_region(examples("docs/commands.md", "JSON output"))

    def test_stages(self):
        self.locally(examples("docs/concepts.md", "Two stages"))

    def test_adopting_a_history(self):
        goose = """\
mkdir migrations && printf -- '-- +goose Up\\nCREATE TABLE users (id int);\\n' > migrations/00001_users.sql
psql "$DATABASE_URL" -f migrations/00001_users.sql \\
  -c 'CREATE TABLE goose_db_version (id serial PRIMARY KEY, version_id bigint NOT NULL, is_applied boolean NOT NULL, tstamp timestamp)' \\
  -c 'INSERT INTO goose_db_version (version_id, is_applied) VALUES (0, true), (1, true)'
syzygy init
"""
        self.follow([sh(goose), *examples("docs/history.md", "Switch from another tool")], DATABASE_URL=self.url)

    def test_the_schema_file_and_drift(self):
        self.locally(examples("docs/schema.md", "Keep a schema file", "Find drift"))

    def test_existing_rows(self):
        self.locally(examples("docs/schema.md", "Check existing rows"))

    def test_status(self):
        vote = "echo 'ALTER TABLE users DROP COLUMN email;' > migrations/0002_email.sql\nsyzygy migrate --post-deploy\n"
        self.in_a_region(examples("docs/troubleshooting.md", ""), vote)

    def test_verify(self):
        self.locally(examples("docs/verify.md", ""))

    def test_the_workload(self):
        traffic = """\
psql "$DATABASE_URL" -c 'CREATE EXTENSION pg_stat_statements' -c 'SELECT pg_stat_statements_reset()' -c 'SELECT name FROM users WHERE id = 7'
"""
        self.locally(examples("docs/workload.md", "Export the workload"), traffic)


class Operating(ExampleTest):
    def test_starting_and_probing_the_daemon(self):
        probe, ready = examples("docs/operating/watching.md", "")
        probe = sh(probe.content.replace("127.0.0.1:7410", "$SYZYGY_HTTP"))
        self.follow([*examples("docs/operating/daemon.md", ""), probe, ready, sh(STOP_DAEMON)])

    def test_checking_redis(self):
        redis = Redis()
        self.addCleanup(redis.close)
        self.follow(examples("docs/operating/redis.md", ""), REDIS_URL=redis.url)


if __name__ == "__main__":
    unittest.main()
