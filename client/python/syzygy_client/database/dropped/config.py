"""The options for copies. Each comes from its flag if it has one, or else from the Django setting, or else from the environment."""

import os
import re
from typing import Any, Iterable, Mapping, NamedTuple, Tuple

from django.conf import settings

from ...errors import ConfigurationError
from ...settings import duration_of

KEEP = "SYZYGY_KEEP_DROPPED"
LIMIT = "SYZYGY_KEEP_DROPPED_LIMIT"
KEEP_CHANGED = "SYZYGY_KEEP_CHANGED"
DISCARD = "SYZYGY_DISCARD_DROPPED"

SECONDS_DEFAULT = 7 * 86400.0
SECONDS_MAX = 30 * 86400.0
UNITS = {"bytes": 1, "kB": 2**10, "MB": 2**20, "GB": 2**30, "TB": 2**40}


class Config(NamedTuple):
    seconds: float  # 0: no copy is kept
    limit: int  # the bytes of one copy
    discard: Tuple[str, ...]
    keeps_changes: bool  # also what UPDATE and DELETE destroy
    requires_changes: bool  # any gap in that stops the migration
    given: Tuple[str, ...]  # KEEP and KEEP_CHANGED, if the project sets them; a default that cannot apply is worth no warning


def load(options: Mapping[str, Any]) -> Config:
    """`options` are those of ``migrate``. Raises :class:`ConfigurationError`."""
    flag = options.get("keep_dropped_limit")
    discard = _given(DISCARD, "")
    lists = [discard] if isinstance(discard, str) else discard
    if not isinstance(lists, (list, tuple, set)) or not all(isinstance(one, str) for one in lists):
        raise ConfigurationError(f'{DISCARD} must be a list of tables and columns, such as ["shop_order.note"], not {discard!r}')
    changed = _given(KEEP_CHANGED, "try")
    if changed not in ("try", "require", "off"):
        raise ConfigurationError(f'{KEEP_CHANGED} must be "try", "require" or "off", not {changed!r}')
    return Config(
        seconds=duration_of(KEEP, _given(KEEP, SECONDS_DEFAULT), SECONDS_MAX),
        limit=_bytes_of(LIMIT, _given(LIMIT, "1GB")) if flag is None else _bytes_of("--keep-dropped-limit", flag),
        discard=names_in(lists) + names_in(options.get("discard_dropped") or ()),
        keeps_changes=changed != "off",
        requires_changes=changed == "require",
        given=tuple(name for name in (KEEP, KEEP_CHANGED) if _given(name, None) is not None),
    )


def names_in(given: Iterable[str]) -> Tuple[str, ...]:
    """`given` is one string or several, each with names that commas separate."""
    text = given if isinstance(given, str) else ",".join(given)
    return tuple(filter(None, map(str.strip, text.split(","))))


def _given(name: str, default: object) -> object:
    value = getattr(settings, name, None)
    return value if value is not None else os.environ.get(name) or default


def _bytes_of(named: str, value: object) -> int:
    factors = {"": 1, "b": 1, **{unit.lower(): factor for unit, factor in UNITS.items()}}
    found = re.fullmatch(r"([0-9]{1,18}) ?([a-z]*)", str(value).strip().lower())
    size = int(found[1]) * factors.get(found[2], 0) if found else 0
    if not 0 < size < 2**63:
        raise ConfigurationError(f"{named} must be a size above 0, such as 500MB or 2GB, not {value!r}")
    return size
