"""The types of generated columns, with values whose text depends on the session's settings. `{t}` stands for the prefix of a table's own types."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Datatype:
    family: str
    sql: str
    values: tuple[str, ...]  # as text
    conversions: tuple[str, ...] = ()  # what follows TYPE; `{c}` stands for the column
    create: str = ""  # the statement that it needs
    drop: str = ""  # set if restore prints how to create it again


_FLOATS = ("0.1", "0.30000000000000004", "1.7976931348623157e308", "5e-324", "-0", "NaN")
_TIMES = ("2024-03-04 05:06:07.891234+00", "2021-10-31 01:30:00+00", "1890-01-02 00:00:00+00", "0044-03-15 12:00:00+00 BC", "infinity")
_INTERVALS = ("-1 day +02:03:04.5", "-1 year -2 mons +3 days", "-3 days -04:00:00", "0")
_TEXTS = ("", " padded ", "NULL", 'it\'s "quoted"', "back\\slash", "two\nlines", "größe 大", "{a,b}")
_MOOD = "CREATE TYPE {t}_mood AS ENUM ('sad', 'it''s ok', 'NULL', '')"


def _domain(name: str, base: str, values: tuple[str, ...], *conversions: str, check: str = "") -> Datatype:
    sql = f"{{t}}_{name}"
    return Datatype("domain", sql, values, conversions, f"CREATE DOMAIN {sql} AS {base} {check}", f"DROP DOMAIN {sql}")


BUILT_IN = (
    Datatype(
        "built-in", "int", ("0", "-7", "16777217", "2147483647"), ("bigint", "text", "real", "int USING {c} / 10", "bool USING {c} > 0")
    ),
    Datatype(
        "built-in", "numeric(12,4)", ("1.2345", "-0.0001", "100"), ("numeric(12,1)", "numeric", "int", "numeric(12,4) USING {c}::int")
    ),
    Datatype("built-in", "text", _TEXTS, ("varchar(3) USING {c}::varchar(3)", "text USING upper({c})", "varchar", "char(30)")),
    Datatype("built-in", 'varchar(20) COLLATE "C"', _TEXTS, ("text", "varchar(40)", "text USING {c}::varchar(2)")),
    Datatype("built-in", "char(6)", ("a", " b", ""), ("char(1) USING {c}::char(1)",)),
    Datatype("built-in", "float8", _FLOATS, ("text", "numeric")),
    Datatype("built-in", "timestamptz", _TIMES, ("date", "timestamptz(0)", "timestamp", "text")),
    Datatype("built-in", "interval", _INTERVALS, ("interval(0)", "interval day")),
    Datatype("built-in", "bytea", ("\\x", "\\x00ff5c27"), ("int USING length({c})",)),
    Datatype("built-in", "json", ('{"b": 1,  "a": 2, "a": 3}', "null"), ("jsonb",)),
    Datatype("built-in", "point", ("(0.1,0.30000000000000004)",)),
    Datatype("built-in", "bit(4)", ("1010", "0001"), ("bit(2) USING {c}::bit(2)",)),
    Datatype("built-in", "regclass", ("pg_class", "public.audit"), ("bool USING {c} IS NULL",)),
    Datatype("array", "text[]", ("{}", '{NULL,"NULL",""}', "[0:1]={a,b}", "{{a,b},{c,d}}"), ("text USING {c}[1]",)),
    Datatype("array", "numeric(6,2)[]", ("{1.25,NULL}", "{}"), ("numeric(6,0)[]", "numeric[]")),
)
USER_DEFINED = (
    Datatype("enum", "{t}_mood", ("sad", "it's ok", "NULL", ""), ("text", "bool USING {c} = 'sad'"), _MOOD, "DROP TYPE {t}_mood"),
    Datatype("array", "{t}_mood[]", ("{}", '{sad,NULL,"NULL",""}', "[2:2]={sad}"), ("text[]",), _MOOD, "DROP TYPE {t}_mood"),
    _domain("price", "numeric(10,3)", ("0.001", "12.500"), "int", check="CHECK (VALUE > 0)"),
    _domain("ratio", "float8", _FLOATS, "numeric"),
    _domain("moment", "timestamptz", _TIMES, "date"),
    _domain("day", "date", ("2024-03-04", "2001-02-03")),
    _domain("span", "interval", _INTERVALS),
    _domain("code", "char(4)", ("a", "")),
    _domain("blob", "bytea", ("\\x00ff5c27",)),
    Datatype(
        "composite",
        "{t}_reading",
        ("(,,)", '(2024-03-04,0.30000000000000004,"-1 day +02:00")'),
        ("date USING ({c}).day",),
        "CREATE TYPE {t}_reading AS (day date, value float8, took interval)",
    ),
)
