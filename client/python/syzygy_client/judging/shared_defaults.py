"""Finds the unique fields whose existing rows would all get one default, because Django calls a default once for the whole table."""

from typing import AbstractSet, Iterator, NamedTuple

from ..analysis.stage.config import Key, is_third_party
from ..analysis.stage.verdict import Kind
from ..database.column_defaults import fills_with_one_value, per_row_unique_sql
from .drops import Release, names
from .history import Fill, History
from .inference import Inference


class SharedDefault(NamedTuple):
    fill: Fill
    needs_only_steps: bool  # they give each row its own value

    def why(self) -> str:
        rows = "every existing row" if self.fill.is_addition else "every row that old code has left NULL"
        return f"gives {rows} the same default in the unique {self.fill.label}, which fails if there are two such rows"

    def advice(self) -> str:
        if self.needs_only_steps:
            return f"To give each row its own value, run: python manage.py syzygysplit {'.'.join(self.fill.at.key)}"
        fill = "give each row its own value with a ForEachRow (syzygy_client.operations) in a post-deploy migration"
        if self.fill.is_addition:
            return f"Add the field with null=True and no default, {fill}, and only then make the field required."
        return f"First {fill} that this one depends on. New code can read NULL from the field until then."


def shared_defaults(inference: Inference, history: History, release: Release, keys: AbstractSet[Key]) -> Iterator[SharedDefault]:
    for fill in history.fills:
        key = fill.at.key
        if key not in keys or is_third_party(key[0]) or release.has(fill.column.table.added) or not fills_with_one_value(fill.field):
            continue
        if fill.is_addition and inference.verdict(key).kind is Kind.AMBIGUOUS:  # the question about its stage comes first
            continue
        can_have_steps = fill.is_unique and inference.connection.vendor == "postgresql" and per_row_unique_sql(fill.field) is not None
        if can_have_steps and getattr(release.graph.nodes[key], "steps", ""):
            continue
        if _meets_key(fill, history, release) and not _follows_own_fill(fill, inference, history, release):
            yield SharedDefault(fill, can_have_steps)


def _meets_key(fill: Fill, history: History, release: Release) -> bool:
    """Whether the field is unique already, or the release makes it so before any code has changed the values."""
    runs = [run.at.order for run in history.runs if names(run, fill.column)]
    added = (one for one in history.unique_keys if one.table is fill.column.table and release.has(one.at))
    later = (one.at for one in added if any(key.is_only_on(fill.column.field_name) for key in one.keys))
    return fill.is_unique or any(fill.at.order < at.order and not any(fill.at.order < run < at.order for run in runs) for at in later)


def _follows_own_fill(fill: Fill, inference: Inference, history: History, release: Release) -> bool:
    """Code that ran before the deployment has missed old code's later rows, unless the field becomes required at that time too."""

    def is_in_time(key: Key) -> bool:
        return not inference.config.is_historical(key) and (release.is_early(fill.at.key) or not release.is_early(key))

    earlier = set(release.graph.forwards_plan(fill.at.key))
    runs = (run for run in history.runs if run.at.key in earlier and run.at.order < fill.at.order and names(run, fill.column))
    return not fill.is_addition and any(is_in_time(run.at.key) for run in runs)
