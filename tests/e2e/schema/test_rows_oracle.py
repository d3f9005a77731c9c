"""On generated rows, check --rows predicts whether a generated migration fails, and on how many rows.

SYZYGY_ROWS_CASES sets the number of cases, and SYZYGY_SEED determines them. SYZYGY_ROWS_CASE runs only the case with that number.
./dev check rows runs many.
"""

import itertools
import json
import random
from collections import Counter

import psycopg

from tests.e2e.schema.changes import expand
from tests.e2e.schema.project import PRE, SEED, SchemaCase, case_numbers

CASES = case_numbers("SYZYGY_ROWS_CASE", 40)

TABLES = """
CREATE TYPE pair AS (x int, y int);
CREATE TABLE parents (id int PRIMARY KEY, code text, UNIQUE (id, code));
INSERT INTO parents VALUES (1, 'a'), (2, 'b'), (3, NULL);
CREATE TABLE t (id int, a int, b bigint, s varchar(9), n numeric(8, 3), f float8, p pair, "Odd, Name" text);
CREATE TABLE heir () INHERITS (t);
CREATE TABLE u (LIKE t);
CREATE TABLE parts (LIKE t) PARTITION BY LIST (a);
CREATE TABLE parts_1 PARTITION OF parts FOR VALUES IN (1);
CREATE TABLE parts_rest PARTITION OF parts DEFAULT;
"""
ROW = (
    "{1|2|3|4|NULL}, {1|2|0|-5|32767|32768|-2147483648|2147483648|NULL}, {'a'|'b'|'A'|'12'|'ab   '|'abcd'|''|NULL},"
    " {1|1.004|9.994|9.995|-10|32767.4|32767.5|'NaN'|NULL}, {0.5|1|32767.5|-32768.5|1e10|'NaN'|NULL}, {(1, 2)::pair|(NULL, NULL)::pair|NULL}, {'x'|'y'|NULL}"
)
COLUMN = '{a|b|s|n|p|"Odd, Name"}'

# @ is the table. These change no value, so the outcome must be known.
HARMLESS = (
    "ALTER TABLE @ ADD extra int",
    "ALTER TABLE @ DROP b; ALTER TABLE @ ADD b bigint {|DEFAULT 1|DEFAULT 1 + 6|DEFAULT NULL}",
    "ALTER TABLE @ RENAME b TO was_b; ALTER TABLE @ RENAME id TO b",
    'ALTER TABLE @ RENAME s TO x; ALTER TABLE @ RENAME "Odd, Name" TO s; ALTER TABLE @ RENAME x TO "Odd, Name"',
    "ALTER TABLE @ RENAME TO other; ALTER TABLE other RENAME TO @",
    "ALTER TABLE @ ALTER s TYPE {text|varchar(20)}",
    "ALTER TABLE parents RENAME id TO key; ALTER TABLE parents RENAME key TO id",
    "CREATE INDEX ON @ (b); COMMENT ON TABLE @ IS 'x'",
    "ALTER TABLE parents RENAME TO old_parents; CREATE TABLE parents (id int PRIMARY KEY, code text, CONSTRAINT k UNIQUE (id, code))",
)
WRITING = (
    "UPDATE @ SET {b = 1|s = 'a'|n = NULL|f = 0|a = 2} {|WHERE b IS NULL|WHERE id = 1}",
    "{DELETE FROM @ WHERE id > 1|TRUNCATE @|INSERT INTO @ (id) VALUES (1)}",
    "{INSERT INTO parents VALUES (4, 'A')|DELETE FROM parents|UPDATE parents SET code = 'A'}",
    "DO $$ BEGIN {UPDATE @ SET b = 2|EXECUTE 'DELETE FROM @'}; END $$",
    "WITH gone AS (DELETE FROM @ RETURNING id) SELECT count(*) FROM gone",
    "ALTER TABLE @ ALTER {n TYPE numeric(9, 0)|b TYPE bigint USING 1|s TYPE varchar(1) USING s::varchar(1)}",
    "ALTER TABLE @ DROP b; ALTER TABLE @ ADD b bigint DEFAULT (random() * 0)::bigint",
)
CONSTRAINTS = (
    f"ALTER TABLE @ ALTER {COLUMN} SET NOT NULL",
    "ALTER TABLE @ {|ADD more text,} ADD {|CONSTRAINT c} CHECK ({b > 0|b IN (1, 2) OR s IS NULL|length(s) < 3|10 / b > 1|n < 10 /* , */})",
    "ALTER TABLE @ ADD CHECK (b IN (0, 5, 6, 7, 8) OR 10 / b > 1)",
    "CREATE UNIQUE INDEX ON @ (a, ({10 / b|true|1})) WHERE b > 0 OR b < -1 OR s = 'none'",
    "ALTER TABLE @ ADD CONSTRAINT c {CHECK (b > 0)|CHECK (s <> '')} NOT VALID; ALTER TABLE @ VALIDATE CONSTRAINT c",
    "ALTER TABLE @ ADD UNIQUE {|NULLS NOT DISTINCT} (a{|, s|, n|, p}) {|INCLUDE (f)}",
    "ALTER TABLE u ADD CHECK (u.a <> u.b) {|NO INHERIT}",
    "ALTER TABLE @ ADD PRIMARY KEY (a{|, s})",
    'CREATE UNIQUE INDEX {|i|IF NOT EXISTS i} ON @ (a{| DESC|, lower(s)|, (b % 2) NULLS FIRST|, s COLLATE "C" text_pattern_ops})'
    " {|NULLS NOT DISTINCT} {|WHERE b > 0 OR s = 'a'}",
    "CREATE UNIQUE INDEX i ON u (a, b); ALTER TABLE u ADD PRIMARY KEY USING INDEX i",
    "ALTER TABLE @ ADD FOREIGN KEY {(a) REFERENCES parents|(b) REFERENCES public.parents (id)|(a, s) REFERENCES parents (id, code) {|MATCH FULL}}",
    "ALTER TABLE u ADD CONSTRAINT c FOREIGN KEY (a) REFERENCES parents ON DELETE CASCADE NOT VALID; ALTER TABLE u VALIDATE CONSTRAINT c",
    "ALTER TABLE u ADD c int {|DEFAULT 1|DEFAULT 7|DEFAULT NULL} {NOT NULL|UNIQUE|PRIMARY KEY|CHECK (c > a)|REFERENCES parents ON DELETE SET DEFAULT}",
    "ALTER TABLE @ ALTER {b|n} TYPE {smallint|int|numeric(3, 2)|numeric(5)|varchar(2)}",
    "ALTER TABLE @ ALTER {s TYPE varchar(2)|s TYPE char(3)|s TYPE varchar(2) USING s::varchar(2)|s TYPE int USING s::int|f TYPE {int|smallint}"
    "|b TYPE int USING b::int|b TYPE smallint USING b / 2|s TYPE varchar(3) USING concat(s, 1)}",
    "CREATE TYPE letter AS ENUM ('a', 'b', 'A'); ALTER TABLE @ ALTER s TYPE letter USING s::text::letter",
    "ALTER TABLE @ ALTER b SET NOT NULL; ALTER TABLE @ ALTER b TYPE bigint USING nullif(b, 1)",
)


def statements_of(template, table, rng):
    text = expand(template, rng).replace("@", table)
    return [text] if text.startswith("DO") else text.split("; ")


class RowsOracleTest(SchemaCase):
    def first_failure(self, connection, statements, rows):
        """The line of the statement that the rows make fail, or None."""
        with connection.transaction(force_rollback=True):
            connection.execute(";".join(["TRUNCATE t, u, parts", *rows]).encode())
            for line, statement in enumerate(statements, 1):
                try:
                    connection.execute(statement.encode())
                except (psycopg.DataError, psycopg.IntegrityError):
                    return line
                except psycopg.errors.FeatureNotSupported as error:
                    if "NaN" not in str(error):
                        raise
                    return line
        return None

    def guilty_rows(self, connection, statements, rows):
        """Those on which the migration fails alone, or with one other."""
        alone = {row for row in rows if self.first_failure(connection, statements, [row])}
        pairs = itertools.combinations([row for row in rows if row not in alone], 2)
        return len(alone.union(*(pair for pair in pairs if self.first_failure(connection, statements, pair))))

    def run_case(self, connection, number):
        rng = random.Random(f"{SEED} {number}")
        table = rng.choice(("t", "u", "u", "parts"))
        template = CONSTRAINTS[number % len(CONSTRAINTS)]
        table = table if "@" in template else "u"
        writes = rng.random() < 0.25
        before = statements_of(rng.choice(WRITING if writes else HARMLESS), table, rng) if writes or rng.random() < 0.5 else []
        # A change to a parent reaches the rows of its child, and the reverse.
        child = {"t": "heir", "parts": "parts_rest"}.get(table)
        constrained = table
        if child and rng.random() < 0.1:
            before, writes = [f"DROP TABLE {child}"], True
        elif child and rng.random() < 0.3 and " TYPE " not in template and "ADD more" not in template:
            constrained, writes = child, bool(before)
        statements = before + statements_of(template, constrained, rng)
        homes = ("t", "t", "heir") if table == "t" else (table,)
        rows = [f"INSERT INTO {rng.choice(homes)} VALUES ({id}, {expand(ROW, rng)})" for id in range(rng.choice((0, 1, 2, 3, 5)))]
        with self.subTest(f"SYZYGY_SEED={SEED} SYZYGY_ROWS_CASE={number}", statements=statements, rows=rows):
            connection.execute(";".join(["TRUNCATE t, u, parts", *rows]).encode())
            self.migrations(PRE + TABLES, "\n".join(statement + ";" for statement in statements))
            checks = json.loads(self.syzygy("check", "--rows", "--output", "json", code=None).stdout)["rows"]
            failing = self.first_failure(connection, statements, rows)
            # What follows the failing statement never runs.
            checks = [check for check in checks if failing is None or check["line"] <= failing]
            violated = [check for check in checks if check["outcome"] == "violated"]
            unknown = [check for check in checks if check["outcome"] == "unknown"]
            self.assertEqual([check for check in violated if check["line"] != failing], [], f"line {failing} fails")
            if failing:
                self.assertIn(failing, [check["line"] for check in violated + unknown], checks)
            if not writes:
                self.assertEqual(unknown, [])
            if len(checks) == 1 and violated and "rows" in violated[0] and failing == len(statements):
                self.assertEqual(violated[0]["rows"], self.guilty_rows(connection, statements, rows), violated)
            return "violated" if violated else "unknown" if unknown else "satisfied"
        return "wrong"

    def test_the_check_predicts_the_migration(self):
        self.migrations(PRE + TABLES)
        self.syzygy("migrate", "--local")
        self.commit()
        with self.server.connect(self.database) as connection:
            connection.prepare_threshold = None
            outcomes = Counter(self.run_case(connection, number) for number in CASES)
        print(dict(outcomes))
        if len(CASES) > 1:
            self.assertLessEqual({"violated", "satisfied"}, set(outcomes))
