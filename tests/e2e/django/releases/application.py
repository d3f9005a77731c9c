"""One release of the generated application. It knows its own models, and nothing about stages."""

import copy
import itertools
from typing import Any

from django.apps import apps
from django.db.migrations.state import ProjectState

from .catalog import TYPES
from .design import Design, Field, Model

Cell = tuple[str, int, str]  # table, primary key, the first name of the field


class Application:
    """Uses the models that are installed when it is created. `cells`: what all releases have written, and must find again."""

    def __init__(self, design: Design, numbers: "itertools.count[int]", cells: dict[Cell, Any]) -> None:
        self._design, self._numbers, self._cells = copy.deepcopy(design), numbers, cells
        self.registry = ProjectState.from_apps(apps).apps
        self._classes = {model: self.registry.get_model(model.app, model.name) for model in self._design.models}

    def create(self) -> None:
        """A row of each model with every field, and two with the fewest."""
        for model, everything in itertools.product(self._design.models, (True, False, False)):
            self._create(model, everything)

    def _create(self, model: Model, everything: bool) -> Any:
        given = {name: one for name, one in model.fields.items() if one.type != "many" and (everything or _is_needed(one))}
        values = {name: self._value(one) for name, one in given.items() if "auto_now" not in one.options}
        row = self._classes[model].objects.create(**values)
        for name, one in model.fields.items():
            if one.type == "many" and everything:
                getattr(row, name).add(self._value(one))
            elif name in values and one.target is None:
                self._cells[row._meta.db_table, row.pk, one.first_name or name] = values[name]
        return row

    def _value(self, field: Field) -> Any:
        if field.target is not None:
            return self._create(field.target, False)
        return field.allowed[-1] if field.allowed else TYPES[field.type].value(next(self._numbers))

    def read(self, nullable: set[tuple[str, str]]) -> None:
        """Reads all rows, and saves the newest. `nullable`: the columns that another version of the models allows to be NULL."""
        for model, one in self._classes.items():
            rows, table = list(one.objects.order_by("pk")), one._meta.db_table
            for row, field in itertools.product(rows, one._meta.concrete_fields):
                found, where = getattr(row, field.attname), f"{table}.{field.column} of row {row.pk}"
                assert found is not None or field.null or (table, field.column) in nullable, f"{where} is NULL"
                name = getattr(model.fields.get(field.name), "first_name", "") or field.name
                written = self._cells.get((table, row.pk, name), found)
                assert found == written, f"{where} is {found!r}, and {written!r} was written"
            for row in rows[-2:]:
                row.save()


def nullable_columns() -> set[tuple[str, str]]:
    """Of the installed models."""
    return {(model._meta.db_table, field.column) for model in apps.get_models() for field in model._meta.concrete_fields if field.null}


def _is_needed(field: Field) -> bool:
    return bool(field.allowed or field.distinct) or field.options.keys().isdisjoint(("null", "default", "db_default", "blank"))
