"""The triggers and indexes that a database has and the models do not declare. Steps must know those of a table whose column they copy."""

from typing import Any, Collection, Iterator, Sequence

from .names import AssumedName, could_be

_TRIGGERS = """
SELECT pg_get_functiondef(tgfoid), pg_get_triggerdef(t.oid, true), quote_ident(tgname), tgenabled, lanname = 'plpgsql'
FROM pg_trigger t JOIN pg_proc ON pg_proc.oid = tgfoid JOIN pg_language ON pg_language.oid = prolang
WHERE tgrelid = to_regclass(%s) AND NOT tgisinternal AND tgname !~ '^[!~]syzygy_' ORDER BY tgname
"""
_INDEXES = """
SELECT relname, pg_get_indexdef(indexrelid, 0, true) FROM pg_index JOIN pg_class ON oid = indexrelid
WHERE indrelid = to_regclass(%s) AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND conrelid = indrelid) ORDER BY 1
"""
_SWITCHES = {"D": "DISABLE", "A": "ENABLE ALWAYS", "R": "ENABLE REPLICA"}


def undeclared(connection: Any, names: Collection[AssumedName]) -> str:
    """The statements that create them, for the tables in `names`."""
    with connection.cursor() as cursor:
        return "".join(
            f"{sql};\n"
            for table in sorted({name.table for name in names})
            for sql in _of_table(connection, cursor, table, [name for name in names if name.table == table])
        )


def _of_table(connection: Any, cursor: Any, table: str, names: Sequence[AssumedName]) -> Iterator[str]:
    quoted = connection.ops.quote_name(table)
    cursor.execute(_TRIGGERS, [quoted])
    for function, trigger, name, state, has_body in cursor.fetchall():
        yield from [function, trigger] if has_body else [trigger]
        if state in _SWITCHES:
            yield f"ALTER TABLE {quoted} {_SWITCHES[state]} TRIGGER {name}"
    live = connection.introspection.get_constraints(cursor, table)
    cursor.execute(_INDEXES, [quoted])
    for name, definition in cursor.fetchall():
        is_djangos = any(one.name == name or (one.name not in live and could_be(one, name, live[name])) for one in names)
        if not (is_djangos or name in names[0].declared or name.startswith("syzygy_")):
            yield definition
