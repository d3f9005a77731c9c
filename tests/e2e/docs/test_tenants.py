"""Runs the examples of docs/tenants.md."""

import os
import unittest
from contextlib import closing

from ..support.manual import Block, ExampleTest, code_blocks, page, sections
from ..support.postgres import Postgres

PROJECT = """\
syzygy init
export SYZYGY_TARGET=shop SYZYGY_REGIONS=eu SYZYGY_REGION=eu SYZYGY_RELEASE=v1
syzygyd --store memory: 2> ../daemon.log &
"""
DROP_FAX = """\
printf 'ALTER TABLE users DROP fax;\\n-- syzygy:down\\nALTER TABLE users ADD fax text;\\n' > migrations/0003_fax.sql
export SYZYGY_RELEASE=v3
syzygy migrate --post-deploy --deployed
"""
# Tries every tenant, and fails if any did.
LOOP = """\
loop() {
  local failed=0
  for tenant in acme birch; do
    "$LOOP_PROGRAM" migrate --pre-deploy --config ../loop.toml --dir migrations --app $tenant --target shop-$tenant \\
      --database "$DATABASE_URL?search_path=$tenant" || failed=$?
  done
  echo "loop: $failed"
}
touch ../loop.toml
"""


def sh(*lines):
    return Block("sh", "\n".join(lines) + "\n")


def as_setting(block):
    return sh("sed -i '/^tenants =/d' syzygy.toml", f"sed -i '1i {block.content.strip()}' syzygy.toml")


def examples(*titles):
    blocks = [block for title in titles for block in code_blocks(sections(page("docs/tenants.md"))[title])]
    return [as_setting(block) if block.language == "toml" else block for block in blocks]


class TenantExamples(ExampleTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(closing(Postgres()))

    def create(self, database):
        self.server.create_database(database)
        return self.server.url.removesuffix("postgres") + database

    def rows(self, database, query):
        with self.server.connect(database) as connection:
            return connection.execute(query).fetchall()


class NewProject(TenantExamples):
    def test_from_the_setup_to_a_restored_tenant(self):
        insert = "INSERT INTO acme.users VALUES (1, 'a', '555'); INSERT INTO birch.users VALUES (2, 'b', '556')"
        blocks = [
            sh(PROJECT),
            *examples("Set up", "Sign up a tenant", "Shards", "Shared tables"),
            sh(f'psql "$DATABASE_URL" -c "{insert}"', 'pg_dump "$DATABASE_URL" --schema birch > ../birch.sql'),
            *examples("When a tenant fails"),
            sh(DROP_FAX),
            *examples("Roll back"),
            sh(
                """psql "$DATABASE_URL" -c 'DROP SCHEMA birch CASCADE' -f ../birch.sql""", 'syzygy migrate --tenant birch || echo "exit $?"'
            ),
            Block("text", "exit 65\n"),
            *examples("Restore one tenant"),
            sh("rm migrations/0003_fax.sql", "export SYZYGY_RELEASE=v4"),
            *examples("Start from a dump, or squash"),
            sh(
                """psql "$DATABASE_URL" -c "CREATE SCHEMA elm; INSERT INTO customers (schema_name) VALUES ('elm')" """,
                "syzygy migrate --tenant elm",
            ),
            sh("kill %1"),
        ]
        self.follow(blocks, DATABASE_URL=self.create("shop"), SHARD_URL=self.create("shard"))
        both = "SELECT fax, phone FROM acme.users UNION ALL SELECT fax, phone FROM birch.users"
        self.assertEqual(self.rows("shop", both), [("555", None), ("556", None)])
        self.assertEqual(self.rows("shard", "SELECT fax, phone FROM dune.users"), [])
        self.assertEqual(self.rows("shop", "SELECT fax, phone FROM elm.users"), [])


class ShellLoop(TenantExamples):
    def loop_program(self):
        return os.environ["SYZYGY"]

    def test_it_works_until_it_is_replaced(self):
        schemas, setting, *_ = examples("Set up")
        blocks = [
            sh(PROJECT, LOOP, "echo 'CREATE TABLE users (id int);' > migrations/0001_users.sql"),
            schemas,
            sh("""psql "$DATABASE_URL" -c 'CREATE TYPE acme.users AS ENUM ()'""", "loop"),
            Block("text", "loop: 80\n"),
            sh("""psql "$DATABASE_URL" -c 'TABLE birch.users; DROP TYPE acme.users'""", "loop"),
            Block("text", "loop: 0\n"),
            setting,
            *examples("Move from a shell loop"),
            sh("loop", "syzygy target archive shop-birch"),
            Block("text", "loop: 82\n"),
            sh(
                "echo 'ALTER TABLE users ADD phone text;' > migrations/0002_phone.sql",
                "syzygy migrate --pre-deploy --release v2",
                "kill %1",
            ),
        ]
        self.follow(blocks, DATABASE_URL=self.create("looped"), LOOP_PROGRAM=self.loop_program())
        self.assertEqual(self.rows("looped", "SELECT phone FROM acme.users UNION SELECT phone FROM birch.users"), [])


if __name__ == "__main__":
    unittest.main()
