"""Key types, with values that a cursor could lose, round or misorder on its way through text."""

import uuid
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

_CHARACTERS = "aAbBzZ09 _-%'\"\\,(){}[]:;$?|\t\néÉßı中😀\u0301\u00a0"
_WORDS = ("", " ", "NULL", "null", "--", "/*", "$$", "$1", "\\x00", "\\N", "0", "00", "1e3", "x" * 300)


@dataclass(frozen=True)
class KeyType:
    sql: str
    value: Callable[[Random], str]  # an SQL expression
    everyday: bool = True  # whether a backfill must accept it
    setup: str = ""


def _quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _text(random: Random) -> str:
    return _quoted(random.choice(_WORDS) if random.random() < 0.15 else "".join(random.choices(_CHARACTERS, k=random.randint(1, 4))))


def _integer(bits: int) -> Callable[[Random], str]:
    """Near zero, at both ends of the type, and where a double loses precision."""
    top = 2 ** (bits - 1)
    return lambda random: _quoted(str(random.choice((-top, -20, -20, top // 256, top - 40)) + random.randrange(40)))


def _uuid(random: Random) -> str:
    return _quoted(str(uuid.UUID(int=random.choice((0, 2**128 - 1, *(random.getrandbits(128) for _ in range(20)))))))


def _bytes(random: Random) -> str:
    return bytes(random.choices(b"\0\1'\\a\x80\xff", k=random.randint(0, 4))).hex()


def _double(random: Random) -> str:
    return repr(random.choice((1.0, -1e300, 1e-300)) * (1 + random.randrange(60) * 2**-52))


def _date(random: Random) -> str:
    return f"2024-{random.randint(1, 12):02}-{random.randint(1, 12):02}"  # valid with day and month swapped


def _or_special(value: Callable[[Random], str], *specials: str) -> Callable[[Random], str]:
    return lambda random: _quoted(random.choice(specials) if random.random() < 0.1 else value(random))


def _any_storage_class(random: Random) -> str:
    values = (_text(random), f"x'{_bytes(random)}'", f"CAST(x'{_bytes(random)}' AS TEXT)", _double(random), str(random.randint(-9, 9)))
    return random.choice(values)


_CASELESS = "CREATE COLLATION IF NOT EXISTS caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);"
_LABELS = [f"s{number * 37 % 61}" for number in range(61)]  # not in alphabetical order

POSTGRES_KEYS = (
    KeyType("int", _integer(32)),
    KeyType("bigint", _integer(64)),
    KeyType("uuid", _uuid),
    KeyType("text", _text),
    KeyType('text COLLATE "en-x-icu"', _text),
    KeyType('varchar(300) COLLATE "sv-x-icu"', _text),
    KeyType("text COLLATE caseless", _text, setup=_CASELESS),
    KeyType("citext", _text, False, "CREATE EXTENSION IF NOT EXISTS citext;"),
    KeyType("char(5)", lambda random: f"{_text(random)}::char(5)", False),
    KeyType("bytea", lambda random: f"decode('{_bytes(random)}', 'hex')", False),
    KeyType("numeric", _or_special(lambda random: f"1.{random.randrange(99):030}", "NaN", "-0.0"), False),
    KeyType("float8", _or_special(_double, "NaN", "Infinity", "-Infinity"), False),
    KeyType("date", _or_special(_date, "infinity", "-infinity", "0044-03-15 BC"), False),
    KeyType("timestamptz", _or_special(lambda random: f"{_date(random)} 01:30:00.00000{random.randrange(9)}+00", "infinity"), False),
    KeyType("interval", lambda random: f"'{random.randint(-9, 9)} days {random.randint(-9, 9):+} hours'", False),
    KeyType("text[]", lambda random: f"ARRAY[{_text(random)}, {_text(random)}]", False),
    KeyType("state", lambda random: _quoted(random.choice(_LABELS)), False, f"CREATE TYPE state AS ENUM {tuple(_LABELS)};"),
    KeyType("code", _text, False, 'CREATE DOMAIN code AS text COLLATE "en-x-icu";'),
)

SQLITE_KEYS = (
    KeyType("INTEGER", _integer(64)),
    KeyType("BIGINT", _integer(64)),
    KeyType("TEXT", _uuid),
    KeyType("TEXT", _text),
    KeyType("TEXT COLLATE NOCASE", _text),
    KeyType("TEXT COLLATE RTRIM", _text),
    KeyType("BLOB", lambda random: f"x'{_bytes(random)}'", False),
    KeyType("REAL", _double, False),
    KeyType("BLOB", _any_storage_class, False),
    KeyType("NUMERIC", _any_storage_class, False),
)

# The first column of a composite key. Its few values make batches end inside a group.
TENANT = KeyType("int", lambda random: str(random.choice((-1, 2, 10))))
