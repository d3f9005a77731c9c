"""`syzygy migrate` survives a fixed sample of injected faults. See fault_oracle/; `./dev check faults` runs all of them."""

import unittest
from contextlib import closing

from .fault_oracle.batch import Batch, describe, summarize
from .fault_oracle.cases import Fault, sample

SEED = 1
CASES = 18
JOBS = 6  # the cases mostly wait


class FaultOracleTest(unittest.TestCase):
    def test_no_fault_breaks_a_rule(self) -> None:
        with closing(Batch(JOBS)) as batch:
            results = list(batch.run(sample(batch.matrix(SEED), CASES, SEED)))
        print(summarize(results))
        failures = [f"{describe(result)}\n{result.output}" for result in results if result.violations]
        self.assertFalse(failures, "\n" + "\n".join(failures))
        self.assertEqual({result.case.fault for result in results if result.injected}, set(Fault), "some fault was never injected")
