"""Runs the control of each case, and then every result of `split` and its advice."""

import itertools
import json
import os
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path

import psycopg

from ...support.postgres import Postgres
from ...support.processes import BOUND, ScratchDirectory
from ..migrations import File, steps_in
from ..results import Trace, Violation
from .advice import CHANGE_FILE, Attempt, Author
from .cases import POST, PRE, Case

Plan = dict[str, list[File]]  # by stage

_SCHEMA = """
SELECT concat_ws(' ', table_name, column_name, udt_name, is_nullable, column_default) FROM information_schema.columns
  WHERE table_schema = 'public'
UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace AND contype <> 'n'
UNION ALL SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'public'::regnamespace
UNION ALL SELECT tgname FROM pg_trigger WHERE NOT tgisinternal"""


class _Rollout:
    """Old code runs during the pre-deploy stage, both releases between the stages, and new code during the post-deploy stage."""

    def __init__(self, case: Case, migrator: psycopg.Connection, application: psycopg.Connection, trace: Trace) -> None:
        self._change, self._migrator, self._application, self._trace = case.change, migrator, application, trace
        self._new_keys, self._open_keys = itertools.count(1001), itertools.cycle(range(2, 400, 2))
        migrator.execute(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public; {case.base}")

    def run(self, plan: Plan) -> set[tuple[object, ...]]:
        """Returns the final schema."""
        self._apply(plan[PRE], self._change.old)
        self._send(self._change.old + self._change.new)
        self._apply(plan[POST], self._change.new)
        if self._migrator.execute(self._change.finally_true).fetchone() != (True,):
            raise Violation("lost write", self._change.finally_true)
        return set(self._migrator.execute(_SCHEMA))

    def _apply(self, files: list[File], requests: tuple[str, ...]) -> None:
        for file in files:
            in_transaction = file.in_transaction and "syzygy:backfill" not in file.text
            try:
                for statement in ["BEGIN", *file.statements(), "COMMIT"] if in_transaction else file.statements():
                    self._trace(statement.strip())
                    self._execute(statement)
                    self._send(requests)
            finally:
                self._migrator.rollback()

    def _execute(self, statement: str) -> None:
        try:
            self._migrator.execute(statement)
        except psycopg.Error as error:
            raise Violation("the migration fails", f"{statement}\n{error}") from error

    def _send(self, requests: tuple[str, ...]) -> None:
        for request in requests:
            sql = request.format(new=next(self._new_keys), open=next(self._open_keys))
            try:
                result = self._application.execute(sql).fetchone()
            except psycopg.errors.LockNotAvailable:
                continue  # it would wait for the commit, after which another is sent
            except psycopg.Error as error:
                raise Violation("failed request", f"{sql}\n{error}") from error
            if result != (True,):
                raise Violation("wrong result", sql)


def _plan_of(result: Attempt, root: Path) -> Plan:
    """`check` names the stage of each migration that has no steps. REQUIRES: `root` has the result's files."""
    done = subprocess.run([os.environ["SYZYGY"], "check", "--output", "json"], cwd=root, capture_output=True, text=True, timeout=BOUND)
    if done.returncode != 0:
        raise Violation("check refuses what split accepts", done.stdout + done.stderr)
    report = json.loads(done.stdout)
    plan: Plan = {PRE: [], POST: []}
    for (name, text), (stage, files) in itertools.product(sorted(result.files.items()), plan.items()):
        if name.endswith(".steps"):
            files += steps_in(name, text, stage)
        elif name.replace(".sql", ".steps") not in result.files and name[:4] in json.dumps(report[stage]):
            files.append(File(name, text))
    return plan


def _run_case(case: Case, migrator: psycopg.Connection, application: psycopg.Connection, root: Path, trace: Trace) -> None:
    trace(f"==== case {case.number}: {case.change.name}\n{case.text}")
    try:
        control: Plan = {PRE: [], POST: [], case.change.stage: [File(CHANGE_FILE, case.text)]}
        expected = _Rollout(case, migrator, application, lambda _: None).run(control)
    except Violation as violation:
        raise AssertionError(f"the control of case {case.number} is not safe: {violation}") from violation
    shipped: list[Attempt] = []
    for result in Author(case, root, trace).results():
        if all(result.files != other.files for other in shipped):
            try:
                differences = expected ^ _Rollout(case, migrator, application, trace).run(_plan_of(result, root))
            except Violation as violation:
                if violation.aspect == "the migration fails" and any("does not depend on this one" in fix for fix in result.fixes):
                    continue  # the condition of that fix was false, as the author would have seen
                raise Violation(violation.aspect, "\n".join([case.change.name, *result.fixes, violation.detail])) from violation
            if differences:
                raise Violation("wrong schema", f"{case.change.name}\n{differences}")
        shipped.append(result)
    if not any(not (result.accepts_lock and case.change.needs_no_lock) for result in shipped):
        raise Violation("no fix ships it", case.change.name)


def violations(cases: Iterable[Case], trace: Trace = lambda _: None) -> Iterator[tuple[Case, Violation]]:
    with closing(Postgres()) as server, server.connect("postgres") as migrator, server.connect("postgres") as application:
        migrator.prepare_threshold = application.prepare_threshold = None
        application.execute("SET lock_timeout = '1ms'")
        for case in cases:
            with closing(ScratchDirectory("control")) as scratch:
                try:
                    _run_case(case, migrator, application, Path(scratch.path), trace)
                except Violation as violation:
                    yield case, violation
