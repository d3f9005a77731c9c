"""Keeps a table protected while a CHECK or NOT NULL is replaced: a row that both releases reject is rejected in between too.

The successors of a condition are those that the same run adds to its model, with a field in common. They come before the removal. Where
that is impossible, as under the same name, the two share a migration.

- If the old conditions imply the new ones, the replacement is pre-deploy.
- If the new conditions imply the old ones, it is post-deploy.
- Otherwise a temporary CHECK accepts the rows of either release between the stages.
"""

from dataclasses import dataclass, field
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Set, Tuple

from django.db import migrations
from django.db.backends.utils import names_digest
from django.db.migrations.state import ProjectState

from ..analysis.stage.conditions import Condition, accepting_either, conditions, ensure, without
from ..analysis.stage.config import Key
from ..analysis.stage.constraints import condition_of, mentioned_names
from ..analysis.stage.fields import alterations, is_number, is_positive
from ..analysis.stage.operations import has_table, model_of, replay
from ..analysis.stage.verdict import EITHER, UNKNOWN_EFFECT, Kind, ambiguous, post, pre
from ..online.footprints import Footprint, footprint
from .halves import Finish
from .placement import Step

TEMPORARY_PREFIX = "syzygy_between_"
_CHANGING = (migrations.AddConstraint, migrations.RemoveConstraint, migrations.AlterField)


class _Change(NamedTuple):
    step: Step
    condition: Condition
    is_removal: bool

    def is_paired_with(self, other: "_Change") -> bool:
        takes_name = bool(self.condition.name) and self.condition.name == other.condition.name  # the two cannot coexist
        return self.is_removal != other.is_removal and (takes_name or not self.condition.fields.isdisjoint(other.condition.fields))


@dataclass
class _ModelChanges:
    changes: List[_Change] = field(default_factory=list)  # in terms of the final field names
    obstacles: List[Tuple[Step, str]] = field(default_factory=list)  # each with the field whose old condition cannot outlast it
    retypes: List[Step] = field(default_factory=list)


class _Replacement:
    def __init__(self, model: Key, changes: List[_Change], found: _ModelChanges) -> None:
        self.model = model
        self.old = [change.condition for change in changes if change.is_removal]
        self.new = [change.condition for change in changes if not change.is_removal]
        self.removals = list(dict.fromkeys(change.step for change in changes if change.is_removal))
        self.additions = list(dict.fromkeys(change.step for change in changes if not change.is_removal))
        fields = {name for change in changes for name in change.condition.fields}
        self.obstacles = [step for step, name in found.obstacles if name in fields]
        # Django's SQL for a CHECK omits the comparisons that a field's range decides, and negates one differently if it is nullable.
        self.retypes = [step for step in found.retypes if step.operation.name in fields]
        altering = [step for step in (*self.removals, *self.additions) if isinstance(step.operation, migrations.AlterField)]
        self.affect_negation = altering if any(condition.has_negation for condition in self.new) else []

    def temporary_name(self) -> str:
        """A name that both releases have is kept, because their code may look for it in an error."""
        old, new = ({condition.name for condition in side} - {""} for side in (self.old, self.new))
        return min(old & new, default=TEMPORARY_PREFIX + names_digest(*self.model, *sorted(old | new), length=8))


class _Order:
    """Which steps must precede which. It starts from the order of the list."""

    def __init__(self, steps: List[Step], must_precede: Callable[[Step, Step], bool]) -> None:
        self.needs = {step: [one for one in steps[:number] if must_precede(one, step)] for number, step in enumerate(steps)}

    def ancestors(self, step: Step) -> Set[Step]:
        found: Set[Step] = set()
        left = list(self.needs[step])
        while left:
            if (one := left.pop()) not in found:
                found.add(one)
                left += self.needs[one]
        return found

    def put(self, first: Step, then: Step) -> None:
        """If `first` already needs `then`, the two share a migration instead."""
        if then in self.ancestors(first):
            then.tied_to.append(first)
        elif then is not first:
            self.needs[then].append(first)
            then.after.append(first)

    def sorted(self) -> List[Step]:
        result: Dict[Step, None] = {}

        def visit(step: Step) -> None:
            if step not in result:
                for needed in self.needs[step]:
                    visit(needed)
                result[step] = None

        for step in self.needs:
            visit(step)
        return list(result)


def keep_conditions(steps: List[Step], state: ProjectState, connection: Any, must_precede: Callable[[Step, Step], bool]) -> List[Step]:
    """The steps in their new order, with those of the temporary constraints. `state` is the one before them."""
    replacements = [one for model, found in _changes(steps, state, connection).items() for one in _replacements(model, found)]
    if not replacements:
        return steps
    for addition in (step for replacement in replacements for step in _constraints(replacement.additions)):
        addition.footprint = _narrowed(addition.footprint, addition.operation)
    order = _Order(steps, must_precede)
    for replacement in replacements:
        for addition in _constraints(replacement.additions):
            for redefinition in (*replacement.retypes, *replacement.affect_negation):
                order.put(redefinition, addition)
        between = [step for addition in replacement.additions for step in order.ancestors(addition)]
        if replacement.obstacles or any(isinstance(step.operation, migrations.RemoveField) for step in between):
            _replace_at_once(replacement, order)
        elif ensure(replacement.old, replacement.new) and _can_add_early(replacement):
            _loosen(replacement.removals, replacement.additions, order)
        elif ensure(replacement.new, replacement.old) and _are_constraints(replacement.removals) and not _has_rename(replacement, order):
            _tighten(replacement.removals, replacement.additions, order)
        else:
            add, remove = _temporary_check(replacement, order, state)
            _loosen(replacement.removals, [add], order)
            _tighten([remove], replacement.additions, order)
    return order.sorted()


def _narrowed(touched: Footprint, addition: Any) -> Footprint:
    """A footprint also takes the constraint's keywords for fields, so the CHECK would wait for the removal of a field called name."""
    named = mentioned_names(condition_of(addition.constraint))
    return touched._replace(uses=frozenset(subject for subject in touched.uses if subject[0] != "field" or subject[-1] in named))


def _changes(steps: List[Step], state: ProjectState, connection: Any) -> Dict[Key, _ModelChanges]:
    state, new_models = state.clone(), set()
    found: Dict[Key, _ModelChanges] = {}
    for step in steps:
        operation, key = step.operation, (step.original.app_label, model_of(step.operation) or "")
        model = state.models.get(key)
        if isinstance(operation, migrations.CreateModel):
            new_models.add(key)
        is_analysed = step.verdict.rule != UNKNOWN_EFFECT
        if model is None or key in new_models or not has_table(model.options) or not is_analysed:
            replay(state, key[0], operation)
            continue
        own = found.setdefault(key, _ModelChanges())
        if isinstance(operation, migrations.AlterField):
            _note_new_type(own, step, model.fields[operation.name], connection)
        if isinstance(operation, migrations.RenameField):
            _follow_rename(own, step)
        before = conditions(model) if isinstance(operation, _CHANGING) else None
        replay(state, key[0], operation)
        if before is not None:
            after = conditions(state.models[key])
            own.changes += (_Change(step, condition, True) for condition in without(before, after))
            own.changes += (_Change(step, condition, False) for condition in without(after, before))
    return found


def _note_new_type(own: _ModelChanges, step: Step, old: Any, connection: Any) -> None:
    name, new = step.operation.name, step.operation.field
    change = alterations(old, new, name, "", connection).get("type")
    if change and change.rule == "change-type" and not (is_number(old) and is_number(new)):  # the old condition may not be valid SQL
        own.obstacles.append((step, name))
    elif change:
        own.retypes.append(step)


def _follow_rename(own: _ModelChanges, rename: Step) -> None:
    old, new = rename.operation.old_name, rename.operation.new_name
    own.changes = [change._replace(condition=change.condition.renamed(old, new)) for change in own.changes]
    own.obstacles = [(step, new if name == old else name) for step, name in own.obstacles]
    if any(change.condition.names(old) for change in own.changes):
        own.obstacles.append((rename, new))


def _replacements(model: Key, found: _ModelChanges) -> Iterator[_Replacement]:
    groups: List[List[_Change]] = []
    for change in found.changes:
        paired = [group for group in groups if any(map(change.is_paired_with, group))]
        groups = [group for group in groups if group not in paired] + [[*(one for group in paired for one in group), change]]
    for group in groups:
        # NOT NULL and the CHECK of a positive field reject no row in common.
        if len(group) > 1 and any(change.condition.name for change in group):
            yield _Replacement(model, group, found)


def _constraints(steps: List[Step]) -> List[Step]:
    """The others are pieces of an AlterField, which keep their stage, because they may change more than a condition."""
    return [step for step in steps if not isinstance(step.operation, migrations.AlterField)]


def _are_constraints(steps: List[Step]) -> bool:
    return _constraints(steps) == steps


def _can_add_early(replacement: _Replacement) -> bool:
    is_retyped_late = any(step.verdict.kind is Kind.POST_DEPLOY for step in replacement.retypes)
    return _are_constraints(replacement.additions) and not (is_retyped_late or replacement.affect_negation)


def _has_rename(replacement: _Replacement, order: _Order) -> bool:
    """Whether a removal cannot wait, because Django needs it before it renames a field."""
    renames = (step for step in order.needs if isinstance(step.operation, migrations.RenameField))
    return any(not order.ancestors(rename).isdisjoint(replacement.removals) for rename in renames)


def _loosen(removals: List[Step], additions: List[Step], order: _Order) -> None:
    for addition in additions:
        addition.verdict = pre(f"loosens constraint {addition.operation.constraint.name}", "late-check-drop")
        for finish in [step for step in order.needs[addition] if isinstance(step.operation, Finish)]:
            order.needs[addition].remove(finish)  # the steps of the rename cover both columns until then
            order.put(addition, finish)
    for removal in _constraints(removals):
        removal.verdict = pre(f"loosens constraint {removal.operation.name}", "late-check-drop")
    for removal in removals:
        for addition in additions:
            order.put(addition, removal)


def _tighten(removals: List[Step], additions: List[Step], order: _Order) -> None:
    for addition in _constraints(additions):
        addition.verdict = post(f"adds constraint {addition.operation.constraint.name}", "new-check")
        addition.original = removals[0].original  # another app's migration may need what follows the removal
    for removal in removals:
        removal.verdict = post(f"replaces constraint {removal.operation.name}")
        for alteration in _needing_removal_first(additions):
            order.put(removal, alteration)
        for addition in additions:
            order.put(addition, removal)


def _needing_removal_first(additions: List[Step]) -> List[Step]:
    """Django fills one column at a time, so a row may satisfy neither condition until the last.

    And for a positive field, it cannot write the SQL of a comparison with a negative number, which a revert of the removal may need.
    """
    altering = [step for step in additions if isinstance(step.operation, migrations.AlterField)]
    fills = [step for step in altering if step.operation.field.has_default()]
    return [step for step in altering if is_positive(step.operation.field) or (step in fills and len(fills) > 1)]


def _temporary_check(replacement: _Replacement, order: _Order, state: ProjectState) -> Tuple[Step, Step]:
    """Returns the steps that add and remove it."""
    (app, model), name, original = replacement.model, replacement.temporary_name(), replacement.removals[0].original
    addition = migrations.AddConstraint(model, accepting_either(replacement.old, replacement.new, name))
    touched = _narrowed(footprint(app, addition, state), addition)
    follows = list(dict.fromkeys(key for step in (*replacement.removals, *replacement.additions) for key in step.follows))
    add, remove = (Step(original, one, one, EITHER, touched, follows) for one in (addition, migrations.RemoveConstraint(model, name)))
    conflicting = [step for step in order.needs if step.footprint.conflicts(touched)]
    later = [step for step in conflicting if step in replacement.additions or isinstance(step.operation, migrations.RemoveField)]
    order.needs[add] = [step for step in conflicting if step not in later]
    order.needs[remove] = [add, *order.needs[add]]
    for step in replacement.retypes:
        if step.verdict.kind is not Kind.POST_DEPLOY:
            order.put(step, add)
    for step in later:
        order.put(remove, step)
    return add, remove


def _replace_at_once(replacement: _Replacement, order: _Order) -> None:
    """Something in between needs the old condition gone. All keep Django's order, in one migration whose stage the author chooses."""
    for addition in _constraints(replacement.additions):
        addition.verdict = ambiguous(f"adds constraint {addition.operation.constraint.name}, which old code may violate", "new-check")
        for obstacle in replacement.obstacles:
            order.put(obstacle, addition)
    for removal in _constraints(replacement.removals):
        removal.verdict = EITHER
        for obstacle in replacement.obstacles:
            order.put(removal, obstacle)
    for removal in replacement.removals:
        removal.tied_to += [*replacement.additions, *replacement.obstacles]
