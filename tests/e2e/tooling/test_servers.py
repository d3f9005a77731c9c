"""The test servers resemble production. No other test would fail if the owner became a superuser, or if autovacuum were off."""

import unittest
from contextlib import closing

import psycopg

from ..support.postgres import Postgres
from ..support.replication import Image, Server

CONDITIONS = """SELECT rolsuper OR rolcreaterole OR rolbypassrls OR rolreplication OR EXISTS (SELECT FROM pg_auth_members WHERE member = r.oid),
  datdba = r.oid, current_setting('autovacuum')
FROM pg_roles r, pg_database WHERE rolname = current_user AND datname = current_database()"""


class ServersTest(unittest.TestCase):
    def test_the_default_role_is_an_ordinary_owner_beside_autovacuum(self):
        image = self.enterContext(closing(Image()))
        for server in (self.enterContext(closing(Postgres())), self.enterContext(closing(Server(image.data)))):
            server.create_database("shop")
            for url in (server.url, server.url_of("shop")):
                with self.subTest(url), psycopg.connect(url) as connection:
                    self.assertEqual(connection.execute(CONDITIONS).fetchall(), [(False, True, "on")])


if __name__ == "__main__":
    unittest.main()
