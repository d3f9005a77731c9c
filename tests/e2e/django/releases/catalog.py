"""Django's field types, with the values that an application writes to them."""

import datetime
import decimal
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from psycopg.types.range import Range

START = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)


@dataclass(frozen=True)
class Type:
    """`source` lacks its closing parenthesis. `value` differs for each number, if the type is `distinct`. The first default is a constant."""

    source: str
    value: Callable[[int], Any]
    defaults: tuple[str, ...] = ()
    distinct: bool = True
    wider: str = ""


def day(number: int) -> datetime.datetime:
    return START + datetime.timedelta(days=number)


def token() -> str:
    """A default that no database can compute."""
    return uuid.uuid4().hex[:8]


PORTABLE = {
    "small": Type("SmallIntegerField(", int, ("-3",), wider="integer"),
    "integer": Type("IntegerField(", lambda n: 2**31 - n, ("0", "7"), wider="big"),
    "big": Type("BigIntegerField(", lambda n: 2**63 - n, ("1",)),
    "positive small": Type("PositiveSmallIntegerField(", int, ("0",), wider="positive"),
    "positive": Type("PositiveIntegerField(", lambda n: 2**31 - n, ("2",), wider="positive big"),
    "positive big": Type("PositiveBigIntegerField(", lambda n: 2**63 - n, ("3",)),
    "float": Type("FloatField(", lambda n: n / 4, ("0.5",)),
    "decimal": Type("DecimalField(max_digits=8, decimal_places=2, ", lambda n: decimal.Decimal(n) / 100, ("0",), wider="long decimal"),
    "long decimal": Type("DecimalField(max_digits=14, decimal_places=6, ", lambda n: decimal.Decimal(n) / 10**6, ("1",)),
    "boolean": Type("BooleanField(", lambda n: n % 2 == 0, ("False", "True"), distinct=False),
    "char": Type("CharField(max_length=12, ", lambda n: f"{n:012}", ("\"5% of 'it'\"", "''", "token"), wider="text"),
    "text": Type("TextField(", lambda n: f"{n:0300}", ("'%s'", "str")),
    "slug": Type("SlugField(", lambda n: f"s-{n}", ("'none'",)),
    "email": Type("EmailField(", lambda n: f"{n}@example.com", ("'a@example.com'",)),
    "url": Type("URLField(", lambda n: f"https://example.com/{n}", ("''",)),
    "file": Type("FileField(", lambda n: f"{n}.txt", ("'empty.txt'",), distinct=False),  # it stores None as ""
    "path": Type("FilePathField(path='/', ", lambda n: f"/{n}", ("'/'",)),
    "address": Type("GenericIPAddressField(", lambda n: f"10.0.{n // 256 % 256}.{n % 256}", ("'10.1.1.1'",)),
    "binary": Type("BinaryField(", lambda n: b"\0%d" % n, ("b'%'", "bytes")),
    "uuid": Type("UUIDField(", lambda n: uuid.UUID(int=n), ("'00000000-0000-0000-0000-000000000000'", "uuid.uuid4")),
    "date": Type("DateField(", lambda n: day(n).date(), ("datetime.date(2000, 1, 2)", "datetime.date.today")),
    "datetime": Type("DateTimeField(", day, ("datetime.datetime(2000, 1, 2, tzinfo=datetime.UTC)", "timezone.now")),
    "time": Type("TimeField(", lambda n: datetime.time(1, microsecond=n), ("datetime.time(12)",)),
    "duration": Type("DurationField(", datetime.timedelta, ("datetime.timedelta(hours=1)",)),
    "json": Type("JSONField(", lambda n: {"n": n}, ("'none'", "dict", "list"), distinct=False),
}
POSTGRES = {
    "array": Type("ArrayField(IntegerField(), ", lambda n: [n], ("[1, 2]", "list")),
    "nested array": Type("ArrayField(ArrayField(TextField()), ", lambda n: [[str(n)]], ("[['a']]", "list")),
    "hstore": Type("HStoreField(", lambda n: {"n": str(n)}, ("{'a': 'b'}", "dict"), distinct=False),
    "integer range": Type("IntegerRangeField(", lambda n: Range(n, n + 1), ("(1, 2)",)),
    "big range": Type("BigIntegerRangeField(", lambda n: Range(n, n + 1), ("(1, 2)",)),
    "decimal range": Type("DecimalRangeField(", lambda n: Range(decimal.Decimal(n), decimal.Decimal(n + 1)), ("(1, 2)",)),
    "date range": Type("DateRangeField(", lambda n: Range(day(n).date(), day(n + 1).date())),
    "time range": Type("DateTimeRangeField(", lambda n: Range(day(n), day(n + 1))),
    "search": Type("SearchVectorField(", lambda n: f"'w{n}'", ("''",), distinct=False),
}
TYPES = {**PORTABLE, **POSTGRES}
