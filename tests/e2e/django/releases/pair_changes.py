"""The changes that are tried in pairs. Each has columns of its own, so any two are valid together."""

from collections.abc import Callable
from dataclasses import dataclass

from .design import Design, Field, Model
from .ordinary import Change

KEPT = "migrations.RunSQL.noop"
REWRITTEN = ("f5", "f20", "f23", "f50", "f51", "f53")  # by the handwritten changes, also in rows that the application writes


def first_design(types: list[str]) -> Design:
    def number(**options: str) -> Field:
        return Field("integer", options)

    def code(**options: str) -> Field:
        return Field("char", options, distinct=True)

    customer = Model("depot", "M1", fields={"f1": code(), "f2": number(default="7"), "f3": code(unique="True"), "f4": code()})
    customer.fields |= {"f5": number(null="True"), "f6": number(null="True")}
    order = Model("fleet", "M2", pairs=[("f13", "f14")], uniques={"u1": ("f15",)})
    order.fields = {
        "f10": Field("small"),
        "f11": Field("char", allowed=["spare", "first"]),
        "f12": Field("slug", {"null": "True"}),
        "f13": code(),
        "f14": code(),
        "f15": code(),
        "f16": Field("key", {"on_delete": "SET_NULL", "null": "True", "related_name": "'r1'"}, customer),
        "f17": Field("many", {"related_name": "'r2'"}, customer),
        "f18": Field("char", {"null": "True", "default": "'none'"}),
        "f19": Field("char"),
        **{name: number(null="True") for name in ("f20", "f21", "f22", "f23", "f24")},
    }
    return Design(types, [customer, order, Model("fleet", "M3", fields={"f30": Field("key", {"on_delete": "CASCADE"}, order)})])


def _add(name: str, type: str, **options: str) -> Change:
    target = type in ("key", "many")
    return lambda design: design.models[1].fields.update({name: Field(type, options, design.models[0] if target else None)})


def _remove(model: int, name: str) -> Change:
    return lambda design: design.models[model].fields.__delitem__(name)


def _retype(name: str, type: str) -> Change:
    return lambda design: setattr(design.models[1].fields[name], "type", type)


def _create_model(design: Design) -> None:
    design.models.append(Model("depot", "M4", fields={"f44": Field("key", {"on_delete": "CASCADE"}, design.models[0])}))


def _rename_column(design: Design) -> list[tuple[str, str]]:
    fields = design.models[1].fields
    fields["f45"] = fields.pop("f12")
    fields["f45"].first_name = "f12"
    return [("f12", "f45")]


def _require(design: Design) -> None:
    del design.models[1].fields["f18"].options["null"]


def _widen_key(design: Design) -> None:
    design.models[1].fields["f46"] = Field("integer", {"default": "0"})
    design.models[1].pairs = [(*design.models[1].pairs[0], "f46")]


def _widen_key_and_remove_field(design: Design) -> None:
    """Django's optimizer then puts the key before its field."""
    order = design.models[1]
    order.fields["f53"] = Field("integer", {"default": "0"})
    order.pairs = [(*order.pairs[0], "f53")]
    del order.fields["f24"]


def _move_key(design: Design) -> None:
    del design.models[0].fields["f3"].options["unique"]
    design.models[0].uniques["u2"] = ("f4",)


def _replace_column(design: Design) -> None:
    fields = design.models[1].fields
    del fields["f23"]
    fields["f52"] = Field("big", {"null": "True"})


GENERATED: dict[str, Change] = {
    "a required field": _add("f40", "integer", default="3"),
    "a foreign key": _add("f41", "key", on_delete="SET_NULL", null="True", related_name="'r3'"),
    "a many-to-many field": _add("f42", "many", related_name="'r4'"),
    "a model": _create_model,
    "an index": lambda design: design.models[1].indexes.update(by_f19=("f19",)),
    "a unique key": lambda design: design.models[0].fields["f1"].options.update(unique="True"),
    "a tighter CHECK": lambda design: design.models[1].fields["f11"].allowed.remove("spare"),
    "a removed field": _remove(0, "f2"),
    "a removed foreign key": _remove(1, "f16"),
    "a removed many-to-many field": _remove(1, "f17"),
    "a deleted model": lambda design: design.models.__delitem__(2),
    "a renamed column": _rename_column,
    "longer text": _retype("f19", "text"),
    "a wider integer": _retype("f10", "integer"),
    "NOT NULL": _require,
    "a wider key": _widen_key,
    "a moved key": _move_key,
    "a key that keeps its name": lambda design: design.models[1].uniques.update(u1=("f15", "f14")),
}


@dataclass(frozen=True)
class Handwritten:
    """`wrong` counts the first rows that lack its result. Without `operations`, its `sql` joins a migration of ``--no-split``."""

    app: str
    wrong: str
    operations: str = ""
    attributes: str = ""
    code: str = ""
    change: Callable[[Design], None] | None = None  # of the models
    sql: str = ""
    split: tuple[str, ...] | None = None  # the flags of syzygysplit


def _loop(field: str, value: str) -> str:
    return f"from syzygy_client.operations import ForEachRow\ndef fill(apps, row):\n    row.{field} = {value}\n    row.save()\n"


_MISSES = "# syzygy:ignore-file missed-writes because later rows need no value\n"
_LOOP = 'ForEachRow("M2", fill, migrations.RunPython.noop)'

HANDWRITTEN: dict[str, Handwritten] = {
    "a pre-deploy ForEachRow": Handwritten(
        "fleet",
        "fleet_m2 WHERE f50 <> id",
        _LOOP,
        'stage = "pre_deploy"; atomic = False',
        _MISSES + _loop("f50", "row.pk"),
        _add("f50", "integer", default="0"),
    ),
    "a replaced key with a fill and a removed field": Handwritten(
        "fleet",
        "fleet_m2 WHERE f53 <> length(f13)",
        _LOOP,
        'stage = "pre_deploy"; atomic = False',
        _MISSES + _loop("f53", "len(row.f13)"),
        _widen_key_and_remove_field,
    ),
    "a post-deploy ForEachRow": Handwritten(
        "fleet", "fleet_m2 WHERE f20 IS DISTINCT FROM id", _LOOP, 'stage = "post_deploy"; atomic = False', _loop("f20", "row.pk")
    ),
    "a post-deploy RunPython": Handwritten(
        "depot",
        "depot_m1 WHERE f5 IS DISTINCT FROM 5",
        "migrations.RunPython(fill, migrations.RunPython.noop)",
        'stage = "post_deploy"',
        'def fill(apps, schema_editor):\n    apps.get_model("depot", "M1").objects.update(f5=5)\n',
    ),
    "a pre-deploy RunSQL": Handwritten(
        "depot",
        "depot_m1 WHERE id <= 3 AND f6 IS DISTINCT FROM 6",
        f'migrations.RunSQL("UPDATE depot_m1 SET f6 = 6 WHERE id <= 3", {KEPT})',
        'stage = "pre_deploy"',
        _MISSES,
    ),
    "a marked backfill": Handwritten(
        "fleet",
        "fleet_m2 WHERE f21 IS NULL",
        f'migrations.RunSQL("-- syzygy:backfill\\nUPDATE fleet_m2 SET f21 = 1 WHERE f21 IS NULL", {KEPT})',
        'stage = "post_deploy"',
        split=(),
    ),
    "a fill that follows": Handwritten(
        "fleet",
        "fleet_m2 WHERE f51 IS DISTINCT FROM f22::bigint * 2",
        change=_add("f51", "big", null="True"),
        sql="UPDATE fleet_m2 SET f51 = f22::bigint * 2",
        split=("--flag=--fill=follow",),
    ),
    "a copy with a reverse": Handwritten(
        "fleet",
        "fleet_m2 WHERE id = 1 AND f52 IS NULL",
        change=_replace_column,
        sql="UPDATE fleet_m2 SET f52 = f23::bigint * 4294967296",
        split=("--reverse", "f23 = f52 / 4294967296"),
    ),
}
