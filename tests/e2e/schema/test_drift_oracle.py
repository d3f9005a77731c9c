"""After a generated manual change, drift reports a difference exactly when pg_dump's output differs in meaning.

SYZYGY_DRIFT_CASES sets the number of cases, and SYZYGY_SEED determines them. SYZYGY_DRIFT_CASE runs only the case with that number.
./dev check drift runs many.
"""

import difflib
import random
import re

from tests.e2e.schema.changes import TEMPLATES, change_of_case
from tests.e2e.schema.project import SEED, SHOP, SchemaCase, case_numbers
from tests.e2e.support.postgres import OWNER, SUPERUSER

CASES = case_numbers("SYZYGY_DRIFT_CASE", len(TEMPLATES))


def sorted_lines(match):
    return "".join(sorted(line.rstrip(",") + "\n" for line in match[0].splitlines()))


def ungrouped(dump):
    """AND and OR are associative, so (a AND (b AND c)) becomes (a AND b AND c). A dump has parentheses around each operation."""
    groups = [[]]
    for token in re.findall(r"""'[^']*'|"[^"]*"|\w+|.""", dump, flags=re.S):
        if token == "(":
            groups.append([])
        else:
            item = groups.pop() if token == ")" else token
            groups[-1].append(item)

    def text(group, outer):
        operators = [word for word in ("AND", "OR") if word in group]
        inside = "".join(item if isinstance(item, str) else text(item, operators) for item in group)
        return inside if len(operators) == 1 and operators == outer else f"({inside})"

    [whole] = groups
    return "".join(item if isinstance(item, str) else text(item, []) for item in whole)


def meaning_of(dump):
    """Without the order of columns and grants, needless grouping, and the names that PostgreSQL 18 gives to NOT NULL."""
    dump = ungrouped(re.sub(r"^(--.*|)\n", "", dump, flags=re.M))
    dump = re.sub(r' CONSTRAINT (\w+|"([^"]|"")+") NOT NULL', " NOT NULL", dump)
    dump = re.sub(r"^CREATE (UNLOGGED )?TABLE .*\(\n(    .*\n)+", sorted_lines, dump, flags=re.M)
    return re.sub(r"^((GRANT|REVOKE) .*\n)+", sorted_lines, dump, flags=re.M)


class DriftOracleTest(SchemaCase):
    """The superuser builds and changes the schema, which has a foreign-data wrapper. `drift` reads it as the database's owner."""

    def setUp(self):
        super().setUp()
        self.meanings = {}
        self.migrations(SHOP)
        self.syzygy("migrate", "--local", DATABASE_URL=self.url(SUPERUSER))
        self.administer(f"GRANT USAGE ON SCHEMA syzygy TO {OWNER}; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO {OWNER}")
        self.expected = self.meaning(self.database)
        self.restore(self.dump(self.database), "restored")

    def schema_dump(self, database):
        dump = self.dump(database, "--schema-only", "--no-owner", "--no-comments", "--exclude-schema=syzygy")
        return re.sub(r"^\\(un)?restrict .*\n", "", dump, flags=re.M)  # its key is random

    def meaning(self, database):
        """After a restore, because PostgreSQL prints some expressions differently once it has read its own output."""
        dump = self.schema_dump(database)
        if dump not in self.meanings:
            self.restore(dump, "reread")
            self.meanings[dump] = meaning_of(self.schema_dump("reread"))
        return self.meanings[dump]

    def compare(self, change, restored):
        """Whether the change matters."""
        self.server.drop_database("changed")
        self.sql(f"CREATE DATABASE changed TEMPLATE {'restored' if restored else self.database}", "postgres")
        self.server.administer(change, "changed")
        meaning = self.meaning("changed")
        found = self.drift("--database", self.url(database="changed"))
        dumped = list(difflib.unified_diff(self.expected.splitlines(), meaning.splitlines(), n=0))
        self.assertEqual(bool(found), meaning != self.expected, f"drift: {found}; pg_dump: {dumped}")
        return bool(found)

    def test_parentheses_are_drift_only_if_they_change_the_meaning(self):
        for condition, matters in (
            ("total - (id - 1) > 0 AND (id > 0 AND (kind = 'a' OR (kind = 'b' OR note = '')))", False),
            ("total - (id - 1) > 0 AND (id > 0 AND kind = 'a' OR kind = 'b' OR note = '')", True),
            ("total - id - 1 > 0 AND id > 0 AND (kind = 'a' OR kind = 'b' OR note = '')", True),
        ):
            change = f"ALTER TABLE orders DROP CONSTRAINT grouped, ADD CONSTRAINT grouped CHECK ({condition})"
            self.assertEqual(self.compare(change, restored=False), matters, condition)

    def test_drift_agrees_with_pg_dump(self):
        self.assertFalse(self.compare("SELECT", restored=True))
        outcomes = {}
        for number in CASES:
            rng = random.Random(f"{SEED} {number}")
            case = change_of_case(number, rng), rng.choice((False, True))
            if case not in outcomes:
                with self.subTest(f"SYZYGY_SEED={SEED} SYZYGY_DRIFT_CASE={number}", case=case):
                    outcomes[case] = self.compare(*case)
        print(f"{len(CASES)} cases, {len(outcomes)} distinct, of which {sum(outcomes.values())} differ")
        if len(CASES) > 1:
            self.assertEqual(set(outcomes.values()), {True, False})
