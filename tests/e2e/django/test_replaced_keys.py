"""While a unique key is replaced, a row that both keys forbid never gets in. One project holds an app for each shape."""

import json
import re
import unittest
from typing import NamedTuple

from .developer import DeveloperCase
from .key_shapes import constraint, together, unique

# Another session inserts a duplicate before each statement that concerns an app's table, so no gap is too brief for it.
WRITER = """
import psycopg
from contextlib import suppress
from django.db.backends.signals import connection_created
def write_duplicates(execute, sql, params, *more):
    for app in os.environ["SHOP_APPS"].split()[1:]:
        if f"{app}_" in str(sql) or app in [one for one in params or () if isinstance(one, str)]:
            with suppress(psycopg.errors.UniqueViolation, psycopg.errors.LockNotAvailable):
                writer.execute(f"INSERT INTO {app}_ticket OVERRIDING SYSTEM VALUE SELECT (jsonb_populate_record(one, '{{\\"id\\": 2}}')).* FROM {app}_ticket one")
    return execute(sql, params, *more)
if "WRITES" in os.environ:
    writer = psycopg.connect(os.environ["WRITES"], autocommit=True, options="-c lock_timeout=1ms")
    connection_created.connect(lambda connection, **_: connection.execute_wrappers.insert(0, write_duplicates), weak=False)
"""

A, B, C = (f"{name} = IntegerField(default=1)" for name in "abc")
AB, ABC = f"{A}; {B}", f"{A}; {B}; {C}"
TEXT = "t = CharField(max_length={}, default='x'{})"


class Shape(NamedTuple):
    old: str
    new: str
    answers: str  # the stages that the question about the old key offers
    is_implied: bool = False  # the new key comes before the deployment, without a question


def named(name: str, arguments: str) -> str:
    return constraint(f"UniqueConstraint({arguments}, name='%(app_label)s_{name}')")


BOTH, LATE = "pre_deploy post_deploy", "post_deploy"
SHAPES = {
    "wider": Shape(AB + together("a", "b"), ABC + together("a", "b", "c"), BOTH, True),
    "field": Shape(f"{A}; {TEXT.format(9, ', unique=True')}", f"{A}; {TEXT.format(9, '')}" + unique("fields=['t', 'a']"), BOTH, True),
    "renamed": Shape(AB + named("old", "fields=['a']"), AB + named("new", "fields=['a', 'b']"), BOTH, True),
    "same": Shape(AB + unique("fields=['a']"), AB + unique("fields=['a', 'b']"), BOTH, True),
    "partial": Shape(AB + unique("fields=['a']"), AB + unique("fields=['a'], condition=Q(b=1)"), BOTH, True),
    "other": Shape(AB + unique("fields=['a']"), AB + unique("fields=['b']"), BOTH),
    "moved": Shape(ABC + together("a", "b"), ABC + together("a", "c"), LATE),
    "longer": Shape(f"{A}; {TEXT.format(9, ', unique=True')}", f"{A}; {TEXT.format(20, '')}" + unique("fields=['a']"), LATE),
    "lower": Shape(TEXT.format(9, ", unique=True"), TEXT.format(9, "") + unique("functions.Lower('t')"), LATE),
    "removed": Shape(ABC + together("a", "b"), f"{A}; {C}" + together("c", "a"), LATE),
    "stricter": Shape(ABC + together("a", "b", "c"), ABC + together("a", "b"), ""),
    "tighter": Shape(AB + unique("fields=['a', 'b']"), AB + unique("fields=['a']"), ""),
    "total": Shape(AB + unique("fields=['a'], condition=Q(b=1)"), AB + unique("fields=['a']"), ""),
    "condition": Shape(AB + unique("fields=['a'], condition=Q(b=1)"), AB + unique("fields=['a'], condition=Q(b__lt=5)"), BOTH),
    "expression": Shape(AB + unique("F('a') + 1"), AB + unique("F('a') + 2"), BOTH),
    "narrowed": Shape(AB + unique("fields=['a'], condition=Q(b=1)"), AB + unique("fields=['a', 'b']"), BOTH),
    "unconditional": Shape(AB + named("old", "fields=['a'], condition=Q(b=1)"), AB + named("new", "fields=['a']"), ""),
    "syntax": Shape(AB + together("a", "b"), AB + unique("fields=['a', 'b']"), ""),
    "single": Shape(AB + together("a", "b"), f"a = IntegerField(default=1, unique=True); {B}", ""),
}


class ReplacedKeyTest(DeveloperCase):
    maxDiff = None

    def write_models(self, version):
        for app, shape in SHAPES.items():
            self.site.write(f"{app}/__init__.py", "")
            imports = "from django.db.models import *\nfrom django.db.models import functions"
            self.site.write(f"{app}/models.py", f"{imports}\nclass Ticket(Model):\n    {getattr(shape, version)}\n")

    def ship(self, preferred):
        self.site.apps += "".join(f" {app}" for app in SHAPES)
        self.settings(WRITER)
        self.write_models("old")
        self.manage("makemigrations", *SHAPES)
        self.manage("migrate")
        self.code("from django.apps import apps\nfor model in apps.get_models(): model.objects.create()")
        self.write_models("new")

        said = self.manage("makemigrations", answers="2\n" * len(SHAPES))
        self.assertEqual([app for app in SHAPES if SHAPES[app].is_implied and self.has_comment(app, "late-unique")], [])
        offered = {app: "" for app in SHAPES}
        for app, name, hint in re.findall(r"warning: (\w+)\.(\w+) needs a decision: .*\nhint: (.*)", said):
            offered[app] = " ".join(re.findall(r'"(\w+_deploy)"', hint))
            path, stage = self.root / app / "migrations" / f"{name}.py", preferred if preferred in offered[app] else LATE
            path.write_text(re.sub(r"stage_question = .*", f'stage = "{stage}"', path.read_text()))
        self.assertEqual(offered, {app: shape.answers for app, shape in SHAPES.items()}, said)

        self.assertIn("no issues", self.manage("check"))
        findings = json.loads(self.manage("syzygylint", "--unapplied", "--no-cache", "--output", "json"))["findings"]
        self.assertEqual([one["migration"] for one in findings if one["rule"] in ("unused-ignore", "late-unique-drop")], [])
        url = f"{self.postgres.url.rpartition('/')[0]}/{self.site.database}"
        self.manage("migrate", "--pre-deploy", WRITES=url)
        self.manage("migrate", WRITES=url)
        self.assertEqual([app for app in SHAPES if self.site.query(f"SELECT count(*) FROM {app}_ticket") != [(1,)]], [])
        self.manage("makemigrations", "--check")

    def has_comment(self, app, rule):
        return any(f"ignore-file {rule}" in path.read_text() for path in self.root.glob(f"{app}/migrations/0*.py"))

    def test_the_old_key_goes_after_the_deployment(self):
        self.ship("post_deploy")

    def test_the_old_key_goes_before_the_deployment_where_that_is_offered(self):
        self.ship("pre_deploy")

    def test_a_stricter_key_can_take_the_old_name_before_the_deployment(self):
        for version in (SHAPES["tighter"].old, SHAPES["tighter"].new):
            self.manage("migrate")
            self.models(Ticket=[version])
            self.manage("makemigrations", "--name", "key", answers="3\n")
        path = self.root / "shop/migrations/0002_key.py"
        path.write_text(re.sub(r"stage_question = .*", 'stage = "pre_deploy"', path.read_text()))
        self.manage("syzygylint", "--unapplied", "--no-cache", "--warnings-as-errors")
        self.manage("migrate", "--pre-deploy")
        self.assertEqual(self.site.recorded(), ["0001_key", "0002_key"])

    def generate(self, version, answers=""):
        """Returns the output, and each new migration's stage with its operations."""
        known = self.files()
        self.models(Ticket=[version])
        said = self.manage("makemigrations", answers=answers + "2\n" * 3)
        new = [text for name, text in self.files().items() if name not in known and name.endswith(".py")]
        return said, [re.findall(r'(?<= stage = ")\w+|(?<=migrations\.)\w+(?=\()', text) for text in new]

    def test_a_key_that_keeps_its_name_stays_with_the_drop_behind_a_waiting_migration(self):
        for version in (AB, SHAPES["same"].old):
            self.generate(version)
        self.assertEqual(self.generate(SHAPES["same"].new)[1], [["RemoveConstraint", "AddConstraint"]])

    def test_a_key_that_keeps_its_name_follows_the_online_rename_of_its_column(self):
        self.generate(SHAPES["same"].old)
        _, written = self.generate(f"{A}; {C}" + unique("fields=['a', 'c']"), "y\n")
        self.assertEqual(written, [["pre_deploy", "RenameField"], ["post_deploy"], ["RemoveConstraint", "AddConstraint"]])

    def test_a_wider_key_follows_the_online_rename_of_its_column(self):
        self.generate(SHAPES["renamed"].old)
        _, written = self.generate(f"{A}; {C}" + named("new", "fields=['a', 'c']"), "y\n")
        self.assertEqual(written, [["pre_deploy", "RenameField"], ["post_deploy", "AddConstraint"], ["RemoveConstraint"]])

    def test_the_key_of_a_relation_is_replaced_while_its_target_is_renamed(self):
        self.models(Team=[A], Ticket=[f"{A}; team = OneToOneField('Team', CASCADE)"])
        self.manage("makemigrations")
        self.models(
            Group=[A, "class Meta: db_table = 'shop_team'"],
            Ticket=[f"{A}; team = ForeignKey('Group', CASCADE)" + unique("fields=['team', 'a']")],
        )
        self.manage("makemigrations", answers="y\n" + "2\n" * 3)
        self.manage("migrate")
        self.manage("makemigrations", "--check")

    def test_a_key_moves_between_a_field_and_unique_together(self):
        """A new database runs the operations as written. Django gives both keys one name, and drops both with unique=True."""
        alone = "a = IntegerField(default=1, unique=True)"
        self.generate(alone)
        for version in (A + together("a"), alone):
            self.generate(version)
            self.manage("migrate")
            keys = "SELECT count(*) FROM pg_constraint WHERE conrelid = 'shop_ticket'::regclass AND contype = 'u'"
            self.assertEqual(self.site.query(keys), [(1,)])
            self.manage("migrate", "shop", "zero", "--ignore-gate")

    def test_a_key_that_keeps_its_name_gets_a_warning_without_transactional_ddl(self):
        self.generate(SHAPES["same"].old)
        self.settings("from django.db.backends.postgresql.features import DatabaseFeatures\nDatabaseFeatures.can_rollback_ddl = False")
        self.assertIn("give the new key another name", self.generate(SHAPES["same"].new)[0])

    def test_another_apps_migration_between_the_two_keys_gets_a_warning(self):
        self.site.apps += " teams"
        self.site.write("teams/__init__.py", "")
        for parent in ("team", "group"):
            self.site.write(
                "teams/models.py", f"from django.db.models import *\nclass {parent.title()}(Model): {parent}_name = TextField()"
            )
            self.models(Ticket=[f"{A}; {parent} = ForeignKey('teams.{parent}', CASCADE, null=True)" + unique(f"fields=['a', '{parent}']")])
            said = self.manage("makemigrations", "shop", "teams", answers="2\n" * 9)
            self.manage("migrate", "--ignore-gate")
        # Newer versions of Django put both operations into one migration, which needs no warning.
        [removal] = [text for name, text in self.files().items() if name.endswith(".py") and "RemoveConstraint" in text]
        self.assertEqual("shop.ticket loses a unique key before it gets the new one" in said, "AddConstraint" not in removal, said)
        self.manage("makemigrations", "--check")


if __name__ == "__main__":
    unittest.main()
