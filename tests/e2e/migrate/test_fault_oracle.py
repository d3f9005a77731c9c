"""`syzygy migrate` and `backfill run` survive a fixed sample of injected faults.

See fault_oracle/; `./dev check faults` runs all of them.
"""

import unittest
from contextlib import closing

from ..fault_oracle import accounts
from ..fault_oracle.batch import Batch, describe, summarize
from ..fault_oracle.cases import Case, Fault, Moment, Route, sample
from ..fault_oracle.plans import DIRECTIVE_KINDS, PLANS
from ..support.postgres import Postgres

SEED = 1
CASES = 12
BACKFILL_CASES = 6
JOBS = 6  # the cases mostly wait


def is_quick(case: Case) -> bool:
    """The applier takes 30 s or more to give up on a silent connection, unless another connection can see that its statement has ended."""
    waits_for_timeout = case.fault is Fault.SILENCE or (case.fault is Fault.STALE and case.moment is not Moment.STATEMENT)
    return case.kind != "large" and not waits_for_timeout


class FaultOracleTest(unittest.TestCase):
    def test_no_fault_breaks_a_rule(self) -> None:
        self.check_sample(tuple(kind for kind in PLANS if kind not in DIRECTIVE_KINDS), CASES)

    def test_no_fault_breaks_a_backfill(self) -> None:
        self.check_sample(DIRECTIVE_KINDS, BACKFILL_CASES)

    def test_a_queued_backfill_that_is_lost_before_the_exit_is_noticed(self) -> None:
        with closing(Batch(JOBS)) as batch:
            matrix = batch.matrix(SEED, ("queue",), (Route.POOLED,))
            cases = [case for case in matrix if case.fault is Fault.FAILOVER and case.moment is Moment.REQUEST]
            self.check(list(batch.run(cases[-2 * JOBS :])))  # the last five or six only tidy the copies

    def test_a_step_that_is_lost_while_its_change_log_is_closed_is_noticed(self) -> None:
        with closing(Batch(JOBS)) as batch:
            matrix = batch.matrix(SEED, ("transactional",), (Route.DIRECT,))
            cases = [case for case in matrix if case.fault is Fault.FAILOVER and case.moment is Moment.REPLY]
            self.check(list(batch.run(cases[-JOBS:])))

    def check_sample(self, kinds: tuple[str, ...], count: int) -> None:
        with closing(Batch(JOBS)) as batch:
            cases = sample([case for case in batch.matrix(SEED, kinds) if is_quick(case)], count, SEED)
            self.check(list(batch.run(cases)))

    def check(self, results) -> None:
        print(summarize(results))
        failures = [f"{describe(result)}\n{result.output}" for result in results if result.violations]
        self.assertFalse(failures, "\n" + "\n".join(failures))
        self.assertGreater(sum(result.injected for result in results), len(results) // 2, "most runs ended before their fault")

    def test_the_row_oracle_notices_each_kind_of_damage(self) -> None:
        with closing(Postgres()) as server, server.connect("postgres") as connection:
            connection.execute(accounts.SETUP)
            teller = accounts.Teller("any")
            for _ in range(20):
                teller(connection)
            self.assertEqual(accounts.wrong_rows(connection, is_complete=False), [])
            connection.execute(accounts.BACKFILL)
            self.assertEqual(accounts.wrong_rows(connection, is_complete=True), [])
            for damage, finding in {
                "UPDATE accounts SET balance = balance + 1 WHERE id = 10": "row 10 was backfilled 2 times",
                "UPDATE accounts SET balance = balance - 1 WHERE id = 10": "row 10 was backfilled 0 times",
                "UPDATE accounts SET balance = 1": "after deposits of",
                "DELETE FROM accounts WHERE id = 10": "row 10 is missing",
                "INSERT INTO accounts VALUES (0, 0)": "row 0 should not exist",
            }.items():
                with self.subTest(damage), connection.transaction(force_rollback=True):
                    connection.execute(damage)
                    self.assertIn(finding, "; ".join(accounts.wrong_rows(connection, is_complete=True)))
