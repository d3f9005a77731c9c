"""What the database must do on a delete while only one of two releases knows a relation. No query is run.

Django applies ``on_delete`` in Python, along the relations that its models have. The foreign key of any other relation makes the delete fail.
"""

from collections import defaultdict
from typing import Any, Dict, Iterable, Iterator, List, NamedTuple, Set

from django.db import models
from django.db.migrations.state import ProjectState

from .stage.config import is_third_party
from .stage.fields import db_default

CASCADE, SET_NULL = "CASCADE", "SET NULL"
PROTECTING = (models.PROTECT, models.RESTRICT)
_WITHOUT_ACTION = (*PROTECTING, models.DO_NOTHING)  # the foreign key alone does what they say
_KEEPING_ROWS = (*_WITHOUT_ACTION, models.SET_NULL, models.SET_DEFAULT)


class Relation(NamedTuple):
    table: str
    column: str
    target: str  # a table


class Recipe(NamedTuple):
    """Both are empty if the database has nothing to do."""

    action: str = ""  # follows ON DELETE
    obstacle: str = ""  # why no action does what on_delete says


def is_protecting(field: Any) -> bool:
    """Whether the field has PROTECT or RESTRICT, and a constraint that enforces it."""
    return bool(getattr(field, "db_constraint", False)) and field.remote_field.on_delete in PROTECTING


def cascades_in_database(field: Any) -> bool:
    """Whether the field has DB_CASCADE, which Django 6.1 added."""
    return bool(getattr(field, "db_constraint", False)) and getattr(field.remote_field.on_delete, "operation", None) == CASCADE


def relations(registry: Any) -> Dict[Relation, Any]:
    """The foreign key fields of rendered models, including those of automatic many-to-many tables."""
    return {
        Relation(model._meta.db_table, field.column, field.target_field.model._meta.db_table): field
        for model in registry.get_models(include_auto_created=True)
        for field in model._meta.local_concrete_fields
        if isinstance(field, models.ForeignKey)
    }


def tables(registry: Any) -> Set[str]:
    return {model._meta.db_table for model in registry.get_models(include_auto_created=True)}


def changes_relations(old: ProjectState, new: ProjectState) -> bool:
    """A quick test that does not render the models."""

    def of(state: ProjectState) -> Set[Any]:
        fields = ((key, name, field) for key, model in state.models.items() for name, field in model.fields.items())
        return {(key, name, str(field.remote_field.model).lower()) for key, name, field in fields if field.is_relation}

    return of(old) != of(new)


class Deletes:
    """For the rendered models of the old and the new release. Where both know a relation, the new ``on_delete`` counts.

    `kept`: the relations that were given an action earlier, for a release that may still be running.
    """

    def __init__(self, old: Any, new: Any, kept: Iterable[Relation] = ()) -> None:
        before, after, old_tables = relations(old), relations(new), tables(old)
        self._new_columns: Dict[str, Set[str]] = {}  # by table
        for model in new.get_models(include_auto_created=True):
            self._new_columns.setdefault(model._meta.db_table, set()).update(field.column for field in model._meta.local_concrete_fields)
        self.fields = {**before, **after}
        self.removed = before.keys() - after.keys()
        self._kept = self.fields.keys() & set(kept)
        self._added = [one for one in after if one not in before and one.target in old_tables]
        self._into: Dict[str, List[Relation]] = defaultdict(list)
        self._out_of: Dict[str, List[Relation]] = defaultdict(list)
        for one in sorted(self.fields):
            self._into[one.target].append(one)
            self._out_of[one.table].append(one)

    def actions(self) -> Dict[Relation, str]:
        # A removed relation has lost its constraint, so a cascade that stops halfway would fail a delete that succeeds without it.
        completed = [one for one in self.removed if not any(self._stops(*reached) for reached in self._reached([one]).items())]
        starts = [*self._added, *completed, *(self._kept - self.removed)]
        return {one: recipe.action for one, recipe in self._reached(starts).items() if recipe.action}

    def noticed(self) -> Set[Relation]:
        """The removed relations whose foreign key refers to a table of new code."""
        return {one for one in self.removed if one.target in self._new_columns and self._is_enforced(one)}

    def warnings(self, connection: Any) -> Iterator[str]:
        """About the new relations that make a permitted delete of old code fail."""
        unsupported = "" if connection.vendor == "postgresql" else "only PostgreSQL can apply on_delete in its place"
        for one, recipe in sorted(self._reached(self._added).items()):
            why = recipe.obstacle or (recipe.action and unsupported)
            if why and one not in self.removed and (one in self._added or not unsupported):
                yield blocked(one, why)

    def _stops(self, one: Relation, recipe: Recipe) -> bool:
        """Whether this relation fails a delete that cascades to its target."""
        acts_itself = hasattr(self.fields[one].remote_field.on_delete, "operation")
        return self._is_enforced(one) and not (recipe.action or acts_itself)

    def _reached(self, starts: Iterable[Relation]) -> Dict[Relation, Recipe]:
        """No release sees the rows that the database deletes, so the relations that refer to them need an action too."""
        found: Dict[Relation, Recipe] = {}
        left = list(starts)
        while left:
            one = left.pop()
            if one not in found:
                found[one] = self._recipe(one)
                left += self._into[one.table] if found[one].action == CASCADE else ()
        return found

    def _recipe(self, one: Relation) -> Recipe:
        field = self.fields[one]
        on_delete = field.remote_field.on_delete
        if (
            on_delete in _WITHOUT_ACTION or hasattr(on_delete, "operation") or not self._is_enforced(one)
        ):  # DB_CASCADE etc., since Django 6.1
            return Recipe()
        if one in self.removed and one.column in self._new_columns.get(one.table, ()):
            return Recipe(obstacle="new code keeps that column")
        if one in self.removed and one.table in self._new_columns and db_default(field) is not models.NOT_PROVIDED:
            return Recipe(obstacle="new code can delete the row that its default refers to")
        if on_delete is models.SET_NULL or (on_delete is models.SET_DEFAULT and field.default is None):
            return Recipe(SET_NULL)
        if one in self.removed and one.table in self._new_columns:
            can_be_null = field.null or is_third_party(field.model._meta.app_label)  # migrate makes a package's removed column nullable
            return Recipe(SET_NULL) if can_be_null else Recipe(obstacle="new code keeps those rows")
        if on_delete is not models.CASCADE:
            return Recipe(obstacle="its on_delete needs Python code")
        obstacle = next(self._against_cascade(one), "")
        return Recipe(obstacle=obstacle) if obstacle else Recipe(CASCADE)

    def _against_cascade(self, one: Relation) -> Iterator[str]:
        for other in self._out_of[one.table]:
            remote = self.fields[other].remote_field
            if remote.parent_link and other != one:
                yield f"a cascade in the database would leave the inherited part of the row in {other.target}"
            if remote.on_delete is models.PROTECT and self._deleted_with(one.target) & self._deleted_with(other.target):
                yield f"a cascade in the database could delete rows that {other.column} protects"
        for other in self._into[one.table]:
            ignored = other in self.removed or self.fields[other].remote_field.on_delete is models.DO_NOTHING
            if not ignored and not self.fields[other].db_constraint:
                yield f"a cascade in the database would ignore {other.table}.{other.column}, which has no constraint"

    def _deleted_with(self, table: str) -> Set[str]:
        """The tables in which a delete may also delete rows of this one, including itself."""
        found: Set[str] = set()
        left = [table]
        while left:
            current = left.pop()
            if current not in found:
                found.add(current)
                left += (one.target for one in self._out_of[current] if self.fields[one].remote_field.on_delete not in _KEEPING_ROWS)
                left += (one.table for one in self._into[current] if self.fields[one].remote_field.parent_link)
        return found

    def _is_enforced(self, one: Relation) -> bool:
        return one in self._kept or bool(self.fields[one].db_constraint and self.fields[one].model._meta.managed)


def blocked(one: Relation, why: str) -> str:
    return (
        f"old code cannot delete a row of {one.target} that {one.table}.{one.column} refers to, because {why}.\n"
        "hint: If old code deletes such rows, directly or by a cascade, deploy the new relation first, and fill it only in a later release."
    )
