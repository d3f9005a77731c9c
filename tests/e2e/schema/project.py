"""A project directory, a database, and one PostgreSQL that is also the scratch server."""

import itertools
import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.e2e.support.postgres import OWNER, SUPERUSER, Postgres
from tests.e2e.support.processes import BOUND, ScratchDirectory

SHOP = (Path(__file__).parent / "shop.sql").read_text()
PRE = "-- syzygy:stage pre_deploy\n"
POST = "-- syzygy:stage post_deploy\n"
DOWN = "\n-- syzygy:down\n"
SEED = os.environ.get("SYZYGY_SEED", "1")
_numbers = itertools.count(1)


def case_numbers(variable, default):
    """The variable names one case of an oracle, and its plural sets how many there are."""
    if variable in os.environ:
        return [int(os.environ[variable])]
    return range(int(os.environ.get(variable + "S", default)))


class SchemaCase(unittest.TestCase):
    @classmethod
    def start_server(cls):
        return Postgres()

    @classmethod
    def setUpClass(cls):
        cls.server = cls.start_server()
        cls.addClassCleanup(cls.server.close)
        cls.server.administer("CREATE ROLE app; CREATE ROLE reader LOGIN; CREATE ROLE deployer LOGIN")

    def setUp(self):
        directory = ScratchDirectory("schema")
        self.addCleanup(directory.close)
        self.root = Path(directory.path)
        (self.root / "migrations").mkdir()
        self.database = f"project_{next(_numbers)}"
        self.server.create_database(self.database)
        self.env = {"SYZYGY_DIR": "migrations", "SYZYGY_SCRATCH": self.server.scratch_url, "DATABASE_URL": self.url()}

    def use_sqlite(self):
        self.env = {"SYZYGY_DIR": "migrations", "SYZYGY_DIALECT": "sqlite", "DATABASE_URL": f"sqlite:{self.root}/app.db"}

    def url(self, user=OWNER, database=None, server=None):
        return f"postgresql://{user}@127.0.0.1:{(server or self.server).port}/{database or self.database}"

    def sql(self, statement, database=None):
        with self.server.connect(database or self.database) as connection:
            cursor = connection.execute(statement.encode())
            return cursor.fetchall() if cursor.description else None

    def administer(self, statement):
        self.server.administer(statement, self.database)

    def migrations(self, *texts):
        """Replaces the directory's files with 0001_m.sql, 0002_m.sql and so on."""
        for file in (self.root / "migrations").iterdir():
            file.unlink()
        for number, text in enumerate(texts, 1):
            (self.root / "migrations" / f"{number:04}_m.sql").write_text(text + "\n")

    def commit(self):
        """Makes the present files the default branch."""
        for command in ("init -q -b main", "add -A", "-c user.name=test -c user.email=test@example.com commit -q -m test"):
            subprocess.run(["git", *command.split()], cwd=self.root, check=True)

    def syzygy(self, *arguments, code=0, said=(), **env):
        environment = {**os.environ, **self.env, **env}
        command = [os.environ["SYZYGY"], *arguments]
        done = subprocess.run(command, cwd=self.root, env=environment, capture_output=True, text=True, timeout=BOUND)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        for text in said:
            self.assertIn(text, done.stdout + done.stderr)
        return done

    def json(self, *arguments, code=0):
        return json.loads(self.syzygy(*arguments, "--output", "json", code=code).stdout)

    def drift(self, *flags):
        """Such as ["missing index a on table public.t"]."""
        done = self.syzygy("drift", *flags, "--output", "json", code=None)
        self.assertIn(done.returncode, (0, 1), done.stderr)
        differences = [f"{one['change']} {one['subject']}" for one in json.loads(done.stdout)["differences"]]
        self.assertEqual(done.returncode, int(bool(differences)))
        return differences

    def dump(self, database, *flags):
        command = [self.server.program("pg_dump"), *flags, self.url(SUPERUSER, database)]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    def restore(self, dump, database):
        """Replaces the database."""
        self.server.drop_database(database)
        self.server.create_database(database)
        command = [self.server.program("psql"), "-Xq1", "-v", "ON_ERROR_STOP=1", self.url(SUPERUSER, database)]
        subprocess.run(command, input=dump, check=True, stdout=subprocess.DEVNULL, text=True)
