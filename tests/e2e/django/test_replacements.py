"""What the database enforces both before and after one run of makemigrations, it enforces after every commit in between.

One project holds an app for each shape. Before each statement of ``migrate``, another session tries the writes that both releases reject.
"""

import json
import re
import unittest
from typing import NamedTuple

import django
import psycopg

from .developer import DeveloperCase

PROBER = """
import json, psycopg
from contextlib import suppress
from django.db.backends.signals import connection_created
def probe(execute, sql, params, *more):
    for app, writes in json.loads(os.environ["FORBIDDEN"]).items():
        for write in writes if f"{app}_" in str(sql) or app in [one for one in params or () if isinstance(one, str)] else ():
            with suppress(psycopg.IntegrityError, psycopg.errors.UndefinedColumn, psycopg.errors.LockNotAvailable):
                with prober.transaction(force_rollback=True):
                    if prober.execute(write).rowcount:
                        print(f"accepted: {write}, before {str(sql)[:200]!r}")
    return execute(sql, params, *more)
if "FORBIDDEN" in os.environ:
    prober = psycopg.connect(os.environ["PROBED"], autocommit=True, options="-c lock_timeout=1ms")
    connection_created.connect(lambda connection, **_: connection.execute_wrappers.insert(0, probe), weak=False)
"""
IMPORTS = """
from django.contrib.postgres.constraints import ExclusionConstraint
from django.db.models import *
from django.db.models.functions import *
class Team(Model): pass
class Ticket(Model):
"""


class Shape(NamedTuple):
    """The table has two rows, in which every number is the row's ID. A write is the SET list for the second."""

    old: str
    new: str
    forbidden: str  # by both releases; several are separated by semicolons
    of_old: str = ""  # what only old code may write, and can between the stages
    of_new: str = ""
    asks: bool = False
    since: tuple[int, int] = (4, 2)


def meta(*constraints: str) -> str:
    return f"\n    class Meta: constraints = [{', '.join(constraints)}]"


def check(name: str, test: str) -> str:
    return f"CheckConstraint({'condition' if django.VERSION >= (5, 1) else 'check'}={test}, name='%(app_label)s_{name}')"


def unique(name: str, *fields: str) -> str:
    return f"UniqueConstraint(fields={fields}, name='%(app_label)s_{name}')"


def exclusion(name: str, expression: str = "'a'") -> str:
    return f"ExclusionConstraint(expressions=[({expression}, '=')], name='%(app_label)s_{name}')"


def numbers(names: str, arguments: str = "") -> str:
    return "; ".join(f"{name} = IntegerField({arguments})" for name in names)


A, AB, NULL_A, NULL_AB = numbers("a"), numbers("ab"), numbers("a", "null=True"), numbers("ab", "null=True")
UNIQUE_A, TOGETHER = numbers("a", "unique=True"), "\n    class Meta: unique_together = [('a', 'b')]"
POSITIVE, SMALL, ONE_OF = "Q(a__gte=0)", "Q(a__gte=0, a__lte=9)", "Q(a__isnull=False) | Q(b__isnull=False)"
KEPT_COLUMN, NO_DEFAULT = numbers("c", "db_column='a'"), "a = DEFAULT"


def checked(fields: str, name: str, test: str) -> str:
    return fields + meta(check(name, test))


_SHAPES = {
    "stricter": Shape(checked(A, "old", POSITIVE), checked(A, "new", SMALL), "a = -1", of_old="a = 10"),
    "looser": Shape(checked(A, "old", SMALL), checked(A, "new", POSITIVE), "a = -1", of_new="a = 10"),
    "keyword": Shape(checked(f"{A}; name = TextField(null=True)", "old", SMALL), checked(A, "new", POSITIVE), "a = -1", of_new="a = 10"),
    "equal": Shape(checked(A, "old", POSITIVE), checked(A, "new", POSITIVE), "a = -1"),
    "shifted": Shape(checked(A, "old", SMALL), checked(A, "new", "Q(a__range=(1, 10))"), "a = -1; a = 11", "a = 0", "a = 10"),
    "samename": Shape(checked(A, "one", SMALL), checked(A, "one", "Q(a__range=(1, 10))"), "a = -1; a = 11", "a = 0", "a = 10"),
    "joined": Shape(
        AB + meta(check("a", POSITIVE), check("b", "Q(b__gte=0)")), checked(AB, "both", "Q(a__gte=0, b__gte=1)"), "a = -1; b = -1", "b = 0"
    ),
    "divided": Shape(
        checked(AB, "a", "Q(a__gte=0, b__gte=0)"),
        AB + meta(check("a", SMALL), check("b", "Q(b__gte=-1)")),
        "a = -1; b = -2",
        "a = 10",
        "b = -1",
    ),
    "exchanged": Shape(
        AB + meta(check("x", POSITIVE), check("y", "Q(b__gte=0)")),
        AB + meta(check("y", SMALL), check("x", "Q(b__gte=1)")),
        "a = -1; b = -1",
    ),
    "oneof": Shape(f"{A}; {numbers('b', 'null=True')}", checked(NULL_AB, "new", ONE_OF), "a = NULL, b = NULL", of_new="a = NULL"),
    "newfield": Shape(A, checked(NULL_AB, "new", ONE_OF), "a = NULL", of_new="a = NULL, b = 1"),
    "newrelation": Shape(
        A, checked(f"{NULL_A}; b = ForeignKey(Team, CASCADE, null=True)", "new", ONE_OF), "a = NULL", of_new="a = NULL, b_id = 1"
    ),
    "either": Shape(
        f"{A}; {numbers('b', 'null=True')}",
        checked(NULL_AB, "new", "Q(a__isnull=False, a__lte=9) | Q(a__isnull=True, b__isnull=False)"),
        "a = NULL, b = NULL",
        "a = 10",
        "a = NULL",
    ),
    "required": Shape(checked(NULL_AB, "old", ONE_OF), f"{A}; {numbers('b', 'null=True')}", "a = NULL, b = NULL", of_old="a = NULL"),
    "onlyrequired": Shape(checked(NULL_A, "old", "Q(a__isnull=False, a__gte=0)"), A, "a = NULL", of_new="a = -1"),
    "lastone": Shape(checked(NULL_AB, "old", ONE_OF), A, "a = NULL, b = NULL", of_old="a = NULL"),
    "lostfield": Shape(
        checked(f"{A}; {numbers('b', 'default=0')}", "old", "Q(a__lte=F('b'))"),
        checked(A, "new", "Q(a__lte=9)"),
        "a = 10",
        "a = 10, b = 10",
        "a = 5",
    ),
    "positive": Shape("a = PositiveIntegerField()", checked(A, "new", "Q(a__gte=-1)"), "a = -2", of_new="a = -1"),
    "topositive": Shape(checked(A, "old", "Q(a__gte=-1)"), "a = PositiveIntegerField()", "a = -2", of_old="a = -1"),
    "wider": Shape(
        checked(A, "old", SMALL), checked("a = BigIntegerField()", "new", "Q(a__gte=0, a__lte=2**40)"), "a = -1", of_new="a = 2^40"
    ),
    "retyped": Shape(checked(A, "old", POSITIVE), checked("a = FloatField()", "new", SMALL), "a = -1", asks=True),
    "totext": Shape(checked(A, "old", "Q(a__in=[1, 2])"), checked("a = TextField()", "new", "Q(a__in=['1', '2'])"), "a = '3'", asks=True),
    "negated": Shape(AB, checked(NULL_AB, "new", f"~Q(a=5) & ({ONE_OF})"), "a = NULL, b = NULL", of_new="a = NULL"),
    "fieldname": Shape(checked(A, "one", POSITIVE), checked(KEPT_COLUMN, "one", "Q(c__gte=0)"), "a = -1"),
    "fieldnamestricter": Shape(checked(A, "old", POSITIVE), checked(KEPT_COLUMN, "new", "Q(c__gte=0, c__lte=9)"), "a = -1", "a = 10"),
    "columnname": Shape(checked(A, "one", POSITIVE), checked(numbers("c"), "one", "Q(c__gte=0)"), "a = -1; c = -1"),
    "columnnamelooser": Shape(checked(A, "old", SMALL), checked(numbers("c"), "new", "Q(c__gte=0)"), "a = -1; c = -1", of_new="c = 10"),
    "columnnamestricter": Shape(
        checked(AB, "old", "Q(b__gte=Abs('a'))"), checked(numbers("cb"), "new", "Q(b__gte=Abs('c'), c__gte=0)"), "a = 9; c = 9", "a = -1"
    ),
    "fieldtoexclusion": Shape(UNIQUE_A, A + meta(exclusion("new")), "a = 1", asks=True),
    "exclusiontofield": Shape(A + meta(exclusion("old")), UNIQUE_A, "a = 1", asks=True),
    "keytoexclusion": Shape(A + meta(unique("old", "a")), A + meta(exclusion("new")), "a = 1", asks=True),
    "exclusiontokey": Shape(A + meta(exclusion("one")), A + meta(unique("one", "a")), "a = 1", asks=True),
    "togethertoexclusion": Shape(AB + TOGETHER, AB + meta(exclusion("new")), "a = 1, b = 1", asks=True),
    "exclusiontotogether": Shape(AB + meta(exclusion("old")), AB + TOGETHER, "a = 1, b = 1", asks=True),
    "exclusionname": Shape(A + meta(exclusion("old")), A + meta(exclusion("new")), "a = 1", asks=True),
    "exclusionchanged": Shape(A + meta(exclusion("one")), A + meta(exclusion("one", "Abs('a')")), "a = 1", asks=True),
    "keytotogether": Shape(AB + meta(unique("old", "a", "b")), AB + TOGETHER, "a = 1, b = 1"),
    "keytofield": Shape(A + meta(unique("old", "a")), UNIQUE_A, "a = 1"),
    "fieldtotogether": Shape(f"{UNIQUE_A}; {numbers('b')}", AB + TOGETHER, "a = 1, b = 1", asks=True),
    "keyfieldname": Shape(A + meta(unique("old", "a")), KEPT_COLUMN + meta(unique("new", "c")), "a = 1", asks=True),
    "keycolumnname": Shape(A + meta(unique("old", "a")), numbers("c") + meta(unique("new", "c")), "a = 1; c = 1", asks=True),
    "keyandcheck": Shape(UNIQUE_A, NULL_AB + meta(unique("key", "a"), check("new", ONE_OF)), "a = 1; a = NULL", of_new="a = NULL, b = 1"),
    "relation": Shape(
        "a = OneToOneField(Team, CASCADE, db_column='a')",
        "a = ForeignKey(Team, PROTECT, db_column='a', null=True)" + meta(unique("new", "a")),
        "a = 1",
    ),
}
# Both releases have a default, so a NULL shows that it was missing.
for _name, _field in {
    "default": "IntegerField(null=True, db_default=8)",
    "widerdefault": "BigIntegerField(null=True, db_default=8)",
}.items():
    _SHAPES[_name] = Shape(numbers("a", "null=True, db_default=7"), f"a = {_field}", NO_DEFAULT, since=(5, 0))
SHAPES = {f"x{name}": shape for name, shape in _SHAPES.items() if django.VERSION >= shape.since}


def statement(app: str, write: str) -> str:
    update = f"UPDATE {app}_ticket SET {write} WHERE id = 2"
    return f"WITH updated AS ({update} RETURNING a) SELECT FROM updated WHERE a IS NULL" if write == NO_DEFAULT else update


class ReplacementTest(DeveloperCase):
    maxDiff = None

    def write_models(self, shapes, version):
        for app, shape in shapes.items():
            self.site.write(f"{app}/__init__.py", "")
            self.site.write(f"{app}/models.py", f"{IMPORTS}    {getattr(shape, version)}\n")

    def execute(self, sql, keeps=True):
        with self.postgres.connect(self.site.database) as connection, connection.transaction(force_rollback=not keeps):
            connection.execute(sql)

    def begin(self, shapes):
        """Deploys the old models with their rows, and returns what makemigrations says about the new ones."""
        self.site.apps += " django.contrib.postgres" + "".join(f" {app}" for app in shapes)
        self.settings(PROBER)
        self.execute("CREATE EXTENSION btree_gist")
        self.write_models(shapes, "old")
        self.manage("makemigrations", *shapes)
        self.manage("migrate")
        for app, shape in shapes.items():
            values = ", ".join(["id"] * (2 + ("b = " in shape.old)))
            self.execute(f"INSERT INTO {app}_team VALUES (1), (2); INSERT INTO {app}_ticket SELECT {values} FROM {app}_team")
        self.write_models(shapes, "new")
        return self.manage("shell", "-v0", "-c", ANSWERING)

    def rejected(self, shapes, side):
        errors = {}
        for app, shape in shapes.items():
            try:
                self.execute(statement(app, getattr(shape, side) or "id = 2"), keeps=False)
            except psycopg.Error as error:
                errors[app] = str(error)
        return errors

    def migrate(self, shapes, *flags):
        forbidden = {app: [statement(app, write) for write in shape.forbidden.split("; ")] for app, shape in shapes.items()}
        url = f"{self.postgres.url.rpartition('/')[0]}/{self.site.database}"
        said = self.manage("migrate", *flags, FORBIDDEN=json.dumps(forbidden), PROBED=url)
        self.assertEqual(dict(re.findall(r"accepted: (.*?), before (.*)", said)), {})

    def assert_checks_of_models(self):
        """The constraints are those that Django creates for the models in a new schema."""
        self.manage("shell", "-c", CREATING)
        checks = "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'c' AND connamespace = '{}'::regnamespace ORDER BY 1"
        self.assertEqual(self.site.query(checks.format("public")), self.site.query(checks.format("plain")))

    def answer(self, said, preferred):
        """Gives each migration with a question the preferred stage, if the hint offers it. Returns their apps."""
        asked = re.findall(r"warning: (\w+)\.(\w+) needs a decision: .*\nhint: (.*)", said)
        for app, name, hint in asked:
            path, stage = self.root / app / "migrations" / f"{name}.py", preferred if f'"{preferred}"' in hint else "post_deploy"
            if "--stage STAGE" in hint:
                self.manage("syzygysplit", f"{app}.{name}", "--stage", stage)
            else:
                path.write_text(re.sub(r"stage_question = .*", f'stage = "{stage}"', path.read_text()))
        return sorted({app for app, _, _ in asked})

    def test_a_replacement_without_a_question_serves_both_releases_and_has_no_gap(self):
        shapes = {app: shape for app, shape in SHAPES.items() if not shape.asks}
        said = self.begin(shapes)
        self.assertEqual(self.answer(said, "post_deploy"), [], said)
        self.assertNotIn("warning", said)
        self.assertIn("no issues", self.manage("check"))
        self.manage("syzygylint", "--unapplied", "--no-cache", "--severity", "prepared-result-type=off", "--warnings-as-errors")
        self.migrate(shapes, "--pre-deploy")
        self.assertEqual([self.rejected(shapes, "of_old"), self.rejected(shapes, "of_new")], [{}, {}])
        self.migrate(shapes)
        self.assertEqual(self.rejected(shapes, "of_new"), {})
        self.assertEqual(list(self.rejected(shapes, "of_old")), [app for app, shape in shapes.items() if shape.of_old])
        self.assert_checks_of_models()
        self.manage("makemigrations", "--check")

    def ship_answered(self, stage):
        shapes = {app: shape for app, shape in SHAPES.items() if shape.asks}
        self.assertEqual(self.answer(self.begin(shapes), stage), sorted(shapes))
        self.migrate(shapes, "--pre-deploy")
        self.migrate(shapes)
        self.manage("makemigrations", "--check")

    def test_the_answer_pre_deploy_leaves_no_gap(self):
        self.ship_answered("pre_deploy")

    def test_the_answer_post_deploy_leaves_no_gap(self):
        self.ship_answered("post_deploy")

    def test_a_check_outlasts_the_migration_of_another_app_that_its_successor_needs(self):
        self.site.apps += " teams"
        self.site.write("teams/__init__.py", "")
        for parent in ("team", "group"):
            self.site.write(
                "teams/models.py", f"from django.db.models import *\nclass {parent.title()}(Model): {parent}_name = TextField()"
            )
            relation = f"{parent} = ForeignKey('teams.{parent}', CASCADE, null=True)"
            self.models(Ticket=[checked(f"{NULL_A}; {relation}", parent, f"Q(a__isnull=False) | Q({parent}__isnull=False)")])
            self.manage("makemigrations", "shop", "teams", answers="2\nunused\n" * 9)
            if parent == "team":
                self.manage("migrate")
                self.execute("INSERT INTO shop_ticket (id, a) VALUES (2, 2)")
        self.settings(PROBER)
        for flags in (["--pre-deploy"], []):
            self.migrate({"shop": Shape("", "", "a = NULL")}, *flags)
        self.manage("makemigrations", "--check")

    def test_two_fills_that_the_old_check_could_reject_share_its_transaction(self):
        both_or_neither = "Q(a__isnull=True, b__isnull=True) | Q(a__isnull=False, b__isnull=False)"
        shapes = {"fills": Shape(checked(NULL_AB, "old", both_or_neither), numbers("ab", "default=0"), "a = NULL")}
        self.assertIn("could reject a row between the fills of a and b", self.begin(shapes))
        self.execute("UPDATE fills_ticket SET a = NULL, b = NULL WHERE id = 1")
        self.migrate(shapes)
        self.assertEqual(self.site.query("SELECT a, b FROM fills_ticket ORDER BY id"), [(0, 0), (2, 2)])

    def test_the_successor_of_a_primary_key_shares_its_migration(self):
        self.models(Ticket=[f"{numbers('a', 'primary_key=True')}; {numbers('b')}"])
        self.manage("makemigrations")
        self.models(Ticket=[f"{A}; {numbers('b', 'primary_key=True')}" + meta(unique("new", "a"))])
        self.manage("makemigrations", "--noinput")
        written = [re.findall(r"migrations\.(\w+)\(", text) for name, text in self.files().items() if name.endswith(".py")]
        self.assertEqual(written[1:], [["AlterField", "AlterField", "AddConstraint"]], self.files())

    def test_a_new_field_precedes_the_key_that_names_it(self):
        """Django's optimizer puts the key first if another field is removed."""
        self.models(Ticket=[f"{AB}; memo = TextField(null=True)" + TOGETHER])
        self.manage("makemigrations")
        self.models(Ticket=[f"{AB}; {numbers('c', 'default=0')}" + TOGETHER.replace("'b'", "'b', 'c'")])
        said = self.manage("makemigrations", "--noinput")
        self.assertNotIn("no online steps", said)
        self.answer(said, "post_deploy")
        self.manage("migrate")
        self.manage("makemigrations", "--check")


# Confirms each rename, and takes the second choice at any other prompt.
ANSWERING = """
import io
from unittest import mock
from django.core.management import call_command
said = io.StringIO()
try:
    with mock.patch("builtins.input", lambda: "y" if said.getvalue().rstrip().endswith("[y/N]") else "2"):
        call_command("makemigrations", stdout=said, stderr=said)
finally:
    print(said.getvalue())
"""
CREATING = """
from django.apps import apps
from django.db import connection
with connection.schema_editor() as editor:
    editor.execute("CREATE SCHEMA plain; SET search_path = plain, public")
    for model in apps.get_models():
        editor.create_model(model)
"""

if __name__ == "__main__":
    unittest.main()
