"""`manage.py syzygylint`: Django's own SQL before `syzygy lint`, told in terms of Django's files. Run by ctest through in_venv.py."""

import json
import os
import subprocess
import sys
import unittest
from typing import Any, Dict, List

from ..support.processes import ScratchDirectory
from .forked import run_forked

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "client", "python")
SETTINGS = """
SECRET_KEY = "not a secret"
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "syzygy_client", "syzygy", "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
DATABASES = {"default": %s}
"""
MANAGE = """
import os, sys
os.environ.setdefault("DJANGO_SETTINGS_MODULE", "settings")
from django.core.management import execute_from_command_line
execute_from_command_line(sys.argv)
"""
INITIAL = """CreateModel("Order", [("id", models.BigAutoField(primary_key=True)), ("number", models.IntegerField()), ("note", models.TextField(null=True))])"""


class LintTest(unittest.TestCase):
    """Nobody serves at the port of the projects' PostgreSQL: none is needed."""

    def project(self, database: str = "postgresql", **operations: str) -> str:
        """m0002_more="AddField(...)" becomes shop/migrations/0002_more.py, behind 0001_initial."""
        scratch = ScratchDirectory("django")
        self.addCleanup(scratch.close)
        settings = {"ENGINE": "django.db.backends.sqlite3", "NAME": os.path.join(scratch.path, "db")}
        if database == "postgresql":
            settings = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": "1", "NAME": "shop", "USER": "postgres"}
        files = {
            "settings.py": SETTINGS % settings,
            "manage.py": MANAGE,
            "shop/__init__.py": "",
            "shop/models.py": "",
            "shop/migrations/__init__.py": "",
        }
        before = ""
        for name, operation in {"m0001_initial": INITIAL, **operations}.items():
            head, _, operation = operation.rpartition("\n#\n")
            listed = ", ".join(f"migrations.{one}" for one in operation.split("; "))
            needs = f'("shop", "{before}")' if before else ""
            files[f"shop/migrations/{name[1:]}.py"] = (
                f"from django.db import migrations, models\n{head}\nclass Migration(migrations.Migration):\n    dependencies = [{needs}]\n    operations = [{listed}]\n"
            )
            before = name[1:]
        for path, text in files.items():
            os.makedirs(os.path.dirname(os.path.join(scratch.path, path)), exist_ok=True)
            with open(os.path.join(scratch.path, path), "w") as file:
                file.write(text)
        return scratch.path

    def lint(self, project: str, *arguments: str, **environment: str) -> "subprocess.CompletedProcess[str]":
        command = ["manage.py", "syzygylint", *arguments]
        env: Dict[str, str] = {**os.environ, "PYTHONPATH": CLIENT, "XDG_CACHE_HOME": os.path.join(project, ".cache"), **environment}
        return run_forked(command, project, env)

    def findings(self, done: "subprocess.CompletedProcess[str]") -> List[Dict[str, Any]]:
        self.assertIn(done.returncode, (0, 1), done.stderr)
        told: List[Dict[str, Any]] = json.loads(done.stdout)["findings"]
        return told

    def rules(self, done: "subprocess.CompletedProcess[str]") -> List[str]:
        return [f"{finding['migration']} {finding['rule']}" for finding in self.findings(done) if "ignoredBecause" not in finding]

    def test_what_is_safe_is_clean(self) -> None:
        for database in ("postgresql", "sqlite"):
            project = self.project(
                database, m0002_more='AddField("Order", "size", models.IntegerField(null=True))', m0003_less='RemoveField("Order", "note")'
            )
            done = self.lint(project, "--output", "json", "--severity", "dropped-data=off")
            self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
            self.assertEqual(self.rules(done), [])
            self.assertFalse(os.path.exists(os.path.join(project, "db")), "no database is needed, and none is made")

    def test_the_sql_is_what_is_judged_and_the_operation_is_where(self) -> None:
        project = self.project(
            m0002_index='AddIndex("Order", models.Index(fields=["number"], name="by_number"))',
            m0003_level='AddField("Order", "level", models.IntegerField(default=3))',
        )
        done = self.lint(project, "--output", "json")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual(self.rules(done), ["shop.0002_index create-index", "shop.0003_level default-dropped-at-once"])
        first = self.findings(done)[0]
        self.assertEqual((first["file"], first["line"]), ("shop/migrations/0002_index.py", self.line(project, "0002_index", "AddIndex")))
        self.assertEqual(first["sql"], 'CREATE INDEX "by_number" ON "shop_order" ("number");')
        self.assertIn("AddIndexConcurrently", first["safe"])
        for labels in (
            ["shop.0002"],
            ["shop", "0002"],
            ["--include-name", "0002_index"],
            ["--ignore-name-contains", "level"],
            ["--include-apps", "shop", "--exclude-migration-tests", "NOT_NULL"],
        ):
            self.assertEqual(self.rules(self.lint(project, *labels, "--output", "json")), ["shop.0002_index create-index"], labels)
        with open(os.path.join(project, "changed"), "w") as file:
            file.write(f"README.md\n{os.path.basename(project)}/shop/migrations/0002_index.py\n")
        self.assertEqual(
            self.rules(self.lint(project, "--include-migrations-from", "changed", "--output", "json")), ["shop.0002_index create-index"]
        )
        where = f"shop/migrations/0002_index.py{{}}{first['line']}"
        for output, expected in (("text", where.format(":")), ("github", where.format(",line=")), ("gitlab", '"path":"shop/migrations/0002_index.py"'), ("junit", where.format(":")), ("sarif", '"uri":"shop/migrations/0002_index.py"')):  # fmt: skip
            self.assertIn(expected, self.lint(project, "shop.0002", "--output", output).stdout)

    def line(self, project: str, name: str, text: str) -> int:
        with open(os.path.join(project, "shop", "migrations", f"{name}.py")) as file:
            return next(number for number, line in enumerate(file, 1) if text in line)

    def test_stages_are_django_syzygys_and_what_the_sql_says_otherwise_is_a_warning(self) -> None:
        project = self.project(
            m0002_rename='RenameField("Order", "number", "nr")',
            m0003_both='RemoveField("Order", "note"); AddField("Order", "x", models.TextField(null=True))',
        )
        told = {finding["rule"]: finding for finding in self.findings(self.lint(project, "--output", "json"))}
        self.assertIn(
            "django-syzygy runs it pre_deploy, and by its SQL it is post_deploy: it renames column number", told["stage"]["message"]
        )
        self.assertEqual((told["stage-ambiguous"]["migration"], told["stage-ambiguous"]["severity"]), ("shop.0003_both", "error"))
        with open(os.path.join(project, "settings.py"), "a") as file:
            file.write("from syzygy import Stage\nMIGRATION_STAGES_OVERRIDE = {'shop': Stage.POST_DEPLOY}\n")
        self.assertEqual(self.rules(self.lint(project, "--output", "json"))[0], "shop.0002_rename rename-column")

    def test_without_django_syzygy_everything_runs_before_the_deployment(self) -> None:
        project = self.project(m0002_less='RemoveField("Order", "note")')
        with open(os.path.join(project, "settings.py"), "a") as file:
            file.write('INSTALLED_APPS.remove("syzygy")\n')
        self.assertIn("shop.0002_less drop-column", self.rules(self.lint(project, "--output", "json")))

    def test_python_is_looked_at_and_counts_alike(self) -> None:
        fill = "from django.contrib.auth.models import User\ndef fill(apps, schema_editor):\n    User.objects.count()\n#\n"
        project = self.project(m0002_fill=fill + 'AddField("Order", "size", models.IntegerField(null=True)); RunPython(fill)')
        done = self.lint(project, "--output", "json")
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        told = {finding["rule"]: finding for finding in self.findings(done)}
        self.assertEqual(set(told), {"imported-model", "no-way-back", "python-under-lock"})
        self.assertEqual(told["imported-model"]["line"], self.line(project, "0002_fill", "User.objects"))
        self.assertIn("blocks all queries on table shop_order", told["python-under-lock"]["message"])
        off = ["--severity", "python-under-lock=note", "--exclude-migration-tests", "RUNPYTHON_MODEL_IMPORT"]
        self.assertEqual(self.lint(project, *off).returncode, 0)
        self.assertEqual(self.lint(project, "--warnings-as-errors", "RUNPYTHON_REVERSIBLE", *off).returncode, 1)

    def test_one_finding_is_ignored_with_a_reason(self) -> None:
        project = self.project(
            m0002_index='AddIndex("Order", models.Index(fields=["number"], name="by_number"))',
            m0003_sql='RunSQL("-- syzygy:ignore create-index because it is small\\nCREATE INDEX x ON shop_order (note)", "DROP INDEX x")',
        )
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), ["shop.0002_index create-index"])
        path = os.path.join(project, "shop", "migrations", "0002_index.py")
        with open(path) as file:
            text = file.read()
        for comment, rules in (
            ("# syzygy:ignore create-index because the table has 40 rows", []),
            ("# syzygy:ignore CREATE_INDEX because the table has 40 rows", []),
            ("# syzygy:ignore create-index", ["bad-ignore", "create-index"]),
            ("# syzygy:ignore drop-table because of this and that", ["unused-ignore", "create-index"]),
        ):
            with open(path, "w") as file:
                file.write(text.replace("[migrations.AddIndex", f"[\n        {comment}\n        migrations.AddIndex"))
            done = self.lint(project, "shop.0002", "--output", "json")
            self.assertEqual(self.rules(done), [f"shop.0002_index {rule}" for rule in rules], comment)
        with open(path, "w") as file:
            file.write(
                "from syzygy_client.operations import IgnoreMigration\n"
                + text.replace("[migrations.AddIndex", "[IgnoreMigration(), migrations.AddIndex")
            )
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), [])

    def test_what_django_writes_by_itself_is_no_finding(self) -> None:
        project = self.project(
            m0002_key='AddField("Order", "parent", models.ForeignKey("self", models.CASCADE, null=True))',
            m0003_again='AlterField("Order", "parent", models.OneToOneField("self", models.CASCADE, null=True))',
            m0004_full='AlterField("Order", "note", models.TextField(default=""))',
        )
        rules = self.rules(self.lint(project, "shop.0003", "shop.0004", "--output", "json"))
        for rule in ("drop-default", "foreign-key", "loosen-constraint", "sql-unknown"):
            self.assertNotIn(rule, " ".join(rules))
        self.assertIn("shop.0004_full set-not-null", rules)

    def test_a_foreign_key_is_new_only_where_it_points_elsewhere(self) -> None:
        project = self.project(
            m0002_key='CreateModel("Line", [("id", models.BigAutoField(primary_key=True)), ("of", models.ForeignKey("Order", models.CASCADE))])',
            m0003_field='RenameField("Line", "of", "within")',
            m0004_model='RenameModel("Order", "Sale")',
            m0005_elsewhere='AlterField("Line", "within", models.ForeignKey("self", models.CASCADE, db_column="other"))',
            m0006_gone='RemoveField("Line", "within")',
        )
        rules = self.rules(self.lint(project, "--output", "json"))
        told = [rule for rule in rules if rule.endswith(("new-foreign-key", "foreign-key-scan", "loosen-constraint"))]
        self.assertEqual(told, ["shop.0005_elsewhere foreign-key-scan", "shop.0005_elsewhere new-foreign-key"])

    def test_a_model_is_found_behind_its_modules(self) -> None:
        module, head, end = "django.contrib.auth.models", "def fill(apps, schema_editor):\n    ", "\n#\nRunPython(fill, fill)"
        project = self.project(
            m0002_top=f"import {module}\n{head}{module}.User.objects.count(){end}",
            m0003_within=f"{head}import {module} as auth\n    auth.User.objects.count(){end}",
            m0004_constant=f"import {module} as auth\n{head}print(auth.User.USERNAME_FIELD){end}",
        )
        self.assertEqual(
            self.rules(self.lint(project, "--output", "json")), ["shop.0002_top imported-model", "shop.0003_within imported-model"]
        )

    def test_a_model_is_found_however_the_code_is_made_and_only_where_it_is_used(self) -> None:
        head = (
            "from django.contrib.auth.models import User\nfrom django.db.transaction import atomic\nfrom django.apps import apps as now\n"
        )
        fill = "def fill(apps, schema_editor):"
        codes = {
            "m0002_decorated": f"@atomic\n{fill} User.objects.count()",
            "m0003_object": "class Fill:\n    def __call__(self, apps, schema_editor): User.objects.count()\nfill = Fill()",
            "m0004_closure": f"def make(model):\n    {fill} model.objects.count()\n    return fill\nfill = make(User)",
            "m0005_registry": f"{fill} now.get_model('auth.User').objects.count()",
            "m0006_choices": f"User.Kind = models.TextChoices('Kind', 'A B')\n{fill} print(User.Kind.A)",
            "m0007_hint": f"{fill} one: User = apps.get_model('auth.User').objects.first()",
        }
        project = self.project(**{name: f"{head}{code}\n#\nRunPython(fill, fill)" for name, code in codes.items()})
        self.assertEqual(
            self.rules(self.lint(project, "--output", "json")), [f"shop.{name[1:]} imported-model" for name in list(codes)[:4]]
        )

    def test_python_under_a_lock_however_that_is_written(self) -> None:
        python, alter = "RunPython(print, print)", 'migrations.RunSQL("ALTER TABLE shop_order ADD {} int", "")'
        project = self.project(
            m0002_small=f'RunSQL("alter table public.shop_order\\n add a int", ""); {python}',
            m0003_lock=f'RunSQL("LOCK shop_order", ""); {python}',
            m0004_within=f"SeparateDatabaseAndState([{alter.format('b')}, migrations.{python}])",
            m0005_before=f"SeparateDatabaseAndState([migrations.{python}, {alter.format('c')}])",
            m0006_weaker=f'RunSQL("LOCK TABLE shop_order IN SHARE MODE -- no ALTER TABLE shop_order here", ""); {python}',
            m0007_new=f'{INITIAL.replace("Order", "A")}; RenameModel("A", "B"); RemoveField("B", "note"); {python}',
        )
        told = [rule[5:9] for rule in self.rules(self.lint(project, "--output", "json")) if rule.endswith("python-under-lock")]
        self.assertEqual(told, ["0002", "0003", "0004"])

    def test_percent_signs_named_values_and_comments_in_sql(self) -> None:
        project = self.project(
            m0002_share='AddField("Order", "share", models.TextField(null=True, db_comment="in %"))',
            m0003_sql='RunSQL([("SELECT %(a)s", {"a": 1}), "SELECT 1 -- one", "CREATE INDEX x ON shop_order (note)"], "")',
        )
        self.assertEqual(self.rules(self.lint(project, "shop.0003", "--output", "json")), ["shop.0003_sql create-index"])

    def test_the_baseline_outlives_another_apps_migration(self) -> None:
        project = self.project(m0002_index='AddIndex("Order", models.Index(fields=["number"], name="by_number"))')
        wrote = self.lint(project, "--write-baseline", "base.txt")
        self.assertEqual(
            (wrote.returncode, wrote.stdout), (0, "wrote 1 finding to base.txt; pass --baseline base.txt from now on\n"), wrote.stderr
        )
        with open(os.path.join(project, "settings.py"), "a") as file:
            file.write('INSTALLED_APPS.insert(0, "django.contrib.sessions")\n')
        with open(os.path.join(project, "syzygy.toml"), "w") as file:
            file.write('[lint]\nbaseline = "base.txt"\n')
        done = self.lint(project)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("1 in the baseline", done.stdout)

    def write(self, project: str, name: str, text: str, mode: str = "w") -> None:
        with open(os.path.join(project, name), mode) as file:
            file.write(text)

    def test_the_baseline_outlives_the_clock_and_lines_that_move(self) -> None:
        head = "import uuid\nfrom django.utils.timezone import now\n#\n"
        project = self.project(
            m0002_at=head + 'AddField("Order", "at", models.DateTimeField(default=now)); RunPython(print)',
            m0003_key=head + 'AddField("Order", "key", models.UUIDField(default=uuid.uuid4, unique=True))',
            m0004_note=head + 'AlterField("Order", "note", models.TextField(default=uuid.uuid4))',
        )
        self.lint(project, "--write-baseline", "base.txt")
        with open(os.path.join(project, "shop/migrations/0002_at.py")) as file:
            self.write(project, file.name, "# a licence\n" + file.read())
        done = self.lint(project, "--baseline", "base.txt", "--warnings-as-errors")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_baselines_of_earlier_versions_apply(self) -> None:
        """The lines are as versions 0.1.0 and 98a4f1a wrote them for this project."""
        index = 'AddIndex("Order", models.Index(fields=["number"], name="by_number"))'
        project = self.project(m0002_index=index, m0003_level='AddField("Order", "level", models.IntegerField(default=3))')
        first = (
            "c0a17755c3b63c53 create-index ./00016_shop_0002_index.sql:7:1\n"
            "cc63fa34489f7433 default-dropped-at-once ./00017_shop_0003_level.sql:8:26\n"
        )
        second = (
            "7005ad2469faed26 create-index shop/migrations/0002_index.py:5:19\n"
            "3f5d0ae7e5307e83 default-dropped-at-once shop/migrations/0003_level.py:5:19\n"
        )
        for lines in (second, first):
            self.write(project, "base.txt", lines)
            self.assertEqual(self.rules(self.lint(project, "--flag=--baseline=base.txt", "--output", "json")), [])
        with open(os.path.join(project, "shop/migrations/0002_index.py")) as file:
            self.write(project, file.name, file.read().replace("))]", f")),\n migrations.{index.replace('by_number', 'again')}]"))
        self.assertEqual(self.rules(self.lint(project, "--baseline", "base.txt", "--output", "json")), ["shop.0002_index create-index"])

    def test_a_not_null_field_that_is_removed_only_from_the_state(self) -> None:
        fields = ", ".join(f'("{name}", models.IntegerField())' for name in "abcdef")
        remove = 'migrations.RemoveField("Order", "{}")'.format
        again = 'migrations.AddField("Order", "other", models.IntegerField(db_column="d"))'
        project = self.project(
            m0001_initial=INITIAL.replace("[", f"[{fields}, "),
            m0002_required=f"SeparateDatabaseAndState([], [{remove('number')}])",
            m0003_nullable=f"SeparateDatabaseAndState([], [{remove('note')}])",
            m0004_prepare='RunSQL("ALTER TABLE shop_order ALTER a DROP NOT NULL, ALTER b SET DEFAULT 1, ALTER b DROP DEFAULT", "")',
            m0005_prepared=f"SeparateDatabaseAndState([], [{remove('a')}])",
            m0006_not_prepared=f'RunSQL("", "", [{remove("b")}])',
            m0007_dropped=f'RunSQL("ALTER TABLE shop_order DROP COLUMN c", "", [{remove("c")}])',
            m0008_mapped_again=f"SeparateDatabaseAndState([], [{remove('d')}, {again}])",
            m0009_both=f"SeparateDatabaseAndState([{remove('e')}], [{remove('e')}])",
            m0010_moved=f'SeparateDatabaseAndState([], [{remove("f")}, migrations.DeleteModel("Order")])',
        )
        told = [one for one in self.findings(self.lint(project, "--output", "json")) if one["rule"] == "state-only-removal"]
        self.assertEqual([one["migration"] for one in told], ["shop.0002_required", "shop.0006_not_prepared"])
        self.assertEqual(told[0]["severity"], "error")
        self.assertIn("column number of table shop_order", told[0]["message"])

    def test_sql_in_python(self) -> None:
        code = "DROP = 'DROP TABLE t'\ndef fill(apps, schema_editor):\n    {}\n#\nRunPython({})".format
        project = self.project(
            m0002_literal=code('schema_editor.execute("alter table shop_order drop column note")', "fill, print"),
            m0003_constant=code("schema_editor.connection.cursor().execute(DROP)", "fill, fill"),
            m0004_built=code("schema_editor.execute(DROP.lower())", "fill, print"),
            m0005_query=code('schema_editor.execute(f"SELECT 1 FROM {apps}")', "fill, print"),
            m0006_backward=code("schema_editor.execute(DROP)", "print, fill"),
        )
        told = self.findings(self.lint(project, "--output", "json"))
        self.assertEqual(
            [(one["rule"], one["line"], one["message"].partition(": ")[2]) for one in told],
            [
                ("sql-in-python", 4, "alter table shop_order drop column note"),
                ("sql-in-python", 4, "DROP TABLE t"),
                ("sql-in-python", 4, "a statement that is built at run time"),
            ],
        )

    def test_built_in_stages(self) -> None:
        project = self.project(m0002_less='RemoveField("Order", "note")', m0003_fill="RunPython(print, print)")
        self.write(project, "settings.py", 'INSTALLED_APPS.remove("syzygy")\nSYZYGY_STAGES = True\n', "a")
        self.assertEqual(
            self.rules(self.lint(project, "--output", "json")), ["shop.0002_less dropped-data", "shop.0003_fill stage-ambiguous"]
        )
        self.write(project, "settings.py", 'MIGRATION_STAGES_OVERRIDE = {"shop": "soon"}\n', "a")
        self.assertEqual(self.lint(project).returncode, 2)

    def test_lintmigrations_is_an_alias_unless_the_other_linter_is_installed(self) -> None:
        project = self.project(m0002_index='AddIndex("Order", models.Index(fields=["number"], name="by_number"))')
        command, env = [sys.executable, "-B", "manage.py", "lintmigrations", "--no-cache"], {**os.environ, "PYTHONPATH": CLIENT}
        done = subprocess.run(command, cwd=project, env=env, capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stdout), (1, self.lint(project).stdout), done.stderr)
        commands = os.path.join(project, "django_migration_linter", "management", "commands")
        os.makedirs(commands)
        other = "from django.core.management import BaseCommand\nclass Command(BaseCommand):\n    handle = lambda *_, **__: 'the other'\n"
        self.write(commands, "lintmigrations.py", other)
        self.write(project, "settings.py", 'INSTALLED_APPS.append("django_migration_linter")\n', "a")
        self.assertEqual(subprocess.check_output(command[:-1], cwd=project, env=env, text=True), "the other\n")

    def test_the_cache_knows_of_sql_in_other_files_and_of_routers(self) -> None:
        project = self.project(m0002_sql='RunSQL(open("step.sql").read(), "")')
        self.write(project, "step.sql", "CREATE TABLE log (id bigint PRIMARY KEY)")
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), [])
        self.write(project, "step.sql", "CREATE INDEX x ON shop_order (note)")
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), ["shop.0002_sql create-index"])
        self.write(project, "settings.py", "class No:\n    def allow_migrate(*_, **__): return False\nDATABASE_ROUTERS = [No()]\n", "a")
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), [])

    def test_what_was_squashed_and_deleted_is_still_depended_on(self) -> None:
        project = self.project(m0002_index='AddIndex("Order", models.Index(fields=["number"], name="by_number"))')
        os.rename(*(os.path.join(project, "shop", "migrations", name) for name in ("0001_initial.py", "0001_squashed.py")))
        broken = self.lint(project)
        self.write(project, "shop/migrations/0001_squashed.py", '    replaces = [("shop", "0001_initial")]\n', "a")
        self.assertEqual(self.rules(self.lint(project, "--output", "json")), ["shop.0002_index create-index"])
        self.assertEqual(broken.returncode, 2, broken.stderr)

    def test_the_program_is_named_from_here(self) -> None:
        project = self.project()
        os.symlink(os.path.abspath(os.environ["SYZYGY"]), os.path.join(project, "program"))
        done = self.lint(project, "--syzygy", "./program")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_makemigrations_never_deletes_what_it_updated(self) -> None:
        project = self.project("sqlite", m0002_size='AddField("Order", "size", models.IntegerField(null=True))')
        self.write(project, "settings.py", 'INSTALLED_APPS.remove("syzygy")\n', "a")
        self.write(project, "shop/models.py", "from django.db.models import *\nclass Order(Model):\n    size = IntegerField(null=True)\n")
        command = [sys.executable, "-B", "manage.py", "makemigrations", "--lint", "--noinput", "--update", "-n", "more"]
        env = {**os.environ, "PYTHONPATH": CLIENT, "XDG_CACHE_HOME": project}
        done = subprocess.run(command, cwd=project, env=env, capture_output=True, text=True)
        self.assertIn("0002_more.py", os.listdir(os.path.join(project, "shop", "migrations")), done.stdout + done.stderr)
        self.assertEqual(done.returncode, 1)
        self.assertIn("were kept", done.stderr)

    def test_only_what_changed_since_or_is_not_applied(self) -> None:
        project = self.project("sqlite", m0002_less='RenameField("Order", "note", "text")')
        git = ["git", "-C", project, "-c", "user.name=a", "-c", "user.email=a@example.org"]
        for words in (["init", "-q"], ["add", "."], ["commit", "-q", "-m", "all"]):
            subprocess.run([*git, *words], check=True)
        self.assertIn("0 migrations", self.lint(project, "--since", "HEAD").stdout)
        path = os.path.join(project, "shop", "migrations", "0003_more.py")
        with open(path[:-12] + "0002_less.py") as file:
            text = file.read()
        with open(path, "w") as file:
            file.write(text.replace("0001_initial", "0002_less").replace('"note", "text"', '"number", "nr"'))
        self.assertEqual(self.rules(self.lint(project, "--since", "HEAD", "--output", "json"))[0][:9], "shop.0003")
        self.assertEqual(self.lint(project, "--since", "nowhere").returncode, 2)
        apart = subprocess.check_output([*git, "commit-tree", "-m", "apart", "HEAD^{tree}"], text=True).strip()
        said = self.lint(project, "--since", apart, "--include-apps", "shpo").stderr
        self.assertRegex(said, "shpo: no app has that label.*\n.*a shallow clone needs")
        subprocess.run(
            [sys.executable, "-B", "manage.py", "migrate", "shop", "0002"],
            cwd=project,
            env={**os.environ, "PYTHONPATH": CLIENT},
            check=True,
            stdout=subprocess.DEVNULL,
        )
        for flag, expected in (("--unapplied", {"shop.0003_more"}), ("--applied", {"shop.0002_less"})):
            self.assertEqual({rule.split()[0] for rule in self.rules(self.lint(project, flag, "--output", "json"))}, expected)

    def test_the_settings_of_django_migration_linter_are_read(self) -> None:
        index = 'AddIndex("Order", models.Index(fields=["number"], name="by_number"))'
        for name, text in (
            ("settings.py", 'MIGRATION_LINTER_OPTIONS = {"exclude_migration_tests": ["CREATE_INDEX"]}'),
            ("setup.cfg", "[django_migration_linter]\nexclude_migration_tests = CREATE_INDEX"),
            ("setup.cfg", "[django_migration_linter]\napp_label = shop\nmigration_name = 0001"),
            ("tox.ini", "[django_migration_linter]\nignore_name_contains = index"),
            ("pyproject.toml", '[tool.django_migration_linter]\nignore_name = ["0002_index"]'),
            ("syzygy.toml", '[lint.severity]\ncreate-index = "off"'),
        ):
            project = self.project(m0002_index=index)
            with open(os.path.join(project, name), "a") as file:
                file.write(text + "\n")
            done = self.lint(project)
            self.assertEqual(done.returncode, 0, name + done.stdout + done.stderr)

    def test_makemigrations_lints_what_it_writes(self) -> None:
        project = self.project()
        with open(os.path.join(project, "shop", "models.py"), "w") as file:
            file.write(
                "from django.db import models\nclass Order(models.Model):\n    number = models.IntegerField(db_index=True)\n"
                "    note = models.TextField(null=True)\n    level = models.IntegerField(default=3)\n"
            )
        command = [sys.executable, "-B", "manage.py", "makemigrations", "--lint", "--noinput", "-n", "more"]
        done = subprocess.run(command, cwd=project, env={**os.environ, "PYTHONPATH": CLIENT}, capture_output=True, text=True)
        self.assertIn("Deleted shop/migrations/0002_more.py", done.stdout, done.stderr)
        self.assertEqual(sorted(os.listdir(os.path.join(project, "shop", "migrations"))), ["0001_initial.py", "__init__.py"])
        done = subprocess.run(
            [*command, "--exclude-migration-tests", "CREATE_INDEX", "CREATE_INDEX_EXCLUSIVE"],
            cwd=project,
            env={**os.environ, "PYTHONPATH": CLIENT},
            capture_output=True,
            text=True,
        )
        names = os.listdir(os.path.join(project, "shop", "migrations"))
        self.assertTrue({"0002_more.py", "0003_more.py"} <= set(names), f"django-syzygy splits it: {names}\n{done.stdout}{done.stderr}")

    def test_the_sql_can_be_kept(self) -> None:
        project = self.project(m0002_less='RemoveField("Order", "note")')
        self.assertEqual(self.lint(project, "shop", "--write", "sql").returncode, 0)
        names = sorted(name for name in os.listdir(os.path.join(project, "sql")) if "_shop_" in name)
        self.assertEqual([name[6:] for name in names], ["shop_0001_initial.sql", "shop_0002_less.sql"])
        with open(os.path.join(project, "sql", names[1])) as file:
            text = file.read()
        for line in (
            "-- syzygy:stage post_deploy\n",
            f"-- syzygy:depends {names[0][:5]}\n",
            'ALTER TABLE "shop_order" DROP COLUMN "note"',
            '-- syzygy:down\nALTER TABLE "shop_order" ADD COLUMN "note"',
        ):
            self.assertIn(line, text)
        again = self.lint(project, "shop", "--write", "sql")
        self.assertEqual(again.returncode, 2)
        self.assertIn("is not empty", again.stderr)

    def test_what_cannot_run_says_why(self) -> None:
        project = self.project()
        for arguments, environment, says in (
            (("nothing",), {}, "nothing names no migration"),
            ((), {"SYZYGY": "/nowhere/syzygy"}, "/nowhere/syzygy was not found"),
            (("--severity", "no-rule=off"), {}, 'unknown rule "no-rule"'),
            (("--unapplied",), {}, "could not read the applied migrations from the database default"),
            (("--baseline", "none.txt"), {}, "none.txt: No such file"),
        ):
            done = self.lint(project, *arguments, **environment)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(says, done.stderr)
            self.assertNotIn("Traceback", done.stderr)


if __name__ == "__main__":
    unittest.main()
