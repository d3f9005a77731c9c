"""Fifteen changes that most projects make, one per release. Each returns what it renamed."""

from collections.abc import Callable

from .design import Design, Field, Model

Change = Callable[[Design], list[tuple[str, str]] | None]


def first_design(types: list[str]) -> Design:
    customer = Model("depot", "M1", fields={"f1": Field("char", distinct=True), "f2": Field("integer", {"default": "7"})})
    order = Model("fleet", "M2", fields={"f3": Field("integer"), "f4": Field("char", allowed=["spare", "first"])})
    order.fields["f5"] = Field("slug", {"null": "True"})
    return Design(types, [customer, order])


def _add(model: int, name: str, type: str, **options: str) -> Change:
    return lambda design: design.models[model].fields.update({name: Field(type, options)})


def _add_foreign_key(design: Design) -> None:
    design.models[1].fields["f8"] = Field("key", {"on_delete": "SET_NULL", "null": "True"}, design.models[0])


def _require(design: Design) -> None:
    design.models[1].fields["f6"].options = {"default": "token"}


def _widen(design: Design) -> None:
    design.models[1].fields["f3"].type = "big"


def _rename_column(design: Design) -> list[tuple[str, str]]:
    fields = design.models[1].fields
    fields["f11"] = fields.pop("f5")
    fields["f11"].first_name = "f5"
    return [("f5", "f11")]


def _create_model(design: Design) -> None:
    design.models.append(Model("fleet", "M3", fields={"f12": Field("key", {"on_delete": "CASCADE"}, design.models[1])}))


def _rename_model(design: Design) -> list[tuple[str, str]]:
    design.models[0].name, design.models[0].table = "M4", "depot_m1"
    return [("M1", "M4")]


CHANGES: dict[str, Change] = {
    "a nullable field": _add(1, "f6", "char", null="True"),
    "an indexed field with a default": _add(1, "f7", "datetime", default="timezone.now", db_index="True"),
    "a foreign key": _add_foreign_key,
    "an index": lambda design: design.models[1].indexes.update(by_f3=("f3",)),
    "unique=True": lambda design: design.models[0].fields["f1"].options.update(unique="True"),
    "NOT NULL": _require,
    "a tighter CHECK": lambda design: design.models[1].fields["f4"].allowed.remove("spare"),
    "a PositiveIntegerField": _add(1, "f9", "positive", default="0"),
    "a unique UUID": _add(0, "f10", "uuid", default="uuid.uuid4", unique="True"),
    "a wider integer": _widen,
    "a renamed column": _rename_column,
    "a removed NOT NULL field": lambda design: design.models[0].fields.__delitem__("f2"),
    "a model with a foreign key": _create_model,
    "a deleted model": lambda design: design.models.__delitem__(2),
    "a renamed model that keeps its table": _rename_model,
}
