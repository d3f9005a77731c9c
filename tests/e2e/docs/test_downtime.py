"""Follows docs/downtime.md in two regions that have a hold of two hours, for SQL files and for Django."""

import os
import sys
import unittest
from contextlib import closing

from ..support.manual import ROOT, Block, ExampleTest, as_command, code_blocks, page, sections
from ..support.postgres import OWNER, Postgres

PAGE = sections(page("docs/downtime.md"))

# `everywhere RELEASE COMMAND` runs the command in both regions at the same time. `start_old COMMAND` returns when both instances report.
PIPELINE = """\
syzygyd --store memory: 2> ../daemon.log &
daemon=$!
export SYZYGY_TARGET=shop
COUNT='import json, sys; print(len(json.load(sys.stdin).get("instances", [])))'
everywhere() {
  local jobs=() region job
  for region in eu us; do (cd "$1" && SYZYGY_RELEASE=$1 SYZYGY_REGION=$region bash -ec "$2") & jobs+=($!); done
  for job in "${jobs[@]}"; do wait "$job"; done
}
start_old() {
  for region in eu us; do (cd v1 && SYZYGY_RELEASE=v1 SYZYGY_REGION=$region exec "$@") & old+=($!); done
  until [ "$(curl -s "$SYZYGY_HTTP/v1/targets/shop/presences" | "$PYTHON" -c "$COUNT")" = 2 ]; do sleep 0.1; done
}
stop_old() { kill "${old[@]}"; wait "${old[@]}" || true; }
"""

SQL_PROJECT = """\
mkdir -p v1/migrations && cd v1
printf 'dir = "migrations"\\nregions = ["eu", "us"]\\nhold = "2h"\\nsteps_files = true\\n' > syzygy.toml
echo 'CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, price numeric NOT NULL);' > migrations/0001_orders.sql
git init -qb main && git add . && git commit -qm orders
cd .. && cp -r v1 v2
everywhere v1 'syzygy migrate --pre-deploy'
start_old syzygy run -- sleep 600
"""

DJANGO_PROJECT = """\
mkdir v1 && cd v1
python -m django startproject project . && python manage.py startapp shop
echo 'urlpatterns = []' > project/urls.py
echo 'class Order(models.Model): price = models.IntegerField()' >> shop/models.py
cat >> project/settings.py <<END
INSTALLED_APPS = ["syzygy_client", "shop"]
MIDDLEWARE = []
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": $PORT, "NAME": "django", "USER": "$OWNER"}}
SYZYGY_STAGES = True
SYZYGY = {"url": "http://$SYZYGY_HTTP", "target": "shop", "regions": ["eu", "us"], "hold": "2h", "presence": True}
END
cat > serve.py <<'END'
import os, signal, sys, time
os.environ["DJANGO_SETTINGS_MODULE"] = "project.settings"
import django
from syzygy_client import serving
django.setup()
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
serving.begin()
time.sleep(600)
END
python manage.py makemigrations shop
cd .. && cp -r v1 v2 && sed -i 's/ price = / cents = /' v2/shop/models.py
everywhere v1 'python manage.py migrate --pre-deploy'
start_old python serve.py
"""


def sh(script):
    return Block("sh", script + "\n")


def everywhere(command):
    return sh(f"everywhere v2 '{command}'")


def exits_with(code, command):
    return [
        sh(f'(cd v2 && export SYZYGY_RELEASE=v2 SYZYGY_REGION=eu && {command}) || echo "exit code $?"'),
        Block("text", f"exit code {code}"),
    ]


def server(insert):
    """The new release stores one price in cents, and exits."""
    return sh(f"""echo 'psql "$DATABASE_URL" -c "{insert}"' > v2/server && chmod +x v2/server""")


class Downtime(ExampleTest):
    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(closing(Postgres()))

    def release(self, database, blocks, **variables):
        self.postgres.create_database(database)
        url = self.postgres.url.removesuffix("postgres") + database
        self.follow([sh(PIPELINE), *blocks, sh("kill $daemon")], DATABASE_URL=url, PYTHON=sys.executable, **variables)

    def values(self, database, query):
        with self.postgres.connect(database) as connection:
            return sorted(value for (value,) in connection.execute(query))

    def test_sql(self):
        migration, check = map(as_command, code_blocks(PAGE["Write the migration"]))
        prepare, migrate, start = (block.content for block in code_blocks(PAGE["Release it"]))
        blocks = [
            sh(SQL_PROJECT),
            server("INSERT INTO purchases (price) VALUES (500)"),
            sh(f"cd v2\n{migration.content}{check.content}cd .."),
            everywhere(prepare),
            *exits_with(81, start.strip().replace("wait", "wait --timeout 1s")),
            # The gate holds the migration, although both regions have voted too early.
            everywhere(migrate.replace("--timeout 10m", "")),
            sh("""psql "$DATABASE_URL" -c 'INSERT INTO orders (price) VALUES (9.5)'\nstop_old"""),
            everywhere(migrate),
            everywhere(start),
            *exits_with(65, "cd ../v1 && SYZYGY_RELEASE=v1 syzygy run -- true"),
        ]
        self.release("plain", blocks)
        self.assertEqual(self.values("plain", "SELECT price FROM purchases"), [500, 500, 950])

    def test_django(self):
        migration, commands = (block.content for block in code_blocks(PAGE["In Django"]))
        prepare, migrate, start = (line.partition("#")[0] for line in commands.splitlines())
        blocks = [
            sh(DJANGO_PROJECT),
            server("INSERT INTO shop_order (cents) VALUES (500)"),
            sh(f"cd v2 && cat > shop/migrations/0002_cents.py <<'END'\n{migration}END"),
            sh("python manage.py check && python manage.py syzygylint --unapplied --no-cache\ncd .."),
            everywhere(prepare),
            *exits_with(81, start.replace("--wait", "--wait --quorum-timeout 1")),
            everywhere(migrate.replace("--quorum-timeout 600", "")),
            sh("""psql "$DATABASE_URL" -c 'INSERT INTO shop_order (price) VALUES (9)'\nstop_old"""),
            everywhere(migrate),
            everywhere(start),
        ]
        python = sh(f"PATH={os.path.dirname(sys.executable)}:$PATH")
        client = {"PYTHONPATH": str(ROOT / "client/python"), "PYTHONDONTWRITEBYTECODE": "1"}
        self.release("django", [python, *blocks], PORT=str(self.postgres.port), OWNER=OWNER, **client)
        self.assertEqual(self.values("django", "SELECT cents FROM shop_order"), [500, 500, 900])


if __name__ == "__main__":
    unittest.main()
