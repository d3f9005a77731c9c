"""How generated migrations are divided into stages: the order of operations and the dependencies between apps. No database is needed."""

import unittest
from typing import Any, Dict, List, Tuple

from django.db import connection
from django.db import models as f
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.graph import MigrationGraph
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import MigrationQuestioner
from django.db.migrations.state import ModelState, ProjectState

from . import in_process  # noqa: F401

# isort: split
from syzygy_client.stages.inference import Inference
from syzygy_client.stages.split import CannotSplit, split

PRE, POST, AMBIGUOUS = "PRE_DEPLOY", "POST_DEPLOY", "AMBIGUOUS"


def model(label: str, options: "Dict[str, Any] | None" = None, **fields: Any) -> ModelState:
    app, name = label.split(".")
    return ModelState(app, name, [("id", f.BigAutoField(primary_key=True)), *fields.items()], options)


def key(to: str, **more: Any) -> Any:
    return f.ForeignKey(to, f.CASCADE, **more)


def staged(*releases: List[ModelState]) -> Dict[str, List[Tuple[str, List[str]]]]:
    """By app, the inferred stage and the operations of each migration of the last release."""
    loader = MigrationLoader(None, load=False)
    loader.graph, loader.unmigrated_apps = MigrationGraph(), set()
    questioner = MigrationQuestioner({"ask_rename": True}, specified_apps={"auth", "shop"})
    for models in releases:
        wanted = ProjectState({(one.app_label, one.name_lower): one for one in models})
        detected = MigrationAutodetector(loader.project_state(), wanted.clone(), questioner).changes(loader.graph)
        changes = split(detected, loader.project_state(), connection)
        new = {(app, one.name): one for app, migrations in changes.items() for one in migrations}
        for name, migration in new.items():
            loader.graph.add_node(name, migration)
        for name, migration in new.items():
            for parent in migration.dependencies:
                loader.graph.add_dependency(migration, name, parent)
        loader.graph.ensure_not_cyclic()
        assert not loader.detect_conflicts()
        assert not MigrationAutodetector(loader.project_state(), wanted.clone(), questioner).changes(loader.graph)
    inference = Inference(loader, connection)
    kinds = {name: inference.verdict(name).kind.name for name in new}
    for name in new:
        assert kinds[name] == POST or POST not in map(kinds.get, loader.graph.forwards_plan(name)), f"{name} waits for the deployment"
        loader.project_state(name).apps.get_models()  # fails if a dependency is missing
    return {
        app: [(kinds[app, one.name], [type(operation).__name__ for operation in one.operations]) for one in migrations]
        for app, migrations in changes.items()
    }


class SplitTest(unittest.TestCase):
    def test_changes_of_one_stage_stay_one_migration(self) -> None:
        without, with_note = [model("shop.A")], [model("shop.A", note=f.TextField(null=True))]
        self.assertEqual(staged(without, with_note), {"shop": [(PRE, ["AddField"])]})
        self.assertEqual(staged(with_note, without), {"shop": [(POST, ["RemoveField"])]})

    def test_post_deploy_operations_move_behind_the_others(self) -> None:
        old = [model("shop.A", gone=f.IntegerField()), model("shop.B", a=key("shop.A"))]
        new = [model("shop.A", {"indexes": [f.Index(fields=["size"], name="by_size")]}, size=f.IntegerField(default=1))]
        ((early, before), (late, after)) = staged(old, new)["shop"]
        self.assertEqual((early, before), (PRE, ["AlterField", "AddField", "AddIndex"]))
        self.assertEqual((late, sorted(set(after))), (POST, ["AlterField", "DeleteModel", "RemoveField"]))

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

    def test_a_rename_stays_ambiguous_and_the_rest_is_split(self) -> None:
        old = [model("shop.A", a=f.IntegerField(), note=f.TextField(null=True))]
        self.assertEqual(
            staged(old, [model("shop.A", b=f.IntegerField())]), {"shop": [(AMBIGUOUS, ["RenameField"]), (POST, ["RemoveField"])]}
        )

    def test_a_name_that_is_freed_after_the_deployment_cannot_be_taken_before(self) -> None:
        for old, new in (
            ([model("shop.A", a=f.IntegerField(null=True))], [model("shop.A", b=f.TextField(null=True, db_column="a"))]),
            ([model("shop.A", a=key("shop.A", null=True))], [model("shop.A", a=f.ManyToManyField("shop.A"))]),
        ):
            with self.assertRaisesRegex(CannotSplit, 'must follow "Remove field a from a"'):
                staged(old, new)


if __name__ == "__main__":
    unittest.main()
