"""`-- syzygy:backfill` gives the same rows as the plain statement on a fixed set of generated cases. See backfill_oracle/."""

import unittest
from contextlib import closing

from ..backfill_oracle.batch import describe, run_cases, summarize
from ..backfill_oracle.cases import Case, Run
from ..backfill_oracle.tables import Table
from ..backfill_oracle.trial import Outcome, Verdict, run_case
from ..support.daemon import Daemon
from ..support.postgres import Postgres

SEED = 1
CASES = 30
JOBS = 6  # the cases mostly wait for leases

ROWS, BATCH_ROWS = 12, 4
TABLE = Table(
    "items",
    ("id",),
    "twelve rows",
    f"CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items VALUES {', '.join(f'({id}, 0)' for id in range(1, ROWS + 1))};",
    everyday=True,
)


def imitation(condition: str, batches: int = ROWS // BATCH_ROWS, code: int = 0):
    """A backfill in Python, whose batches select their rows by `condition`."""

    def backfill(case, site, database) -> Outcome:
        for low in range(0, batches * BATCH_ROWS, BATCH_ROWS):
            database.execute(f"{case.statement} AND {condition.format(low=low, high=low + BATCH_ROWS)}")
        return Outcome(code)

    return backfill


class BackfillOracleTest(unittest.TestCase):
    def test_no_case_is_wrong(self) -> None:
        results = run_cases(SEED, range(CASES), JOBS)
        print(summarize(results))
        wrong = [describe(result, SEED) for result in results if result.verdict is Verdict.WRONG]
        self.assertFalse(wrong, "\n" + "\n".join(wrong))
        resumed = {result.case.on_postgres for result in results if result.verdict is Verdict.EQUAL and result.outcome.kills}
        self.assertEqual(resumed, {True, False}, "a killed backfill was resumed on each kind of database")

    def test_faulty_imitations_are_noticed(self) -> None:
        correct, plain = "id > {low} AND id <= {high}", "UPDATE items SET n = n + 1 WHERE n >= 0"
        imitations = (
            (plain, imitation(correct), Verdict.EQUAL, ""),
            (plain, imitation("id >= {low} AND id <= {high}"), Verdict.WRONG, "2 unexpected"),
            (plain, imitation("id > {low} AND id < {high}"), Verdict.WRONG, "3 unexpected"),
            ("UPDATE items SET n = n + 1 WHERE id = 1 OR id = 2", imitation(correct), Verdict.WRONG, "1 unexpected"),
            (plain, imitation(correct, batches=2), Verdict.WRONG, "4 unexpected"),
            (plain, imitation(correct, batches=1, code=80), Verdict.WRONG, "after rows were changed"),
            (plain, imitation(correct, batches=0, code=65), Verdict.WRONG, "was refused"),
            ("UPDATE items SET id = 1 WHERE n = 0", imitation(correct, batches=0), Verdict.WRONG, "the plain statement fails"),
        )
        with closing(Daemon()) as daemon, closing(Postgres()) as postgres:
            for number, (statement, backfill, verdict, detail) in enumerate(imitations):
                for on_postgres in (True, False):
                    with self.subTest(number=number, on_postgres=on_postgres):
                        case = Case(number, on_postgres, TABLE, statement, True, False, BATCH_ROWS, (Run(),))
                        result = run_case(daemon, postgres, case, backfill)
                        self.assertEqual(result.verdict, verdict)
                        self.assertIn(detail, result.detail)
