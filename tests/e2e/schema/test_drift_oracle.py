"""After a generated manual change, drift reports a difference exactly when pg_dump's output differs in meaning.

SYZYGY_DRIFT_CASES sets the number of cases, and SYZYGY_SEED determines them. ./dev check drift runs many.
"""

import os
import random
import re
from collections import Counter

from tests.e2e.schema.changes import TEMPLATES, change_of_case
from tests.e2e.schema.project import SHOP, SchemaCase

CASES = int(os.environ.get("SYZYGY_DRIFT_CASES", len(TEMPLATES)))
SEED = os.environ.get("SYZYGY_SEED", "1")


def sorted_lines(match):
    return "".join(sorted(line.rstrip(",") + "\n" for line in match[0].splitlines()))


def meaning_of(dump):
    """Without the order of columns and grants, and the names that PostgreSQL 18 gives to NOT NULL."""
    dump = re.sub(r"^(--.*|\\(un)?restrict .*|)\n", "", dump, flags=re.M)
    dump = re.sub(r' CONSTRAINT (\w+|"([^"]|"")+") NOT NULL', " NOT NULL", dump)
    dump = re.sub(r"^CREATE (UNLOGGED )?TABLE .*\(\n(    .*\n)+", sorted_lines, dump, flags=re.M)
    return re.sub(r"^((GRANT|REVOKE) .*\n)+", sorted_lines, dump, flags=re.M)


class DriftOracleTest(SchemaCase):
    def meaning(self, database):
        """After a restore, because PostgreSQL prints some expressions differently once it has read its own output."""
        flags = ("--schema-only", "--no-owner", "--no-comments", "--exclude-schema=syzygy")
        self.restore(self.dump(database, *flags), "reread")
        return meaning_of(self.dump("reread", *flags))

    def test_drift_agrees_with_pg_dump(self):
        self.migrations(SHOP)
        self.syzygy("migrate", "--local")
        expected = self.meaning(self.database)
        self.restore(self.dump(self.database), "restored")
        self.assertEqual(self.drift("--database", self.url(database="restored")), [])
        outcomes = Counter()
        for number in range(CASES):
            rng = random.Random(f"{SEED} {number}")
            kind, change = change_of_case(number, rng)
            source = rng.choice((self.database, "restored"))
            with self.subTest(seed=SEED, case=number, source=source, change=change):
                self.sql("DROP DATABASE IF EXISTS changed WITH (FORCE)", "postgres")
                self.sql(f"CREATE DATABASE changed TEMPLATE {source}", "postgres")
                self.sql(change, "changed")
                differs = self.meaning("changed") != expected
                found = self.drift("--database", self.url(database="changed"))
                self.assertEqual(bool(found), differs, found)
                outcomes[kind, differs] += 1
        print(f"{CASES} cases, of which {sum(count for (_, differs), count in outcomes.items() if differs)} differ")
        self.assertEqual({differs for _, differs in outcomes}, {True, False})
