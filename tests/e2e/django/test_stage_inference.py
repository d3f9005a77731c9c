"""The stage that syzygy_client infers for a Django migration. $SYZYGY names the program that analyses RunSQL; no database is needed."""

import os
import tempfile
import unittest
from pathlib import Path
from typing import Any, Dict, List
from unittest import mock

import django
from django.contrib.postgres import operations as postgres
from django.contrib.postgres.fields import ArrayField
from django.db import connection
from django.db import migrations as m
from django.db import models as f
from django.db.migrations.loader import MigrationLoader
from django.test import override_settings

from .in_process import loader_of

# isort: split
from syzygy_client.analysis.stage.verdict import Kind, Verdict
from syzygy_client.errors import ConfigurationError
from syzygy_client.judging.inference import Inference
from syzygy_client.operations import IgnoreMigration
from syzygy_client.stages import Stage

ID = ("id", f.BigAutoField(primary_key=True))
INITIAL = [
    m.CreateModel("Tag", [ID], {"db_table": "tags"}),
    m.CreateModel("Log", [ID], {"db_table": "logs"}),
    m.CreateModel("Report", [ID], {"managed": False}),
    m.CreateModel(
        "Order",
        [
            ID,
            ("number", f.IntegerField()),
            ("code", f.CharField(max_length=20, db_index=True)),
            ("note", f.TextField(null=True, db_column="remark")),
            ("price", f.DecimalField(max_digits=8, decimal_places=2)),
            ("sizes", ArrayField(f.IntegerField())),
            ("tag", f.ForeignKey("shop.Tag", f.CASCADE)),
            ("tags", f.ManyToManyField("shop.Tag")),
        ],
    ),
    m.RunSQL("CREATE VIEW totals AS SELECT 1 AS a; CREATE FUNCTION tidy() RETURNS void LANGUAGE sql AS 'DROP TABLE logs'"),
]
ADD = m.AddField("order", "size", f.IntegerField(null=True))
REMOVE = m.RemoveField("order", "note")
INDEX = f.Index(fields=["number"], name="by_number")


def alter(name: str, field: Any) -> List[Any]:
    return [m.AlterField("order", name, field)]


def unique(name: str) -> Any:
    return m.AddConstraint("order", f.UniqueConstraint(fields=[name], name="once"))


class Custom(m.operations.base.Operation):
    def state_forwards(self, app_label: str, state: Any) -> None:
        """It changes only the database."""


class Declared(Custom):
    stage = Stage.POST_DEPLOY


CASES: Dict[Kind, List[List[Any]]] = {
    Kind.PRE_DEPLOY: [
        [ADD],
        [ADD, IgnoreMigration(), m.AlterModelOptions("order", {"ordering": ["id"]})],
        [ADD, unique("size")],
        [m.AddField("order", "more", f.ManyToManyField("shop.Log"))],
        [m.CreateModel("A", [ID]), m.AddField("a", "x", f.IntegerField()), m.RenameModel("A", "B"), m.RemoveField("b", "x")],
        [m.AddIndex("order", INDEX)],
        [postgres.AddIndexConcurrently("order", INDEX)],
        [postgres.TrigramExtension()],
        alter("number", f.IntegerField(null=True)),
        alter("number", f.BigIntegerField()),
        alter("number", f.IntegerField(db_index=True)),
        alter("code", f.SlugField(max_length=30)),
        alter("code", f.TextField(db_index=True)),
        alter("price", f.DecimalField(max_digits=10, decimal_places=3)),
        alter("id", f.BigAutoField(primary_key=True)) + [ADD],
        [m.RunSQL("ALTER TABLE shop_order ADD x int -- a comment"), m.RunSQL([("COMMENT ON TABLE shop_order IS %s", ["a"])])],
        [m.RunSQL("DROP VIEW totals"), m.RunSQL("CREATE VIEW totals AS SELECT 1 AS a, 2 AS b")],
        [m.SeparateDatabaseAndState([ADD], [REMOVE])],
    ],
    Kind.POST_DEPLOY: [
        [REMOVE],
        [REMOVE, m.RunSQL("SET LOCAL lock_timeout = '1s'"), m.RunPython(m.RunPython.noop)],
        [m.DeleteModel("Log")],
        [unique("number")],
        [m.AlterUniqueTogether("order", {("number", "code")})],
        [m.RemoveIndex("order", "by_number"), m.AddIndex("order", INDEX)],
        [Declared()],
        alter("note", f.TextField(db_column="remark")),
        alter("number", f.PositiveIntegerField()),
        alter("number", f.IntegerField(unique=True)),
        alter("code", f.CharField(max_length=10, db_index=True)),
        alter("code", f.CharField(max_length=20)),
        alter("tag", f.ForeignKey("shop.Tag", f.CASCADE, db_constraint=False)),
        [m.RunSQL("-- syzygy:stage pre_deploy\nALTER TABLE shop_order DROP COLUMN remark")],
        [m.RunSQL("SELECT tidy()")],
        [m.SeparateDatabaseAndState([m.RunSQL(["DROP TABLE logs"])])],
    ],
    Kind.EITHER: [
        [],
        [m.RunSQL(m.RunSQL.noop)],
        [m.RenameField("order", "note", "text")],
        [m.RenameModel("Log", "Entry")],
        [m.AlterModelTable("order", "shop_order")],
        [m.DeleteModel("Report")],
        [m.SeparateDatabaseAndState(state_operations=[REMOVE])],
        alter("number", f.IntegerField(default=1, help_text="a", db_column="number")),
        alter("tag", f.ForeignKey("shop.tag", f.PROTECT, related_name="orders")),
        alter("sizes", ArrayField(f.IntegerField(), blank=True)),
    ],
    Kind.AMBIGUOUS: [
        [ADD, REMOVE],
        [ADD, m.RunSQL("DROP TABLE logs")],
        [m.AddField("order", "level", f.IntegerField(default=3))],
        [m.AddField("order", "size", f.IntegerField(null=True, default=1)), unique("size")],
        [m.RenameField("order", "number", "nr")],
        [m.RenameField("order", "tags", "labels")],
        [m.RenameModel("Order", "Sale")],
        [m.RenameModel("Tag", "Label")],
        [m.AlterModelTable("order", "orders")],
        [m.AlterOrderWithRespectTo("order", "tag")],
        [m.RunPython(print)],
        [Custom()],
        alter("number", f.TextField()),
        alter("number", f.IntegerField(db_column="nr")),
        alter("number", f.SmallIntegerField(null=True)),
        alter("price", f.DecimalField(max_digits=8, decimal_places=3)),
        alter("sizes", ArrayField(f.TextField())),
        alter("tag", f.ForeignKey("shop.Log", f.CASCADE)),
        [m.RunSQL("UPDATE shop_order SET number = 1")],
        [m.RunSQL("SELECT (")],
    ],
}
if django.VERSION >= (5, 0):
    CASES[Kind.PRE_DEPLOY] += [[m.AddField("order", "level", f.IntegerField(db_default=3))], alter("number", f.IntegerField(db_default=3))]
    CASES[Kind.AMBIGUOUS] += [
        [m.AddField("order", "level", f.IntegerField(db_default=None))],
        [m.AddField("order", "level", f.IntegerField(db_default=3, unique=True))],
    ]


def verdict(*steps: List[Any], program: str = "", **attributes: Any) -> Verdict:
    """Of the last of these migrations, which follow INITIAL."""
    return Inference(loader_of(INITIAL, *steps, **attributes), connection, program).verdict(("shop", f"{len(steps) + 1:04}"))


class InferenceTest(unittest.TestCase):
    def test_operations(self) -> None:
        for kind, cases in CASES.items():
            for operations in cases:
                with self.subTest(operations=operations):
                    found = verdict(operations)
                    self.assertEqual(found.kind, kind, found.why)
                    self.assertNotIn("_step.sql", found.why)

    def test_a_model_is_new_only_in_its_migration_or_in_further_initial_ones(self) -> None:
        create, add = [m.CreateModel("A", [ID])], [m.AddField("a", "x", f.IntegerField())]
        self.assertEqual(verdict(create, add).kind, Kind.AMBIGUOUS)
        loader = loader_of(create, add, initial=True)
        loader.graph.nodes["shop", "0001"].initial = True
        self.assertEqual(Inference(loader, connection).verdict(("shop", "0002")).kind, Kind.PRE_DEPLOY)

    def test_sql_that_is_rejected_affects_only_its_migration(self) -> None:
        index = [m.RunSQL("CREATE INDEX CONCURRENTLY i ON shop_order (number)")]
        self.assertEqual(verdict([m.RunSQL("SELECT (")], index, atomic=False).kind, Kind.PRE_DEPLOY)

    def test_variables_of_the_program_are_ignored(self) -> None:
        with mock.patch.dict(os.environ, SYZYGY_STAGES_AFTER="00002"):
            self.assertEqual(verdict([m.RunSQL("DROP TABLE logs")]).kind, Kind.POST_DEPLOY)

    @override_settings(MIGRATION_STAGES_FALLBACK={"shop": "pre_deploy"})
    def test_without_the_program_sql_is_ambiguous_despite_a_fallback(self) -> None:
        drop = [m.RunSQL("DROP TABLE logs")]
        self.assertEqual(verdict(drop, program="/nowhere/syzygy").kind, Kind.AMBIGUOUS)
        self.assertEqual(verdict(drop, program="/nowhere/syzygy", stage="post_deploy").kind, Kind.POST_DEPLOY)
        self.assertEqual(verdict([REMOVE], program="/nowhere/syzygy").kind, Kind.POST_DEPLOY)

    def test_a_program_that_does_not_tell_either_stage_gives_no_verdict(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            older = Path(directory, "syzygy")
            older.write_text(f"""#!/bin/sh\n"{os.environ["SYZYGY"]}" "$@" | sed -E 's/"either_stage":(true|false),//g'\n""")
            older.chmod(0o755)
            found = verdict([m.RunSQL("SELECT 1")], program=str(older))
        self.assertEqual(found.kind, Kind.AMBIGUOUS)
        self.assertIn("install the same version of both", found.why)

    def test_precedence(self) -> None:
        import syzygy

        for stage in (Stage.PRE_DEPLOY, "pre_deploy", syzygy.Stage.PRE_DEPLOY):
            with override_settings(MIGRATION_STAGES_OVERRIDE={"shop.0002": "post_deploy"}):
                self.assertEqual(verdict([REMOVE], stage=stage).kind, Kind.PRE_DEPLOY)
        for name, entries, operations, kind in (
            ("MIGRATION_STAGES_OVERRIDE", {"shop": "post_deploy"}, [ADD], Kind.POST_DEPLOY),
            ("MIGRATION_STAGES_OVERRIDE", {"shop": "post_deploy", "shop.0002": "pre_deploy"}, [REMOVE], Kind.PRE_DEPLOY),
            ("MIGRATION_STAGES_FALLBACK", {"shop": "post_deploy"}, [ADD], Kind.PRE_DEPLOY),
            ("MIGRATION_STAGES_FALLBACK", {"shop.0002": "post_deploy"}, [ADD, REMOVE], Kind.POST_DEPLOY),
            ("SYZYGY_STAGES_AFTER", {"shop": "0002"}, [ADD, REMOVE], Kind.PRE_DEPLOY),
            ("SYZYGY_STAGES_AFTER", {"shop": "0001_initial"}, [ADD, REMOVE], Kind.AMBIGUOUS),
        ):
            with self.subTest(name=name, entries=entries), override_settings(**{name: entries}):
                self.assertEqual(verdict(operations).kind, kind)

    def test_third_party_fallback(self) -> None:
        loader = MigrationLoader(None)
        for settings, kind in (
            ({}, Kind.PRE_DEPLOY),
            ({"MIGRATION_THIRD_PARTY_STAGES_FALLBACK": Stage.POST_DEPLOY}, Kind.POST_DEPLOY),
            ({"MIGRATION_THIRD_PARTY_STAGES_FALLBACK": None}, Kind.AMBIGUOUS),
            ({"MIGRATION_STAGES_FALLBACK": {"contenttypes": "post_deploy"}}, Kind.POST_DEPLOY),
            ({"SETTINGS_MODULE": "django.settings"}, Kind.AMBIGUOUS),  # the project itself is the installed package
        ):
            with self.subTest(settings), override_settings(**settings):
                self.assertEqual(Inference(loader, connection).verdict(("contenttypes", "0002_remove_content_type_name")).kind, kind)

    def test_invalid_values_are_named(self) -> None:
        with self.assertRaisesRegex(ConfigurationError, "the stage of shop.0002 must be"):
            verdict([], stage="later")
        for name, value in (
            ("MIGRATION_STAGES_OVERRIDE", ["shop"]),
            ("MIGRATION_STAGES_FALLBACK", {"shop": 1}),
            ("MIGRATION_THIRD_PARTY_STAGES_FALLBACK", True),
            ("SYZYGY_STAGES_AFTER", {"shop": "latest"}),
        ):
            with override_settings(**{name: value}), self.assertRaisesRegex(ConfigurationError, f"^{name}.* must be"):
                verdict([])


if __name__ == "__main__":
    unittest.main()
