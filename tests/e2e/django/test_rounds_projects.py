"""Rounds of `manage.py migrate` with several databases, schemas and projects, squashed migrations and wrong settings."""

import os
import subprocess
import sys
import unittest

import django

from ..support.daemon import get_json
from .rounds import RoundsCase
from .shop import ANOTHER_VENDOR, FILL, INITIAL, PARTIES, SETTINGS, STEPS


class ProjectsTest(RoundsCase):
    def test_hosts_of_other_names_meet_at_a_barrier_whatever_the_database(self) -> None:
        for vendor in ("", ANOTHER_VENDOR):
            with self.subTest(vendor=vendor):
                shop = self.shop()
                shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
                shop.write("settings.py", SETTINGS + 'MIGRATION_QUORUM_BACKEND = "syzygy_client.quorum.SyzygyQuorum"\n')
                shop.write("shop/models.py", vendor + 'import os, socket\nsocket.gethostname = lambda: os.environ["SYZYGY_PARTY"]\n')
                self.ended(shop, shop.together("--quorum-timeout", "20", SYZYGY_PREFIX=shop.target))

    def test_projects_in_two_schemas_do_not_meet_at_a_barrier(self) -> None:
        shop = self.shop()
        shop.write("settings.py", SETTINGS + 'MIGRATION_QUORUM_BACKEND = "syzygy_client.quorum.SyzygyQuorum"\n')
        with self.postgres.connect(shop.database) as owner:
            owner.execute("CREATE SCHEMA blog")
        for party, schema in (("eu-west", "public"), ("us-east", "blog")):
            shop.waits(shop.migrate(party, quorum=2, SYZYGY_PREFIX=shop.target, PGOPTIONS=f"-c search_path={schema}"), "1 of 2 parties")

    def test_the_tests_of_a_project_keep_their_quorum_backend(self) -> None:
        shop = self.shop()
        shop.write("settings.py", SETTINGS + 'SYZYGY = {}\nMIGRATION_QUORUM_BACKEND = "syzygy.quorum.backends.cache.CacheQuorum"\n')
        shop.write("shop/models.py", "from django.test.utils import setup_test_environment\nsetup_test_environment()\n")
        shop.waits(shop.migrate("eu-west", "--quorum-timeout", "1"), "Waiting for pre-migrate quorum...")

    def test_a_router_and_deferred_sql(self) -> None:
        key = 'migrations.AddField("Order", "parent", models.ForeignKey("self", models.CASCADE, null=True))'
        shop = self.shop({"0001_initial": INITIAL, "0002_fill": FILL, "0003_key": key})
        other = f"{shop.database}_other"
        self.postgres.create_database(other)
        router = 'class Router:\n    def allow_migrate(self, db, app, **_): return db == "other"\nDATABASE_ROUTERS = [Router()]\n'
        shop.write("settings.py", SETTINGS + router)
        for alias in ("default", "other"):
            self.ended(shop, shop.together("--database", alias, SHOP_OTHER=other))
        indexes = "SELECT count(*) FROM pg_indexes WHERE tablename = 'shop_order'"
        self.assertEqual((shop.query(indexes), shop.query(indexes, other), shop.fills(other)), ([(0,)], [(2,)], 1))
        self.assertEqual(shop.recorded(), shop.recorded(other))

    def test_two_databases(self) -> None:
        shop = self.shop()
        self.postgres.create_database(f"{shop.database}_other")
        other = f"{shop.database}_other"
        self.ended(shop, shop.together(SHOP_OTHER=other))
        self.ended(shop, shop.together("--database", "other", SHOP_OTHER=other))
        for database in (shop.database, other):
            self.assertEqual((shop.recorded(database), shop.fills(database)), (list(STEPS), 1))
        names = [summary["name"] for summary in get_json(f"{self.daemon.url}/v1/targets?prefix={shop.target}")["targets"]]
        self.assertEqual(names, [shop.target, f"{shop.target}:other"])

    def test_a_copy_of_a_database_is_one_of_its_own(self) -> None:
        """Restored or cloned, as for every test environment: it does not claim to be the one that it was copied from."""
        shop = self.shop()
        self.ended(shop, shop.together("shop", "0002"))
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"CREATE DATABASE {shop.database}_copy TEMPLATE {shop.database}")
        copy = self.shop(database=f"{shop.database}_copy")
        self.ended(copy, copy.together())
        self.assertEqual((copy.recorded(), copy.fills()), (list(STEPS), 1))
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill"])
        self.ended(shop, shop.together())

    def test_a_database_that_is_made_anew_is_migrated_anew(self) -> None:
        """`dropdb; createdb`, minutes after a success under the same name: exit 0 means that it stands in this database."""
        shop = self.shop()
        self.ended(shop, shop.together())
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"DROP DATABASE {shop.database}")
            connection.execute(f"CREATE DATABASE {shop.database}")
        self.ended(shop, shop.together("--quorum-timeout", "30"))
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_role_that_may_not_make_the_fence_is_told_what_grants_it(self) -> None:
        shop = self.shop()
        with self.postgres.connect(shop.database) as owner:
            self.postgres.administer("CREATE ROLE app LOGIN")
            owner.execute("GRANT ALL ON SCHEMA public TO app")
            shop.write("settings.py", SETTINGS.replace('"USER": "postgres"', '"USER": "app"'))
            refused = shop.migrate("eu-west")
            self.assertEqual(refused.wait(), 66, refused.output())
            owner.execute(refused.output().split("can run: ")[1].encode())
        self.ended(shop, shop.together())

    def test_the_tables_are_those_of_the_syzygy_command(self) -> None:
        shop, other = self.shop(), self.shop()
        self.assertEqual(shop.migrate("eu-west", quorum=0).wait(), 0, shop.said())
        shop.write("sql/0001_one.sql", "SELECT 1;")
        migrate = subprocess.run(
            [os.environ["SYZYGY"], "migrate", "--target", other.target, "--party", "eu-west", "--quorum", "1", "--daemon", self.daemon.grpc,
             "--dir", os.path.join(shop.scratch.path, "sql"), "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{other.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertEqual(migrate.returncode, 0, migrate.stderr)
        columns = """SELECT table_name, column_name, data_type, is_nullable, column_default FROM information_schema.columns
            WHERE table_schema = 'syzygy' ORDER BY 1, 2"""
        for sql in (columns, "SELECT indexdef FROM pg_indexes WHERE schemaname = 'syzygy' ORDER BY 1", "SELECT version FROM syzygy.meta"):
            self.assertEqual(shop.query(sql), other.query(sql))

    def test_two_projects_on_one_daemon(self) -> None:
        """The same migrations, and the same target by mistake: the second project gets an error, not the result of the first."""
        shop, blog = self.shop(), self.shop()
        self.ended(shop, [*shop.together().values(), *blog.together().values()])
        self.assertEqual((shop.fills(), blog.fills()), (1, 1))
        wrong = self.shop(target=shop.target)
        refused = wrong.migrate(PARTIES[0])
        self.assertEqual(refused.wait(), 82, refused.output())
        self.assertNotIn("Traceback", refused.output())
        self.assertEqual(wrong.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])

    def test_a_way_back_and_squashed_migrations(self) -> None:
        shop = self.shop()
        self.ended(shop, shop.together())
        self.ended(shop, shop.together("shop", "0002"))
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill"])
        shop.step("0001_squashed", f"{INITIAL}, {FILL}", more='replaces = [("shop", "0001_initial"), ("shop", "0002_fill")]')
        shop.step("0003_size", STEPS["0003_size"], "0001_squashed")
        self.ended(shop, shop.together())
        self.assertEqual(sorted(shop.recorded()), ["0001_initial", "0001_squashed", "0002_fill", "0003_size", "0004_less"])
        self.assertEqual(shop.fills(), 1)

    def test_a_squashed_migration_whose_parts_were_reverted_one_by_one(self) -> None:
        shop = self.shop()
        shop.step("0001_squashed", f"{INITIAL}, {FILL}", more='replaces = [("shop", "0001_initial"), ("shop", "0002_fill")]')
        for goal in ("0001_squashed", "0001_initial", "zero", "0001_squashed"):
            self.ended(shop, [shop.migrate("eu-west", "shop", goal, quorum=0)])
        self.assertEqual(shop.fills(), 1)

    @unittest.skipIf(django.VERSION < (6, 0), "it cannot squash twice")
    def test_what_was_squashed_twice_since_it_was_applied_is_reverted(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])
        shop.step("0001_inner", INITIAL, more='replaces = [("shop", "0001_initial")]')
        shop.step("0001_outer", INITIAL, more='replaces = [("shop", "0001_inner")]')
        self.ended(shop, [shop.migrate("eu-west", "shop", "zero", quorum=0)])
        self.assertEqual(shop.recorded(), [])

    def test_plain_django(self) -> None:
        shop = self.shop()
        shop.apps = "syzygy_client"
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_the_wrong_order_of_apps_is_told(self) -> None:
        shop = self.shop()
        shop.apps = "syzygy syzygy_client"
        shop.write("settings.py", SETTINGS + 'SYZYGY = {"target": "shop"}\n')
        check = subprocess.run(
            [sys.executable, "manage.py", "check"], cwd=shop.scratch.path, env=shop.environment("eu-west"), capture_output=True, text=True
        )
        self.assertIn('Put "syzygy_client" first', check.stderr)

    def test_a_migrate_of_the_project_that_hides_ours_is_told(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        shop.write("settings.py", SETTINGS + 'SYZYGY = {}\nINSTALLED_APPS = ["shop", "syzygy_client"]\n')
        for base, told in (("django.core", True), ("syzygy_client", False)):
            shop.write("shop/management/commands/migrate.py", f"from {base}.management.commands.migrate import Command\n")
            process = shop.migrate("eu-west", quorum=0)
            self.ended(shop, [process])
            self.assertEqual("syzygy_client.W001" in process.output(), told, process.output())

    def test_sqlite(self) -> None:
        shop = self.shop()
        shop.database = os.path.join(shop.scratch.path, "shop.sqlite")
        clusters = shop.together()
        self.ended(shop, clusters)
        self.assertEqual(sum("Applying shop.0002_fill... OK" in process.output() for process in clusters.values()), 1)
        again = shop.migrate("eu-west", "--plan")
        self.assertEqual(again.wait(), 0)
        self.assertIn("No planned migration operations", again.output())
