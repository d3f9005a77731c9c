"""A tenant column joins a primary key, a unique key and two cascading foreign keys, beside writers that rely on all of them."""

import re
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg

from ..support.processes import wait_until
from ..support.steps import SECOND_FORMAT, STEPS, StepsTest

MODELS = 20_000
BASE = f"""
CREATE TABLE models (name text CONSTRAINT models_pk PRIMARY KEY, slug text NOT NULL CONSTRAINT models_slug UNIQUE);
CREATE TABLE versions (id integer PRIMARY KEY, name text NOT NULL CONSTRAINT versions_model REFERENCES models ON UPDATE CASCADE ON DELETE CASCADE);
CREATE TABLE tags (id integer PRIMARY KEY, name text NOT NULL CONSTRAINT tags_model REFERENCES models ON UPDATE CASCADE ON DELETE CASCADE);
INSERT INTO models SELECT 'model ' || id, id FROM generate_series(1, {MODELS}) id;
INSERT INTO versions SELECT slug::integer, name FROM models;
INSERT INTO tags SELECT slug::integer, name FROM models;
"""
CHANGE = """ALTER TABLE models ADD COLUMN tenant text NOT NULL DEFAULT 'main';
ALTER TABLE versions ADD COLUMN tenant text NOT NULL DEFAULT 'main';
ALTER TABLE tags ADD COLUMN tenant text NOT NULL DEFAULT 'main';
ALTER TABLE versions DROP CONSTRAINT versions_model;
ALTER TABLE tags DROP CONSTRAINT tags_model;
ALTER TABLE models DROP CONSTRAINT models_slug;
ALTER TABLE models DROP CONSTRAINT models_pk;
ALTER TABLE models ADD CONSTRAINT models_tenant_pk PRIMARY KEY (tenant, name);
ALTER TABLE models ADD CONSTRAINT models_tenant_slug UNIQUE (tenant, slug);
ALTER TABLE versions ADD CONSTRAINT versions_tenant_model FOREIGN KEY (tenant, name) REFERENCES models (tenant, name) ON UPDATE CASCADE ON DELETE CASCADE;
ALTER TABLE tags ADD CONSTRAINT tags_tenant_model FOREIGN KEY (tenant, name) REFERENCES models (tenant, name) ON UPDATE CASCADE ON DELETE CASCADE;
"""
KEYS = "SELECT conname FROM pg_constraint WHERE conname ~ '(model|slug|pk)$' AND convalidated AND contype <> 'n' ORDER BY 1"
DUPLICATES = (f"('model {MODELS}', 'other')", f"('other', '{MODELS}')")  # of the name and the slug of a model that is never renamed


class Writer:
    """Repeats one request. `wrong` has those that the database has answered wrongly."""

    def __init__(self, request):
        self.request, self.requests, self.wrong = request, 0, []

    def run(self, url, stop):
        with psycopg.connect(url, autocommit=True) as connection:
            while not stop.wait(0.005):
                try:
                    self.request(connection, self.requests)
                except (psycopg.DatabaseError, AssertionError) as error:
                    self.wrong.append(str(error))
                self.requests += 1


class TenantKeysTest(StepsTest):
    settings = SECOND_FORMAT

    def setUp(self):
        super().setUp()
        self.shop = self.started(base=BASE)
        self.names = {number: f"model {number}" for number in range(1, MODELS + 1)}  # the ledger of acknowledged renames
        self.writers = [Writer(self.rename_parent), Writer(self.insert_duplicate)]

    def rename_parent(self, connection, count):
        number, name = 1 + count * 7919 % (MODELS - 1), f"renamed {count}"
        connection.execute("UPDATE models SET name = %s WHERE slug = %s", [name, str(number)])
        self.names[number] = name

    def insert_duplicate(self, connection, count):
        with self.assertRaises(psycopg.errors.UniqueViolation):
            connection.execute(f"INSERT INTO models (name, slug) VALUES {DUPLICATES[count % len(DUPLICATES)]}")

    @contextmanager
    def traffic(self):
        stop = threading.Event()
        with ThreadPoolExecutor(len(self.writers)) as pool:
            running = [pool.submit(writer.run, self.shop.env["DATABASE_URL"], stop) for writer in self.writers]
            try:
                yield
            finally:
                stop.set()
        for writer in running:
            writer.result()

    def let_writers_work(self):
        """Until each has begun and ended every kind of request."""
        goals = [(writer, writer.requests + len(DUPLICATES) + 1) for writer in self.writers]
        wait_until("the writers make progress", lambda: all(writer.requests >= goal for writer, goal in goals))
        self.assertEqual([wrong for writer in self.writers for wrong in writer.wrong], [])

    def ship(self, change, *answers):
        """One step at a time, so that the writers meet every state. `--to` cannot stop after the first."""
        self.split(self.shop, change, *answers)
        self.ends(0, self.shop.run("check", "--strict", "--base", "HEAD"))
        steps = re.findall(r"^-- syzygy:step (\d+) \S+ (pre|post)_deploy", (self.shop.root / STEPS).read_text(), re.MULTILINE)
        with self.traffic():
            self.let_writers_work()
            for number, _ in steps[1:]:
                self.ends(0, self.shop.run("migrate", "--local", "--to", f"0002+step{number}"))
                self.let_writers_work()
        for table, number in (("models", "slug::integer"), ("versions", "id"), ("tags", "id")):
            rows = self.shop.sql(f"SELECT {number}, name FROM {table}")
            self.assertEqual((len(rows), set(rows) - set(self.names.items())), (MODELS, set()), table)
        self.assertEqual(
            self.shop.sql(KEYS), [("models_tenant_pk",), ("models_tenant_slug",), ("tags_tenant_model",), ("versions_tenant_model",)]
        )
        return {stage for _, stage in steps}

    def test_the_keys_change_after_the_deployment(self):
        self.assertEqual(self.ship(CHANGE, "--stage", "post_deploy"), {"pre", "post"})

    def test_the_keys_change_before_the_deployment(self):
        self.assertEqual(self.ship("-- syzygy:stage pre_deploy\n" + CHANGE), {"pre"})


if __name__ == "__main__":
    unittest.main()
