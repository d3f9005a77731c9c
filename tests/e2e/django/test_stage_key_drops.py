"""A pre-deploy fill passes the pending drop of a unique key, unless the key could reject what it writes. No database is needed."""

import importlib.util
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from django.db import connection
from django.db import migrations as m
from django.db import models as f
from django.db.migrations.graph import MigrationGraph

from .test_stage_losses import POST, PRE

# isort: split
from syzygy_client.judging.branching import Branching
from syzygy_client.judging.inference import Inference
from syzygy_client.operations import ForEachRow


def crate(label=None, **options):
    fields = [("id", f.AutoField(primary_key=True)), ("site", f.IntegerField()), ("season", f.IntegerField())]
    return m.CreateModel("Crate", [*fields, ("label", label or f.IntegerField())], options)


DROPS = {
    "together": (crate(unique_together={("site", "label")}), m.AlterUniqueTogether("Crate", set())),
    "constraint": (crate(constraints=[f.UniqueConstraint(fields=["site", "label"], name="k")]), m.RemoveConstraint("Crate", "k")),
    "field": (crate(f.IntegerField(unique=True)), m.AlterField("Crate", "label", f.IntegerField())),
}
FILL, LAST = ("shop", "0003"), ("shop", "0002")


def branching(*steps):
    graph = MigrationGraph()
    for number, (stage, operation) in enumerate(steps, 1):
        migration = m.Migration(f"{number:04}", "shop")
        migration.stage, migration.operations = stage, [operation]
        graph.add_node(("shop", migration.name), migration)
        if number > 1:
            graph.add_dependency(migration, ("shop", migration.name), ("shop", f"{number - 1:04}"))
    return Branching(Inference(SimpleNamespace(graph=graph, unmigrated_apps=set()), connection))


class KeyDropTest(unittest.TestCase):
    def loop(self, body):
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "fill.py")
        path.write_text(f"def fill(apps, row):\n    Crate = apps.get_model('shop', 'Crate')\n    {body}\n")
        spec = importlib.util.spec_from_file_location(path.parent.name, path)
        module = importlib.util.module_from_spec(spec)
        self.enterContext(mock.patch.dict(sys.modules, {spec.name: module}))
        spec.loader.exec_module(module)
        return ForEachRow("Crate", module.fill)

    def check(self, passes, *codes):
        for code in codes:
            for kind, (creation, drop) in DROPS.items():
                with self.subTest(code, key=kind):
                    fill = m.RunSQL(code) if code[:6].isupper() and code[:6].isalpha() else self.loop(code)
                    self.assertEqual(bool(branching((PRE, creation), (POST, drop), (PRE, fill)).advice(FILL, LAST)), passes)

    def test_code_that_only_reads_the_fields_of_the_key_passes(self):
        self.check(
            True,
            "row.season = row.label % 4; row.save(update_fields=['season'])",
            "Crate.objects.filter(label=row.label).update(season=F('label'))",
            "UPDATE shop_crate SET season = label % 4 WHERE label = 7",
        )

    def test_code_that_assigns_a_field_of_the_key_waits(self):
        self.check(
            False,
            "row.label = 1; row.save()",
            "row.label += 1; row.save()",
            "setattr(row, 'label', 1); row.save()",
            "Crate.objects.update(label=1)",
            "Crate.objects.update(**{'label': 1})",
            "UPDATE shop_crate SET season = 1, label = 1",
            "UPDATE shop_crate SET (season, label) = (1, 1)",
        )

    def test_code_that_inserts_rows_waits(self):
        self.check(
            False,
            "Crate.objects.create(season=2)",
            "Crate(season=2).save()",
            "type(row)(season=2).save()",
            "row.pk = None; row.save()",
            "INSERT INTO shop_crate SELECT * FROM spare",
        )

    def test_no_edit_is_advised_that_leaves_the_fill_behind_another_pending_migration(self):
        creation, drop = DROPS["together"]
        index = m.AddIndex("Crate", f.Index(fields=["season"], name="i"))
        found = branching((PRE, creation), (POST, drop), (POST, index), (PRE, self.loop("row.label = 1")))
        fill, blocker = ("shop", "0004"), ("shop", "0003")
        self.assertEqual(found.advice(fill, blocker, {LAST, blocker, fill}), "")
        self.assertIn('with ("shop", "0002")', found.advice(fill, blocker, {blocker, fill}))


if __name__ == "__main__":
    unittest.main()
