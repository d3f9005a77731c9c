"""Every value that a fixed set of generated releases destroys can be restored. See restore_oracle/."""

import unittest

from ..restore_oracle.batch import describe, restored_features, run_cases, summarize
from ..restore_oracle.changes import Form
from ..restore_oracle.tables import Key, Layout, Security

SEED = 1
CASES = 24
JOBS = 4
FEATURES = {
    *("enum", "domain", "array", "drop generated column", "convert", "truncate", "drop table", "no transaction", "subscriber", "daemon"),
    *(Key.COMPOSITE, Key.NONE, Layout.PARTITIONED, Security.FORCED, *Form),
}


class RestoreOracleTest(unittest.TestCase):
    def test_every_value_is_restored(self) -> None:
        results = run_cases(SEED, range(CASES), JOBS)
        print(summarize(results))
        wrong = [describe(result) for result in results if result.wrong]
        self.assertFalse(wrong, "\n" + "\n".join(wrong))
        self.assertEqual(FEATURES - set(restored_features(results)), set(), "the cases no longer cover these")
        self.assertGreater(sum(result.kills for result in results), CASES // 2)

    def test_values_are_missed_without_the_setting(self) -> None:
        for result in run_cases(SEED, range(3), JOBS, keeps=False):
            self.assertRegex(result.wrong, r"lacks [1-9]\d* values", describe(result))
