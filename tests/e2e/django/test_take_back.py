"""A mistaken removal is undone in two regions, before and after its drop, with only the commands that the messages print."""

import re
import unittest

from ..support.daemon import post_json
from .developer import DeveloperCase

NOTE, SIZE = 'note = TextField(default="")', "size = IntegerField(null=True)"
SETTINGS = 'SYZYGY = {"regions": ["eu", "us"]}\nSYZYGY_KEEP_DROPPED = "7d"\n'


class UndoTest(DeveloperCase):
    def setUp(self):
        """v2 removes two fields, one of them by mistake, and has been deployed in eu."""
        super().setUp()
        self.settings(SETTINGS)
        self.running = {}
        for release, fields in (("v1", [NOTE, SIZE]), ("v2", [])):
            self.models(Order=fields)
            self.manage("makemigrations", "--noinput")
            self.build(release)
        self.deploy("v1", "eu", "us")
        self.site.query("INSERT INTO shop_order (note, size) SELECT 'note ' || n, n FROM generate_series(1, 50) n RETURNING id")
        self.deploy("v2", "eu")
        self.models(Order=[NOTE])

    def deploy(self, release, *regions):
        for region in regions:
            self.manage("migrate", "--pre-deploy", release=release, region=region)
            for name in filter(None, (release, self.running.get(region))):
                report = {"party": region, "release": name, "instance": f"{region}-{name}", "ended": name != release}
                post_json(f"{self.daemon.url}/v1/targets/{self.site.target}/presences", report)
            self.running[region] = release
            self.manage("migrate", "--deployed", release=release, region=region)

    def finish(self, said, *untracked):
        """v3 and the release after it deploy, and the table is as the model says."""
        self.code("Order.objects.create()", release="v2")
        self.deploy("v3", "eu", "us")
        self.follow(said, "syzygy presence gate --resume")
        self.manage("migrate", release="v3")
        self.models(Order=[NOTE, "color = TextField(null=True)"])
        self.manage("makemigrations", "--noinput")
        self.build("v4")
        self.deploy("v4", "eu", "us")
        self.assertCountEqual([f"{name}.py" for name in self.site.recorded()], self.files())
        self.assertIn("no issues", self.manage("check"))
        self.assertEqual(self.site.query("SELECT count(*) FROM shop_order WHERE note = 'note ' || id"), [(50,)])
        columns = "SELECT column_name, is_nullable, column_default FROM information_schema.columns WHERE table_name = 'shop_order'"
        self.assertCountEqual(self.site.query(columns), [("id", "NO", None), ("note", "NO", None), ("color", "YES", None), *untracked])

    def test_before_the_drop(self):
        before = self.files()
        asked = self.manage("makemigrations", "--noinput", code=3)
        self.assertEqual(self.files(), before)
        self.follow(asked, "syzygy presence gate --pause")
        self.deploy("v2", "us")
        said = self.follow(asked, "python manage.py makemigrations")
        self.manage("syzygylint", "--unapplied", "--no-cache")
        self.build("v3")
        refused = self.manage("migrate", "--pre-deploy", "--quorum", "2", release="v3", code=1)
        self.assertIn("python manage.py migrate --pre-deploy", refused)
        self.assertNotIn("warning", self.follow(said, "python manage.py migrate", release="v3"))
        self.assertIn("No migrations to apply", self.manage("migrate", "--ignore-gate", release="v2"))
        self.finish(said)

    def test_after_the_drop(self):
        self.site.query("UPDATE shop_order SET size = NULL RETURNING id")
        self.deploy("v2", "us")
        refused = self.manage("migrate", "--pre-deploy", release="v1", code=65)
        self.assertRegex(refused, r"(?s)no copy of shop_order.size.*makemigrations --take-back")
        self.assertNotIn("dropped restore", refused)
        said = self.manage("makemigrations", answers="1\n")
        self.assertRegex(said, r"(?s)gate --pause.*Should the values that order.note had")
        self.follow(said, "syzygy presence gate --pause")
        self.build("v3")
        for region in ("eu", "eu", "us"):
            refused = self.follow(said, "python manage.py migrate", release="v3", region=region, code=65)
        self.manage("migrate", "--pre-deploy", "--wait", release="v3", code=65)
        self.manage("migrate", "--pre-deploy", release="v2")
        restored = self.follow(refused, "syzygy dropped restore")
        self.assertIn("python manage.py migrate --deployed", restored)
        self.finish(said)

    def test_after_the_drop_and_a_rollback(self):
        self.deploy("v2", "us")
        restored = self.follow(self.manage("migrate", "--pre-deploy", release="v1", code=65), "syzygy dropped restore")
        self.follow(restored, "syzygy presence compatible", release="v1")
        self.deploy("v1", "eu", "us")
        with self.postgres.connect(self.site.database) as connection:
            connection.execute(re.search(r"(?s)BEGIN;.*?COMMIT;", restored)[0])
        self.assertEqual(self.code("print(Order.objects.get(id=7).note)", release="v1"), "note 7")
        said = self.follow(restored, "python manage.py makemigrations")
        self.follow(said, "syzygy presence gate --pause")
        self.build("v3")
        self.assertNotIn("warning", self.follow(said, "python manage.py migrate", release="v3"))
        self.finish(said, ("size", "YES", None))

    def test_no_hint_finishes_a_drop_whose_column_is_added_again(self):
        before = self.files()
        for said in (
            self.manage("makemigrations", "--no-take-back", "--noinput"),
            self.manage("check", code=1),
            self.manage("check", SHOP_DATABASE=str(self.root / "empty.sqlite")),
            self.manage("syzygylint", "--unapplied", "--no-cache", code=1),
            self.manage("migrate", "--pre-deploy", code=65),
        ):
            self.assertIn("--take-back", said)
            self.assertNotRegex(said, "Ship |run migrate|--ignore-gate")
        for name in self.files().keys() - before.keys():
            (self.root / "shop/migrations" / name).unlink()
        self.assertIn("Took back the removal of order.note", self.follow(said, "python manage.py makemigrations"))


if __name__ == "__main__":
    unittest.main()
