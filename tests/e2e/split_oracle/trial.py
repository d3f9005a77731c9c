"""Runs one case and gives its verdict."""

import enum
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random

import psycopg

from .cases import Case
from .changes import render
from .compare import Difference, Exemptions, compare, lost_values
from .migrations import CHANGE_FILE, REFUSED, SETUP_FILE, Failure, File, run_migrate, run_statements, split
from .servers import Database, Servers, server_error
from .snapshot import Rows, read_rows, read_snapshot
from .tables import REVISION
from .writes import Application, Write

Trace = Callable[[str], None]
_UNIQUE_VIOLATION = "23505"
_NULL_REJECTED = ("23502", "23514")  # by NOT NULL, or by the CHECK that precedes it
_DATA_ERRORS = ("22", "23")  # SQLSTATE classes: a value that does not fit, and a violated constraint


class Verdict(enum.Enum):
    EQUAL = "equal"
    REFUSED = "refused"
    STOPPED = "stopped"
    DIFFERENT = "different"


@dataclass
class Result:
    number: int
    kind: str
    everyday: bool  # an everyday change of an ordinary table
    verdict: Verdict = Verdict.EQUAL
    rewritten: bool = False  # `split` changed the migration
    original_fails: bool = False  # not known for a refusal
    message: str = ""  # of the refusal or the stop
    differences: list[Difference] = field(default_factory=list)


def run_case(servers: Servers, case: Case, trace: Trace = lambda line: None) -> Result:
    result = Result(case.number, case.change.kind, case.change.is_everyday)
    originals = {SETUP_FILE: case.setup, CHANGE_FILE: case.change.sql}
    servers.write_migrations(originals)
    trace(f"-- {case.migrator}, split --database: {case.split_with_database}, through migrate: {case.through_migrate}")
    trace(f"\n==== {SETUP_FILE}\n{case.setup}\n==== original {CHANGE_FILE}\n{case.change.sql}")
    subject = servers.prepare_subject(case) if case.split_with_database else None
    ended, flags = split(servers, case, subject)
    output = ended.err.replace(servers.directory + "/", "").strip()
    trace(f"==== {' '.join(['syzygy split', *flags])}: exit {ended.code}\n{output}")
    files = servers.read_migrations()
    result.rewritten = files != originals
    if ended.code == REFUSED:
        result.verdict, result.message = Verdict.REFUSED, output
        if result.rewritten:
            result.differences.append(Difference("split fails", "it refused, but changed the files"))
    elif ended.code != 0:
        result.differences.append(Difference("split fails", f"exit {ended.code}: {output}"))
    else:
        generated = [File(name, text) for name, text in files.items() if name != SETUP_FILE]
        _Trial(servers, case, subject or servers.prepare_subject(case), flags, result, trace).run(generated)
    if result.differences:
        result.verdict = Verdict.DIFFERENT
    return result


class _Trial:
    """Applies the generated files to the subject, and each write to both databases."""

    def __init__(self, servers: Servers, case: Case, subject: Database, flags: list[str], result: Result, trace: Trace) -> None:
        self._servers, self._case, self._change, self._result, self._trace = servers, case, case.change, result, trace
        self._subject, self._reference = subject, servers.reference
        self._reference.load(case)
        self._original = self._change.with_default() if "--default" in flags else self._change.sql
        self._triggers_allowed = "--allow-triggers" in flags
        # --stage pre_deploy may put a backfill and its NOT NULL before the deployment, at the user's request.
        self._constrains_early = "pre_deploy" in flags and any(edit.updates_rows for edit in self._change.edits)
        self._post_deploy = False
        self._oid = subject.client.execute("SELECT %s::regclass::oid", [self._change.table.qualified()]).fetchall()[0][0]
        self._initial_columns = self._columns()

    def run(self, files: list[File]) -> None:
        explicit_nulls = not any(re.search(r"^\s*--.*\bNULL\b", file.text, re.MULTILINE) for file in files)
        application = Application(Random(f"{self._case.seed}/{self._case.number}/writes"), self._change, explicit_nulls)
        for position, file in enumerate(files, 1):
            self._trace(f"\n==== {file.name}\n{file.text}")
            self._post_deploy |= file.is_post_deploy
            if self._case.through_migrate:
                failure = run_migrate(self._servers, self._case, file)
            else:
                failure = run_statements(self._subject, self._case, file)
            if failure:
                self._trace(f"!!!! {failure.state} {failure.message}")
                self._judge_stop(failure, application)
                return
            remaining = files[position:]
            if remaining and self._old_code_runs():
                for write in application.writes(all(later.is_post_deploy for later in remaining), self._post_deploy):
                    self._write(write)
        self._judge_completion()

    def _columns(self) -> dict[str, tuple[object, ...]]:
        """The subject's columns by name: the position, then what else changes when the column is converted in place."""
        rows = self._subject.client.execute(
            "SELECT attname, attnum, atttypid, atttypmod, attcollation, pg_relation_filenode(attrelid),"
            " (SELECT min(pg_relation_filenode(relid)) FROM pg_partition_tree(attrelid))"
            f" FROM pg_attribute WHERE attrelid = {self._oid} AND attnum > 0 AND NOT attisdropped"
        )
        return {str(row[0]): row[1:] for row in rows}

    def _old_code_runs(self) -> bool:
        """False once a column is converted, or the post-deploy half has removed an old name. A later write has no counterpart on the
        reference, where all writes precede the migration."""
        columns = self._columns()
        retyped = [edit.retyped for edit in self._change.edits if edit.retyped and (self._post_deploy or edit.dropped != edit.retyped)]
        if any(name in columns and columns[name] != self._initial_columns[name] for name in retyped):
            return False
        if not self._post_deploy:
            return True
        old_name = self._subject.client.execute("SELECT to_regclass(%s)::oid", [self._change.table.qualified()]).fetchall()[0][0]
        return old_name is not None and self._initial_columns.keys() <= columns.keys()

    def _write(self, write: Write) -> None:
        """Commits on both databases, or on neither."""
        error = self._attempt(write, commit=True)
        if error and not (self._constrains_early and error.sqlstate in _NULL_REJECTED) and self._original_accepts(write):
            self._differs("write rejected", f"{error.sqlstate} {error.diag.message_primary}: {write}")

    def _attempt(self, write: Write, commit: bool) -> psycopg.Error | None:
        """The subject's error for a write that the reference accepts."""
        if write.row and "identity" in self._change.table.features:  # a rollback does not undo nextval()
            for database in (self._reference, self._subject):
                database.client.execute(f"SELECT setval(oid, {write.row}) FROM pg_class WHERE relkind = 'S' AND relname ~ 'serial_no'")
        invalid = self._reference.begin_write(write, write.reference)
        error = None if invalid else self._subject.begin_write(write, write.subject)
        for database in (self._reference, self._subject):
            if commit and not invalid and not error:
                database.client.commit()
            else:
                database.client.execute("ROLLBACK")
        rejection = invalid or error
        side = "reference" if invalid else "subject"
        self._trace(f"> {write}" + (f"\n  rejected by the {side}: {rejection.diag.message_primary}" if rejection else ""))
        return error

    def _original_accepts(self, write: Write, alone: bool = False) -> bool:
        """Whether the original migration would succeed after the write. `alone`: on a table without other rows."""
        prefix = f"TRUNCATE {self._change.table.qualified()}; " if alone else ""
        return self._try_on_reference(self._original, f"{prefix}{write.session}{write.reference}; RESET ROLE") is not None

    def _try_on_reference(self, migration: str, before: str = "") -> Rows | None:
        """The rows after a migration that is then rolled back, or None if it fails."""
        migrator, client = self._case.migrator, self._reference.client
        try:
            client.execute(f"BEGIN; {before}; SET CONSTRAINTS ALL IMMEDIATE; RESET ALL")
            client.execute(
                f"SET LOCAL ROLE {migrator.role}; SET LOCAL TimeZone = '{migrator.time_zone}';"
                f"SET LOCAL DateStyle = '{migrator.date_style}'; {migration} RESET ROLE"
            )
            return self._with_old_names(read_rows(client))
        except psycopg.Error as error:
            server_error(error)
            return None
        finally:
            client.execute("ROLLBACK")

    def _apply_original(self) -> Failure | None:
        failure = run_statements(self._reference, self._case, File(CHANGE_FILE, self._original))
        self._trace(f"\n==== the original on the reference: {failure.message if failure else 'succeeds'}")
        self._result.original_fails = failure is not None
        return failure

    def _judge_completion(self) -> None:
        failure = self._apply_original()
        if failure:
            self._result.message = f"{failure.state} {failure.message}"
            changed = [difference.detail for difference in self._lost_values()]
            if changed or failure.state.startswith(_DATA_ERRORS):
                self._differs("succeeds although the original fails", "; ".join([self._result.message, *changed[:1]]))
            return
        updates_rows = any(edit.updates_rows for edit in self._change.edits)
        exemptions = Exemptions(self._volatile_columns(), self._triggers_allowed, updates_rows)
        self._result.differences += compare(read_snapshot(self._subject.client), read_snapshot(self._reference.client), exemptions)

    def _volatile_columns(self) -> dict[str, bool]:
        """A volatile conversion is exempt only where it ran in place: `split` must not copy such a column."""
        volatile = {name: distinct for edit in self._change.edits for name, distinct in edit.volatile.items()}
        columns, initial = self._columns(), self._initial_columns
        copied = {name for name in volatile.keys() & initial.keys() & columns.keys() if columns[name][0] != initial[name][0]}
        return {name: distinct for name, distinct in volatile.items() if name not in copied}

    def _judge_stop(self, failure: Failure, application: Application) -> None:
        self._result.verdict, self._result.message = Verdict.STOPPED, f"{failure.state} {failure.message}".strip()
        self._result.differences += self._lost_values()
        if self._old_code_runs():
            self._check_application_can_write(application)
        if not self._apply_original() and not failure.deliberate:
            self._differs("file fails", self._result.message)

    def _lost_values(self) -> Iterator[Difference]:
        """Needs the reference as it was before the original migration."""
        table, edits = self._change.table, self._change.edits
        outcomes = [self._try_on_reference(sql) for sql in {self._original, *(render(table, edit) for edit in edits)}]
        exempt = {name for name in self._volatile_columns() if self._columns().get(name) != self._initial_columns.get(name)}
        if self._triggers_allowed or any(edit.updates_rows for edit in edits):
            exempt.add(REVISION)
        actual, original = self._with_old_names(read_rows(self._subject.client)), read_rows(self._reference.client)
        return lost_values(actual, original, [rows for rows in outcomes if rows is not None], exempt)

    def _check_application_can_write(self, application: Application) -> None:
        errors = [self._attempt(application.update_all(), commit=False)]
        if not (self._constrains_early or (self._post_deploy and self._change.needs_new_code)):
            insert = application.insert()
            error = self._attempt(insert, commit=False)
            if error and error.sqlstate != _UNIQUE_VIOLATION and self._original_accepts(insert, alone=True):
                errors.append(error)
        for error in filter(None, errors):
            self._differs("cannot write after a stop", f"{error.sqlstate} {error.diag.message_primary}")

    def _with_old_names(self, rows: Rows) -> Rows:
        old = {new: name for name, new in self._change.renamed.items()}
        return {
            self._change.table.name if table == self._change.new_table_name else table: [
                {column if old.get(column) in row else old.get(column, column): value for column, value in row.items()} for row in content
            ]
            for table, content in rows.items()
        }

    def _differs(self, aspect: str, detail: str) -> None:
        self._result.differences.append(Difference(aspect, detail))
