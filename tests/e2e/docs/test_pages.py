"""Runs the examples of the manual's topic pages in a small project, and compares their output with the page."""

import os
import sys
import unittest

from ..capture.projects import Alembic
from ..support.manual import ROOT, Block, ExampleTest, as_command, code_blocks, page, sections
from ..support.pooler import Pooler
from ..support.postgres import OWNER, superuser_url
from ..support.processes import wait_until
from ..support.redis import Redis
from ..support.replication import Image, Server
from ..support.usage import PRELOAD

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
START_DAEMON = "syzygyd --store memory: 2> ../daemon.log &\n"
STOP_DAEMON = "kill %1\n"
DROP_EMAIL = "echo 'ALTER TABLE users DROP COLUMN email;' > migrations/0002_email.sql\n"
ORM_TABLE = 'CREATE TABLE "User" ("id" SERIAL PRIMARY KEY, "name" TEXT NOT NULL, "fax" TEXT);'
ORM_ROW = """INSERT INTO "User" VALUES (1, 'Ada', '555');"""
ORM_DROP = 'ALTER TABLE "User" DROP COLUMN "fax";'

# Stands in for `docker run`: the command gets only the variables that are passed, and the mounted directory.
DOCKER = """\
docker() {
  [ "$1" = build ] && return
  local variables=() mount directory
  shift
  while [[ $1 == -* ]]; do
    case $1 in
      --rm) shift; continue ;;
      -u) ;;
      -v) mount=$2 ;;
      -w) directory=$2 ;;
      -e) [[ $2 == *=* ]] && variables+=("$2") || variables+=("$2=${!2}") ;;
      *) return 125 ;;
    esac
    shift 2
  done
  [ "${mount#*:}" = "$directory" ] && echo "$*" >> ../containers && env -i -C "${mount%:*}" PATH="$PATH" "${variables[@]}" "${@:2}"
}
"""


def examples(name, *titles):
    """The commands, migration files and outputs in these sections of a page. The introduction has the title ""."""
    blocks = [block for title in titles for block in code_blocks(sections(page(name))[title])]
    found = [as_command(block) for block in blocks if block.language in ("sh", "text") or block.content.startswith("-- ")]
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
        self.follow([sh(PROJECT, before), *blocks], DATABASE_URL=self.url, SYZYGY_SCRATCH=self.server.scratch_url, **variables)

    def in_a_region(self, blocks, before=""):
        self.follow([sh(PROJECT, REGIONS, before), *blocks, sh(STOP_DAEMON)], DATABASE_URL=self.url)

    def test_steps_files(self):
        self.locally([*examples("docs/steps.md", ""), *examples("docs/undo.md", "Abandon a half-finished change")], WITH_STEPS)

    def test_reading_a_steps_file(self):
        self.locally(examples("docs/steps.md", "Review a steps file"), WITH_STEPS)

    def test_withdrawing_the_drop_of_a_required_column(self):
        begun = """\
git init -qb main && syzygy init
echo "CREATE TABLE users (id int, fax text NOT NULL);" > migrations/0001_users.sql && git add . && git commit -qm "Add users"
syzygy migrate --pre-deploy
echo "ALTER TABLE users DROP COLUMN fax;" > migrations/0002_fax.sql && syzygy split
git add . && git commit -qm "Drop fax"
syzygy migrate --pre-deploy
psql "$DATABASE_URL" -c 'INSERT INTO users VALUES (1)'
"""
        withdraw, *_ = examples("docs/undo.md", "Withdraw or correct a merged migration")
        refused = [sh('syzygy migrate --pre-deploy || echo "exit code $?"\n'), Block("text", "exit code 65\n")]
        blocks = [sh(START_DAEMON, begun), withdraw, *refused]
        blocks += [*examples("docs/undo.md", "Withdraw the drop of a required column"), sh("syzygy migrate --pre-deploy\n", STOP_DAEMON)]
        self.follow(blocks, DATABASE_URL=self.url, SYZYGY_TARGET="shop", SYZYGY_REGIONS="eu", SYZYGY_REGION="eu")
        self.assertEqual(self.query(self.database, "SELECT attnotnull FROM pg_attribute WHERE attname = 'fax'"), [(True,)])

    def rename_and_withdraw(self, project, drop, edit):
        """Follows the page for Prisma and Drizzle, and releases each change. `edit` adapts its blocks to the tool."""
        set_up, rename = (edit(examples("docs/prisma-drizzle.md", title)) for title in ("Set up", "Rename a column"))
        documented, *_ = examples("docs/undo.md", "Withdraw or correct a merged migration")
        withdraw = edit([sh(documented.content.replace("cat migrations/0002_fax.sql && ", "").replace("0002", "20260309090000"))])
        commit = "git add . && git commit -qm change\n"
        release = "syzygy migrate --local --pre-deploy && syzygy migrate --local --post-deploy\n"
        blocks = [sh("git init -qb main\n", project), *set_up, sh(commit), *rename, sh(commit, release)]
        blocks += [sh(drop, commit, "syzygy migrate --local --pre-deploy\n"), *withdraw, sh(release)]
        self.follow(blocks, DATABASE_URL=self.url)
        self.assertEqual(self.query(self.database, 'SELECT "fullName", fax FROM "User"'), [("Ada", "555")])

    def test_prisma(self):
        project = f"""\
mkdir -p prisma/migrations/20260101090000_init && cd prisma/migrations
echo 'provider = "postgresql"' > migration_lock.toml
echo '{ORM_TABLE}' > 20260101090000_init/migration.sql
psql "$DATABASE_URL" -f 20260101090000_init/migration.sql -f - <<END
{ORM_ROW}
CREATE TABLE _prisma_migrations (id varchar(36) PRIMARY KEY, checksum varchar(64) NOT NULL, finished_at timestamptz,
  migration_name varchar(255) NOT NULL, logs text, rolled_back_at timestamptz, started_at timestamptz NOT NULL DEFAULT now(),
  applied_steps_count integer NOT NULL DEFAULT 0);
INSERT INTO _prisma_migrations VALUES ('1', '$(sha256sum */migration.sql | head -c 64)', now(), '20260101090000_init');
END
cd ../..
"""
        drop = as_command(Block("sql", f"-- prisma/migrations/20260309090000_fax/migration.sql\n{ORM_DROP}\n"))
        self.rename_and_withdraw(project, drop.content, lambda blocks: blocks)

    def test_drizzle(self):
        project = f"""\
generate() {{
  echo "$2" > drizzle/$1.sql
  entries="${{entries:+$entries,}}"'{{"idx": '$((10#${{1%%_*}}))', "when": 1'${{1%%_*}}', "tag": "'$1'"}}'
  echo '{{"dialect": "postgresql", "entries": ['"$entries"']}}' > drizzle/meta/_journal.json
}}
mkdir -p drizzle/meta && generate 0000_init '{ORM_TABLE}'
psql "$DATABASE_URL" -f drizzle/0000_init.sql -f - <<END
{ORM_ROW}
CREATE SCHEMA drizzle;
CREATE TABLE drizzle.__drizzle_migrations (id serial PRIMARY KEY, hash text NOT NULL, created_at bigint);
INSERT INTO drizzle.__drizzle_migrations (hash, created_at) VALUES ('$(sha256sum drizzle/0000_init.sql | head -c 64)', 10000);
END
"""

        def for_drizzle(blocks):
            """Drizzle writes the rename itself, and has other numbers and paths."""
            commands = [sh(block.content.replace("20260309090000", "0002")) for block in blocks if block.language == "sh"]
            rename = sh("""generate 0001_name 'ALTER TABLE "User" RENAME COLUMN "name" TO "fullName";'\n""")
            return [rename, commands[-1]] if commands[-1].content == "syzygy split\n" else commands

        self.rename_and_withdraw(project, f"generate 0002_fax '{ORM_DROP}'\n", for_drizzle)

    def test_the_container_function(self):
        function, use = code_blocks(sections(page("docs/install.md"))["Run the other commands in a container"])
        index = "echo 'CREATE INDEX users_email ON users (email);' > 'migrations/0002_an index.sql'\n"
        self.locally([sh(function.content), use, sh("wc -l < ../containers\n"), Block("text", "2\n")], DOCKER + WITH_STEPS + index)
        self.assertEqual(self.query(self.database, "SELECT to_regclass('users_email') IS NOT NULL"), [(True,)])

    def test_the_opening_examples(self):
        for name in ("databases", "lint", "split", "stages"):
            with self.subTest(name):
                self.url = self.create(name)
                self.locally(examples(f"docs/{name}.md", ""), WITH_STEPS)

    def test_the_opening_example_of_stages_can_ship(self):
        self.locally([*examples("docs/stages.md", ""), sh("syzygy check\n")], WITH_STEPS)

    def test_each_fill_leaves_the_values_in_the_table(self):
        section = sections(page("docs/split.md"))["Filling a new column"]
        header, *rows = ([cell.strip(" `") for cell in line.split("|")[2:-1]] for line in section.splitlines() if line.startswith("| "))
        self.assertEqual(header, ["Statement", "follow", "once", "existing"])
        fill = """\
psql "$DATABASE_URL" -c "TRUNCATE users; INSERT INTO users VALUES (1, 'Ada')"
echo 'ALTER TABLE users ADD COLUMN handle text; UPDATE users SET handle = lower(name);' > migrations/0002_handle.sql
"""
        for column, answer in enumerate(header[1:], 1):
            with self.subTest(answer):
                self.url = self.create(answer)
                self.locally([sh(fill, f"syzygy split --fill {answer}\nsyzygy migrate --local --pre-deploy\n")], WITH_STEPS)
                handles = [self.query(answer, f"{row[0]} RETURNING coalesce(handle, 'NULL')")[0][0] for row in rows]
                self.assertEqual(handles, [row[column] for row in rows])

    def test_a_vote(self):
        self.in_a_region(examples("docs/regions.md", ""), DROP_EMAIL)

    def test_capture(self):
        here, _ = self.empty_directory()
        project = Alembic(here)
        project.create()
        project.write(1, "accounts")
        variables = project.environment()
        start = sh(f"PATH=$PATH:{variables.pop('PATH')}\ncd {here} && syzygy init\n")
        self.follow([start, *examples("docs/capture.md", "")], SYZYGY_SCRATCH=self.server.scratch_url, **variables)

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
psql "$ADMIN_URL" -c 'CREATE PUBLICATION shop FOR TABLE users' -c "SELECT pg_create_logical_replication_slot('shop', 'pgoutput')"
psql "$SUBSCRIBER_URL" -f migrations/0001_shop.sql
psql "$SUBSCRIBER_ADMIN_URL" -c "CREATE SUBSCRIPTION shop CONNECTION '$ADMIN_URL' PUBLICATION shop WITH (create_slot = false)"
echo 'ALTER TABLE users RENAME COLUMN name TO full_name;' > migrations/0002_full_name.sql
syzygy split migrations/0002_full_name.sql --bridge-renames --allow-published
export SYZYGY_LOCAL=true
"""
        catch_up = """\
psql "$DATABASE_URL" -c "INSERT INTO users (id, full_name) VALUES (13, 'new')"
until psql "$SUBSCRIBER_URL" -c 'TABLE users' | grep -q new; do sleep 0.1; done
"""
        release, finish = examples("docs/applying.md", "Logical replication")
        subscriber = self.create("subscriber")
        urls = {"SUBSCRIBER_URL": subscriber, "ADMIN_URL": superuser_url(self.url), "SUBSCRIBER_ADMIN_URL": superuser_url(subscriber)}
        self.locally([release, sh(catch_up), finish], subscribe, **urls)
        self.query(self.database, "UPDATE users SET full_name = 'changed' WHERE id = 1")
        rows = "SELECT to_jsonb(users) FROM users ORDER BY id"
        wait_until("the subscriber has the same rows", lambda: self.query("subscriber", rows) == self.query(self.database, rows))
        self.server.administer("DROP SUBSCRIPTION shop", "subscriber")

    def test_a_backfill(self):
        self.locally(examples("docs/backfills.md", ""), """psql "$DATABASE_URL" -c "UPDATE users SET email = 'ADA@example.com'"\n""")
        self.assertEqual(self.query(self.database, "SELECT DISTINCT email FROM users"), [("ada@example.com",)])

    def test_row_counts(self):
        self.locally(examples("docs/rows.md", "See what a step changed"))

    def test_a_rehearsal(self):
        release = """\
COPY=$DATABASE_URL
psql "$COPY" -c "INSERT INTO users (id, name) SELECT generate_series(100, 199), 'test'" \\
  -c 'CREATE TABLE invoices (user_id int REFERENCES users ON DELETE CASCADE); INSERT INTO invoices SELECT 100 FROM generate_series(1, 300)'
echo 'ALTER TABLE users ADD phone text;' > migrations/0002_phone.sql
printf -- '-- syzygy:stage post_deploy\\nDELETE FROM users WHERE id >= 100;' > migrations/0003_test_users.sql
"""
        self.locally(examples("docs/rehearse.md", ""), release)

    def test_json_output(self):
        self.in_a_region(examples("docs/api.md", "JSON output"))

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
        self.in_a_region(examples("docs/troubleshooting.md", ""), DROP_EMAIL + "syzygy migrate --post-deploy\n")

    def test_verify(self):
        self.locally(examples("docs/verify.md", ""))

    def test_the_workload(self):
        traffic = """\
psql "$ADMIN_URL" -c 'CREATE EXTENSION pg_stat_statements' -c "GRANT pg_read_all_stats TO $OWNER" -c 'SELECT pg_stat_statements_reset()'
psql "$DATABASE_URL" -c 'SELECT name FROM users WHERE id = 7'
"""
        self.locally(examples("docs/verify.md", "Export the workload"), traffic, ADMIN_URL=superuser_url(self.url), OWNER=OWNER)


class WithoutPostgres(ExampleTest):
    def test_detecting_a_format(self):
        goose = sh("mkdir migrations && printf -- '-- +goose Up\\nSELECT 1;\\n' > migrations/00001_first.sql\n")
        self.follow([goose, *examples("docs/migrations.md", "")])

    def test_wrapping_a_tool(self):
        start = sh(START_DAEMON)
        others = "for job in $(jobs -p | tail -n +2); do wait $job; done\n"  # job 1 is the daemon
        once = [sh(others, "grep -cx migrating ../output-1\n", STOP_DAEMON), Block("text", "1\n")]
        self.follow([start, *examples("docs/capture.md", "Wrap any other tool"), *once])

    def test_a_round_with_curl(self):
        ready = sh(START_DAEMON, "until curl -sf $SYZYGY_HTTP/readyz; do sleep 0.1; done\n")
        blocks = examples("docs/api.md", "A round with curl")
        blocks = [block._replace(content=block.content.replace("127.0.0.1:7410", "$SYZYGY_HTTP")) for block in blocks]
        self.follow([ready, *blocks, sh(STOP_DAEMON)])

    def test_django(self):
        blocks = code_blocks(sections(page("client/python/README.md"))["Install and run"])
        (settings,) = [block.content for block in blocks if block.language == "python"]
        settings = settings.replace("...]", '"shop"]').replace("127.0.0.1:7410", "$SYZYGY_HTTP")
        project = f"""\
syzygyd --store memory: 2> ../daemon.log &
python -m django startproject project . && python manage.py startapp shop
echo 'urlpatterns = []' > project/urls.py
echo 'class Order(models.Model): pass' >> shop/models.py
cat >> project/settings.py <<END
{settings}END
python manage.py makemigrations shop
"""
        pipeline, output, quorum = examples("client/python/README.md", "Install and run")
        regions = sh(f"export SYZYGY_REGION SYZYGY_RELEASE=v1\nfor SYZYGY_REGION in eu us ap; do {pipeline.content}done\n")
        together = sh(
            """sed -i '/"regions"/d; /"hold"/d; s/orders-prod/together/; s/db.sqlite3/together.sqlite3/' project/settings.py\n""",
            f"for SYZYGY_REGION in eu us ap; do ({quorum.content}) > log.$SYZYGY_REGION 2>&1 & regions+=($!); done\n",
            'for one in "${regions[@]}"; do wait $one; done\ncat log.*\n',
            STOP_DAEMON,
        )
        python = f"PATH={os.path.dirname(sys.executable)}:$PATH\n"
        self.follow(
            [sh(python, project), regions, output, together, output], PYTHONPATH=str(ROOT / "client/python"), PYTHONDONTWRITEBYTECODE="1"
        )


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
