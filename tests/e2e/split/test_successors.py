"""What the database enforces both before and after a migration, it enforces after every step."""

import re

import psycopg

from ..support.diagnostics import diagnostics_in, split_arguments
from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

BASE = """CREATE TABLE shops (id int CONSTRAINT shops_pkey PRIMARY KEY, code text NOT NULL, sold int NOT NULL DEFAULT 0);
CREATE UNIQUE INDEX one_code ON shops (code);
CREATE TABLE items (id int PRIMARY KEY, shop int CONSTRAINT its_shop REFERENCES shops ON DELETE CASCADE, sku text NOT NULL CONSTRAINT one_sku UNIQUE,
  qty int CONSTRAINT positive CHECK (qty > 0), rank int NOT NULL DEFAULT 5, code text CONSTRAINT its_code REFERENCES shops (code), note text);
CREATE FUNCTION count_item() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE shops SET sold = sold + 1; RETURN NULL; END';
INSERT INTO shops VALUES (1, 'a');
INSERT INTO items VALUES (1, 1, 's', 1, 1, 'a');
CREATE TRIGGER count_item AFTER INSERT ON items FOR EACH ROW EXECUTE FUNCTION count_item();
"""
ITEMS, SHOPS = "ALTER TABLE items ", "ALTER TABLE shops "
TENANT = "ADD COLUMN tenant int NOT NULL DEFAULT 1"
MEMO = ITEMS + "ADD COLUMN memo text"
NO_QTY, NO_SKU = "UPDATE items SET qty = -1", "UPDATE items SET sku = NULL"
SAME_SKU = "INSERT INTO items (id, sku) VALUES (2, 's')"
CASCADES = "DELETE FROM items; INSERT INTO items (id, shop, sku) VALUES (3, 1, 't'); DELETE FROM shops; SELECT count(*) FROM items"
WIDEN = [
    ITEMS + "DROP CONSTRAINT its_shop",
    ITEMS + "DROP CONSTRAINT one_sku",
    SHOPS + TENANT,
    SHOPS + "DROP CONSTRAINT shops_pkey",
    SHOPS + "ADD CONSTRAINT shops_pkey PRIMARY KEY (tenant, id)",
    ITEMS + TENANT,
    ITEMS + "ADD CONSTRAINT one_sku_each UNIQUE (tenant, sku)",
    ITEMS + "ADD CONSTRAINT its_own_shop FOREIGN KEY (tenant, shop) REFERENCES shops (tenant, id) ON DELETE CASCADE",
]


def script(statements):
    return "".join(f"{statement};\n" for statement in statements)


class Successors(StepsTest):
    settings = SECOND_FORMAT

    def observe(self, project, probe):
        with psycopg.connect(project.env["DATABASE_URL"]) as connection:
            try:
                cursor = [connection.execute(statement) for statement in probe.split("; ")][-1]
                return cursor.fetchall() if cursor.description else "accepted"
            except psycopg.IntegrityError:
                return "rejected"
            finally:
                connection.rollback()

    def holds(self, statements, probes, *answers, base=BASE, by_hand=None):
        """The probes have their first results after each step. Returns the titles of the steps."""
        project = self.started(base=base)
        if by_hand:
            with psycopg.connect(project.env["DATABASE_URL"]) as connection:
                connection.execute(by_hand)
        self.split(project, script(statements), *answers)
        self.ends(0, project.run("check", "--strict", "--scratch", self.postgres.scratch_url))
        expected = [self.observe(project, probe) for probe in probes]
        titles = re.findall(r"(?m)^--  +\d+  (.*)", (project.root / STEPS).read_text())
        # --to cannot stop after the first step, so the catalog's comparison above covers that one.
        for stop in [["--to", f"0002+step{step}"] for step in range(2, len(titles))] + [[]]:
            self.ends(0, project.run("migrate", "--local", *stop))
            self.assertEqual([self.observe(project, probe) for probe in probes], expected, (stop, titles))
        return [" ".join(title.split()) for title in titles]

    def questions(self, statements):
        project = self.started(base=BASE)
        (project.root / SOURCE).write_text(script(statements))
        asked = self.ends(65, project.run("split", SOURCE))
        return project, diagnostics_in(asked.err + asked.out)

    def test_a_check_waits_for_a_stricter_one_of_another_name(self):
        titles = self.holds(
            [MEMO, ITEMS + "DROP CONSTRAINT positive", ITEMS + "ADD CONSTRAINT sane CHECK (qty > 0 AND qty < 99)"], [NO_QTY]
        )
        self.assertRegex(titles[-1], "post-deploy .*drop constraint positive")

    def test_a_constraint_that_no_migration_added_waits_for_one_of_its_name(self):
        checked = [MEMO, ITEMS + "ADD CONSTRAINT sized CHECK (memo <> '')"]
        same_rank = "INSERT INTO items (id, sku, rank) VALUES (2, 't', 1)"
        for definition, probe, *answers in (
            ("CHECK (rank > 0)", "UPDATE items SET rank = 0"),
            ("FOREIGN KEY (rank) REFERENCES ranks", "UPDATE items SET rank = 0"),
            ("UNIQUE (rank)", same_rank, "--stage", "pre_deploy"),
            ("UNIQUE (rank)", same_rank, "--stage", "post_deploy"),
        ):
            addition = ITEMS + f"ADD CONSTRAINT ranked {definition}"
            for between in ([], [MEMO], checked):
                with self.subTest(definition, between=between, answers=answers):
                    change = [ITEMS + "DROP CONSTRAINT IF EXISTS ranked", *between, addition]
                    base = BASE + "CREATE TABLE ranks (id int PRIMARY KEY);\nINSERT INTO ranks VALUES (1);\n"
                    self.holds(change, [probe], *answers, base=base, by_hand=addition)

    def test_a_looser_check_replaces_not_null_before_the_deployment(self):
        change = [MEMO, ITEMS + "ALTER sku DROP NOT NULL", ITEMS + "ADD CONSTRAINT named CHECK (sku IS NOT NULL OR memo IS NOT NULL)"]
        self.assertEqual({title.split()[0] for title in self.holds(change, [NO_SKU])}, {"pre-deploy"})

    def test_not_null_waits_for_a_check_that_old_code_may_violate(self):
        change = [MEMO, ITEMS + "ALTER sku DROP NOT NULL", ITEMS + "ADD CONSTRAINT named CHECK (coalesce(sku, memo, '') <> '')"]
        _, [question] = self.questions(change)
        self.assertEqual(len(question.fixes), 2)
        for fix in question.fixes:
            with self.subTest(fix):
                self.holds(change, [NO_SKU], *split_arguments(fix)[1:])

    def test_an_index_takes_the_name_of_a_constraint(self):
        change = [ITEMS + "DROP CONSTRAINT one_sku", "CREATE UNIQUE INDEX one_sku ON items (lower(sku))"]
        self.holds(change, [SAME_SKU], "--stage", "1=post_deploy", "--stage", "2=post_deploy")

    def test_a_referenced_index_is_swapped_with_its_foreign_key(self):
        change = [
            ITEMS + "DROP CONSTRAINT its_code",
            "DROP INDEX one_code",
            SHOPS + "ADD CONSTRAINT shops_code UNIQUE (code)",
            ITEMS + "ADD CONSTRAINT by_code FOREIGN KEY (code) REFERENCES shops (code)",
        ]
        self.holds(change, ["UPDATE items SET code = 'z'", "INSERT INTO shops VALUES (2, 'a')"], "--stage", "post_deploy")

    def test_a_successor_is_found_through_a_rename(self):
        change = [ITEMS + "DROP CONSTRAINT positive", ITEMS + "RENAME qty TO amount", ITEMS + "ADD CONSTRAINT sane CHECK (amount > 0)"]
        self.holds(change, ["INSERT INTO items VALUES (2, 1, 't', -1)"], "--stage", "post_deploy")

    def test_a_default_stays_during_a_backfill(self):
        change = [ITEMS + "ALTER rank DROP DEFAULT", MEMO, "UPDATE items SET memo = sku", ITEMS + "ALTER rank SET DEFAULT 6"]
        self.holds(change, ["INSERT INTO items (id, sku) VALUES (2, 't')"], "--fill", "once")

    def test_cascade_takes_a_trigger_that_must_not_fire_beside_its_successor(self):
        change = [
            "DROP FUNCTION count_item() CASCADE",
            "CREATE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE shops SET sold = 1 + sold; RETURN NULL; END'",
            "CREATE TRIGGER tally AFTER INSERT ON items FOR EACH ROW EXECUTE FUNCTION tally()",
            "CREATE INDEX by_note ON items (note)",
        ]
        _, [question] = self.questions(change)
        self.assertIn("fires both", question.problem)
        for stage in ("pre_deploy", "post_deploy"):
            with self.subTest(stage):
                self.holds(change, ["INSERT INTO items (id, sku) VALUES (2, 't'); SELECT sold FROM shops"], "--stage", stage)

    def test_widened_keys_are_one_question_whose_answers_work(self):
        _, [question] = self.questions(WIDEN)
        answers = [words[1:] for fix in question.fixes if (words := split_arguments(fix))]
        self.assertEqual(answers, [["--stage", "post_deploy"], ["--stage", "pre_deploy"]])
        for answer, stage in zip(answers, ("post-deploy", "pre-deploy"), strict=True):
            with self.subTest(stage):
                titles = self.holds(WIDEN, [SAME_SKU, CASCADES, "INSERT INTO shops VALUES (1, 'b')"], *answer)
                for key in ("its_shop", "one_sku", "shops_pkey"):
                    self.assertRegex("\n".join(titles), f"(?m)^{stage} .*drop constraint {key} ")

    def ends_as_written(self, statements, query, *answers):
        """The steps leave the rows that the plain file does."""
        project = self.started(base=BASE)
        expected = self.observe(project, "; ".join([*statements, query]))
        self.assertNotEqual(expected, "rejected")
        self.split(project, script(statements), *answers)
        self.ends(0, project.run("migrate", "--local"))
        self.assertEqual(project.sql(query), expected)

    def test_a_drop_stays_in_front_of_the_writes_that_need_it(self):
        writes = ["UPDATE items SET qty = qty - 1 WHERE id = 1", "UPDATE items SET qty = 2 WHERE id = 1"]
        change = [ITEMS + "DROP CONSTRAINT positive", *writes, ITEMS + "ADD CONSTRAINT big CHECK (qty > 1)"]
        self.ends_as_written(change, "SELECT qty FROM items", "--stage", "post_deploy")

    def test_a_delete_does_not_cascade_through_a_key_that_is_dropped_above_it(self):
        drop, delete = ITEMS + "DROP CONSTRAINT its_shop", [ITEMS + "DROP CONSTRAINT its_code", "DELETE FROM shops WHERE id = 1"]
        again = ITEMS + "ADD CONSTRAINT its_shop FOREIGN KEY (shop) REFERENCES shops ON DELETE CASCADE NOT VALID"
        change = ["-- syzygy:stage post_deploy\n" + drop, *delete, again, "CREATE INDEX by_note ON items (note)"]
        self.ends_as_written(change, "SELECT count(*) FROM items")

    def test_a_check_that_accepts_null_does_not_hold_not_null_back(self):
        change = [ITEMS + "ALTER sku DROP NOT NULL", ITEMS + "ADD CONSTRAINT short CHECK (length(sku) < 50)"]
        self.assertRegex(self.holds(change, [])[0], "pre-deploy drop NOT NULL")

    def test_what_cannot_be_placed_is_refused(self):
        change = ["-- syzygy:stage post_deploy\n" + ITEMS + "DROP CONSTRAINT one_sku", "UPDATE items SET sku = note WHERE id = 1"]
        _, [refusal] = self.questions([*change, "CREATE UNIQUE INDEX folded ON items (lower(sku))"])
        self.assertIn("key one_sku of table items would be missing in between", refusal.problem)
        self.assertIn("run the file as written", refusal.fixes[-1])
