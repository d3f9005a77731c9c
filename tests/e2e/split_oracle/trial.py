"""Takes one case through its release, and gives the verdict."""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace

from . import exemptions
from .application import Action
from .cases import Case
from .changes import Change, render
from .compare import Difference, duplicates, lost_values, row_differences, schema_differences
from .invariants import Invariants
from .locks import LockMeter
from .migrations import Failure, File, run_migrate, run_statements
from .pipeline import Refusal, Release, prepare_release
from .results import Result, Trace, Verdict, Violation
from .servers import Database, Servers
from .snapshot import Rows, query, read_catalog, read_rows
from .tables import REVISION, literal
from .traffic import Traffic
from .workspace import CHANGE_FILE, NEXT_FILE, SETUP_FILE

_DATA_ERRORS = ("22", "23")  # SQLSTATE classes: a value that does not fit, and a violated constraint
_UNDEFINED_OBJECT = "42704"  # such as an index that was dropped with its column
_STATEMENTS_BETWEEN_STAGES = 12
_WAIVED_STATEMENTS_BETWEEN_STAGES = 5


def run_case(servers: Servers, case: Case, trace: Trace = lambda line: None) -> Result:
    result = Result(case.number, case.change.kind, servers.version, case.change.is_everyday and not case.volunteers_stage)
    trace(f"-- {case.migrator}, split --database: {case.split_with_database}, through migrate: {case.through_migrate}")
    trace(f"\n==== {SETUP_FILE}\n{case.setup}\n==== original {CHANGE_FILE}\n{case.change.sql}")
    try:
        subject = servers.prepare_subject(case) if case.split_with_database else None
        release = prepare_release(servers.workspace, case, subject.url(case.migrator.role) if subject else "", trace)
        if isinstance(release, Refusal):
            result.verdict, result.message = Verdict.REFUSED, release.message
        else:
            result.unsplit, result.waived = release.flags is None, release.waived
            _Trial(servers, case, release, subject or servers.prepare_subject(case), result, trace).run()
    except Violation as violation:
        result.verdict, result.aspect, result.message = Verdict.VIOLATED, violation.aspect, violation.detail
    return result


def _require_none(differences: Iterator[Difference], when: str) -> None:
    for difference in differences:
        raise Violation(f"{when}: wrong {difference.aspect}", difference.detail)


class _Trial:
    def __init__(self, servers: Servers, case: Case, release: Release, subject: Database, result: Result, trace: Trace) -> None:
        self._servers, self._case, self._change, self._release = servers, case, case.change, release
        self._subject, self._result, self._trace = subject, result, trace
        self._traffic = Traffic(servers, case, release, subject, trace)
        self._meter = LockMeter(subject.migrator, [self._change.table.qualified(), *self._change.table.referring])
        self._oid = query(subject.client, f"SELECT {literal(self._change.table.qualified())}::regclass::oid AS oid")[0]["oid"]
        self._initial_columns = self._columns()
        self._invariants = Invariants(subject, self._change, self._oid)
        self._files = dict(release.directory)
        self._post_deploy = False
        self._next_release_applied = False

    def run(self) -> None:
        failure = self._apply(self._release.pre_deploy, "--pre-deploy", self._during_pre_deploy)
        if not failure:
            self._between_stages()
            self._post_deploy = True
            self._traffic.retire_old_code()
            failure = self._apply(self._release.post_deploy, "--post-deploy", self._during_post_deploy)
        self._result.measured = not (self._result.unsplit or self._case.through_migrate or failure)
        self._result.blocking = self._meter.blocking if self._result.measured else ""
        if failure:
            self._judge_stop(failure)
        else:
            self._judge_completion()

    def _apply(self, files: list[File], stage: str, traffic: Callable[[], None]) -> Failure | None:
        def after_commit() -> None:
            self._invariants.check_commit()
            traffic()
            self._invariants.after_traffic()

        self._invariants.after_traffic()
        for file in files:
            self._trace(f"\n==== {file.name} ({stage})\n{file.text}")
            if not self._case.through_migrate and (
                failure := run_statements(self._subject, self._case.migrator, file, self._meter, after_commit)
            ):
                return failure
        if files and self._case.through_migrate:
            if failure := run_migrate(self._servers, self._case, self._files, stage):
                return failure
            after_commit()
        return None

    def _during_pre_deploy(self) -> None:
        if not self._release.waived:
            self._traffic.old_code()
        elif self._old_meaning_holds():
            self._traffic.old_meaning(new_names=False)

    def _between_stages(self) -> None:
        traffic = self._traffic
        self._trace("\n==== the deployment")
        self._invariants.check_copies()
        self._invariants.note_deployment()
        if not self._release.waived:
            traffic.old_code(Action.READ)
            self._result.both_releases_ran = traffic.deploy()
        self._apply_next_release()
        if traffic.new:
            for _ in range(_STATEMENTS_BETWEEN_STAGES):
                traffic.both_releases()
        elif self._old_meaning_holds():
            for number in range(_WAIVED_STATEMENTS_BETWEEN_STAGES):
                traffic.old_meaning(new_names=number % 2 == 1)

    def _apply_next_release(self) -> None:
        if not self._case.next_release:
            return
        self._files[NEXT_FILE] = self._case.next_release
        if failure := self._apply([File(NEXT_FILE, self._case.next_release)], "--pre-deploy", lambda: None):
            raise Violation("the next release is blocked", failure.message)
        self._next_release_applied = True

    def _during_post_deploy(self) -> None:
        if self._traffic.new:
            self._traffic.new_code()
        elif not self._change.needs_new_code and self._old_meaning_holds():
            self._traffic.old_meaning(new_names=True)

    def _columns(self) -> dict[str, tuple[object, ...]]:
        """The subject's columns by name: the position, then what else changes when the column is converted in place."""
        rows = query(
            self._subject.client,
            "SELECT attname, attnum, atttypid, atttypmod, attcollation, pg_relation_filenode(attrelid),"
            " (SELECT min(pg_relation_filenode(relid)) FROM pg_partition_tree(attrelid))"
            f" FROM pg_attribute WHERE attrelid = {self._oid} AND attnum > 0 AND NOT attisdropped",
        )
        return {str(row["attname"]): tuple(row.values())[1:] for row in rows}

    def _missing_old_names(self) -> list[str]:
        table = self._change.table.qualified()
        exists = query(self._subject.client, f"SELECT to_regclass({literal(table)}) AS oid")[0]["oid"]
        return sorted(self._initial_columns.keys() - self._columns().keys()) if exists else [table]

    def _old_meaning_holds(self) -> bool:
        """False once a column is converted or an old name is removed. A later write has no counterpart on the old reference."""
        columns = self._columns()
        converted = [edit.retyped for edit in self._change.edits if edit.retyped and not edit.widens]
        return not self._missing_old_names() and all(columns[name] == self._initial_columns[name] for name in converted)

    def _apply_original(self) -> Failure | None:
        failure = run_statements(self._servers.old, self._case.migrator, File(CHANGE_FILE, self._traffic.original))
        self._trace(f"\n==== the original on the old reference: {failure.message if failure else 'succeeds'}")
        self._result.original_fails = failure is not None
        return failure

    def _judge_completion(self) -> None:
        tolerance = exemptions.final_tolerance(self._change, self._release)
        reference = self._servers.new if self._traffic.new else self._servers.old
        if not self._traffic.new:
            if failure := self._apply_original():
                self._judge_completion_of_invalid(failure)
                return
            tolerance = replace(tolerance, volatile=frozenset(self._volatile_columns()))
        self._invariants.check_copies()
        if not self._release.waived:
            self._invariants.check_view()
        for statement in exemptions.widened_sequences(self._change, self._release, reference):
            reference.apply(self._case.migrator, statement)
        if self._next_release_applied:
            reference.apply(self._case.migrator, self._case.next_release)
        actual, wanted = read_rows(self._subject.client), read_rows(reference.client)
        _require_none(row_differences(actual, wanted, tolerance), "in the end")
        _require_none(duplicates(actual, wanted, [name for name, distinct in self._change.volatile.items() if distinct]), "in the end")
        catalogs = (exemptions.comparable(self._change, read_catalog(database.client)) for database in (self._subject, reference))
        _require_none(schema_differences(*catalogs), "in the end")
        if "positional_function" in self._change.table.features:
            self._traffic.call_functions(reference)

    def _judge_completion_of_invalid(self, failure: Failure) -> None:
        self._result.message = f"{failure.state} {failure.message}"
        changed = [difference.detail for difference in self._lost_values()]
        if changed or failure.state.startswith(_DATA_ERRORS):
            raise Violation("succeeds although the original fails", "; ".join([self._result.message, *changed[:1]]))

    def _volatile_columns(self) -> set[str]:
        """A volatile conversion is exempt only where it ran in place: `split` must not copy such a column."""
        columns, initial = self._columns(), self._initial_columns
        return {
            name for name in self._change.volatile if name not in initial.keys() & columns.keys() or columns[name][0] == initial[name][0]
        }

    def _judge_stop(self, failure: Failure) -> None:
        self._trace(f"!!!! {failure.state} {failure.message}")
        self._result.verdict, self._result.message = Verdict.STOPPED, f"{failure.state} {failure.message}".strip()
        if self._traffic.new:
            self._traffic.new_code(Action.READ)
            self._traffic.new_code(Action.TOUCH)
        else:
            _require_none(self._lost_values(), "after a stop")
            self._check_old_code_can_write()
        original_fails = None if self._traffic.new else self._apply_original()
        if not original_fails and not failure.deliberate:
            raise Violation("file fails", self._result.message)
        if original_fails and original_fails.state == failure.state == _UNDEFINED_OBJECT:
            return  # the file fails on every database, so it cannot reach production
        if missing := self._missing_old_names():
            raise Violation("after a stop: the previous release cannot run", f"{', '.join(missing)} is gone after {self._result.message}")

    def _check_old_code_can_write(self) -> None:
        if self._old_meaning_holds():
            self._traffic.old_meaning(new_names=False, action=Action.TOUCH)
            if not (self._post_deploy and self._change.needs_new_code):
                self._traffic.old_meaning(new_names=False, action=Action.INSERT_ALL)

    def _lost_values(self) -> Iterator[Difference]:
        """Needs the old reference as it was before the original migration."""
        table, edits, reference = self._change.table, self._change.edits, self._servers.old
        parts = {Change(table, [], render(table, edit)).atomic_sql for edit in edits}
        parts |= {re.sub(r",\n  ALTER COLUMN .* SET NOT NULL", "", sql) for sql in parts}  # that may follow the swap
        outcomes = [reference.try_migration(self._case.migrator, sql) for sql in parts | {self._traffic.original}]
        exempt = {name for name in self._volatile_columns() if self._columns().get(name) != self._initial_columns.get(name)}
        if self._release.has_flag("--allow-triggers") or self._change.updates_rows:
            exempt.add(REVISION)
        intended = [self._with_old_names(rows) for rows in outcomes if rows is not None]
        return lost_values(self._with_old_names(read_rows(self._subject.client)), read_rows(reference.client), intended, exempt)

    def _with_old_names(self, rows: Rows) -> Rows:
        old = {new: name for name, new in self._change.renamed.items()}
        return {
            self._change.table.name if table == self._change.new_table_name else table: [
                {column if old.get(column) in row else old.get(column, column): value for column, value in row.items()} for row in content
            ]
            for table, content in rows.items()
        }
