"""`syzygy migrate` survives a fixed sample of injected faults. See fault_oracle/; `./dev check faults` runs all of them."""

import unittest
from contextlib import closing

from .fault_oracle.batch import Batch, describe, summarize
from .fault_oracle.cases import Case, Fault, Moment, sample

SEED = 1
CASES = 12
JOBS = 6  # the cases mostly wait


def is_quick(case: Case) -> bool:
    """The applier takes 30 s or more to give up on a silent connection, unless another connection can see that its statement has ended."""
    waits_for_timeout = case.fault is Fault.SILENCE or (case.fault is Fault.STALE and case.moment is not Moment.STATEMENT)
    return case.kind != "large" and not waits_for_timeout


class FaultOracleTest(unittest.TestCase):
    def test_no_fault_breaks_a_rule(self) -> None:
        with closing(Batch(JOBS)) as batch:
            cases = sample([case for case in batch.matrix(SEED) if is_quick(case)], CASES, SEED)
            results = list(batch.run(cases))
        print(summarize(results))
        failures = [f"{describe(result)}\n{result.output}" for result in results if result.violations]
        self.assertFalse(failures, "\n" + "\n".join(failures))
        self.assertGreater(sum(result.injected for result in results), CASES // 2, "most runs ended before their fault")
