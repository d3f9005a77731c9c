"""Releases whose keys differ between the stages from the final ones. Each is an app with the model Team, and a row of Team whose ID is 1."""

from typing import NamedTuple

import django


class Shape(NamedTuple):
    old: str  # the models; "T" stands for "class Ticket(Model):"
    new: str
    rows: str  # what old code has written
    action: str  # valid for new code on the final schema
    rule: str = ""  # the question, if the release needs one
    old_action: str = "Team.objects.create()"  # valid for old code, and also after an answer that changes the key early
    since: tuple[int, int] = (4, 2)


DELETE = "Team.objects.filter(id=1).delete()"
TICKET = "Ticket.objects.create(team_id=1)"
TWO = "Ticket.objects.create(n=1); Ticket.objects.create(n=2)"
N = "T n = IntegerField(default=0)"


def together(*names: str) -> str:
    return f"\n    class Meta: unique_together = [{names}]"


def constraint(text: str) -> str:
    return f"\n    class Meta: constraints = [{text}]"


def unique(arguments: str) -> str:
    return constraint(f"UniqueConstraint({arguments}, name='%(app_label)s_key')")


def upsert(values: str, *key: str) -> str:
    once = f"Ticket.objects.bulk_create([Ticket({values})], update_conflicts=True, unique_fields={key}, update_fields={key[:1]})"
    return f"{once}; {once}"


_CONDITION = "condition" if django.VERSION >= (5, 1) else "check"
_CHECK = constraint(f"CheckConstraint({_CONDITION}=Q(n__lte=F('most')), name='%(app_label)s_check')")
_SWAP = "Ticket.objects.update(n=3 - F('n'))"
_CODE = "class Code(Model): text = TextField(unique=True)\n"
_LINE = "\nclass Line(Model): ticket = ForeignKey(Ticket, {})"

_SHAPES = {
    # A key that will go, when new code deletes or changes a parent.
    "cascade": Shape("T team = ForeignKey(Team, CASCADE, null=True)", "T pass", TICKET, DELETE),
    "required_cascade": Shape("T team = ForeignKey(Team, CASCADE, default=1)", "T pass", TICKET, f"{DELETE}; Ticket.objects.create()"),
    "set_null": Shape("T team = ForeignKey(Team, SET_NULL, null=True)", "T pass", TICKET, DELETE),
    "do_nothing": Shape("T team = ForeignKey(Team, DO_NOTHING, null=True)", "T pass", TICKET, DELETE),
    "one_to_one": Shape("T team = OneToOneField(Team, CASCADE, null=True)", "T pass", TICKET, DELETE),
    "many": Shape("T teams = ManyToManyField(Team)", "T pass", "Ticket.objects.create().teams.add(1)", DELETE),
    "model": Shape("T team = ForeignKey(Team, CASCADE)", "", TICKET, DELETE),
    "protected_below": Shape(
        "T team = ForeignKey(Team, CASCADE)" + _LINE.format("PROTECT"), "", f"Line.objects.create(ticket={TICKET})", DELETE
    ),
    "natural_key": Shape(
        f"{_CODE}T code = ForeignKey(Code, CASCADE, to_field='text', null=True)",
        f"{_CODE}T pass",
        "Ticket.objects.create(code=Code.objects.create(text='a'))",
        "Code.objects.update(text='b')",
    ),
    "protect": Shape("T team = ForeignKey(Team, PROTECT, null=True)", "T pass", TICKET, DELETE, "dropped-column-blocks-deletes"),
    "restrict": Shape("T team = ForeignKey(Team, RESTRICT, default=1)", "T pass", TICKET, DELETE, "dropped-column-blocks-deletes"),
    "protecting_model": Shape("T team = ForeignKey(Team, PROTECT)", "", TICKET, DELETE, "dropped-table-blocks-deletes"),
    "in_database": Shape("T team = ForeignKey(Team, DB_CASCADE, null=True)", "T pass", TICKET, DELETE, "late-cascade", since=(6, 1)),
    "deferrable": Shape(N + unique("fields=['n']"), N + unique("fields=['n'], deferrable=Deferrable.DEFERRED"), TWO, _SWAP, "drop-unique"),
    # A column that new code omits.
    "null_key": Shape(f"{N}; code = TextField(unique=True, null=True)", N, "", TWO),
    "random_key": Shape(f"{N}; code = UUIDField(unique=True, default=uuid.uuid4)", N, "", TWO),
    "null_half": Shape(f"{N}; place = IntegerField(null=True)" + together("n", "place"), N, "", f"{TWO}; {TWO}"),
    "checked": Shape(f"{N}; most = IntegerField(default=0)" + _CHECK, N, "", TWO),
    "default_parent": Shape(
        "T team = ForeignKey(Team, CASCADE, null=True, db_default=1)", "T pass", TICKET, f"{DELETE}; Ticket.objects.create()", since=(5, 0)
    ),
    "default_half": Shape(f"{N}; place = IntegerField(default=0)" + together("n", "place"), N, "", f"{TWO}; {TWO}", "drop-unique"),
    "condition": Shape(
        f"{N}; ended = DateField(null=True)" + unique("fields=['n'], condition=Q(ended=None)"), N, "", f"{TWO}; {TWO}", "drop-unique"
    ),
    "equal_nulls": Shape(
        f"{N}; code = TextField(null=True)" + unique("fields=['code'], nulls_distinct=False"), N, "", TWO, "drop-unique", since=(5, 0)
    ),
    "default_key": Shape(f"{N}; code = TextField(unique=True, db_default='')", N, "", TWO, "dropped-column-default", since=(5, 0)),
    "generated_key": Shape(
        f"{N}; odd = GeneratedField(expression=F('n') / 10, output_field=IntegerField(), db_persist=True, unique=True)",
        N,
        "",
        TWO,
        "dropped-column-default",
        since=(5, 0),
    ),
    # A key that will come.
    "new_cascade": Shape(N, f"{N}; team = ForeignKey(Team, CASCADE, null=True)", "", f"{TICKET}; {DELETE}", old_action=TWO),
    "new_key": Shape(N, f"{N}; code = TextField(unique=True, null=True)", TWO, upsert("code='a'", "code"), old_action=TWO),
    "new_pair": Shape(N, f"{N}; code = TextField(null=True)" + together("n", "code"), TWO, upsert("code='a'", "n", "code"), old_action=TWO),
    "new_constraint": Shape(
        N, f"{N}; code = TextField(null=True)" + unique("fields=['n', 'code']"), TWO, upsert("code='a'", "n", "code"), old_action=TWO
    ),
    "late_key": Shape(N, "T n = IntegerField(default=0, unique=True)", TWO, upsert("n=1", "n"), "late-unique"),
    "default_pair": Shape(
        N, f"{N}; code = TextField(default='')" + together("n", "code"), TWO, upsert("code='a'", "n", "code"), "late-unique"
    ),
}
# The same removals in a migration that gets online steps, because another field becomes required.
for _name in ("cascade", "protect", "default_key"):
    _shape = _SHAPES[_name]
    _SHAPES[f"{_name}_steps"] = _shape._replace(
        old=f"{_shape.old}; note = TextField(null=True)", new=f"{_shape.new}; note = TextField(default='')"
    )
SHAPES = {name: shape for name, shape in _SHAPES.items() if django.VERSION >= shape.since}
