"""If existing rows stop a migration, its error has a query that finds exactly those rows, with or without online steps."""

import re
import unittest

from .developer import DeveloperCase
from .test_replacements import check, exclusion, meta, unique

FIELDS = {
    "text": "CharField(max_length=9, null=True)",
    "n": "IntegerField()",
    "price": "DecimalField(max_digits=9, decimal_places=2)",
    "team": "ForeignKey('Team', CASCADE, db_constraint=False)",
}
ROWS = """
INSERT INTO shop_team VALUES (1);
INSERT INTO shop_ticket (id, text, n, price, team_id) VALUES (1, 'Mon', 1, 1, 1), (2, 'mon', 1, 999.99, 1), (3, 'Thurs', 70000, 1000, 9), (4, NULL, -1, 1, 1)
"""
PAIR = [([1, 2],)]
# Each with the changed fields, the model's options, and the result of the query.
CHANGES = {
    "shorter": ({"text": "CharField(max_length=3, null=True)"}, "", [(3,)]),
    "smaller": ({"n": "SmallIntegerField()"}, "", [(3,)]),
    "fewer digits": ({"price": "DecimalField(max_digits=5, decimal_places=2)"}, "", [(3,)]),
    "positive": ({"n": "PositiveIntegerField()"}, "", [(4,)]),
    "required": ({"text": "CharField(max_length=9)"}, "", [(4,)]),
    "unique": ({"n": "IntegerField(unique=True)"}, "", PAIR),
    "foreign key": ({"team": "ForeignKey('Team', CASCADE)"}, "", [(3,)]),
    "check": ({}, meta(check("fits", "Q(n__lte=9)"), check("named", "Q(text__istartswith='m') | Q(n=70000)")), [(3,)]),
    "together": ({}, "\n    class Meta: unique_together = [('n', 'team')]", PAIR),
    "key": ({}, meta(unique("key", "n")), PAIR),
    "expression": ({}, meta("UniqueConstraint(functions.Lower('text').desc(), condition=Q(text__icontains='o'), name='key')"), PAIR),
    "exclusion": ({}, meta(exclusion("apart", "'n'")), [(1, 2)]),
}


class OffendingRowsTest(DeveloperCase):
    def write_models(self, changed, options):
        fields = "; ".join(f"{name} = {field}" for name, field in {**FIELDS, **changed}.items())
        self.models(Team=[], Ticket=[fields + options])
        imports = "from django.contrib.postgres.constraints import *\nfrom django.db.models import functions\n"
        self.site.write("shop/models.py", imports + (self.root / "shop/models.py").read_text())

    def find_rows(self, *flags):
        self.site.apps += " django.contrib.postgres"
        self.write_models({}, "")
        self.manage("makemigrations")
        self.manage("migrate")
        with self.postgres.connect(self.site.database) as connection:
            connection.execute(f"CREATE EXTENSION btree_gist; {ROWS}")
        for name, (changed, options, expected) in CHANGES.items():
            with self.subTest(name):
                self.write_models(changed, options)
                self.manage("makemigrations", "--noinput", "--name", "change", *flags)
                failed = self.site.migrate("eu", "--ignore-gate", "--skip-checks", quorum=0)
                self.ended(self.site, [failed], 1)
                self.manage("syzygysplit", "shop.0002", "--abandon")
                for path in self.root.glob("shop/migrations/0002*"):
                    path.unlink()
                queries = re.findall(r"hint: To find .*, run: (.*)", failed.output())
                self.assertEqual([self.site.query(sql) for sql in queries], [expected], failed.output())

    def test_with_online_steps(self):
        self.find_rows()

    def test_as_django_writes_the_migration(self):
        self.find_rows("--no-split")


if __name__ == "__main__":
    unittest.main()
