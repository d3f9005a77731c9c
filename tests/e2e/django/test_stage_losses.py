"""Which drops, labels and keys are asked about, and which casts could truncate a value. No database is needed."""

import functools
import json
import re
import sys
import tempfile
import types
import unittest
from pathlib import Path
from unittest import mock

from django.db import connection
from django.db import migrations as m
from django.db import models as f

from .in_process import loader_of

# isort: split
from syzygy_client.database.casts import cast_target
from syzygy_client.judging.inference import Inference
from syzygy_client.judging.losses import losses

PRE, POST = "pre_deploy", "post_deploy"
ID = ("id", f.BigAutoField(primary_key=True))
INITIAL = [
    m.CreateModel("Crate", [ID, ("pounds", f.IntegerField(null=True)), ("grams", f.IntegerField(null=True))], {"db_table": "crates"}),
    m.CreateModel("Report", [ID], {"managed": False}),
]
REMOVE = m.RemoveField("Crate", "pounds")
SCRATCH = m.AddField("Crate", "scratch", f.IntegerField(null=True))


class Custom(m.operations.base.Operation):
    def state_forwards(self, app_label, state):
        pass

    def database_forwards(self, app_label, schema_editor, from_state, to_state):
        schema_editor.convert()


def copy(apps, schema_editor, factor=454):
    apps.get_model("shop", "Crate").objects.update(grams=f.F("pounds") * factor)


def copy_missing(apps, schema_editor):
    apps.get_model("shop", "Crate").objects.filter(grams=None, pounds__gt=0).update(grams=1)


def opaque(apps, schema_editor):
    apps.convert()


def unrelated(apps, schema_editor):
    apps.get_model("shop", "Report").objects.all().delete()


def asked(*steps, applied=1):
    """Each step is a stage and its operations. "billing" before the stage puts it into that app, and a final string is its comment."""
    loader = loader_of(INITIAL)
    keys = [("shop", "0001")]
    with tempfile.TemporaryDirectory() as directory, mock.patch.dict(sys.modules):
        for number, step in enumerate(steps, 2):
            app, stage, *operations = step if step[0] == "billing" else ("shop", *step)
            module = sys.modules[f"migration_{number}"] = types.ModuleType(f"migration_{number}")
            module.__file__ = f"{directory}/{number}.py"
            Path(module.__file__).write_text(operations.pop() if isinstance(operations[-1], str) else "")
            attributes = {"__module__": module.__name__, "stage": stage, "operations": operations}
            migration = type("Migration", (m.Migration,), attributes)(f"{number:04}", app)
            keys.append((app, migration.name))
            loader.graph.add_node(keys[-1], migration)
            loader.graph.add_dependency(migration, keys[-1], keys[-2])
        return losses(Inference(loader, connection), set(keys[applied:]))


def lost(*steps, applied=1):
    """The rule of each question for which migrate refuses the release, and the first migration that the message names."""
    return [(one.rule, int(re.findall(r"\d{4}", f"{one.why} {one.key}")[0])) for one in asked(*steps, applied=applied) if one.refuses]


def warned(*steps, applied=1):
    """The rules of the questions, none of which may stop migrate."""
    found = asked(*steps, applied=applied)
    assert not any(one.refuses for one in found), found
    return [one.rule for one in found]


def create(name, references=(), columns=(), **options):
    keys = [(table, f.ForeignKey(f"shop.{table}", f.CASCADE, null=True)) for table in references]
    return m.CreateModel(name, [ID, *keys, *((column, f.TextField(null=True)) for column in columns)], options)


def step_of(element, as_sql):
    """Renders one migration of a test vector."""
    table, _, column = str(next(iter(element.values()))).partition(".")
    if "add" in element:
        operation, sql = m.AddField(table, column, f.TextField(null=True)), f"ALTER TABLE shop_{table} ADD COLUMN {column} text"
    elif "create" in element:
        keys = "".join(f", {name}_id int REFERENCES shop_{name}" for name in element.get("references", ()))
        operation, sql = create(table, element.get("references", ()), element["columns"]), f"CREATE TABLE shop_{table} (id int{keys})"
    elif "rename" in element:
        operation, sql = m.RenameField(table, column, element["to"]), f"ALTER TABLE shop_{table} RENAME {column} TO {element['to']}"
    elif "copy" in element:
        target = element["to"].partition(".")[2]
        code = eval(f"lambda apps, _: apps.get_model('shop', '{table.title()}').objects.update({target}=f.F('{column}'))")
        operation, sql = m.RunPython(code), f"UPDATE shop_{table} SET {target} = {column}"
    elif "opaque" in element:
        operation, sql = m.RunPython(opaque), "CALL convert()"
    elif column:
        operation, sql = m.RemoveField(table, column), f"ALTER TABLE shop_{table} DROP COLUMN {column}"
    else:
        operation, sql = m.DeleteModel(table), f"DROP TABLE shop_{table}"
    comment = f"# syzygy:ignore-file {element['ignore']} because {element['reason']}\n" if "ignore" in element else ""
    return element.get("stage", POST if "drop" in element else PRE), m.RunSQL(sql) if as_sql else operation, comment


class VectorTest(unittest.TestCase):
    def test_the_vectors_that_the_program_shares(self):
        for vector in json.loads((Path(__file__).parents[2] / "vectors" / "drops.json").read_text()):
            base = (PRE, *(create(name, table.get("references", ()), table["columns"]) for name, table in vector["base"].items()))
            earlier = vector.get("earlier", [])
            for as_sql in (False, True):
                with self.subTest(vector["name"], as_sql=as_sql):
                    elements = [*earlier, *vector["release"]]
                    found = asked(base, *(step_of(one, as_sql) for one in elements), applied=2 + len(earlier))
                    self.assertEqual([elements[int(one.key[1]) - 3]["drop"] for one in found], vector["asks"])


class DropTest(unittest.TestCase):
    def test_a_release_spans_all_apps(self):
        near, far = ("billing", PRE, create("Weight", ["crate"])), ("billing", PRE, create("Weight"))
        self.assertEqual(warned(near, (POST, REMOVE)), ["unexplained-drop"])
        self.assertEqual(warned(far, (POST, REMOVE)), [])
        self.assertEqual(warned(far, (POST, m.DeleteModel("Crate"))), ["unexplained-drop"])

    def test_code_of_another_app_counts_if_it_names_the_model_or_is_not_understood(self):
        for operation, rules in (
            (m.RunPython(lambda apps, _: apps.convert(apps.get_model("shop.Crate"))), ["unexplained-drop"]),
            (m.RunSQL("CALL convert()"), ["unexplained-drop"]),
            (m.RunPython(opaque), []),
            (m.RunSQL("INSERT INTO a SELECT * FROM b"), []),
        ):
            with mock.patch("syzygy_client.judging.drops.is_third_party", lambda _: False):  # billing is not installed
                self.assertEqual(warned(("billing", PRE, operation), (POST, REMOVE)), rules)

    def test_a_custom_operation_may_copy(self):
        self.assertEqual(warned((PRE, Custom()), (POST, REMOVE)), ["unexplained-drop"])

    def test_a_many_to_many_field_is_a_table(self):
        many = m.AddField("Crate", "labels", f.ManyToManyField("shop.Label"))
        base = (PRE, create("Label", columns=["text"]), create("Apart"))
        self.assertEqual(warned(base, (PRE, many), (POST, m.DeleteModel("Apart")), applied=2), ["unexplained-drop"])
        self.assertEqual(warned(base, (PRE, many), (POST, m.RemoveField("Label", "text")), applied=2), ["unexplained-drop"])
        self.assertEqual(
            warned((*base, many), (PRE, create("New")), (POST, m.RemoveField("Crate", "labels")), applied=2), ["unexplained-drop"]
        )

    def test_a_foreign_key_counts_until_an_earlier_release_has_removed_it(self):
        base, unlink = (PRE, create("Label", ["crate"])), (POST, m.RemoveField("Label", "crate"))
        steps = (base, unlink, (PRE, m.AddField("Label", "pounds", f.TextField(null=True))), (POST, REMOVE))
        self.assertEqual([one.name for one in asked(*steps, applied=2)], ["crate", "pounds"])
        self.assertEqual(warned(*steps, applied=3), [])

    def test_renames_do_not_hide_a_neighbour(self):
        base = (PRE, create("Label", ["crate"]), m.RenameModel("Label", "Tag"), m.AlterModelTable("Crate", "boxes"))
        self.assertEqual(
            warned(base, (PRE, m.AddField("Tag", "a", f.TextField(null=True))), (POST, REMOVE), applied=2), ["unexplained-drop"]
        )

    def test_sql_that_drops_in_a_block_or_erases_what_was_copied(self):
        self.assertEqual(
            warned((POST, m.RunSQL("DO $$ BEGIN IF true THEN ALTER TABLE crates DROP pounds; END IF; END $$"))), ["copy-loses-writes"]
        )
        self.assertEqual(warned((POST, m.RunSQL("DO $$ BEGIN UPDATE crates SET pounds = 0; END $$"))), [])
        for copying, erasing in (
            ("UPDATE crates SET grams = pounds", "UPDATE crates SET pounds = NULL"),
            ("INSERT INTO weights SELECT * FROM crates", "DELETE FROM crates WHERE id > 0"),
            ("INSERT INTO weights SELECT * FROM crates", "TRUNCATE crates"),
        ):
            self.assertEqual(warned((PRE, m.RunSQL(copying)), (POST, m.RunSQL(erasing))), ["stale-copy"])
            self.assertEqual(warned((PRE, SCRATCH), (POST, m.RunSQL(erasing))), [])

    def test_a_copy_into_a_table_of_the_same_transaction_is_exempt(self):
        archive = m.RunSQL("CREATE TABLE kept AS SELECT id, pounds FROM crates")
        self.assertEqual(warned((POST, archive, m.DeleteModel("Crate"))), [])
        self.assertEqual(len(asked((POST, archive), (POST, m.DeleteModel("Crate")))), 1)

    @unittest.skipUnless(hasattr(f, "GeneratedField"), "Django 5.0 added it")
    def test_a_generated_field_is_exempt(self):
        twice = f.GeneratedField(expression=f.F("pounds") * 2, output_field=f.IntegerField(), db_persist=True)
        self.assertEqual(
            warned((PRE, m.AddField("Crate", "twice", twice)), (PRE, SCRATCH), (POST, m.RemoveField("Crate", "twice")), applied=2), []
        )

    def test_an_earlier_release_counts_only_if_it_names_the_model_and_the_field(self):
        seed = m.RunPython(lambda apps, _: (apps.get_model("shop", "Pounds").objects.create(), apps.get_model("shop", "Crate")))
        for operation in (seed, m.RunPython(opaque), m.RunSQL("UPDATE crates SET pounds = grams / 454 WHERE pounds IS NULL")):
            self.assertEqual(warned((PRE, operation), (POST, REMOVE), applied=2), [])

    def test_a_comment_for_several_drops_names_each(self):
        for comment, left in (
            ("dropped-data because they are unused", ["pounds", "grams"]),
            ("dropped-data because crate.grams is unused", ["pounds"]),
            ("dropped-data because pounds and grams are unused", []),
            ("stale-copy because they are unrelated", []),
        ):
            both = (POST, REMOVE, m.RemoveField("Crate", "grams"), f"# syzygy:ignore-file {comment}\n")
            self.assertEqual([one.name for one in asked((PRE, SCRATCH), both)], left)


class PendingCopyTest(unittest.TestCase):
    def test_only_a_copy_of_an_earlier_release_stops_migrate(self):
        steps = ((PRE, SCRATCH), (POST, m.RunPython(copy)), (POST, REMOVE))
        self.assertEqual(warned(*steps), ["copy-loses-writes"])
        self.assertEqual(lost(*steps, applied=2), [("copy-loses-writes", 3)])
        self.assertEqual(warned(*steps, applied=3), [])
        self.assertEqual(warned((POST, m.RunPython(copy), REMOVE)), ["copy-loses-writes"])
        self.assertEqual(warned((POST, m.RunPython(opaque)), (POST, REMOVE)), ["unexplained-drop"])

    def test_giving_up_the_source_does_not_protect_the_target(self):
        for rule, count in (("dropped-data", 1), ("copy-loses-writes", 0)):
            self.assertEqual(len(lost((POST, m.RunPython(copy)), (POST, REMOVE, f"# syzygy:ignore-file {rule} because so\n"))), count)


class UniqueKeyTest(unittest.TestCase):
    def test_every_kind_of_key_is_asked_about_until_the_author_decides(self):
        for operation in (
            m.AddConstraint("Crate", f.UniqueConstraint(fields=["pounds"], name="u")),
            m.AddConstraint("Crate", f.UniqueConstraint(f.F("pounds") * 2, name="u")),
            m.AlterUniqueTogether("Crate", {("pounds", "grams")}),
            m.AlterField("Crate", "pounds", f.IntegerField(null=True, unique=True)),
        ):
            self.assertEqual(warned((None, operation)), ["late-unique"])
            self.assertEqual(warned((None, operation, "# syzygy:ignore-file late-unique because nothing upserts\n")), [])
            self.assertEqual(warned((POST, operation)) + warned((PRE, operation)) + warned((None, operation), applied=0), [])

    def test_a_key_that_only_changes_its_form_is_not_asked_about(self):
        again = m.AddConstraint("Crate", f.UniqueConstraint(fields=["grams", "pounds"], name="u"))
        together = (PRE, m.AlterUniqueTogether("Crate", {("pounds", "grams")}))
        self.assertEqual(warned(together, (None, m.AlterUniqueTogether("Crate", set()), again), applied=2), [])


class StaleCopyTest(unittest.TestCase):
    def test_every_kind_of_copy(self):
        for operation in (
            m.RunPython(copy),
            m.RunPython(opaque),
            m.RunPython(functools.partial(copy, factor=1)),
            m.SeparateDatabaseAndState([m.RunPython(copy)]),
            m.RunSQL("UPDATE crates SET grams = pounds * 454"),
            m.RunSQL([("insert into weights select * from crates where id > %s", [0])]),
            m.RunSQL("CREATE TABLE archive AS SELECT * FROM crates"),
            m.RunSQL("DO $$ BEGIN UPDATE crates SET grams = pounds; END $$"),
            m.RunSQL("CALL convert()"),
        ):
            with self.subTest(operation):
                self.assertEqual(lost((PRE, operation), (POST, REMOVE)), [("stale-copy", 2)])

    def test_every_kind_of_removal(self):
        for stage, *operations in (
            (PRE, REMOVE),
            (POST, m.DeleteModel("Crate")),
            (POST, m.SeparateDatabaseAndState([REMOVE])),
            (POST, m.RenameField("Crate", "pounds", "old"), m.RemoveField("Crate", "old")),
            (POST, m.RunSQL('ALTER TABLE "crates" DROP CONSTRAINT k, DROP COLUMN IF EXISTS "pounds"')),
            (POST, m.RunSQL("DROP TABLE IF EXISTS public.crates CASCADE")),
            (POST, REMOVE, m.RunPython(copy)),
            (POST, m.RunPython(unrelated), REMOVE),
            (POST, m.RunPython(m.RunPython.noop), REMOVE),
        ):
            with self.subTest(operations):
                self.assertEqual(lost((PRE, m.RunPython(copy)), (stage, *operations)), [("stale-copy", 2)])

    def test_a_second_copy_is_no_answer(self):
        self.assertEqual(lost((PRE, m.RunPython(copy)), (POST, m.RunPython(copy_missing)), (POST, REMOVE)), [("stale-copy", 2)])
        self.assertEqual(lost((PRE, m.RunPython(copy)), (PRE, m.RunPython(copy)), (POST, REMOVE)), [("stale-copy", 3)])

    def test_what_loses_nothing_is_not_asked(self):
        early, scratch = (PRE, m.RunPython(copy)), SCRATCH
        for steps in (
            [(PRE, REMOVE), early],
            [(PRE, m.RunPython(m.RunPython.noop)), (POST, REMOVE)],
            [(PRE, m.RunSQL("CREATE INDEX i ON crates (pounds); UPDATE crates SET grams = 0")), (POST, REMOVE)],
            [(PRE, scratch), early, (POST, m.RemoveField("Crate", "scratch"))],
            [(PRE, scratch), early, (POST, m.RunSQL("ALTER TABLE crates DROP scratch"))],
            [(PRE, m.CreateModel("A", [ID]), m.RenameModel("A", "B")), early, (POST, m.DeleteModel("B"))],
            [early, (POST, m.DeleteModel("Report"))],
            [early, (POST, m.RunSQL("ALTER TABLE crates ALTER pounds DROP DEFAULT, ALTER pounds DROP NOT NULL"))],
        ):
            with self.subTest(steps):
                self.assertEqual(asked(*steps), [])

    def test_a_copy_that_has_run_and_a_new_app_are_not_refused(self):
        for applied in (0, 2):
            self.assertEqual(lost((PRE, m.RunPython(copy)), (POST, REMOVE), applied=applied), [])


class ContentTypeTest(unittest.TestCase):
    def test_a_rename_is_asked_in_either_stage(self):
        rename = m.RenameModel("Crate", "Box")
        for stage in (None, PRE, POST):
            for operation in (
                rename,
                m.RenameModel("Report", "Summary"),
                *(m.SeparateDatabaseAndState(part, [rename]) for part in ([], [rename])),
            ):
                self.assertEqual(lost((stage, operation)), [("rename-content-type", 2)])

    def test_a_table_that_passes_to_another_model_is_asked_about(self):
        leaves = m.SeparateDatabaseAndState(state_operations=[m.DeleteModel("Crate")])
        renames = m.SeparateDatabaseAndState([m.AlterModelTable("Crate", "billing_crate")], [m.DeleteModel("Crate")])
        renames_by_sql = m.RunSQL("ALTER TABLE crates RENAME TO billing_crate", state_operations=[m.DeleteModel("Crate")])
        for old, options in ((leaves, {"db_table": "crates"}), (renames, {}), (renames_by_sql, {})):
            steps = [(PRE, old), ("billing", PRE, m.SeparateDatabaseAndState(state_operations=[create("Crate", **options)]))]
            for ordered in (steps, steps[::-1]):
                self.assertEqual(warned(*ordered), ["rename-content-type"])
            self.assertEqual(warned(*steps, applied=0), [])

    def test_a_second_model_for_a_table_is_not_asked_about(self):
        self.assertEqual(warned((PRE, create("View", db_table="crates", managed=False)), (POST, m.DeleteModel("View"))), [])

    def test_a_content_type_that_keeps_its_name_is_not_asked(self):
        self.assertEqual(asked((PRE, m.RenameModel("Crate", "CRATE"))), [])
        self.assertEqual(asked((PRE, m.SeparateDatabaseAndState([m.RenameModel("Crate", "Box")]))), [])


class CastTest(unittest.TestCase):
    def test_the_length_limit_is_left_out(self):
        for written, target in {
            "varchar(10)": "varchar",
            "CHARACTER VARYING (10)": "varchar",
            "char(3)": "bpchar",
            "char": "bpchar",
            "varchar(10)[3][]": "varchar[]",
            "character(2) ARRAY": "bpchar[]",
            "bit(8)": "varbit",
            "bit varying(8)[]": "varbit[]",
            "numeric(5, 2)": "numeric(5, 2)",
            "character_class": "character_class",
        }.items():
            self.assertEqual(cast_target(written, False), target)
        self.assertEqual(cast_target("bit(8)", True), "bit(8)")


def untrack(*operations):
    return m.SeparateDatabaseAndState(state_operations=list(operations))


class StateOnlyRemovalTest(unittest.TestCase):
    COPY, LEAVE, DROP = (PRE, m.RunPython(copy)), (PRE, untrack(REMOVE)), (POST, m.RunSQL("ALTER TABLE crates DROP COLUMN pounds"))
    ANSWER = "# syzygy:ignore-file stale-copy because nothing writes it"

    def test_it_is_asked_about_when_it_leaves_the_models(self):
        self.assertEqual(warned(self.COPY, self.LEAVE), ["stale-copy"])
        self.assertEqual(warned((PRE, SCRATCH, m.RunSQL("", state_operations=[REMOVE]))), ["unexplained-drop"])
        self.assertEqual(warned((PRE, create("Box"), untrack(REMOVE, m.DeleteModel("Crate")))), ["unexplained-drop"])
        unmanaged = m.AlterModelOptions("Crate", {"managed": False})
        self.assertEqual(warned((PRE, create("Box"), unmanaged, m.DeleteModel("Crate"))), ["unexplained-drop"])
        self.assertEqual(warned(self.LEAVE), [])

    def test_it_is_asked_about_once(self):
        self.assertEqual(warned(self.COPY, self.LEAVE, (PRE, SCRATCH), self.DROP, applied=3), [])
        self.assertEqual([(one.key[1], one.refuses) for one in asked(self.COPY, self.LEAVE, self.DROP)], [("0004", True)])
        self.assertEqual(len(asked(self.COPY, (POST, m.SeparateDatabaseAndState([self.DROP[1]], [REMOVE])))), 1)
        self.assertEqual(asked(self.COPY, (*self.LEAVE, self.ANSWER), self.DROP), [])
        self.assertEqual(asked(self.COPY, self.LEAVE, (*self.DROP, self.ANSWER)), [])

    def test_what_another_field_or_model_takes_over_has_not_left(self):
        weight = m.AddField("Crate", "weight", f.IntegerField(null=True, db_column="pounds"))
        self.assertEqual(warned(self.COPY, (PRE, untrack(REMOVE, weight))), [])
        self.assertEqual(warned(self.COPY, (PRE, untrack(weight)), self.LEAVE), [])
        self.assertEqual(warned(self.COPY, (PRE, m.RunSQL("ALTER TABLE crates RENAME pounds TO lbs", state_operations=[REMOVE]))), [])
        moved = ("billing", PRE, untrack(INITIAL[0]))
        self.assertEqual(warned(self.COPY, (PRE, untrack(m.DeleteModel("Crate"))), moved), ["rename-content-type"])
        self.assertEqual(lost(self.LEAVE, (PRE, untrack(weight)), self.COPY, self.DROP, applied=3), [("stale-copy", 4)])


if __name__ == "__main__":
    unittest.main()
