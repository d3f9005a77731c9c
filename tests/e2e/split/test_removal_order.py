"""Steps keep an order that runs, where a removal depends on another in a way that neither statement names."""

import unittest

from ..split_oracle.catalog.author import Case
from ..split_oracle.catalog.trial import Outcome, temporary_repository
from ..support.diagnostics import unwrapped

BASE = """CREATE TYPE mood AS ENUM ('good', 'bad');
CREATE FUNCTION gross(net int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT net * 2';
CREATE TABLE shelves (id int PRIMARY KEY, depot int NOT NULL, code int NOT NULL, note text);
CREATE TABLE crates (id int PRIMARY KEY, shelf int CONSTRAINT on_shelf REFERENCES shelves, depot int, net int, lane int);
CREATE INDEX by_place ON crates (depot, lane);
INSERT INTO shelves VALUES (1, 1, 1, 'a');
INSERT INTO crates VALUES (1, 1, 1, 5, 2);
"""
LATE = "-- syzygy:stage post_deploy\n"
NEW_GROSS = "CREATE FUNCTION gross(net int, rate int DEFAULT 2) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT net * rate';\n"
REPLACE_GROSS = "DROP FUNCTION gross(int);\n" + NEW_GROSS
BY_GROSS = "CREATE INDEX by_gross ON crates (gross(net));\n"
USERS_OF_GROSS = {  # each with its removal
    BY_GROSS: "DROP INDEX by_gross;\n",
    "CREATE VIEW totals AS SELECT gross(net) FROM crates;\n": "DROP VIEW totals;\n",
    "ALTER TABLE crates ADD total int GENERATED ALWAYS AS (gross(net)) STORED;\n": "ALTER TABLE crates DROP total;\n",
    "ALTER TABLE crates ALTER lane SET DEFAULT gross(1);\n": "ALTER TABLE crates DROP lane;\n",
    "CREATE TABLE fares (net int CHECK (gross(net) > 0));\n": "DROP TABLE fares;\n",
}


class RemovalOrderTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.repository = cls.enterClassContext(temporary_repository())

    def expect(self, outcome, change, base=""):
        found = self.repository.ship(Case(BASE + base, change))
        transcript = unwrapped("\n".join(self.repository.transcript))
        self.assertEqual(found, outcome, transcript)
        return transcript

    def test_a_drop_does_not_overtake_one_that_waits_for_a_concurrent_drop(self):
        self.expect(Outcome.SHIPS, "DROP INDEX by_place;\nDROP TABLE crates;\nDROP TABLE shelves;\n")

    def test_an_index_is_renamed_after_the_drop_of_a_column_that_frees_the_name(self):
        build = "CREATE INDEX by_depot ON crates (depot);\n"
        self.expect(Outcome.SHIPS, f"{build}ALTER TABLE crates DROP lane;\nALTER INDEX by_depot RENAME TO by_place;\n")

    def test_a_primary_key_is_replaced_in_one_transaction_with_its_foreign_key(self):
        for key, reference in (("(id, depot)", "(shelf, depot) REFERENCES shelves (id, depot)"), ("(code)", "(shelf) REFERENCES shelves")):
            with self.subTest(key):
                self.expect(
                    Outcome.SHIPS,
                    f"{LATE}ALTER TABLE crates DROP CONSTRAINT on_shelf;\n"
                    f"ALTER TABLE shelves DROP CONSTRAINT shelves_pkey, ADD PRIMARY KEY {key};\n"
                    f"ALTER TABLE crates ADD CONSTRAINT on_shelf FOREIGN KEY {reference};\n",
                )

    def test_an_unrelated_key_does_not_hold_a_validation_behind_the_drop_of_a_column(self):
        self.expect(
            Outcome.SHIPS,
            f"{LATE}ALTER TABLE crates DROP lane;\nALTER TABLE crates DROP CONSTRAINT crates_pkey;\n"
            "ALTER TABLE crates ADD CONSTRAINT crates_pkey PRIMARY KEY (id);\nALTER TABLE crates ADD CHECK (id > 0);\n",
        )

    def test_a_unique_index_is_swapped_under_its_foreign_key(self):
        key = "ALTER TABLE crates ADD CONSTRAINT by_code FOREIGN KEY (depot) REFERENCES shelves (code);\n"
        swap = "DROP INDEX one_code;\nCREATE UNIQUE INDEX one_code ON shelves (code) INCLUDE (note);\n"
        base = f"CREATE UNIQUE INDEX one_code ON shelves (code);\n{key}"
        self.expect(Outcome.SHIPS, f"ALTER TABLE crates DROP CONSTRAINT by_code;\n{swap}{key}", base)

    def test_a_function_is_not_replaced_while_something_that_goes_later_uses_it(self):
        for user, removal in USERS_OF_GROSS.items():
            with self.subTest(user):
                refusal = self.expect(Outcome.REFUSED, removal + REPLACE_GROSS, user)
                self.assertIn("line 2 is pre_deploy, and drops function gross while that is still in use", refusal)
                self.assertIn("give the new function another name, and drop the old one at the end of the file", refusal)

    def test_a_check_that_calls_the_function_can_be_dropped_early(self):
        change = f"ALTER TABLE crates DROP CONSTRAINT paid;\n{REPLACE_GROSS}ALTER TABLE crates DROP net;\n"
        transcript = self.expect(Outcome.SHIPS, change, "ALTER TABLE crates ADD CONSTRAINT paid CHECK (gross(net) > 0);\n")
        self.assertIn("drop the constraint before the deployment", transcript)

    def test_the_advice_for_such_a_function_ships(self):
        change = f"DROP INDEX by_gross;\n{NEW_GROSS}{BY_GROSS}".replace("gross(", "total(")
        self.expect(Outcome.SHIPS, change + "DROP FUNCTION gross(int);\n", BY_GROSS)

    def test_a_function_is_replaced_beside_the_removal_of_something_else(self):
        self.expect(Outcome.SHIPS, "ALTER TABLE crates DROP lane;\n" + REPLACE_GROSS)

    def test_a_function_is_replaced_beside_the_removal_of_what_calls_its_overload(self):
        overload = "CREATE FUNCTION gross(note text) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT length(note)';\n"
        self.expect(Outcome.SHIPS, "DROP INDEX by_note;\n" + REPLACE_GROSS, overload + "CREATE INDEX by_note ON shelves (gross(note));\n")

    def test_a_sequence_is_not_replaced_while_a_default_that_goes_later_uses_it(self):
        base = "CREATE SEQUENCE numbers;\nCREATE TABLE tickets (number int DEFAULT nextval('public.numbers'::regclass));\n"
        refusal = self.expect(Outcome.REFUSED, "DROP TABLE tickets;\nDROP SEQUENCE numbers;\nCREATE SEQUENCE numbers START 10;\n", base)
        self.assertIn("drops sequence numbers while that is still in use", refusal)

    def test_a_type_that_returns_is_replaced_after_its_last_column_has_gone(self):
        change = "ALTER TABLE crates DROP mood;\nDROP TYPE mood;\nCREATE TYPE mood AS ENUM ('good', 'bad', 'odd');\n"
        self.expect(Outcome.SHIPS, "CREATE INDEX by_net ON crates (net);\n" + change, "ALTER TABLE crates ADD mood mood;\n")

    def test_a_renamed_constraint_is_dropped_after_its_rename(self):
        self.expect(
            Outcome.SHIPS,
            "ALTER TABLE crates ADD note text;\nALTER TABLE crates RENAME CONSTRAINT paid TO paid_old;\n"
            "ALTER TABLE crates DROP CONSTRAINT narrow;\nALTER TABLE crates DROP CONSTRAINT paid_old;\n",
            "ALTER TABLE crates ADD CONSTRAINT paid CHECK (net > 0), ADD CONSTRAINT narrow CHECK (lane < 9);\n",
        )

    def test_two_constraints_of_one_name_are_validated_one_after_the_other(self):
        add = "ALTER TABLE crates ADD CONSTRAINT paid CHECK (net > {});\n"
        self.expect(Outcome.SHIPS, f"{LATE}{add.format(0)}ALTER TABLE crates DROP CONSTRAINT paid;\n{add.format(1)}")

    def test_an_index_is_not_swapped_twice(self):
        swap = "DROP INDEX by_place;\nCREATE INDEX by_place ON crates ({});\n"
        self.assertIn("the file replaces it twice", self.expect(Outcome.REFUSED, swap.format("net") + swap.format("depot")))

    def test_a_name_is_not_used_again_before_the_drop_that_frees_it(self):
        index = "CREATE INDEX twice ON crates ({});\n"
        refusal = self.expect(Outcome.REFUSED, f"{index.format('net')}ALTER TABLE crates DROP net;\n{index.format('shelf')}")
        self.assertIn("needs the name of index twice to be free", refusal)
