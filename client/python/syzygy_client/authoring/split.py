"""Divides the migrations that ``makemigrations`` detected into pre-deploy migrations, those that need a decision, and post-deploy ones.

Operations change their order only if their footprints do not conflict. A pre-deploy migration does not depend on a waiting post-deploy
migration unless it has to. The app's last new migration does, so that the graph keeps one leaf.
"""

import itertools
from functools import partial
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple

from django.db import migrations
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.state import ProjectState

from ..analysis.stage.config import Key
from ..analysis.stage.constraints import together
from ..analysis.stage.operations import advance
from ..analysis.stage.verdict import EITHER, UNKNOWN_EFFECT, Kind, Verdict, ambiguous, post
from ..judging.inference import Inference
from ..judging.reviewer import Reviewer
from ..judging.waiting import Waiting
from ..online.footprints import footprint
from ..stages import Stage
from .halves import AskDefault, Halves
from .placement import Group, Step
from .renames import Changes, renames_first
from .replaced_conditions import keep_conditions
from .replaced_keys import Replacements


class Staged(NamedTuple):
    """A new migration. It has a stage, or a question, or neither if it does not change the database."""

    migration: Any
    stage: Optional[Stage] = None
    question: str = ""  # continues "it ..."
    waits_for: Tuple[Key, ...] = ()  # existing post-deploy migrations that have to be applied before this pre-deploy one
    asked: Tuple[Verdict, ...] = ()  # the ambiguous verdicts behind the question


def split(
    changes: Changes,
    inference: Inference,
    ask_default: AskDefault,
    name: str = "",
    online: bool = False,
    early_keys: Sequence[Any] = (),
    replacements: Optional[Replacements] = None,
) -> List[Staged]:
    """`inference` is for the existing migrations, and `name` is that of ``--name``. `changes` is not modified. See Halves for the rest."""
    waiting, ordered = Waiting(inference), _in_order(renames_first(changes))
    final = _after(waiting.state, ordered)
    reviewer = Reviewer(waiting.state.clone(), final, inference.connection)
    replacements = replacements or Replacements()
    unasked = [operation for operation in replacements.unasked if operation not in early_keys]
    steps = _steps(ordered, reviewer, waiting, Halves(reviewer, inference.connection, ask_default, online, [*unasked, *early_keys]), online)
    _join_swaps(steps, replacements, early_keys)
    _join_primary_keys(steps, replacements)
    steps = keep_conditions(steps, waiting.state, inference.connection, partial(_must_precede, replacements=replacements))
    _assign_groups(steps, replacements, unasked)
    _join_migrations(steps, ordered)
    result = _Assembly(waiting, name).of(ordered, steps)
    if _comparable(_after(waiting.state, [one.migration for one in result])) != _comparable(final):
        return [Staged(migration, question="could not be split: the parts would produce different models") for migration in ordered]
    return result


def state_after(state: ProjectState, changes: Changes) -> ProjectState:
    return _after(state, _in_order(renames_first(changes)))


def _key(migration: Any) -> Key:
    return migration.app_label, migration.name


def _in_order(changes: Changes) -> List[Any]:
    """Models are renamed as early as possible, because the operations of other apps use the new names without depending on the rename."""
    left = {_key(migration): migration for app in sorted(changes) for migration in changes[app]}
    ordered: List[Any] = []
    while left:
        ready = [key for key, migration in left.items() if not any(tuple(one) in left for one in migration.dependencies)]
        renaming = [key for key in ready if any(isinstance(one, migrations.RenameModel) for one in left[key].operations)]
        ordered += [left.pop(key) for key in renaming or ready or list(left)]
    return ordered


def _after(state: ProjectState, ordered: List[Any]) -> ProjectState:
    state = state.clone()
    for migration in ordered:
        for operation in migration.operations:
            advance(state, migration.app_label, operation)
    return state


def _comparable(state: ProjectState) -> Dict[Key, Any]:
    """Fields are compared by their arguments, because some contain other fields. The order of indexes and constraints does not matter."""
    deconstruct = MigrationAutodetector(state, state).deep_deconstruct

    def options(model: Any) -> Dict[str, Any]:
        by_name = {kind: {one.name: one for one in model.options.get(kind, ())} for kind in ("indexes", "constraints")}
        sets = {kind: together(model, kind) for kind in ("unique_together", "index_together")}
        return {name: value for name, value in {**model.options, **by_name, **sets}.items() if value}

    return {key: ({name: deconstruct(one) for name, one in model.fields.items()}, options(model)) for key, model in state.models.items()}


def _steps(ordered: List[Any], reviewer: Reviewer, waiting: Waiting, halves: Halves, online: bool) -> List[Step]:
    steps = []
    for migration in ordered:
        app = migration.app_label
        for whole in migration.operations:
            for operation, verdict in halves.of(app, whole):
                follows = waiting.conflicts(waiting.footprint(app, operation, reviewer.state, online))
                steps.append(Step(migration, whole, operation, verdict, footprint(app, operation, reviewer.state), follows))
            advance(reviewer.state, app, whole)
    return steps


def _join_swaps(steps: List[Step], replacements: Replacements, early_keys: Sequence[Any]) -> None:
    """A key that takes another's name shares a migration with that one's removal, so the removal waits for whatever the new key needs."""
    for addition, removal in itertools.product(steps, steps):
        is_swapped = addition.whole in replacements.swaps and (addition.whole, removal.whole) in replacements.pairs
        if not (is_swapped and removal.footprint.conflicts(addition.footprint)):
            continue
        removal.footprint = removal.footprint._replace(uses=removal.footprint.uses | addition.footprint.uses)
        removal.follows, addition.follows = [*removal.follows, *addition.follows], []
        if addition.whole in early_keys and removal.verdict.kind is Kind.POST_DEPLOY:  # the weaker key must then go early too
            removal.verdict = ambiguous(f"{removal.verdict.why}: old code may rely on it", "drop-unique")


def _join_primary_keys(steps: List[Step], replacements: Replacements) -> None:
    """The answer about a primary key also decides for the key that takes its place."""
    for addition, removal in itertools.product(steps, steps) if replacements.after_primary else ():
        if (addition.whole, removal.whole) in replacements.after_primary:
            addition.verdict = EITHER
            addition.after.append(removal)


def _assign_groups(steps: List[Step], replacements: Replacements, unasked: List[Any]) -> None:
    for number, step in reversed(list(enumerate(steps))):
        needed = any(later.is_needed_early and later.footprint.conflicts(step.footprint) for later in steps[number + 1 :])
        step.is_needed_early = step.verdict.kind is not Kind.POST_DEPLOY and (bool(step.verdict.rule) or needed)
    for number, step in enumerate(steps):
        step.before = [earlier for earlier in steps[:number] if _must_precede(earlier, step, replacements)]
    _place(steps, replacements, unasked)
    while early := [step for step in steps if any(later.group > step.group for later in step.tied_to)]:
        for step in early:
            step.group = max(later.group for later in step.tied_to)
        _place(steps, replacements, unasked)


def _place(steps: List[Step], replacements: Replacements, unasked: List[Any]) -> None:
    """Never moves a step to an earlier group."""
    for number, step in enumerate(steps):
        replaced = (earlier for earlier in steps[:number] if earlier in step.before or (step.whole, earlier.whole) in replacements.pairs)
        if step.whole in replacements.swaps and any(map(_asks_about_key, replaced)):
            # The answer about the old key decides for both.
            is_harmless = step.whole in replacements.implied or step.verdict.kind is not Kind.POST_DEPLOY
            step.verdict = EITHER if is_harmless else ambiguous(f"{step.verdict.why}, which old code may violate", step.verdict.rule)
        last = max(step.before, key=lambda earlier: earlier.group, default=None)
        if last and last.group >= Group.LATE and step.whole in unasked and step.verdict.kind is Kind.PRE_DEPLOY:
            step.verdict = post(step.verdict.why, "new-unique")  # as for a key on a column that is being renamed
        step.group = max(step.group, _own_group(step), last.group if last else Group.EARLY)
        if step.group is Group.LATE and _asks_about_key(step):
            step.group = Group.LATE_DROP
        elif step.group is Group.LATE_DROP and step.verdict.kind is Kind.POST_DEPLOY:
            step.group = Group.LAST
        if last and step.group >= Group.LATE and step.verdict.kind is Kind.PRE_DEPLOY and step.verdict.rule:
            why = f'{step.verdict.why}, which new code needs, but only after "{last.operation.describe()}", which old code may not survive'
            step.verdict = ambiguous(why, step.verdict.rule)
    # New code needs the default of a removed field until its column is gone, so DropDatabaseDefault stays with RemoveField.
    removals = [step.whole for step in steps if step.group is Group.LAST and isinstance(step.whole, migrations.RemoveField)]
    for step in steps:
        if step.group is Group.LATE and step.whole in removals:
            step.group = Group.LAST


def _join_migrations(steps: List[Step], ordered: List[Any]) -> None:
    """Django divides an app's operations where they need another app. A step that now follows a later one moves to its migration."""
    has_moved = any(step.after or step.tied_to for step in steps)
    while has_moved:
        has_moved = False
        for step in steps:
            place = (step.group, step.original.app_label)
            others = [one.original for one in (*step.before, *step.tied_to) if (one.group, one.original.app_label) == place]
            latest = max([step.original, *others], key=ordered.index)
            has_moved |= latest is not step.original
            step.original = latest


def _must_precede(earlier: Step, step: Step, replacements: Replacements) -> bool:
    # The pre-deploy half of an AlterField, such as a greater max_length, still has the old key.
    is_replaced = (earlier.whole, step.whole) in replacements.pairs and step.verdict.kind is not Kind.PRE_DEPLOY
    return is_replaced or earlier in step.after or earlier.footprint.conflicts(step.footprint)


def _asks_about_key(step: Step) -> bool:
    return step.verdict.kind is Kind.AMBIGUOUS and step.verdict.rule == "drop-unique"


def _own_group(step: Step) -> Group:
    if step.verdict.kind is Kind.AMBIGUOUS:  # an unknown operation may be needed by any later one
        return Group.EARLY if step.verdict.rule == UNKNOWN_EFFECT else Group.UNDECIDED
    can_wait = bool(step.follows) and not step.is_needed_early
    return Group.LATE if step.verdict.kind is Kind.POST_DEPLOY or can_wait else Group.EARLY


class _Assembly:
    """Builds the migrations: for each group in turn, one from the operations of each detected migration."""

    def __init__(self, waiting: Waiting, name: str) -> None:
        self._waiting, self._name = waiting, name
        self._result: List[Staged] = []
        self._numbers: Dict[str, int] = {}  # by app, as are the next two
        self._latest: Dict[str, Any] = {}
        self._loose_leaves: Dict[str, List[Key]] = {}  # the previous leaf, until a new migration depends on it
        self._replacements: Dict[Key, List[Any]] = {}  # the dependencies that take the place of one on a detected migration

    def of(self, ordered: List[Any], steps: List[Step]) -> List[Staged]:
        for original in ordered:
            if original.app_label not in self._numbers:
                self._numbers[original.app_label] = MigrationAutodetector.parse_number(original.name) or 1
                self._loose_leaves[original.app_label] = [one for one in original.dependencies if one[0] == original.app_label]
        for group in Group:
            for original in ordered:
                self._add(original, group, [step for step in steps if step.original is original and step.group is group])
        for app, leaves in self._loose_leaves.items():
            if leaves and app in self._latest:
                joined = self._latest[app]
                self._result.append(Staged(self._migration(app, [], [*leaves, _key(joined)], f"merge_{joined.name.partition('_')[2]}")))
        return self._result

    def _add(self, original: Any, group: Group, steps: List[Step]) -> None:
        app = original.app_label
        needs = [one for needed in original.dependencies for one in self._replacements.get(tuple(needed), [needed])]
        follows = list(dict.fromkeys(key for step in steps for key in step.follows))
        if group < Group.LATE:
            needs = self._waiting.avoiding(needs)
        if app in self._latest:
            loose = self._loose_leaves[app] if group >= Group.LATE else []
            needs = [*loose, _key(self._latest[app]), *(one for one in needs if one[0] != app)]
        needs += (_key(one.migration) for step in steps for one in step.before if one.original.app_label != app)
        for key in follows:
            if not self._waiting.is_before(key, needs):
                needs = [*(one for one in needs if one[0] != key[0] or not self._waiting.is_before(tuple(one), [key])), key]
        # To Django, a migration that is reached only through another app is still a leaf.
        reached = [leaf for leaf in self._loose_leaves[app] if steps and self._waiting.is_before(leaf, needs)]
        needs = list(dict.fromkeys([*needs, *reached]))
        if not steps:
            self._replacements[_key(original)] = needs
            return
        initial = original.initial if group is Group.EARLY else None
        migration = self._migration(app, [step.operation for step in steps], needs, self._name, initial)
        self._replacements[_key(original)] = [_key(migration)]
        for step in steps:
            step.migration = migration
        self._loose_leaves[app] = [leaf for leaf in self._loose_leaves[app] if leaf not in reached]
        waits_for = () if group >= Group.LATE else tuple(sorted({one for key in follows for one in self._waiting.reasons[key]}))
        asked = tuple(step.verdict for step in steps if step.verdict.kind is Kind.AMBIGUOUS)
        self._result.append(Staged(migration, *_stage_or_question(group, steps), waits_for, asked))

    def _migration(self, app: str, operations: List[Any], dependencies: List[Any], name: str, initial: Optional[bool] = None) -> Any:
        migration = migrations.Migration("", app)
        migration.operations, migration.dependencies, migration.initial = operations, dependencies, initial
        migration.name = f"{self._numbers[app]:04}_{(name or migration.suggest_name())[:100]}"
        self._numbers[app] += 1
        self._latest[app] = migration
        return migration


def _stage_or_question(group: Group, steps: List[Step]) -> Tuple[Optional[Stage], str]:
    questions = [step.verdict.why for step in steps if step.verdict.kind is Kind.AMBIGUOUS]
    if questions or group is Group.UNDECIDED:
        return None, "; it also ".join(questions) or "depends on a migration that needs a decision"
    if all(step.verdict.kind is Kind.EITHER for step in steps):
        return None, ""
    return (Stage.PRE_DEPLOY if group is Group.EARLY else Stage.POST_DEPLOY), ""
