"""Column types, their sample values, and the type changes that start from each."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Conversion:
    kind: str  # groups the report
    target: str
    using: str = ""  # {c} is the column


@dataclass(frozen=True)
class DataType:
    sql: str
    values: tuple[str, ...]  # SQL literals that mean the same in every session
    conversions: tuple[Conversion, ...] = ()
    outliers: tuple[str, ...] = ()  # valid values that a narrower type or `strict_check` rejects
    check: str = "num_nulls({c}) < 2"  # holds for the outliers too
    strict_check: str = ""
    indexable: bool = True
    toastable: bool = False


def _quoted(*values: str) -> tuple[str, ...]:
    return tuple("'" + value.replace("'", "''") + "'" for value in values)


def _widen(target: str) -> Conversion:
    """Integer to wider integer, or numeric to wider numeric."""
    return Conversion("type_widen", target)


def _cast(target: str) -> Conversion:
    return Conversion("type_cast", target)


def _narrow(target: str) -> Conversion:
    return Conversion("type_narrow", target)


def _using(target: str, expression: str = "") -> Conversion:
    return Conversion("type_using", target, expression or "{c}::" + target)


def _fill(target: str, expression: str) -> Conversion:
    return Conversion("type_fill_nulls", target, expression)


def _other_column(target: str, expression: str) -> Conversion:
    return Conversion("type_other_column", target, expression)


def _session(target: str, expression: str = "") -> Conversion:
    return Conversion("type_session", target, expression)


def _volatile(target: str, expression: str) -> Conversion:
    return Conversion("type_volatile", target, expression)


def _text(sql: str, values: tuple[str, ...], outliers: tuple[str, ...], *conversions: Conversion) -> DataType:
    return DataType(sql, values, conversions, outliers, "length({c}) < 100", "length({c}) < 11", toastable=True)


INTEGER = DataType(
    "int",
    ("0", "1", "7", "42", "1200"),
    (
        *[_widen("bigint")] * 8,
        _cast("numeric(14,2)"),
        _cast("double precision"),
        _cast("text"),
        _narrow("smallint"),
        _narrow("positive"),
        _narrow("varchar(4)"),
        _using("bigint", "{c} * 100::bigint"),
        _using("int", "{c} + 1"),
        _using("boolean", "{c} <> 0"),
        _using("int[]", "ARRAY[{c}]"),
        _using("bigint", "nullif({c}, 7)"),
        _using("bigint", "doubled({c})"),
        _fill("bigint", "coalesce({c}, -1)"),
        _other_column("bigint", "{c} + qty"),
        _other_column("bigint", "coalesce({c}, id)"),
        _session("timestamp", "to_timestamp({c})"),
        _volatile("bigint", "{c} + (random() * 1e9)::bigint"),
        _volatile("uuid", "gen_random_uuid()"),
    ),
    ("70000", "-5"),
    "{c} > -100",
    "{c} BETWEEN 0 AND 9999",
)
_WORDS = _quoted("ann", "Bob", "", "o'neil", "a  ", "größe", "50%")
_LONG = _quoted("AB-1234-5678")
_TEXT_CONVERSIONS = (
    _narrow("varchar(8)"),
    _narrow("char(8)"),
    _cast("varchar(200)"),
    _cast('text COLLATE "POSIX"'),
    _using("varchar(4)"),
    _using("text", "upper({c})"),
    _using('varchar(40) COLLATE "POSIX"', "{c} || '%'"),
    _using("text[]", "string_to_array({c}, 'n')"),
    _using("jsonb", "to_jsonb({c})"),
    _fill("varchar(30)", "coalesce({c}, 'none')"),
    _other_column("text", "concat({c}, '-', qty)"),
    _session("text", "{c} || current_setting('TimeZone')"),
    _session("text", "{c} || current_user"),
)
TEXT = _text("text", _WORDS, _LONG, *_TEXT_CONVERSIONS)
_JSON = _quoted('{"a": 1}', '{"a":1}', '{"a": 1.0}', '{"b": [1, 2], "a": null}', "null", "[]")
_MOMENTS = ("2024-01-15 12:00:00", "2024-07-01 23:30:00.123456", "1999-12-31 00:00:00")

TYPES = (
    *[INTEGER] * 6,
    *[TEXT] * 2,
    _text('text COLLATE "POSIX"', _WORDS, _LONG, *_TEXT_CONVERSIONS),
    _text("varchar(20)", _WORDS, _LONG, _cast("varchar(40)"), _cast("text"), _narrow("varchar(8)"), _narrow("char(10)")),
    _text("char(12)", _WORDS, _LONG, _cast("text"), _cast("char(16)"), _narrow("varchar(8)")),
    _text(
        "text",
        _quoted("4", "017", " 12", "0"),
        _quoted("not a number"),
        _using("int"),
        _using("numeric(8,2)"),
        _fill("int", "coalesce({c}::int, 0)"),
        _cast("int"),  # PostgreSQL rejects this without USING
    ),
    _text("text", _JSON[:3], _quoted("{broken json"), _using("json"), _using("jsonb")),
    _text("text", _quoted("low", "high"), _quoted("unknown level"), _using("level")),
    _text("text", _quoted("2024-01-02", "03/04/2024"), _quoted("not any date"), _session("date", "{c}::date")),
    DataType("smallint", ("1", "2", "300"), (_widen("int"), _widen("bigint")), check="{c} > 0"),
    DataType("bigint", ("1", "5", "99"), (_narrow("int"), _cast("numeric")), ("5000000000",), "{c} > 0", "{c} < 100"),
    DataType(
        "numeric(10,3)",
        ("1.005", "2.5", "0", "99.994"),
        (_cast("numeric(12,2)"), _widen("numeric(14,3)"), _narrow("numeric(4,2)"), _cast("int"), _using("bigint", "{c} * 100")),
        ("12345.678",),
        "{c} >= 0",
        "{c} < 100",
    ),
    *[DataType("numeric(10,2)", ("1.25", "19.99", "0"), (_widen("numeric(14,6)"), _widen("numeric(14,6)"), _using("bigint", "{c} * 100")))]
    * 2,
    DataType("numeric", ("1.0", "1.00", "1", "2.345"), (_cast("numeric(8,2)"), _cast("real"), _cast("text")), ("'NaN'",)),
    DataType(
        "double precision",
        _quoted("0.1", "0", "-0", "0.30000000000000004"),
        (_narrow("real"), _cast("numeric(10,4)"), _cast("int"), _session("text")),
        _quoted("1e300", "NaN"),
    ),
    DataType("real", _quoted("0.1", "1.5", "3.1415927"), (_cast("double precision"), _cast("numeric"))),
    DataType("boolean", ("true", "false"), (_using("int"), _cast("text"), _fill("int", "CASE WHEN {c} THEN 1 ELSE 0 END"))),
    DataType("json", _JSON, (_cast("jsonb"), _using("jsonb"), _cast("text")), indexable=False, toastable=True),
    DataType("jsonb", _JSON, (_cast("json"), _using("text", "{c} ->> 'a'"), _fill("jsonb", "coalesce({c}, '[]')")), toastable=True),
    DataType("int[]", _quoted("{}", "{1,2}", "{NULL,3}", "[0:1]={1,2}"), (_cast("bigint[]"), _using("int", "{c}[1]")), toastable=True),
    DataType("text[]", _quoted("{}", "{a,b}"), (_narrow("varchar(3)[]"), _using("jsonb", "to_jsonb({c})")), _quoted("{abcdef}")),
    DataType(
        "timestamp",
        _quoted(*_MOMENTS),
        (_session("timestamptz"), _session("text"), _using("timestamptz", "{c} AT TIME ZONE 'UTC'"), _cast("date"), _cast("timestamp(0)")),
    ),
    DataType(
        "timestamptz",
        _quoted(*(moment + "+00" for moment in _MOMENTS)),
        (_session("timestamp"), _session("date"), _using("timestamp", "{c} AT TIME ZONE 'UTC'"), _cast("timestamptz(0)")),
    ),
    DataType("date", _quoted("2024-02-29", "2001-03-04"), (_cast("timestamp"), _session("timestamptz"), _session("text"))),
    DataType("interval", _quoted("1 day", "24 hours", "-1 mon +2 days"), (_session("text"), _using("bigint", "extract(epoch FROM {c})"))),
    DataType("uuid", _quoted(*(f"00000000-0000-4000-8000-00000000000{n}" for n in "1a")), (_cast("text"), _narrow("varchar(32)"))),
    DataType("bytea", _quoted("\\x00ff", "abc"), (_using("text", "encode({c}, 'hex')"), _session("text")), toastable=True),
    DataType("point", _quoted("(1,2)", "(0.5,0)"), (_using("double precision", "{c}[0]"),), indexable=False),
    DataType("level", _quoted("low", "high"), (_cast("text"), _using("grade", "{c}::text::grade")), _quoted("medium")),
    DataType("positive", ("0", "3", "12"), (_cast("bigint"), _cast("int"))),
    DataType("required", ("1", "2"), (_cast("bigint"),)),
)

# User-defined objects, by the name that a type or a conversion uses for them. Only those that a case uses are created.
DEFINITIONS = {
    "level": "CREATE TYPE level AS ENUM ('low', 'medium', 'high')",
    "grade": "CREATE TYPE grade AS ENUM ('high', 'low')",
    "positive": "CREATE DOMAIN positive AS int CHECK (VALUE >= 0)",
    "required": "CREATE DOMAIN required AS int NOT NULL DEFAULT 1",
    "doubled": "CREATE FUNCTION doubled(n bigint) RETURNS bigint LANGUAGE sql IMMUTABLE AS 'SELECT n * 2'",
}
