"""Between the stages, new code gets the same results as on the final schema, unless the author was asked about the key.

One project holds an app for each shape of key_shapes.py, so each command runs once. $SYZYGYD and $SYZYGY name the binaries.
"""

import json
import re
import unittest

from .developer import DeveloperCase
from .key_shapes import SHAPES

STAGE_QUESTION = "drop-unique"  # its answer is the stage of its migration

# Runs each app's code and prints the rows of its models, or the error. The changes are rolled back unless KEEP is set.
RUN = """
import importlib, json, os
from django.apps import apps
from django.db import Error, connection, transaction
results = {}
for app, code in json.loads(os.environ["CODE"]).items():
    try:
        with transaction.atomic():
            exec(code, dict(vars(importlib.import_module(app + ".models"))))
            connection.check_constraints()
            results[app] = {model.__name__: model.objects.count() for model in apps.get_app_config(app).get_models()}
            transaction.set_rollback(not os.environ["KEEP"])
    except Error as error:
        results[app] = str(error)
print(json.dumps(results))
"""

FILLED_KEY = """
from django.db import migrations, models
class Migration(migrations.Migration):
    dependencies = [("new_key", "0001_initial")]
    operations = [
        migrations.AddField("Ticket", "code", models.TextField(null=True)),
        migrations.RunSQL("UPDATE new_key_ticket SET code = 't' || id", migrations.RunSQL.noop),
        migrations.AlterField("Ticket", "code", models.TextField(unique=True)),
    ]
"""


def with_rule(*rules):
    return sorted(name for name, shape in SHAPES.items() if shape.rule in rules)


class KeyTest(DeveloperCase):
    maxDiff = None

    def write_models(self, app, text):
        classes = re.sub(r"(?m)^T ", "class Ticket(Model):\n    ", text)
        self.site.write(f"{app}/models.py", f"import uuid\nfrom django.db.models import *\nclass Team(Model): pass\n{classes}\n")

    def run_code(self, code, keep="", **named):
        return json.loads(self.manage("shell", "-v0", "-c", RUN, CODE=json.dumps(code), KEEP=keep, **named))

    def begin(self, apps):
        """Deploys the old models as the release v1, and edits them for the next one."""
        self.apps = apps
        self.site.apps += "".join(f" {app}" for app in apps)
        for app in apps:
            self.site.write(f"{app}/__init__.py", "")
            self.write_models(app, SHAPES[app].old)
        self.manage("makemigrations", *apps)
        self.manage("migrate")
        self.assert_no_errors(self.run_code({app: f"Team.objects.create()\n{SHAPES[app].rows}" for app in apps}, keep="1"))
        self.build("v1")
        for app in apps:
            self.write_models(app, SHAPES[app].new)

    def assert_no_errors(self, results):
        self.assertEqual({app: result for app, result in results.items() if isinstance(result, str)}, {})

    def lint_errors(self, code):
        report = json.loads(self.manage("syzygylint", "--unapplied", "--no-cache", "--output", "json", code=code))
        errors = [one for one in report["findings"] if one["severity"] == "error" and not one.get("ignoredBecause")]
        return sorted((one["migration"].partition(".")[0], one["rule"]) for one in errors)

    def noticing(self):
        """Applies both stages. Returns the apps whose new code gets another result between them than on the final schema."""
        actions = {app: SHAPES[app].action for app in self.apps}
        self.manage("migrate", "--pre-deploy")
        between = self.run_code(actions)
        self.assert_no_errors(self.run_code({app: SHAPES[app].old_action for app in self.apps}, release="v1"))
        self.manage("migrate")
        final = self.run_code(actions)
        self.assert_no_errors(final)
        return {app: between[app] for app in self.apps if between[app] != final[app]}

    def test_new_code_notices_nothing_where_no_question_is_asked(self):
        self.begin(with_rule(""))
        self.assertNotIn("warning", self.manage("makemigrations", "--noinput"))
        self.assertEqual(self.lint_errors(code=0), [])
        self.assertEqual(self.noticing(), {})

    def asked_apps(self):
        return sorted(set(SHAPES) - set(with_rule("", STAGE_QUESTION)))

    def test_each_question_is_asked_once_is_needed_and_does_not_stop_migrate(self):
        self.begin(self.asked_apps())
        expected = [(app, SHAPES[app].rule) for app in self.apps]
        comment = r"add this comment to (\w+)\.\w+: # syzygy:ignore-file (\S+)"
        self.assertEqual(sorted(re.findall(comment, self.manage("makemigrations", "--noinput"))), expected)
        self.assertEqual(sorted(re.findall(comment, self.manage("check"))), expected)
        self.assertEqual(self.lint_errors(code=1), expected)
        self.assertEqual(list(self.noticing()), self.apps)

    def test_a_key_changes_before_the_deployment_if_the_author_chooses_that(self):
        self.begin(self.asked_apps())
        self.assertNotIn("warning", self.manage("makemigrations", answers="3\n" * len(self.apps)))
        self.assertIn("no issues", self.manage("check"))
        self.assertEqual(self.lint_errors(code=0), [])
        self.assertEqual(self.noticing(), {})

    def test_the_author_can_keep_a_key_until_after_the_deployment(self):
        self.begin(self.asked_apps())
        self.assertNotIn("warning", self.manage("makemigrations", answers="2\n" * len(self.apps)))
        self.assertIn("no issues", self.manage("check"))
        self.assertEqual(self.lint_errors(code=0), [])

    def answer_stage_questions(self):
        for path in self.root.glob("*/migrations/0*.py"):
            path.write_text(re.sub(r"(?s)stage_question = .*?\n\n", 'stage = "pre_deploy"\n\n', path.read_text()))

    def test_a_stage_answers_the_question_about_a_key_with_an_operation_of_its_own(self):
        self.begin(with_rule(STAGE_QUESTION))
        said = self.manage("makemigrations", "--noinput")
        self.assertEqual(sorted(re.findall(r"warning: (\w+)\.\w+ needs a decision: it drops the uniqueness", said)), self.apps)
        self.manage("check", code=1)
        self.answer_stage_questions()
        self.assertEqual(self.noticing(), {})

    def test_the_printed_advice_drops_the_key_before_the_deployment(self):
        edits = {
            "protect": ("null=True", "null=True, db_constraint=False"),
            "in_database": ("DB_CASCADE", "DO_NOTHING, db_constraint=False"),
            "default_key": ("unique=True, ", ""),
        }
        self.begin([app for app in edits if app in SHAPES])
        for app in self.apps:
            self.write_models(app, SHAPES[app].old.replace(*edits[app]))
        self.manage("makemigrations", "--noinput")
        self.answer_stage_questions()
        for app in self.apps:
            self.write_models(app, SHAPES[app].new)
        self.assertNotIn("warning", self.manage("makemigrations", "--noinput"))
        self.assertEqual(self.noticing(), {})

    def test_a_key_that_online_steps_postpone_is_asked_about(self):
        self.begin(["late_key"])
        self.write_models("late_key", f"{SHAPES['late_key'].new}; note = TextField(null=True)")
        self.manage("makemigrations", "--no-split", "--name", "both")
        self.assertIn("[late-unique]", self.manage("syzygysplit", "late_key.0002", code=65))
        self.manage("syzygysplit", "late_key.0002", "--flag=--stage=pre_deploy")
        self.assertEqual(self.noticing(), {})

    def test_a_new_required_key_that_is_filled_by_sql_serves_upserts_from_the_start(self):
        self.begin(["new_key"])
        self.write_models("new_key", SHAPES["new_key"].new.replace(", null=True", ""))
        self.site.write("new_key/migrations/0002_code.py", FILLED_KEY)
        self.manage("syzygysplit", "new_key.0002", "--flag=--fill=code=once")
        self.assertEqual(self.lint_errors(code=0), [])
        self.assertEqual(self.noticing(), {})


if __name__ == "__main__":
    unittest.main()
