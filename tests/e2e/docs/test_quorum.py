"""Runs docs/quorum.md in three regions, on PostgreSQL and with each shared store."""

import re
import unittest

from ..support.manual import Block, ExampleTest, as_command, code_blocks, page, sections
from ..support.postgres import Postgres
from ..support.processes import free_port
from ..support.redis import Redis

FIRST_RELEASE = """\
mkdir migrations && echo 'CREATE TABLE users (id int, email text);' > migrations/0001_users.sql
export SYZYGY_REGION=eu SYZYGY_RELEASE=v1
syzygy migrate --quorum 1
git init -q -b main && git add migrations syzygy.toml && git -c user.name=test -c user.email=test@example.com commit -qm v1
"""
CHECK = "syzygy check --strict > verdict 2>&1 && ! grep -q warning verdict || exit 1\n"
FUNCTIONS = """\
has_email() { psql "$DATABASE_URL" -c 'SELECT email FROM users' > /dev/null 2>&1; }
until_status() { until syzygy status | grep -q "$1"; do sleep 0.1; done; }
finish() { for job in "${pipelines[@]}"; do wait $job; done; pipelines=(); }
"""


def examples(title):
    return [as_command(block) for block in code_blocks(sections(page("docs/quorum.md"))[title])]


def sh(*scripts):
    return Block("sh", "".join(scripts))


def started_in(regions, block):
    return f"for region in {regions}; do (export SYZYGY_REGION=$region; {block.content}) & pipelines+=($!); done\n"


class Quorum(ExampleTest):
    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)

    def setUp(self):
        self.database = self._testMethodName
        self.postgres.create_database(self.database)
        self.url = self.postgres.url_of(self.database)
        (self.daemon,) = examples("Start the daemon")
        self.settings, table, email, pre_deploy, added, self.post_deploy, self.dropped = examples("Migrate before and after the deployment")
        self.before_deployment = [
            table,
            email,
            sh(CHECK, "export SYZYGY_RELEASE=v2\n", started_in("eu us ap", pre_deploy), "finish\n"),
            added,
        ]

    def follow_with(self, store, *blocks):
        ports = {port: str(free_port()) for port in ("7410", "7411", "7420", "7421")}
        blocks = [self.daemon, self.settings, sh(FUNCTIONS, FIRST_RELEASE), *blocks, sh("kill %1 %2\n")]
        moved = [Block(language, re.sub(r"(?<=127.0.0.1:)74\d\d", lambda port: ports[port[0]], text)) for language, text in blocks]
        self.follow(moved, STORE_URL=store, DATABASE_URL=self.url)

    def columns(self):
        with self.postgres.connect(self.database) as connection:
            return [column.name for column in connection.execute("TABLE users").description]

    def test_the_drop_waits_for_the_last_region_and_the_last_old_instance(self):
        (sidecar,) = examples("Wait for old instances with the sidecar")
        polls = examples("Poll the status")
        instances = f"""\
for region in eu us ap; do
  mkdir $region && cd $region && cp ../syzygy.toml .
  sleep 600 & echo $! > app.pid
  SYZYGY_REGION=$region {sidecar.content}  until [ -e app.ready ]; do sleep 0.1; done
  cd ..
done
"""
        self.follow_with(
            self.url,
            sh(instances),
            *self.before_deployment,
            sh("kill $(cat eu/app.pid us/app.pid)\n", started_in("eu us", self.post_deploy), "until_status 'Waiting for ap[.]'\n"),
            *polls,
            sh(started_in("ap", self.post_deploy), "until_status 'release gate'\nhas_email\nkill $(cat ap/app.pid)\nfinish\n"),
            self.dropped,
        )
        self.assertEqual(self.columns(), ["id"])

    def test_a_dropped_column_and_a_deleted_row_can_be_restored(self):
        rows = """\
psql "$DATABASE_URL" -qc "ALTER TABLE users ADD PRIMARY KEY (id); INSERT INTO users VALUES (1, 'a@example.com'), (2, 'b@example.com')"
printf -- '-- syzygy:stage post_deploy\\nDELETE FROM users WHERE id = 2;\\n' > migrations/0004_leaver.sql
"""
        deployed = sh(rows, started_in("eu us ap", self.post_deploy), "finish\n")
        restores = "syzygy dropped restore 0004\nsyzygy dropped restore users.email\n"
        self.follow_with(self.url, *self.before_deployment, deployed, sh(restores))
        with self.postgres.connect(self.database) as connection:
            restored = connection.execute("SELECT id, email FROM users ORDER BY id").fetchall()
        self.assertEqual(restored, [(1, "a@example.com"), (2, "b@example.com")])

    def test_nothing_is_applied_without_agreement(self):
        redis = Redis()
        self.addCleanup(redis.close)
        alone, exit_81 = examples("Exit 81: a region has not arrived")
        differing, exit_82 = examples("Exit 82: the regions disagree")
        other_text = "mkdir other && cp -r migrations syzygy.toml other && echo 'DROP TABLE users;' > other/migrations/0003_email.sql\n"
        waits = sh(other_text, started_in("us", sh("cd other; exec ", self.post_deploy.content)), "until_status '1 of 3'\n")
        self.follow_with(redis.url, *self.before_deployment, alone, exit_81, waits, differing, exit_82, sh("kill ${pipelines[0]}\n"))
        self.assertEqual(self.columns(), ["id", "email"])


if __name__ == "__main__":
    unittest.main()
