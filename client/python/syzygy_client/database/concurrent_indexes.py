"""Completes CREATE INDEX CONCURRENTLY and DROP INDEX CONCURRENTLY on PostgreSQL, whether a step or the migration's author has written them.

A build that fails or is interrupted leaves an invalid index, which IF NOT EXISTS would accept, and which rejects duplicates if it is unique. So an
invalid index is dropped after a failure, and before a build. The timeouts of the application's role do not apply, because these statements
block no query. PostgreSQL refuses both for a partitioned table, whose partitions are therefore indexed one by one.
"""

import hashlib
import re
from contextlib import contextmanager, nullcontext, suppress
from typing import Any, Callable, ContextManager, Iterator, List, NamedTuple, Optional, Set, Type

from django.db import DatabaseError, InterfaceError
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.sql.statements import is_plain_query, possible_statements, statements
from ..daemon.round_rules import EXIT_PLAN
from ..errors import SyzygyError
from .backends import Postgres, lifted, state_of
from .lock_wait import Call
from .shared_statements import literal

_TIMEOUTS = ("statement_timeout", "lock_timeout", "transaction_timeout")
_TIMED_OUT = ("57014", "55P03")
_WORD = r'(?:(?:"[^"]+")+|[^\W\d][\w$]*)'
_NAME = rf"{_WORD}(?:\s*\.\s*{_WORD})?"
_GAP = r"(?:\s|--[^\n]*\n|/\*(?:[^*]|\*(?!/))*\*/)"
_CREATE = re.compile(
    rf"(?is){_GAP}*CREATE{_GAP}+(?P<unique>UNIQUE{_GAP}+)?INDEX{_GAP}+(?:CONCURRENTLY\b{_GAP}*)?(?P<optional>IF\s+NOT\s+EXISTS\b{_GAP}*)?"
    rf"(?:(?P<index>{_WORD}){_GAP}*)??\bON\b{_GAP}*(?P<only>ONLY\b{_GAP}*)?(?P<table>{_NAME})(?P<body>.*)"
)
_DROP = re.compile(rf"(?i)DROP INDEX CONCURRENTLY (?:IF EXISTS )?({_NAME})")
_CONCURRENT = re.compile(r"(?i)(?:CREATE (?:UNIQUE )?INDEX|DROP INDEX|REINDEX (?:\(.*?\) )?\w+) CONCURRENTLY\b")
_SETS_TIMEOUT = re.compile(rf"(?i)SET (?:SESSION )?({'|'.join(_TIMEOUTS)})\b")

_INDEX = """
SELECT indexrelid::regclass::text, indisvalid, relkind = 'I', relispartition
FROM pg_catalog.pg_index JOIN pg_catalog.pg_class ON oid = indexrelid
WHERE indrelid = pg_catalog.to_regclass(%s) AND relname = (pg_catalog.parse_ident(%s))[1]::name
"""
_IS_PARTITIONED = "SELECT 1 FROM pg_catalog.pg_class WHERE oid = pg_catalog.to_regclass(%s) AND relkind IN ('p', 'I')"
_PARTITIONS = """
SELECT relid::text, relname::text FROM pg_catalog.pg_partition_tree(%s::regclass) JOIN pg_catalog.pg_class ON oid = relid
WHERE relkind = 'r' AND pg_catalog.pg_relation_size(relid) > 0 ORDER BY oid
"""
_DEFINITION = """
(SELECT indisunique::text || substring(pg_catalog.pg_get_indexdef(indexrelid) FROM ' USING .*') FROM pg_catalog.pg_index WHERE {})
"""
_PROBE = "pg_temp.syzygy_index_probe"


class InvalidIndex(SyzygyError):
    code = EXIT_PLAN


class Index(NamedTuple):
    name: str  # as SQL
    is_valid: bool
    is_partitioned: bool
    is_attached: bool  # to an index of a partitioned table

    @property
    def is_leftover(self) -> bool:
        """Of a build that has failed. An index of a partitioned table is invalid by design until all partitions have theirs."""
        return not (self.is_valid or self.is_partitioned)


def find_index(db: Postgres, table: str, index: str) -> Optional[Index]:
    """Both names are spelled as in SQL."""
    return next((Index(*row) for row in db.raw(_INDEX, [table, index], fetch=True)), None)


class _Build(NamedTuple):
    """A CREATE INDEX."""

    unique: str
    name: str  # empty if the server chooses the name
    table: str
    body: str

    def sql(self, how: str = "") -> str:
        return f"CREATE {self.unique}INDEX {how} {self.name} ON {self.table} {self.body}"

    def for_partition(self, table: str, relname: str) -> "_Build":
        """The name depends on the definition, so that a rerun continues only a build of the same index."""
        digest = hashlib.sha256(f"{self.sql()}\n{relname}".encode()).hexdigest()[:8]
        prefix = re.sub(r"\W", "_", relname).encode()[:48].decode(errors="ignore")
        return self._replace(name=f'"{prefix}_{digest}_idx"', table=table)


class _Guard:
    """An execute wrapper. `adopts`: a valid index with the same name and definition counts as built."""

    def __init__(self, connection: Any, adopts: bool) -> None:
        self._db, self._adopts = Postgres(connection, ""), adopts
        self._chosen: Set[str] = set()  # the timeouts that the migration has set itself

    def __call__(self, execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
        text = self._db.text_of(sql)
        if many or is_plain_query(text):
            return execute(sql, params, many, context)
        parts = statements(text)
        self._chosen.update(found[1].lower() for found in map(_SETS_TIMEOUT.match, parts) if found)
        if len(parts) == 1 and _CONCURRENT.match(parts[0]) and self._db.is_between_transactions():
            with self._without_timeouts():
                result = self._run(Call(execute, sql, params, context, text), parts[0])
        else:
            result = execute(sql, params, many, context)
        self._refuse_invalid(text)
        return result

    def _run(self, call: Call, statement: str) -> Any:
        if (drop := _DROP.match(statement)) and self._is_partitioned(drop[1]):
            return call.with_sql(f"DROP INDEX {drop[1]}").send()
        create = _CREATE.match(call.text)
        if not create or create["only"]:
            return call.send()
        build = _Build("UNIQUE " if create["unique"] else "", create["index"] or "", create["table"], create["body"])
        found = self._find(build)
        if found is None or found.is_leftover:
            return self._build_partitioned(build, call) if self._is_partitioned(build.table) else self._build(build, call)
        if create["optional"] or (self._adopts and found.is_valid and not call.params and self._has_definition(found, build)):
            return None
        return call.with_sql(build.sql()).send() if found.is_partitioned else call.send()  # the server says that the name is taken

    def _build(self, build: _Build, call: Call) -> Any:
        def drop_leftover() -> None:
            found = self._find(build)
            if found and found.is_leftover:
                _drop(found, call)

        drop_leftover()
        with self._on_failure(drop_leftover):
            return call.send()

    def _build_partitioned(self, build: _Build, call: Call) -> Any:
        """The last statement blocks writes only while it attaches the indexes of the partitions."""
        parts = [build.for_partition(*row) for row in self._db.raw(_PARTITIONS, [build.table], fetch=True)]

        def drop_unattached() -> None:
            for found in filter(None, map(self._find, parts)):
                if not found.is_attached:
                    _drop(found, call)

        with self._on_failure(drop_unattached):
            for part in parts:
                self._build(part, call.with_sql(part.sql("CONCURRENTLY IF NOT EXISTS")))
            result = call.with_sql(build.sql()).send()
        drop_unattached()  # a partition may have had such an index already
        return result

    @contextmanager
    def _on_failure(self, clean_up: Callable[[], None]) -> Iterator[None]:
        session = self._db.connection.connection
        try:
            yield
        except DatabaseError:
            with suppress(DatabaseError, InterfaceError):  # the next attempt cleans up too
                if self._db.connection.connection is session:  # a new session would not be behind the fence
                    clean_up()
            raise

    def _refuse_invalid(self, sql: str) -> None:
        """After any CREATE INDEX IF NOT EXISTS. In a transaction, dropping the index first would block reads during the whole build."""
        for create in map(_CREATE.match, possible_statements(sql) if re.search(r"(?i)\bIF\s+NOT\s+EXISTS\b", sql) else ()):
            if not (create and create["optional"] and create["index"]) or create["only"]:
                continue
            found = find_index(self._db, create["table"], create["index"])
            if found and not found.is_valid:
                raise InvalidIndex(
                    f"CREATE INDEX IF NOT EXISTS has skipped {found.name}, because an invalid index has that name\n"
                    f"hint: Run this SQL, and then rerun migrate: DROP INDEX {'CONCURRENTLY ' * found.is_leftover}{found.name}"
                )

    def _find(self, build: _Build) -> Optional[Index]:
        return find_index(self._db, build.table, build.name) if build.name else None

    def _is_partitioned(self, relation: str) -> bool:
        return bool(self._db.raw(_IS_PARTITIONED, [relation], fetch=True))

    def _has_definition(self, found: Index, build: _Build) -> bool:
        """Only the server can say how it spells a definition, so the index is built on an empty table, and both are discarded."""
        ours, theirs = f"indrelid = '{_PROBE}'::regclass", f"indexrelid = {literal(found.name)}::regclass"
        try:
            self._db.raw(f"BEGIN; CREATE TABLE {_PROBE} (LIKE {build.table}); {build._replace(name='', table=_PROBE).sql()}")
            return bool(self._db.value(f"SELECT {_DEFINITION.format(ours)} = {_DEFINITION.format(theirs)}"))
        except DatabaseError:
            return False
        finally:
            self._db.raw("ROLLBACK")

    @contextmanager
    def _without_timeouts(self) -> Iterator[None]:
        db = self._db
        names = [name for name in _TIMEOUTS if name not in self._chosen]
        values = db.value(f"SELECT ARRAY[{', '.join(f'pg_catalog.current_setting({name!r}, true)' for name in names)}]::text[]")
        in_force = {name: value for name, value in zip(names, values) if value not in (None, "0")}
        if in_force and db.is_pooled():  # another client would inherit the settings
            with _advising_on_pooler(list(in_force)):
                yield
            return
        session = db.connection.connection
        if in_force:
            db.raw(lifted(list(in_force), local=False))
        try:
            yield
        finally:
            if in_force and db.connection.connection is session and not db.is_closed():
                db.raw("; ".join(f"SET {name} = {literal(value)}" for name, value in in_force.items()))


def _drop(index: Index, call: Call) -> None:
    call._replace(params=None).with_sql(f"DROP INDEX CONCURRENTLY {index.name}").send()


@contextmanager
def _advising_on_pooler(timeouts: List[str]) -> Iterator[None]:
    try:
        yield
    except DatabaseError as error:
        if state_of(error) in _TIMED_OUT:
            error.args = (
                f"{error}\nhint: Through a pooler, migrate cannot lift {' and '.join(timeouts)} for a concurrent index. Connect directly, "
                "or set SYZYGY_KEEPS_SESSION=true if each connection keeps its session.",
            )
        raise


@contextmanager
def guarding_indexes(connection: Any, adopts: bool) -> Iterator[None]:
    guard = _Guard(connection, adopts)
    connection.execute_wrappers.insert(0, guard)  # the outermost, so that the statements which it adds wait for their locks like any other
    try:
        yield
    finally:
        connection.execute_wrappers.remove(guard)


def with_concurrent_indexes(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """For migrations without online steps. They keep no position, so a rerun has to recognise the indexes that are already built."""

    class WithConcurrentIndexes(base):
        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            with self._guarding_indexes(migration):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            with self._guarding_indexes(migration):
                return super().unapply_migration(state, migration, fake=fake)

        def _guarding_indexes(self, migration: Any) -> ContextManager[None]:
            is_guarded = self.connection.vendor == "postgresql" and not getattr(migration, "resumable", False)
            return guarding_indexes(self.connection, adopts=True) if is_guarded else nullcontext()

    return WithConcurrentIndexes
