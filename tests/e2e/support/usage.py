"""A shop on a PostgreSQL server with pg_stat_statements, and clients that send it statements."""

import contextlib
import threading
import unittest
from typing import Any, Iterator

import psycopg

from .daemon import Daemon
from .postgres import OWNER, Postgres, administer
from .replication import Image, Server, Standby
from .site import Site

PRELOAD = "shared_preload_libraries = 'pg_stat_statements'"
SHOP = """
CREATE TABLE orders (id int PRIMARY KEY, note text, total numeric, at timestamptz);
CREATE TABLE customers (id int, note text);
INSERT INTO orders VALUES (1, 'first', 10);
GRANT ALL ON orders, customers TO shop;
"""


def url_of(site: Site, server: Postgres, role: str = OWNER) -> str:
    return server.url_of(site.database.rsplit("/", 1)[1], role)


class StatisticsTest(unittest.TestCase):
    """The cases of a class share a daemon and a server, which has the role `shop`. The owner may read its statements."""

    daemon: Daemon
    image: Image
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.image = Image()
        cls.addClassCleanup(cls.image.close)
        cls.server = Server(cls.image.data, PRELOAD)
        cls.addClassCleanup(cls.server.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)
        cls.server.administer(f"CREATE ROLE shop LOGIN; GRANT pg_read_all_stats TO {OWNER}")

    def shop(self, more: str = "") -> Site:
        """A database in which migration 0001 has created SHOP and `more`."""
        site = Site(self.daemon, self.server)
        self.addCleanup(site.close)
        administer(site.database, "CREATE EXTENSION pg_stat_statements")
        site.write(m0001_shop=SHOP + more)
        self.assertEqual(0, site.alone().code)
        return site

    def standby(self) -> Standby:
        standby = Standby(self.server, PRELOAD)
        self.addCleanup(standby.close)
        standby.catch_up()
        return standby

    def client(self, url: str) -> "psycopg.Connection[Any]":
        """Sends each statement as written, and commits it."""
        return self.enterContext(psycopg.connect(url, autocommit=True, prepare_threshold=None))

    @contextlib.contextmanager
    def calling(self, url: str, *statements: str) -> Iterator[None]:
        """Repeats the statements, each round in a new session, so that only the counters reliably show them."""
        over = threading.Event()

        def call() -> None:
            with psycopg.connect(url, autocommit=True) as connection:
                for statement in statements:
                    connection.execute(statement)

        def repeat() -> None:
            while not over.wait(0.1):
                call()

        call()
        thread = threading.Thread(target=repeat)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
