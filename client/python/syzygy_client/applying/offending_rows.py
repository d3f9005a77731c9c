"""Adds to the error of a migration the queries that find the rows which have stopped it. PostgreSQL only.

The server names at most one row, and none for a value that is too long. No value is read here, so none can reach a log.
"""

from contextlib import suppress
from typing import Any, Iterator, List, NamedTuple, Optional

from django.db import DatabaseError, InterfaceError, migrations, transaction
from django.db.migrations.loader import MigrationLoader
from django.db.models import F, Q, UniqueConstraint
from django.db.models.sql import Query

from ..analysis.migration_sql import collecting_editor, flat
from ..analysis.stage.constraints import condition_of, is_key
from ..analysis.stage.fields import INTEGER_BITS, is_positive
from ..analysis.stage.operations import model_of
from ..database.backends import state_of

TOO_LONG, OUT_OF_RANGE, NULL, NO_PARENT, DUPLICATE, CHECK, EXCLUDED = "22001", "22003", "23502", "23503", "23505", "23514", "23P01"
_STATES = (TOO_LONG, OUT_OF_RANGE, NULL, NO_PARENT, DUPLICATE, CHECK, EXCLUDED)
LOCK_TIMEOUT = "500ms"


class _Search(NamedTuple):
    state: str  # of the error that such rows cause
    what: str  # continues "To find ..."
    sql: str
    name: str = ""  # of the constraint or column, as the server would report it


def explain_rows(connection: Any, migration: Any, error: DatabaseError) -> None:
    """Call it after the rollback. It never fails."""
    if connection.vendor != "postgresql" or state_of(error) not in _STATES or connection.in_atomic_block:
        return
    searches: List[_Search] = []
    with suppress(Exception):  # fields and expressions are arbitrary code
        for failed in [migration.finished(), migration] if getattr(migration, "finishes", "") else [migration]:
            searches += _of_migration(connection, failed)
    hints = [f"hint: To find {one.what}, run: {one.sql}" for one in _likely(searches, error) if _can_run(connection, one.sql)]
    if hints:
        error.args = ("\n".join([str(error), *dict.fromkeys(hints)]),)


def _likely(searches: List[_Search], error: DatabaseError) -> List[_Search]:
    reported, state = getattr(error.__cause__, "diag", None), state_of(error)
    name = getattr(reported, "constraint_name", None) or getattr(reported, "column_name", None) or ""
    states = (CHECK, NULL) if state == CHECK and name.startswith("syzygy_") else (state,)  # online steps prove NOT NULL with a CHECK
    possible = [search for search in searches if search.state in states]
    named = [search for search in possible if search.name and search.name in name]  # a step's temporary name contains the final one
    return [search for search in named if search.name == name] or named or possible


def _can_run(connection: Any, sql: str) -> bool:
    """False if it names a column that the rollback has removed."""
    try:
        with transaction.atomic(using=connection.alias), connection.cursor() as cursor:
            cursor.execute(f"SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'")
            cursor.execute(f"EXPLAIN {sql}")
    except (DatabaseError, InterfaceError) as error:
        return not state_of(error).startswith("42")
    return True


def _of_migration(connection: Any, migration: Any) -> Iterator[_Search]:
    app, loader = migration.app_label, MigrationLoader(connection, ignore_no_migrations=True)
    before = loader.project_state((app, migration.name), at_end=False)
    after = migration.mutate_state(before).apps
    for _, operation in flat(migration.operations):
        old = before.models.get((app, model_of(operation)))
        with suppress(LookupError):  # a later operation has removed the model
            if old is not None:
                yield from _Table(connection, after.get_model(app, old.name)).searches(operation, old)


class _Table:
    """`model` is the one after the migration."""

    def __init__(self, connection: Any, model: Any) -> None:
        self._connection, self._model, self._quote = connection, model, connection.ops.quote_name
        self._name, self._key = self._quote(model._meta.db_table), ", ".join(map(self._quote, _key_columns(model)))

    def searches(self, operation: Any, old: Any) -> Iterator[_Search]:
        if isinstance(operation, (migrations.AddField, migrations.AlterField)):
            for field in self._model._meta.local_concrete_fields:
                if field.name == operation.name:
                    yield from self._of_field(field, old.fields.get(field.name))
        elif isinstance(operation, migrations.AlterUniqueTogether):
            for names in sorted(set(operation.option_value or ()) - set(map(tuple, old.options.get("unique_together") or ()))):
                yield self._duplicates([F(name) for name in names], None, True)
        else:  # AddConstraint, or ValidateConstraint
            name = getattr(getattr(operation, "constraint", operation), "name", None)
            yield from (found for one in self._model._meta.constraints if one.name == name for found in self._of_constraint(one))

    def _of_field(self, field: Any, old: Any) -> Iterator[_Search]:
        column, kind = self._quote(field.column), field.get_internal_type()
        if field.max_length and not field.is_relation:
            test = f"char_length(rtrim({column}::text)) > {field.max_length}"
            yield self._rows(TOO_LONG, f"whose {field.name} is longer than {field.max_length} characters", test)
        if bits := INTEGER_BITS.get(kind):
            test = f"{column}::numeric NOT BETWEEN {-(2 ** (bits - 1))} AND {2 ** (bits - 1) - 1}"
            yield self._rows(OUT_OF_RANGE, f"whose {field.name} is out of range", test)
        if kind == "DecimalField" and field.max_digits:
            test = f"abs(round({column}::numeric, {field.decimal_places})) >= 1e{field.max_digits - field.decimal_places}"
            yield self._rows(OUT_OF_RANGE, f"whose {field.name} has too many digits", test)
        if is_positive(field) and not (old and is_positive(old)):
            yield self._rows(CHECK, f"whose {field.name} is negative", f"{column} < 0")
        if not field.null and getattr(old, "null", True):
            yield self._rows(NULL, f"whose {field.name} is NULL", f"{column} IS NULL", field.column)
        if field.unique:
            yield self._duplicates([F(field.name)], None, True)
        if getattr(field, "db_constraint", False):
            parent, key = self._quote(field.target_field.model._meta.db_table), self._quote(field.target_field.column)
            test = f"{column} IS NOT NULL AND NOT EXISTS (SELECT FROM {parent} parent WHERE parent.{key} = {self._name}.{column})"
            yield self._rows(NO_PARENT, f"whose {field.name} refers to no row", test)

    def _of_constraint(self, constraint: Any) -> Iterator[_Search]:
        if (test := condition_of(constraint)) is not None:
            yield self._rows(CHECK, f"that violate {constraint.name}", f"NOT ({self._sql(Q(test))})", constraint.name)
        elif isinstance(constraint, UniqueConstraint):
            parts = [*map(F, constraint.fields), *map(_without_order, constraint.expressions)]
            nulls_distinct = getattr(constraint, "nulls_distinct", None) is not False
            yield self._duplicates(parts, constraint.condition, nulls_distinct)._replace(name=constraint.name)
        elif is_key(constraint):
            yield self._conflicts(constraint)

    def _rows(self, state: str, which: str, test: str, name: str = "") -> _Search:
        return _Search(state, f"the rows {which}", f"SELECT {self._key} FROM {self._name} WHERE {test};", name)

    def _duplicates(self, parts: List[Any], condition: Optional[Q], nulls_distinct: bool) -> _Search:
        values = [self._sql(part) for part in parts]
        tests = [*(f"({value}) IS NOT NULL" for value in values if nulls_distinct), *([f"({self._sql(condition)})"] if condition else [])]
        where = f" WHERE {' AND '.join(tests)}" if tests else ""
        sql = f"SELECT array_agg(({self._key})) FROM {self._name}{where} GROUP BY {', '.join(values)} HAVING count(*) > 1;"
        return _Search(DUPLICATE, "the groups of duplicate rows", sql)

    def _conflicts(self, constraint: Any) -> _Search:
        parts = [(self._sql(F(part) if isinstance(part, str) else _without_order(part)), sign) for part, sign in constraint.expressions]
        values = ", ".join(f"{value} AS v{number}" for number, (value, _) in enumerate(parts))
        tests = " AND ".join(f"a.v{number} {sign} b.v{number}" for number, (_, sign) in enumerate(parts))
        where = f" WHERE {self._sql(constraint.condition)}" if constraint.condition else ""
        rows = f"SELECT ({self._key}) AS pk, {values} FROM {self._name}{where}"
        sql = f"WITH t AS ({rows}) SELECT a.pk, b.pk FROM t a JOIN t b ON a.pk < b.pk AND {tests};"
        return _Search(EXCLUDED, f"the pairs of rows that violate {constraint.name}", sql, constraint.name)

    def _sql(self, expression: Any) -> str:
        """With its parameters inline, as Django writes a constraint."""
        query = Query(self._model, alias_cols=False)
        resolved = query.build_where(expression) if isinstance(expression, Q) else expression.resolve_expression(query, allow_joins=False)
        sql, parameters = query.get_compiler(connection=self._connection).compile(resolved)
        return str(collecting_editor(self._connection)()._compose(sql, parameters))


def _key_columns(model: Any) -> List[str]:
    return [field.column for field in getattr(model._meta, "pk_fields", [model._meta.pk])]


def _without_order(expression: Any) -> Any:
    """Such parts of an index are not values."""
    while type(expression).__name__ in ("OrderBy", "OpClass"):
        expression = expression.get_source_expressions()[0]
    return expression
