"""The models of a generated project, their source code, and the random changes that a developer makes to them."""

import random
from collections.abc import Callable
from dataclasses import dataclass, field

import django
from django.db import connection

from .catalog import TYPES

APPS = ("depot", "fleet")
HEAD = f"""
import datetime, uuid
from django.contrib.postgres.fields import *
from django.contrib.postgres.search import SearchVectorField
from django.db.models import *
from django.utils import timezone
from {__package__}.catalog import token
"""
CONDITION = "condition" if django.VERSION >= (5, 1) else "check"
ON_DELETE = ("CASCADE", "CASCADE", "CASCADE", "CASCADE", "PROTECT", "RESTRICT")
RELATIONS = {"key": "ForeignKey", "one": "OneToOneField", "many": "ManyToManyField"}


@dataclass
class Field:
    """`type` is a key of TYPES or RELATIONS. A `distinct` field has another value in every row, so it can be part of a unique key."""

    type: str
    options: dict[str, str] = field(default_factory=dict)
    target: "Model | None" = None
    distinct: bool = False
    allowed: list[str] = field(default_factory=list)  # the values of its CHECK; the application writes the last one
    first_name: str = ""  # if it was renamed

    def source(self) -> str:
        start = TYPES[self.type].source if self.target is None else f"{RELATIONS[self.type]}('{self.target.app}.{self.target.name}', "
        return start + ", ".join(f"{name}={value}" for name, value in self.options.items()) + ")"


@dataclass(eq=False)
class Model:
    app: str
    name: str
    table: str = ""
    fields: dict[str, Field] = field(default_factory=dict)
    pairs: list[tuple[str, ...]] = field(default_factory=list)
    uniques: dict[str, tuple[str, ...]] = field(default_factory=dict)
    indexes: dict[str, tuple[str, ...]] = field(default_factory=dict)

    def source(self) -> str:
        checks = {name: one.allowed for name, one in self.fields.items() if one.allowed}
        constraints = [f"CheckConstraint(name='check_{name}', {CONDITION}=Q({name}__in={allowed}))" for name, allowed in checks.items()]
        constraints += [f"UniqueConstraint(name={name!r}, fields={fields})" for name, fields in self.uniques.items()]
        indexes = [f"Index(name={name!r}, fields={list(fields)})" for name, fields in self.indexes.items()]
        meta = [f"unique_together = {self.pairs}", f"constraints = [{', '.join(constraints)}]", f"indexes = [{', '.join(indexes)}]"]
        meta += [f"db_table = {self.table!r}"] if self.table else []
        lines = [*(f"{name} = {one.source()}" for name, one in self.fields.items()), "class Meta:", *(f"    {line}" for line in meta)]
        return f"class {self.name}(Model):\n" + "".join(f"    {line}\n" for line in lines)


@dataclass
class Design:
    """A model refers only to earlier ones. The first is never deleted, and its first row is the default of foreign keys."""

    types: list[str]
    models: list[Model] = field(default_factory=list)
    names: int = 0

    def source(self, app: str) -> str:
        return HEAD + "".join(model.source() for model in self.models if model.app == app)

    def name(self, prefix: str) -> str:
        self.names += 1
        return f"{prefix}{self.names}"


class Developer:
    """Changes a design. Each change returns False if the design offers no place for it."""

    def __init__(self, design: Design, rng: random.Random) -> None:
        self.design, self._rng = design, rng
        self.renames: list[tuple[str, str]] = []
        self.may_ask = False  # a change was made that has no automatic solution
        self._touched: set[str] = set()  # two changes to one field could amount to one that is not in the list

    def change(self) -> str:
        changes: list[tuple[Callable[[Model], bool], int]] = [
            (self.add_field, 16), (self.remove_field, 14), (self.alter_field, 10), (self.add_relation, 6), (self.change_check, 5),
            (self.add_key, 4), (self.remove_key, 1), (self.change_index, 4), (self.create_model, 4), (self.delete_model, 4),
            (self.rename_model, 2), (self.rename_field, 2),
        ]  # fmt: skip
        while True:
            (change,) = self._rng.choices([one for one, _ in changes], [weight for _, weight in changes])
            if change(self._rng.choice(self.design.models)):
                return change.__name__

    def _pick(self, model: Model, fits: Callable[[Field], object] = lambda _: True) -> str:
        names = [name for name, one in model.fields.items() if name not in self._touched and fits(one)]
        name = self._rng.choice(names) if names else ""
        self._touched.add(name)
        return name

    def _put(self, model: Model, one: Field) -> bool:
        name = self.design.name("f")
        model.fields[name] = one
        self._touched.add(name)
        return True

    def create_model(self, _: Model | None = None) -> bool:
        rng, model = self._rng, Model(APPS[len(self.design.models) % 2], self.design.name("M"))
        distinct = [name for name in self.design.types if TYPES[name].distinct]
        self._put(model, Field(rng.choice(distinct), {"unique": "True"} if rng.random() < 0.2 else {}, distinct=True))
        self._put(model, Field("char", {"default": "'unchecked'"} if rng.random() < 0.5 else {}, allowed=["spare", "extra", "first"]))
        if rng.random() < 0.3:
            self._put(model, Field("uuid", {"default": "uuid.uuid4", "unique": "True"}, distinct=True))
        for _ in range(3):
            self.add_field(model)
        self.design.models.append(model)
        self.add_relation(model, is_new=True)
        self._touched -= set(model.fields)
        if rng.random() < 0.5:
            self.add_key(model)
        self._touched |= {model.name, *model.fields}
        return True

    def delete_model(self, model: Model) -> bool:
        referred = any(one.target is model for other in self.design.models for one in other.fields.values())
        if referred or model is self.design.models[0] or model.name in self._touched:
            return False
        self.design.models.remove(model)
        return True

    def rename_model(self, model: Model) -> bool:
        if self._touched:  # Django recognises the model only if its fields are unchanged
            return False
        many = any(one.type == "many" and model in (other, one.target) for other in self.design.models for one in other.fields.values())
        keeps_table = self._rng.random() < 0.85
        self.may_ask |= many or not (keeps_table or model.table)
        if keeps_table:
            model.table = model.table or f"{model.app}_{model.name.lower()}"
        self.renames.append((model.name, self.design.name("M")))
        model.name = self.renames[-1][1]
        self._touched |= {model.name, *model.fields}
        return True

    def add_field(self, model: Model) -> bool:
        if any(new == model.name for _, new in self.renames):
            return False
        rng, kind = self._rng, self._rng.choice(self.design.types)
        defaults = TYPES[kind].defaults
        choices: list[dict[str, str]] = [{"null": "True"}]
        if defaults:
            default = {"default": rng.choice(defaults)}
            choices += [default, default, default, {**default, "null": "True"}, {**default, "db_index": "True"}]
        if defaults and rng.random() < 0.3:
            choices.append({})  # makemigrations asks for a one-off default
        if defaults and kind in ("integer", "char", "boolean") and django.VERSION >= (5, 0):
            choices.append({"db_default": defaults[0]})
        if kind in ("char", "text", "slug", "binary"):
            choices.append({"blank": "True"})
        if kind in ("date", "datetime"):
            choices.append({"auto_now": "True"})
        if TYPES[kind].distinct:
            choices.append({"null": "True", "unique": "True"})
        return self._put(model, Field(kind, dict(rng.choice(choices))))

    def add_relation(self, model: Model, is_new: bool = False) -> bool:
        earlier = self.design.models[: self.design.models.index(model)]
        if not earlier or model.name in self._touched:
            return False
        target, named = self._rng.choice(earlier), {"related_name": repr(self.design.name("r"))}
        required = {**named, "on_delete": self._rng.choice(ON_DELETE)}
        optional = {**named, "on_delete": self._rng.choice((*ON_DELETE, "SET_NULL", "SET_NULL")), "null": "True"}
        choices = [
            Field("key", optional, target),
            Field("one", optional, target),
            Field("many", named, target),
            Field("key", required, target) if is_new else Field("key", {**required, "default": "1"}, earlier[0]),
        ]
        self._touched.add(target.name)
        return self._put(model, self._rng.choice(choices))

    def remove_field(self, model: Model) -> bool:
        name = self._pick(model)
        if not name:
            return False
        one = model.fields.pop(name)
        in_key = any(name in key for key in (*model.pairs, *model.uniques.values()))
        model.pairs = [pair for pair in model.pairs if name not in pair]
        model.uniques = {key: fields for key, fields in model.uniques.items() if name not in fields}
        model.indexes = {key: fields for key, fields in model.indexes.items() if name not in fields}
        has_no_value = one.options.get("default", "token") == "token" and one.type != "many"
        self.may_ask |= "null" not in one.options and (in_key or has_no_value)
        return True

    def alter_field(self, model: Model) -> bool:
        name = self._pick(model, lambda one: one.type in TYPES and not one.allowed and "auto_now" not in one.options)
        if not name:
            return False
        one = model.fields[name]
        kind, options = TYPES[one.type], one.options
        for aspect in self._rng.sample(("type", "null", "index", "help", "default"), self._rng.choice((1, 2, 3))):
            if aspect == "type":
                self.may_ask |= one.type == "decimal" and connection.vendor == "sqlite"  # old code would round
                one.type = kind.wider or one.type
            elif aspect == "index":
                if not options.pop("db_index", None):
                    options["db_index"] = "True"
            elif aspect == "help":
                options["help_text"] = repr(self.design.name("h"))
            elif kind.defaults and not one.distinct and "unique" not in options:
                options["default"] = kind.defaults[0]
                if aspect == "null" and not options.pop("null", None):
                    options["null"] = "True"
        return True

    def rename_field(self, model: Model) -> bool:
        keyed = {name for fields in (*model.pairs, *model.uniques.values(), *model.indexes.values()) for name in fields}
        name = self._pick(model, lambda one: one.type in TYPES and not one.allowed)
        if not name or name in keyed:
            return False
        one = model.fields.pop(name)
        one.first_name = one.first_name or name
        if self._rng.random() < (0.5 if connection.vendor == "postgresql" else 0.85):
            one.options.setdefault("db_column", repr(name))
        self.may_ask |= "db_column" not in one.options
        self._put(model, one)
        self.renames.append((name, list(model.fields)[-1]))
        return True

    def change_check(self, model: Model) -> bool:
        name = self._pick(model, lambda one: one.allowed)
        if not name:
            return False
        allowed, how = model.fields[name].allowed, self._rng.choice(("loosen", "loosen", "tighten", "both"))
        if how != "loosen" and allowed[0] != "first":  # no row has the values before it
            del allowed[0]
        if how != "tighten":
            allowed.append(self.design.name("v"))
        return True

    def add_key(self, model: Model) -> bool:
        first = self._pick(model, lambda one: one.distinct)
        second = self._pick(model, lambda one: one.type in TYPES and TYPES[one.type].distinct and one.type != "text")
        if not first or not second or (first, second) in (*model.pairs, *model.uniques.values()):
            return False
        if self._rng.random() < 0.5:
            model.pairs.append((first, second))
        else:
            model.uniques[self.design.name("u")] = (first, second)
        return True

    def remove_key(self, model: Model) -> bool:
        name = self._pick(model, lambda one: one.type == "one" or "unique" in one.options)
        if model.pairs:
            pair = model.pairs.pop()
            if self._rng.random() < 0.5:  # the same key in the newer syntax
                model.uniques[self.design.name("u")] = pair
                return True
        elif model.uniques:
            model.uniques.popitem()
        elif name and model.fields[name].type == "one":
            model.fields[name].type = "key"
        elif name:
            del model.fields[name].options["unique"]
        else:
            return False
        self.may_ask = True
        return True

    def change_index(self, model: Model) -> bool:
        name = self._pick(model, lambda one: one.type in TYPES)
        if not name:
            return False
        removed = model.indexes.popitem()[0] if model.indexes else ""
        if not removed or self._rng.random() < 0.5:
            model.indexes[removed or self.design.name("i")] = (name,)
        return True
