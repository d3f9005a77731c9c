"""`syzygy split --reverse`, where the expressions are not exact or a write cannot be copied. split_oracle/moves covers the exact cases."""

import re
import shlex
from decimal import Decimal

import psycopg

from ..support.site import syzygy
from ..support.split import STEP_FAILED
from .test_contract import CENTS, DROP_PRICE, PRICES, ContractTest

EUROS = ("--reverse", "price = cents / 100")
STATUSES = "CREATE TABLE items (id int PRIMARY KEY, status varchar(5) NOT NULL DEFAULT 'new');\nINSERT INTO items VALUES (1), (2);\n"
TO_ENUM = """CREATE TYPE phase AS ENUM ('new', 'paid', 'cancelled');
ALTER TABLE items ADD state phase;
UPDATE items SET state = status::phase;
ALTER TABLE items DROP status;
"""
SETTINGS = """CREATE TABLE items (id int PRIMARY KEY, settings jsonb);
INSERT INTO items VALUES (1, '{"locale": "en", "theme": 1}'), (2, '{"theme": 2}');
"""
LOCALE = "ALTER TABLE items ADD locale text;\nUPDATE items SET locale = settings->>'locale';\n"
SET_KEY = ("--reverse", "settings = jsonb_set(settings, '{locale}', to_jsonb(locale))")
NAMES = "CREATE TABLE items (id int PRIMARY KEY, name text NOT NULL);\nINSERT INTO items VALUES (1, 'Ada King');\n"
GIVEN, FAMILY = (
    f"ALTER TABLE items ADD {name} text;\nUPDATE items SET {name} = split_part(name, ' ', {n});\n"
    for n, name in ((1, "given"), (2, "family"))
)
JOIN_NAME = ("--reverse", "name = given || ' ' || family")
DROP_NAME = "ALTER TABLE items DROP name;\n"
TRIGGER = """CREATE FUNCTION cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.price := least(NEW.price, 50); RETURN NEW; END';
CREATE TRIGGER cap BEFORE UPDATE {} ON items FOR EACH ROW EXECUTE FUNCTION cap();
"""


class ReverseTest(ContractTest):
    def said(self, change, *options, base=PRICES, code=0):
        self.project.write(m0001_base=base, m0002_change=change)
        done = self.try_split("--diff", *options)
        self.assertEqual(done.code, code, done.err)
        return done.err

    def rejects(self, write, message):
        with self.assertRaisesRegex(psycopg.Error, message):
            self.execute(write)


class LossyTest(ReverseTest):
    def test_only_a_write_runs_a_lossy_reverse(self):
        for options, trigger in (((), ""), (("--allow-triggers",), TRIGGER.format(""))):
            with self.subTest(options):
                self.reset()
                self.pre_deploy(CENTS + DROP_PRICE, *EUROS, *options, base=PRICES + "UPDATE items SET price = 9.99;\n" + trigger)
                self.execute("UPDATE items SET cents = 1050 WHERE id = 1; UPDATE items SET price = price, tax = 0")
                self.assertEqual(self.values("price"), [10, Decimal("9.99")])
                self.assertEqual(self.finish("cents"), [1050, 999])

    def test_the_new_side_follows_a_trigger_that_changes_the_old_one(self):
        self.pre_deploy(CENTS + DROP_PRICE, *EUROS, "--allow-triggers", base=PRICES + TRIGGER.format(""))
        self.execute("UPDATE items SET cents = 9900 WHERE id = 1")
        self.assertEqual(self.values("price || ' ' || cents"), ["50.00 5000", "20.00 2000"])

    def test_an_input_that_stays_recomputes_the_column_unless_the_write_names_it(self):
        change = CENTS.replace("price *", "price * tax *") + DROP_PRICE
        self.pre_deploy(change, "--reverse", "price = cents / tax / 100", base=PRICES)
        self.execute("UPDATE items SET tax = 4 WHERE id = 1; UPDATE items SET tax = 4, cents = 4000 WHERE id = 2")
        self.assertEqual(self.values("price || ' ' || cents"), ["10.00 4000", "10.00 4000"])

    def test_a_revert_gives_the_old_column_the_last_writes(self):
        self.pre_deploy(
            CENTS + DROP_PRICE + "-- syzygy:down\nALTER TABLE items ADD price numeric(10,2);\nALTER TABLE items DROP cents;\n",
            *EUROS,
            base=PRICES,
        )
        self.finish("cents")
        self.execute("UPDATE items SET cents = 750 WHERE id = 1")
        self.migrate("--revert-to", self.files("pre_deploy")[-1].name.partition("_")[0])
        self.assertEqual(self.values("price || ' ' || cents"), ["7.00 750", "20.00 2000"])
        self.migrate("--revert-to", "0001")
        self.assert_no_helpers()
        self.assertEqual(self.values("price"), [7, 20])

    def test_only_the_old_column_is_kept_and_it_has_the_writes_of_new_code(self):
        self.pre_deploy(CENTS + DROP_PRICE, *EUROS, base=PRICES)
        self.execute("UPDATE items SET cents = 750 WHERE id = 1")
        said = self.migrate("--post-deploy", "--keep-dropped", "1d")
        self.assertEqual(re.findall(r"kept a copy of (\S+)", said), ["items.price"])
        restored = syzygy("dropped", "restore", "items.price", "--allow-outdated", "--database", self.project.database)
        self.assertEqual(restored.code, 0, restored.err)
        self.assertEqual(self.values("price"), [7, 20])


class FailureTest(ReverseTest):
    def test_a_value_that_does_not_convert_stops_the_verification_and_not_the_write(self):
        self.pre_deploy(TO_ENUM, base=STATUSES)
        self.execute("UPDATE items SET state = 'paid'; UPDATE items SET status = 'lost' WHERE id = 1")
        said = self.migrate("--post-deploy", code=STEP_FAILED)
        self.assertEqual(self.values("status"), ["lost", "paid"])
        self.execute("UPDATE items SET status = 'new' WHERE id = 1")
        self.execute(self.printed(said, "UPDATE items"))
        self.assertEqual(self.finish("state::text"), ["new", "paid"])

    def test_the_reverse_is_derived_for_an_enum_that_the_database_has(self):
        created, change = TO_ENUM.split("\n", 1)
        self.pre_deploy(change, "--database", self.project.database, base=STATUSES + created)
        self.execute("UPDATE items SET state = 'paid' WHERE id = 1")
        self.assertEqual(self.values("status"), ["paid", "new"])

    def test_a_value_that_the_old_column_cannot_hold_is_rejected_as_split_said(self):
        self.assertIn("rejected if column status cannot hold the result (type varchar(5), NOT NULL)", self.said(TO_ENUM, base=STATUSES))
        self.reset()
        self.pre_deploy(TO_ENUM, base=STATUSES)
        self.rejects("UPDATE items SET state = 'cancelled'", "too long")

    def test_old_code_never_reads_null_in_place_of_a_value(self):
        self.pre_deploy(GIVEN + FAMILY + DROP_NAME, *JOIN_NAME, base=NAMES)
        self.rejects("UPDATE items SET family = NULL", "would leave NULL in column name")
        self.execute("UPDATE items SET given = NULL, family = NULL")
        self.assertEqual(self.values("name"), [None])

    def test_a_document_keeps_its_other_keys(self):
        self.assertIn("the key is put back", self.said(LOCALE, *SET_KEY, base=SETTINGS))
        self.reset()
        self.pre_deploy(LOCALE, *SET_KEY, base=SETTINGS)
        self.rejects("UPDATE items SET locale = NULL", "would erase the rest of settings")
        self.execute("""UPDATE items SET settings = '{"theme": 3}'""")
        self.assertEqual(self.values("settings"), [{"locale": "en", "theme": 3}, {"theme": 3}])
        self.execute("UPDATE items SET settings = NULL")
        self.assertEqual(self.finish("locale"), ["en", None])

    def test_a_json_null_clears_the_column(self):
        self.pre_deploy(LOCALE, *SET_KEY, base=SETTINGS)
        self.execute("""UPDATE items SET settings = '{"locale": null}'""")
        self.assertEqual(self.values("settings"), [{"locale": None}] * 2)
        self.assertEqual(self.finish("locale"), [None, None])

    def test_a_reverse_that_cannot_run_stops_the_first_step(self):
        self.split(CENTS + DROP_PRICE, "--reverse", "price = round(cents::float8 / 100, 2)", base=PRICES)
        self.assertIn("function round(double precision, integer) does not exist", self.migrate("--pre-deploy", code=STEP_FAILED))
        self.assert_no_helpers()

    def test_the_guard_finds_an_update_of_trigger(self):
        self.split(CENTS + DROP_PRICE, *EUROS, base=PRICES)
        self.execute(TRIGGER.format("OF price"))
        self.assertIn("trigger cap fires on UPDATE OF column price", self.migrate("--pre-deploy", code=STEP_FAILED))
        self.assert_no_helpers()


class AdviceTest(ReverseTest):
    def test_a_way_back_is_inferred_only_if_it_is_exact(self):
        for old, new, value, copies_back, is_exact in (
            ("int", "bigint", "a", True, True),
            ("numeric(6,2)", "numeric(12,2)", "a", True, True),
            ("text", "bigint", "a::bigint", True, False),
            ("text", "varchar(3)", "a::varchar(3)", True, False),
            ("int", "numeric", "a", False, False),
            ("numeric(6,2)", "numeric(12,4)", "a", False, False),
            ("int", "text", "a::text", False, False),
            ("text", "bool", "a::bool", False, False),
            ("bigint", "bigint", "a::bool::int", False, False),
        ):
            with self.subTest(old=old, new=new):
                change = f"ALTER TABLE t ADD b {new};\nUPDATE t SET b = {value};\nALTER TABLE t DROP a;\n"
                said = self.said(change, base=f"CREATE TABLE t (id int PRIMARY KEY, a {old});", code=0 if copies_back else 65)
                found = ("is copied back" in said, "--reverse" in said, "can lose detail" in said)
                self.assertEqual(found, (copies_back, not copies_back, copies_back and not is_exact), said)

    def test_no_way_back_is_inferred_to_a_column_that_stays_or_has_other_uses(self):
        for change in (
            TO_ENUM.replace("ALTER TABLE items DROP status;", ""),
            TO_ENUM.replace("UPDATE", "-- syzygy:ignore one-way-copy because old code only reads\nUPDATE"),
            "ALTER TABLE items ADD size int;\nUPDATE items SET size = length(status);\n"
            + TO_ENUM.replace(
                "ALTER TABLE items DROP", "-- syzygy:ignore copy-loses-writes because it is accepted\nALTER TABLE items DROP"
            ),
        ):
            with self.subTest(change):
                self.assertNotIn("is copied back", self.said(change, base=STATUSES))

    def test_the_assignment_of_a_down_migration_is_only_proposed(self):
        down = (
            "-- syzygy:down\nALTER TABLE items ADD price numeric;\nUPDATE items SET price = cents / 100.0;\nALTER TABLE items DROP cents;\n"
        )
        configuration = self.dir.parent / "steps.toml"
        configuration.write_text("steps_files = true\n")
        self.project.write(m0001_base=PRICES, m0002_change=CENTS + DROP_PRICE + down)
        split = ("split", str(self.dir / "0002_change.sql"))
        said = syzygy(*split, env={"SYZYGY_CONFIG": str(configuration)}).err
        self.assertIn("Nothing copies back", said)
        proposed = said.partition("of new code, pass ")[2].splitlines()[0]
        said = syzygy(*split, *shlex.split(proposed), env={"SYZYGY_CONFIG": str(configuration)}).err
        self.assertNotIn("Nothing copies back", said)
        self.assertIn("--reverse 'price = cents / 100.0'", (self.dir / "0002_change.steps").read_text())

    def test_an_edit_does_not_drop_the_way_back_silently(self):
        configuration = self.dir.parent / "steps.toml"
        configuration.write_text("steps_files = true\n")
        env = {"SYZYGY_CONFIG": str(configuration)}
        self.project.write(m0001_base=SETTINGS, m0002_change=LOCALE)
        split = ("split", str(self.dir / "0002_change.sql"))
        self.assertEqual(syzygy(*split, *SET_KEY, env=env).code, 0)
        self.project.write(m0002_change=LOCALE + "ALTER TABLE items ADD size int;\n")
        refused = syzygy(*split, env=env)
        self.assertEqual(refused.code, 65, refused.err)
        self.assertIn("is copied back", syzygy(*shlex.split(refused.err.partition("\n      syzygy ")[2].splitlines()[0]), env=env).err)
        self.project.write(m0002_change="ALTER TABLE items ADD size int;\nCREATE INDEX ON items (size);\n")
        self.assertEqual(syzygy(*split, env=env).code, 0)

    def test_a_constraint_that_can_reject_old_code_is_named(self):
        warning = "a write of old code is rejected if the value that it gives column cents violates"
        self.assertIn(warning, self.said(CENTS.replace(";", " CHECK (cents > 0);", 1) + DROP_PRICE, *EUROS))
        self.reset()
        self.pre_deploy(CENTS + "ALTER TABLE items ADD CHECK (cents > 0);\n" + DROP_PRICE, *EUROS, base=PRICES)
        self.execute("UPDATE items SET price = -1 WHERE id = 1")
        self.assertEqual(self.values("cents"), [-100, 2000])

    def test_a_unique_constraint_on_the_new_column_is_there_for_new_code(self):
        self.pre_deploy(CENTS + "ALTER TABLE items ADD UNIQUE (cents);\n" + DROP_PRICE, *EUROS, base=PRICES)
        self.execute("INSERT INTO items (id, cents) VALUES (3, 1000) ON CONFLICT (cents) DO UPDATE SET cents = 1100")
        self.assertEqual(self.values("price"), [11, 20])
        self.assertEqual(self.finish("cents"), [1100, 2000])
        self.rejects("UPDATE items SET cents = 1", "items_cents_key")

    def test_a_reverse_that_no_trigger_can_keep_is_refused(self):
        both = CENTS.replace("price *", "(price + tax) *")
        for change, reverse, message, base in (
            (CENTS + DROP_PRICE, "tax = cents", "from which no UPDATE", PRICES),
            (CENTS + DROP_PRICE, "price = 1", "reads none of the new columns", PRICES),
            (CENTS + DROP_PRICE, "price = cents / tax", "reads column tax", PRICES),
            (CENTS + DROP_PRICE, "price = cents * random()", "is volatile", PRICES),
            (CENTS + DROP_PRICE, EUROS[1], "trigger cap fires on UPDATE OF", PRICES + TRIGGER.format("OF price")),
            (both + "ALTER TABLE items DROP price, DROP tax;", EUROS[1], '--reverse "tax = EXPRESSION"', PRICES),
            (GIVEN + "CREATE INDEX ON items (given);\n" + FAMILY + DROP_NAME, JOIN_NAME[1], "move that line below", NAMES),
        ):
            with self.subTest(message):
                self.assertIn(message, self.refusal(change, "--reverse", reverse, base=base))
        joined = CENTS.replace("100", "(SELECT 100)")
        self.assertIn("none can keep column cents", self.refusal(joined, *EUROS, "--stage", "pre_deploy", base=PRICES))

    def test_the_flag_takes_one_assignment(self):
        self.project.write(m0001_base=PRICES, m0002_change=CENTS + DROP_PRICE)
        for text in (
            "",
            "cents / 100",
            "price =",
            "= 1",
            "price = 1, tax = 2",
            "price = 1 WHERE true",
            "price = 1; SELECT 1",
            "price = $syzygy$a$syzygy$",
        ):
            with self.subTest(text):
                self.assertEqual(self.try_split("--reverse", text).code, 2)
