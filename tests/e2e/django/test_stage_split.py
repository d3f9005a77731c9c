"""How generated migrations are divided into stages: the order of operations and the dependencies between apps. No database is needed."""

import copy
import unittest
from typing import Any, Dict, List, Tuple

import django
from django.contrib.postgres.fields import ArrayField
from django.db import connection
from django.db import models as f
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.graph import MigrationGraph
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import MigrationQuestioner
from django.db.migrations.state import ModelState, ProjectState

from . import in_process  # noqa: F401

# isort: split
from syzygy_client.authoring.split import Staged, split
from syzygy_client.judging.inference import Inference
from syzygy_client.stages import Stage

PRE, POST, QUESTION, NONE = "PRE_DEPLOY", "POST_DEPLOY", "a question", "no stage"


def model(label: str, options: "Dict[str, Any] | None" = None, **fields: Any) -> ModelState:
    app, name = label.split(".")
    return ModelState(app, name, [("id", f.BigAutoField(primary_key=True)), *fields.items()], options)


def key(to: str, **more: Any) -> Any:
    return f.ForeignKey(to, f.CASCADE, **more)


def developed(*runs: List[ModelState]) -> Tuple[MigrationLoader, List[Staged]]:
    """Runs makemigrations for each list of models. Returns all migrations, and those of the last run."""
    loader = MigrationLoader(None, load=False)
    loader.graph, loader.unmigrated_apps = MigrationGraph(), set()
    for models in runs:
        answers = {"ask_rename": True, "ask_rename_model": any("db_table" in one.options for one in models)}
        questioner = MigrationQuestioner(answers, specified_apps={"auth", "shop"})
        wanted = ProjectState({(one.app_label, one.name_lower): one for one in models})
        detected = MigrationAutodetector(loader.project_state(), copy.deepcopy(wanted), questioner).changes(loader.graph)
        result = split(detected, Inference(loader, connection), lambda _: f.NOT_PROVIDED)
        for one in result:
            one.migration.stage = one.stage
            loader.graph.add_node((one.migration.app_label, one.migration.name), one.migration)
        for migration in (one.migration for one in result):
            for parent in migration.dependencies:
                loader.graph.add_dependency(migration, (migration.app_label, migration.name), parent)
        loader.graph.ensure_not_cyclic()
        assert not loader.detect_conflicts()
        assert not MigrationAutodetector(loader.project_state(), wanted.clone(), questioner).changes(loader.graph)
    return loader, result


def staged(*runs: List[ModelState]) -> Dict[str, List[Tuple[str, List[str]]]]:
    """By app, the stage and the operations of each migration of the last run. No pre-deploy one may wait for a post-deploy one."""
    loader, result = developed(*runs)
    found: Dict[str, List[Tuple[str, List[str]]]] = {}
    for migration, stage, question, *_ in result:
        name = (migration.app_label, migration.name)
        before = [loader.graph.nodes[one].stage for one in loader.graph.forwards_plan(name)]
        assert stage is not Stage.PRE_DEPLOY or Stage.POST_DEPLOY not in before, f"{name} waits for the deployment"
        loader.project_state(name).apps.get_models()  # fails if a dependency is missing
        kind = stage.name if stage else QUESTION if question else NONE
        found.setdefault(name[0], []).append((kind, [type(operation).__name__ for operation in migration.operations]))
    return found


def checked(condition: f.Q) -> List[ModelState]:
    check = f.CheckConstraint(name="c", **{"condition" if django.VERSION >= (5, 1) else "check": condition})
    return [model("shop.A", {"constraints": [check]}, a=f.IntegerField(), b=f.IntegerField())]


class SplitTest(unittest.TestCase):
    def test_changes_of_one_stage_stay_one_migration(self) -> None:
        without, with_note = [model("shop.A")], [model("shop.A", note=f.TextField(null=True))]
        self.assertEqual(staged(without, with_note), {"shop": [(PRE, ["AddField"])]})
        self.assertEqual(staged(with_note, without), {"shop": [(POST, ["RemoveField"])]})

    def test_post_deploy_operations_move_behind_the_others(self) -> None:
        old = [model("shop.A", gone=f.TextField(null=True)), model("shop.B", a=key("shop.A"))]
        new = [model("shop.A", {"indexes": [f.Index(fields=["size"], name="by_size")]}, size=f.IntegerField(null=True))]
        ((early, before), (late, after)) = staged(old, new)["shop"]
        self.assertEqual((early, sorted(before)), (PRE, ["AddField", "AddIndex", "AlterField"]))
        self.assertEqual((late, sorted(set(after))), (POST, ["DeleteModel", "RemoveField"]))

    def test_an_index_is_replaced_after_the_deployment(self) -> None:
        def indexed(name: str) -> List[ModelState]:
            return [model("shop.A", {"indexes": [f.Index(fields=[name], name="i")]}, a=f.IntegerField(), b=f.IntegerField())]

        self.assertEqual(staged(indexed("a"), indexed("b")), {"shop": [(POST, ["RemoveIndex", "AddIndex"])]})

    def test_a_key_moves_to_a_model_of_another_app(self) -> None:
        old = [model("auth.Old"), model("auth.Kept"), model("shop.A", old=key("auth.Old"))]
        new = [model("auth.New"), model("auth.Kept"), model("shop.A", new=key("auth.New", default=1))]
        self.assertEqual(
            {app: [stage for stage, _ in migrations][-1] for app, migrations in staged(old, new).items()}, {"auth": POST, "shop": POST}
        )

    def test_new_models_that_refer_to_each_other_are_pre_deploy(self) -> None:
        old = [model("auth.Kept"), model("shop.Kept")]
        circle = [model("auth.A", b=key("shop.B")), model("shop.B", a=key("auth.A"))]
        for releases in ([circle], [old, old + circle]):
            stages = [stage for migrations in staged(*releases).values() for stage, _ in migrations]
            self.assertEqual(stages, [PRE] * 3)

    def test_a_rename_is_a_question_and_the_rest_is_split(self) -> None:
        old = [model("shop.A", a=f.IntegerField(), note=f.TextField(null=True))]
        self.assertEqual(
            staged(old, [model("shop.A", b=f.IntegerField())]), {"shop": [(QUESTION, ["RenameField"]), (POST, ["RemoveField"])]}
        )

    def test_a_name_that_is_freed_after_the_deployment_cannot_be_taken_before(self) -> None:
        for old, new in (
            ([model("shop.A", a=f.IntegerField(null=True))], [model("shop.A", b=f.TextField(null=True, db_column="a"))]),
            ([model("shop.A", a=key("shop.A", null=True))], [model("shop.A", a=f.ManyToManyField("shop.A"))]),
        ):
            self.assertIn('only after "Remove field a from a"', developed(old, new)[1][-1].question)

    def test_a_field_that_contains_a_field_does_not_prevent_splitting(self) -> None:
        array = model("shop.B", sizes=ArrayField(f.IntegerField()))
        found = staged([array, model("shop.A", a=f.IntegerField(default=1))], [array, model("shop.A")])
        self.assertEqual([stage for stage, _ in found["shop"]], [PRE, POST])

    @unittest.skipIf(django.VERSION < (5, 0), "GeneratedField needs Django 5.0")
    def test_a_generated_field_gets_no_default(self) -> None:
        double = f.GeneratedField(expression=f.F("id") * 2, output_field=f.BigIntegerField(), db_persist=True)
        self.assertEqual(staged([model("shop.A")], [model("shop.A", double=double)]), {"shop": [(PRE, ["AddField"])]})

    def test_a_check_is_replaced_in_the_stage_that_suits_both_releases(self) -> None:
        replace = ["RemoveConstraint", "AddConstraint"]
        for old, new, stages in (
            (f.Q(a__in=[1]), f.Q(a__in=[1, 2]), [PRE]),
            (f.Q(a=1), f.Q(a__in=[1, 2]), [PRE]),
            (f.Q(a__gte=1), f.Q(a__gte=0) | f.Q(b=0), [PRE]),
            (f.Q(a__lt=9), f.Q(a__lt=5, b=1), [POST]),
            (f.Q(a__in=[1, 2]), f.Q(a__in=[2, 3]), [PRE, POST]),
            (~f.Q(a__in=[1]), ~f.Q(a__in=[1, 2]), [PRE, POST]),
        ):
            with self.subTest(old=old, new=new):
                self.assertEqual(staged(checked(old), checked(new)), {"shop": [(stage, replace) for stage in stages]})

    def test_removing_uniqueness_is_a_question_unless_new_code_keeps_it(self) -> None:
        def pair(options: Dict[str, Any], null: bool = False) -> List[ModelState]:
            return [model("shop.A", options, a=f.IntegerField(), b=f.IntegerField(default=1, null=null))]

        together, without_b = {"unique_together": {("a", "b")}}, [model("shop.A", a=f.IntegerField())]
        for old, new, stages in (
            ([model("shop.A", a=f.IntegerField(unique=True))], without_b, [QUESTION]),
            (pair(together), pair({}), [QUESTION]),
            (pair(together), without_b, [PRE, QUESTION, POST]),
            (pair(together, null=True), without_b, [POST]),
            (pair(together), pair({"constraints": [f.UniqueConstraint(fields=["a"], name="u")]}), [POST]),
        ):
            with self.subTest(old=old[0].options, new=new[0].options):
                self.assertEqual([stage for stage, _ in staged(old, new)["shop"]], stages)

    def test_a_removed_field_without_a_harmless_default_is_a_question(self) -> None:
        for field in (f.IntegerField(), f.TextField(unique=True, default=""), f.TextField(default=input), key("shop.A")):
            with self.subTest(field.deconstruct()):
                found = staged([model("shop.A", a=field)], [model("shop.A")])
                self.assertEqual(found, {"shop": [(QUESTION, ["AlterField"]), (POST, ["RemoveField"])]})

    def test_one_field_changes_in_both_stages(self) -> None:
        _, result = developed([model("shop.A", a=f.CharField(max_length=5, db_index=True))], [model("shop.A", a=f.CharField(max_length=9))])
        fields = [(one.stage.name, one.migration.operations[0].field) for one in result]
        self.assertEqual([(stage, field.max_length, field.db_index) for stage, field in fields], [(PRE, 9, True), (POST, 9, False)])

    def test_a_renamed_model_that_keeps_its_table_needs_no_stage(self) -> None:
        found = staged([model("shop.A")], [model("shop.B", {"db_table": "shop_a"})])
        self.assertEqual(found, {"shop": [(NONE, ["AlterModelTable", "RenameModel"])]})

    def test_another_app_depends_on_the_rename_of_a_model(self) -> None:
        old = [model("shop.A"), model("auth.User", gone=key("shop.A", null=True))]
        new = [model("shop.B", {"db_table": "shop_a"}), model("auth.User", added=key("shop.B", default=1))]
        stage, operations = staged(old, new)["auth"][0]
        self.assertEqual((stage, operations[:2]), (PRE, ["AlterField", "AddField"]))

    def test_a_rename_follows_the_migrations_of_other_apps_that_use_the_old_name(self) -> None:
        old = [model("auth.A"), model("shop.Order", a=key("auth.A"))]
        new = [model("auth.B", {"db_table": "auth_a"}), model("shop.Order", a=key("auth.B"), note=f.TextField(null=True))]
        loader, result = developed(old, new)
        rename = next(one.migration for one in result if one.migration.app_label == "auth")
        self.assertIn("shop", [app for app, _ in loader.graph.forwards_plan(("auth", rename.name))])

    def test_a_later_run_passes_the_post_deploy_migration_of_an_earlier_one(self) -> None:
        runs = [model("shop.A", a=f.TextField(null=True))], [model("shop.A")]
        self.assertEqual(staged(*runs, [model("shop.A", b=f.TextField(null=True))]), {"shop": [(PRE, ["AddField"]), (NONE, [])]})
        other_app = [model("shop.A"), model("auth.B", a=key("shop.A"))]
        self.assertEqual(staged(*runs, other_app), {"auth": [(PRE, ["CreateModel"])]})

    def test_an_app_keeps_one_leaf_when_another_app_leads_to_the_old_one(self) -> None:
        kept, user = model("shop.C"), model("auth.User")
        runs = (
            [model("shop.A", a=f.TextField(null=True)), model("shop.C", c=f.TextField(null=True)), user],
            [model("shop.A"), model("shop.C", c=f.TextField(null=True)), user],
            [model("shop.A"), kept, user],
            [model("shop.A"), kept, model("auth.User", a=key("shop.A", default=1))],
            [model("shop.B", {"db_table": "other"}), kept, model("auth.User", a=key("shop.B", default=1))],
        )
        self.assertEqual(developed(*runs)[0].detect_conflicts(), {})

    def test_a_later_run_waits_for_a_post_deploy_migration_that_frees_its_name(self) -> None:
        runs = [model("shop.A", a=f.TextField(null=True))], [model("shop.A")], [model("shop.A", a=f.IntegerField(null=True))]
        ((migration, _, _, waits_for, _),) = developed(*runs)[1]
        self.assertEqual((migration.dependencies, waits_for), ([("shop", "0002_remove_a_a")], (("shop", "0002_remove_a_a"),)))


if __name__ == "__main__":
    unittest.main()
