"""Keeps a type change on PostgreSQL from truncating values.

Django converts a column with ``USING column::type``. An explicit cast to a type with a length limit truncates silently, whereas an assignment
fails. The cast therefore names the type without its limit, and the assignment to the column enforces the limit.
"""

import re
from typing import Any, Callable, Dict, Mapping

from django.db import migrations

from ..analysis.forecast import scripts
from ..analysis.migration_sql import flat

_ARRAY = r"(?P<array>(?:\s*\[\d*\])+|\s+array(?:\s*\[\d+\])?)?"
_LIMITED = re.compile(
    rf"(?i)(?:(?P<text>varchar|(?:national\s+)?(?:char|character|nchar)\s+varying)|(?P<padded>bpchar|nchar|(?:national\s+)?(?:char|character))"
    rf"|(?P<varbit>varbit|bit\s+varying)|(?P<bit>bit))\s*(?:\(\s*\d+\s*\))?{_ARRAY}"
)
_WITHOUT_LIMIT = {"text": "varchar", "padded": "bpchar", "varbit": "varbit", "bit": "varbit"}
_BASE_TYPE = """
WITH RECURSIVE chain (id, modifier, depth) AS (
  SELECT pg_catalog.to_regtype(%s)::oid, -1, 0
  UNION ALL SELECT typbasetype, typtypmod, depth + 1 FROM pg_catalog.pg_type JOIN chain ON oid = id WHERE typtype = 'd')
SELECT pg_catalog.format_type(id, modifier) FROM chain WHERE depth > 0 AND modifier >= 0
"""


def cast_target(column_type: str, may_be_integer: bool, connection: Any = None) -> str:
    """The type to cast to. `may_be_integer` is about the old values: an integer has no cast to varbit. `connection` resolves domains."""
    found = _LIMITED.fullmatch(column_type) or _LIMITED.fullmatch(_base_of_domain(column_type, connection))
    if found is None or (found["bit"] and may_be_integer):
        return column_type
    return next(name for group, name in _WITHOUT_LIMIT.items() if found[group]) + ("[]" if found["array"] else "")


def _base_of_domain(column_type: str, connection: Any) -> str:
    """Empty unless the type is a domain with a type modifier, or an array of one."""
    named = re.fullmatch(rf'(?i)(?P<name>(?:(?:\w+|"[^"]+")\.)?(?:\w+|"[^"]+")){_ARRAY}', column_type)
    if connection is None or named is None or named["name"] in connection.data_types.values():
        return ""
    with connection.cursor() as cursor:
        cursor.execute(_BASE_TYPE, [named["name"]])
        row = cursor.fetchone()
    return f"{row[0]}{'[]' if named['array'] else ''}" if row else ""


def without_truncation(editor_class: Any) -> Any:
    """Derives a schema editor whose type changes fail on a value that is too long."""

    class Editor(editor_class):
        def _alter_column_type_sql(self, model: Any, old_field: Any, new_field: Any, new_type: str, *more: Any, **named: Any) -> Any:
            (sql, params), others = super()._alter_column_type_sql(model, old_field, new_field, new_type, *more, **named)
            if sql.endswith(f"::{new_type}"):
                is_integer = "int" in (old_field.db_type(self.connection) or "")
                sql = sql[: -len(new_type)] + cast_target(new_type, is_integer, None if self.collect_sql else self.connection)
            return (sql, params), others

    return Editor


def step_corrector(migration: Any, connection: Any) -> Callable[[str], str]:
    """Corrects Django's casts in a step. A steps file has a truncating cast if it is older than 0.3.0, or if the type is a domain."""
    operations = [one for _, one in flat(migration.operations)]
    by_author = "\n".join(sql for one in operations if isinstance(one, migrations.RunSQL) for sql in scripts(one.sql))
    fields = [one.field for one in operations if isinstance(one, migrations.AlterField) and not one.field.is_relation]
    targets: Dict[str, str] = {}
    for column_type in filter(None, (_type_of(field, connection) for field in fields)):
        if f'"::{column_type}' not in by_author:
            targets[column_type] = cast_target(column_type, True, connection)
    return lambda sql: _with_targets(sql, targets)


def _type_of(field: Any, connection: Any) -> str:
    try:
        return str(field.db_type(connection) or "")
    except Exception:  # a custom field may need its model
        return ""


def _with_targets(sql: str, targets: Mapping[str, str]) -> str:
    for column_type, target in targets.items():
        sql = f'"::{target}'.join(re.split(rf'"::{re.escape(column_type)}(?![\w\[(])', sql))
    return sql
