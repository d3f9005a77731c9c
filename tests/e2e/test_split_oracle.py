"""`syzygy split` gives the same result as the original migration on a fixed set of generated cases. See split_oracle/."""

import unittest

from .split_oracle.batch import run_cases
from .split_oracle.report import summarize
from .split_oracle.trial import Result, Verdict

SEED = 1
CASES = 150
REPLAY = f"To see a case: python -m tests.e2e.split_oracle --seed {SEED} --replay CASE"


class SplitOracleTest(unittest.TestCase):
    results: list[Result]

    @classmethod
    def setUpClass(cls) -> None:
        cls.results = run_cases(SEED, CASES)
        print(summarize(cls.results))

    def test_no_case_differs(self) -> None:
        self.assertEqual([result.number for result in self.results if result.verdict is Verdict.DIFFERENT], [], REPLAY)

    def test_everyday_changes_of_ordinary_tables_are_split(self) -> None:
        """Refusing every migration, stopping every one, or leaving every one unchanged would show no difference either."""
        everyday = [result for result in self.results if result.everyday and not result.original_fails]
        self.assertEqual([result.number for result in everyday if result.verdict in (Verdict.REFUSED, Verdict.STOPPED)], [], REPLAY)
        rewritten = {result.kind for result in everyday if result.rewritten}
        self.assertLessEqual({"type_widen", "rename_column", "add_volatile"}, rewritten)
