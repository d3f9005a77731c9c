"""What the client accepts from ``syzygy split``, and from a steps file. No database is needed."""

import unittest
from dataclasses import replace

from . import in_process  # noqa: F401

# isort: split
from syzygy_client.analysis.steps.grammar import SKIP_TRIGGERS, Backfill, Verification
from syzygy_client.analysis.steps.step import Kind, Step, typed_step
from syzygy_client.online.engine import Refused, SqlFile
from syzygy_client.online.names import AssumedName
from syzygy_client.online.recipes import steps_of
from syzygy_client.online.steps_file import StepsFile, parse


class RecipesTest(unittest.TestCase):
    def test_what_may_not_be_resumable_is_refused(self) -> None:
        for sql in (
            "-- syzygy:backfill\nUPDATE t SET a = 1;",
            "UPDATE t SET a = 1;  -- syzygy:without-triggers",
            "DO $syzygy$\nBEGIN\n  UPDATE t SET a = a + 1;\n  COMMIT;\nEND\n$syzygy$;",
            "REINDEX INDEX CONCURRENTLY i;",
            "CREATE INDEX CONCURRENTLY ON t (a);",
        ):
            with self.subTest(sql), self.assertRaises(Refused):
                steps_of(SqlFile(sql, "pre_deploy", False), "")

    def test_only_the_fill_of_a_constant_becomes_a_backfill(self) -> None:
        for value, kind in (("'a;''b'", Kind.BACKFILL), (" -3", Kind.BACKFILL), ("(SELECT max(a) FROM t)", Kind.TRANSACTION)):
            (step,) = steps_of(SqlFile(f'UPDATE "t" SET "a" = {value} WHERE "a" IS NULL;', "post_deploy", True), "")
            self.assertEqual(step.kind, kind, value)

    def test_a_fill_leaves_the_transaction_that_it_ends(self) -> None:
        drop, fill = 'ALTER TABLE "t" DROP CONSTRAINT "k";', 'UPDATE "t" SET "a" = 1 WHERE "a" IS NULL;'
        for statements, kinds in (([drop, fill], [Kind.TRANSACTION, Kind.BACKFILL]), ([fill, drop], [Kind.TRANSACTION])):
            self.assertEqual([step.kind for step in steps_of(SqlFile("\n".join(statements), "post_deploy", True), "")], kinds)

    def test_a_steps_file_is_read_as_it_was_written(self) -> None:
        steps = [
            Step(Kind.TRANSACTION, "Add a", "SELECT 1;", ""),
            Step(Kind.VERIFY, "Verify a", "SELECT 2;\nSELECT 3;", None, True, "a\nb"),
        ]
        file = StepsFile(steps, [AssumedName("t_a_key", "t", ["a"], "unique", [])], ["rewrite-type"], "0123")
        text = file.text("0002_a", ["a note"])
        self.assertEqual(parse(text), file)
        for later in (text + "-- syzygy:pause\n", text + "-- syzygy:step vacuum Clean\n"):
            self.assertRaises(ValueError, parse, later)

    def test_the_kind_comes_from_the_program(self) -> None:
        work = {"kind": "verify", "statement": 1, "table": "t", "name": "k", "check": "(a)", "hint": "Fix it.\nTo abandon it, wait."}
        steps = steps_of(SqlFile("SET a = 1;\nCALL anything();", "pre_deploy", False, work), "Verify")
        self.assertEqual(
            steps, [Step(Kind.TRANSACTION, "Verify", "SET a = 1;"), typed_step("Verify", Verification("t", "k", "(a)", "Fix it."))]
        )

    def test_both_formats_hold_the_same_steps(self) -> None:
        steps = [
            Step(Kind.TRANSACTION, "Add: a", "SELECT '\n@include a\n@@ {1}\n\n';", ""),
            Step(Kind.TRANSACTION, "Nothing", ""),
            Step(
                Kind.CREATE_INDEX, "Build", 'CREATE INDEX CONCURRENTLY "é: ""i" ON s.t (a);', "DROP INDEX i;", table="s.t", index='"é: ""i"'
            ),
            Step(Kind.DROP_INDEX, "Drop", "DROP INDEX CONCURRENTLY i;", index="i"),
            typed_step("Fill", Backfill("t", "a = (SELECT 1\n  WHERE b)", "a IS NULL\n\n", SKIP_TRIGGERS), ""),
            replace(typed_step("Verify", Verification("t", "k", "(a > 0)", "a\n@b")), deferred=True),
            typed_step("Verify a key", Verification("t", "f", "(a) REFERENCES u", is_foreign_key=True)),
        ]
        file = StepsFile(steps, [AssumedName("t_a_key", "t", ["a"], "unique", [])], ["rewrite-type"], "0123")
        for version in (1, 2):
            self.assertEqual(parse(file.text("0002_a", ["a note"], version)), file)
        text = file.text("0002_a", [], 2)
        for old, new in (("steps 2", "steps 3"), ("drop-index", "vacuum"), ("@@@include", "@include"), (SKIP_TRIGGERS, "sideways")):
            self.assertRaises(ValueError, parse, text.replace(old, new))

    def test_an_include_passes_its_words_on(self) -> None:
        text = "-- syzygy:steps 2\n-- syzygy:step 1 transaction: A\n@include a x y: why\n"
        text += "-- syzygy:define a\n@include b {2}\n{1} {3}\n@@\n;\n\n-- syzygy:define b\n{1}\n"
        self.assertEqual(parse(text).steps[0].sql, "y\nx {3}\n\n;")
        self.assertRaises(ValueError, parse, text + "@include a\n")


if __name__ == "__main__":
    unittest.main()
