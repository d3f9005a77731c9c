"""Finds the keys of removed fields and models that stay in force until a post-deploy removal, although new code does not expect them.

Two other modules cover the remaining differences from the final schema. The ``reviewer`` judges a key that has an operation of its own, such
as one in ``unique_together``. ``analysis.on_delete`` covers the foreign keys that ``makemigrations`` drops before the deployment.
"""

from typing import AbstractSet, Iterator, NamedTuple

from django.db.models import NOT_PROVIDED

from ..analysis.on_delete import cascades_in_database, is_protecting
from ..analysis.stage.config import Key, is_third_party
from ..analysis.stage.fields import collides_if_omitted, db_default
from ..analysis.stage.verdict import Kind
from .drops import Release
from .history import History, Place, Removal
from .inference import Inference

COLUMN_BLOCKS_DELETES = "dropped-column-blocks-deletes"
TABLE_BLOCKS_DELETES = "dropped-table-blocks-deletes"
LATE_CASCADE = "late-cascade"
COLLIDING_DEFAULT = "dropped-column-default"
LINGERING_RULES = (COLUMN_BLOCKS_DELETES, TABLE_BLOCKS_DELETES, LATE_CASCADE, COLLIDING_DEFAULT)  # the program has the same rules for SQL


class LingeringKey(NamedTuple):
    at: Place
    rule: str
    why: str  # continues "it ..."


def lingering_keys(inference: Inference, history: History, release: Release, keys: AbstractSet[Key]) -> Iterator[LingeringKey]:
    for removal in history.removals:
        key, column = removal.at.key, removal.column
        if key not in keys or is_third_party(key[0]) or inference.verdict(key).kind is not Kind.POST_DEPLOY:
            continue
        if not (release.has(column.added) or release.has(column.table.added)):
            yield from _of_removal(removal, release)


def _of_removal(removal: Removal, release: Release) -> Iterator[LingeringKey]:
    field, parent = removal.field, removal.column.refers_to
    keeps_rows = not release.has(removal.column.table.dropped)
    does = f"removes {removal.label} only after the deployment. Until then,"
    if parent and not release.has(parent.dropped):
        target = parent.model[1] if parent.model else parent.name
        if is_protecting(field):
            why = f"{does} its foreign key rejects new code's delete of any {target} that it refers to"
            if keeps_rows and db_default(field) is not NOT_PROVIDED:
                why += f", and new code's inserts fail unless the default {target} exists"
            yield LingeringKey(removal.at, COLUMN_BLOCKS_DELETES if keeps_rows else TABLE_BLOCKS_DELETES, why)
        elif keeps_rows and cascades_in_database(field):
            yield LingeringKey(removal.at, LATE_CASCADE, f"{does} deleting any {target} also deletes the rows that refer to it")
    if keeps_rows and collides_if_omitted(field):
        yield LingeringKey(removal.at, COLLIDING_DEFAULT, f"{does} new code omits the column, and its rows can collide in the unique key")
