"""The questions about a release that no stage answers: drops, missed writes, content types, keys that come or go late, and defaults.

They never change a stage, so they do not affect plan hashes. ``migrate`` refuses the few that are marked, and warns about the others.
"""

import re
from typing import AbstractSet, Any, Iterable, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.apps import apps
from django.db import migrations

from ..analysis.migration_source import Ignore, Source
from ..analysis.stage.config import ACCEPTED, Key, enabled, is_third_party
from ..analysis.stage.verdict import Kind
from .advice import INSTEAD
from .data_code import Reach
from .drops import Doubt, Release, doubt_about, names
from .history import Change, History, Place, Relabel, Run, history_of
from .inference import Inference, Origin
from .lingering_keys import COLLIDING_DEFAULT, COLUMN_BLOCKS_DELETES, LATE_CASCADE, TABLE_BLOCKS_DELETES, lingering_keys
from .missed_advice import advice_for
from .missed_writes import SQL_RULES, copies_only_what_is_removed, readings
from .shared_defaults import shared_defaults

UNEXPLAINED = "unexplained-drop"
STALE_COPY = "stale-copy"
LATE_COPY = "copy-loses-writes"
CONTENT_TYPE = "rename-content-type"
LATE_KEY = "late-unique"
MISSED = "missed-writes"
SHARED_DEFAULT = "shared-default"
LISTED_MAX = 3

# By rule: the name in the ignore comment that answers it, and what that comment claims.
ANSWERS = {
    UNEXPLAINED: ("dropped-data", "the removed values may be lost"),
    STALE_COPY: (STALE_COPY, "nothing writes the source during the rollout, or the copy is unrelated to the removal"),
    LATE_COPY: (LATE_COPY, "nothing writes the source or the target during the rollout"),
    CONTENT_TYPE: (CONTENT_TYPE, "nothing uses the model's content type"),
    LATE_KEY: (LATE_KEY, "new code works without the key"),
    MISSED: (MISSED, "the missed writes are harmless or repaired"),
    SHARED_DEFAULT: (SHARED_DEFAULT, "at most one row can get the default"),
    COLUMN_BLOCKS_DELETES: (COLUMN_BLOCKS_DELETES, "new code deletes no row that the removed field refers to"),
    TABLE_BLOCKS_DELETES: (TABLE_BLOCKS_DELETES, "new code deletes no row that the removed model refers to"),
    LATE_CASCADE: (LATE_CASCADE, "new code deletes no row that the removed field refers to"),
    COLLIDING_DEFAULT: (COLLIDING_DEFAULT, "the old key accepts every row that new code inserts"),
}
_ABOUT_COPIES = {STALE_COPY, LATE_COPY, "fill-loses-writes", "one-way-copy", "overwritten-writes"}
_ABOUT_DROPS = {*_ABOUT_COPIES, UNEXPLAINED, "dropped-data", "replaced-column"}


class Loss(NamedTuple):
    key: Key  # the migration that drops, renames or adds the key
    operation: int
    rule: str
    why: str  # continues "it ..."
    causes: Tuple[Key, ...] = ()  # the migrations that may copy or replace what is dropped
    refuses: bool = False  # migrate --pre-deploy stops
    has_late_copy: bool = False  # a post-deploy migration of the release names what is dropped
    is_evident: bool = False  # from the names alone, in whichever releases the migrations ship
    name: str = ""  # of what is dropped
    others: Tuple[int, ...] = ()  # the operations of the migration's other drops that are in question
    advice: str = ""  # replaces the general advice for the rule
    also_answered_by: Tuple[str, ...] = ()  # rules
    needs_only_steps: bool = False
    is_covered: bool = False  # by another question

    def summary(self) -> str:
        return f"{'loses data' if self.refuses else 'needs a decision'}: it {self.why}"

    def hint(self) -> str:
        name = ".".join(self.key)
        if is_third_party(self.key[0]):
            return f'Stop the old release and run migrate without --pre-deploy. To accept the loss instead, set {ACCEPTED} = ["{name}"].'
        if self.rule == MISSED:
            return self.advice
        advice = f"{self.advice}\n" if self.advice else f"{INSTEAD[self.rule]} "
        return f"{advice}If {ANSWERS[self.rule][1]}, add this comment to {name}: # {self.comment('REASON')}"

    def comment(self, reason: str) -> str:
        return f"syzygy:ignore-file {ANSWERS[self.rule][0]} because {f'{self.name}: ' if self.others else ''}{reason}"

    def answer_in(self, source: Source) -> Optional[Ignore]:
        """A comment that covers several drops must name this one, unless it is about stale-copy, which never required that."""
        rules = _ABOUT_DROPS if self.name else {self.rule, *self.also_answered_by}
        if self.rule == LATE_COPY and self.refuses:  # the target is at risk, whatever becomes of the source
            rules = _ABOUT_COPIES

        def is_specific(ignore: Ignore) -> bool:
            is_shared = STALE_COPY not in ignore.rules and any(source.covers(ignore, other) for other in self.others)
            return not is_shared or bool(re.search(rf"(?i)\b{re.escape(self.name)}\b", ignore.because))

        found = (one for one in source.ignores if one.because and rules.intersection(one.rules) and source.covers(one, self.operation))
        return next(filter(is_specific, found), None)


def losses(inference: Inference, pending: AbstractSet[Key]) -> List[Loss]:
    """The open questions, if `pending` is one release."""
    return unanswered(inference, of_release(inference, pending))


def of_release(
    inference: Inference, pending: AbstractSet[Key], early: Optional[AbstractSet[Key]] = None, begun: AbstractSet[Key] = frozenset()
) -> List[Loss]:
    """Includes the questions that a comment answers. `early` is the pre-deploy part, by default according to the stages.

    `begun`: the removals that are known to ship with their post-deploy copies.
    """
    keys = _judged(inference, pending)
    if not keys:
        return []
    history, release = history_of(inference), _release(inference, pending, early)
    return [
        *_of_drops(history, release, keys, begun),
        *_of_labels(inference, history, release, keys, early),
        *_of_keys(inference, history, release, keys),
        *(Loss(at.key, at.operation, rule, why) for at, rule, why in lingering_keys(inference, history, release, keys)),
        *(_of_fills(inference, history, release, keys) if set(inference.graph.nodes) - pending else ()),  # else no old code exists
    ]


def of_each_fill(inference: Inference, keys: AbstractSet[Key]) -> List[Loss]:
    """The questions about data migrations and defaults, if each of these migrations is a release of its own."""
    history = history_of(inference)
    return [
        one for key in sorted(_judged(inference, keys)) for one in _of_fills(inference, history, _release(inference, {key}, None), {key})
    ]


def of_unknown_releases(inference: Inference, keys: AbstractSet[Key]) -> List[Loss]:
    """For migrations that may have shipped long ago: what is evident, and what ``makemigrations`` has asked without getting an answer."""
    history, found = history_of(inference), []
    for key in sorted(_judged(inference, keys) & history.questionable):
        companions = Source(inference.graph.nodes[key]).ships_with
        release = _release(inference, {key, *companions}.intersection(inference.graph.nodes), None)
        asked = [*_of_drops(history, release, {key}, {key}), *_of_labels(inference, history, release, {key}, None)]
        found += [one for one in asked if companions or one.is_evident]
    return found


def unanswered(inference: Inference, found: Iterable[Loss]) -> List[Loss]:
    return [one for one in found if not (one.is_covered or one.answer_in(Source(inference.graph.nodes[one.key])))]


def renames_in(operation: Any) -> List[Any]:
    """The operation, or those of its state operations, that give a model's content type another name."""
    candidates = (operation, *getattr(operation, "state_operations", ()))
    return [one for one in candidates if isinstance(one, migrations.RenameModel) and one.old_name_lower != one.new_name_lower]


def _judged(inference: Inference, keys: AbstractSet[Key]) -> Set[Key]:
    return {key for key in keys if not inference.config.is_historical(key) and ".".join(key) not in inference.config.accepted}


def _release(inference: Inference, keys: AbstractSet[Key], early: Optional[AbstractSet[Key]]) -> Release:
    def is_early(key: Key) -> bool:
        if inference.config.is_historical(key):
            return False
        return key in early if early is not None and key in keys else inference.verdict(key).kind is Kind.PRE_DEPLOY

    return Release(inference.graph, {key for key in keys if not inference.config.is_historical(key)}, is_early)


def _of_drops(history: History, release: Release, keys: AbstractSet[Key], begun: AbstractSet[Key]) -> List[Loss]:
    found: List[Loss] = []
    for drop in history.drops:
        if drop.at.key in keys and _is_asked_here(drop, release, history) and (doubt := doubt_about(drop, release, history)):
            loss, table = _explained(drop, doubt, release, drop.at.key in begun), drop.stored.parent
            if loss.refuses or not (table and release.has(table.left or table.dropped)):  # else its table is asked about
                found.append(loss)
    return [one._replace(others=tuple(it.operation for it in found if it.key == one.key and it is not one)) for one in found]


def _is_asked_here(drop: Change, release: Release, history: History) -> bool:
    """What leaves the models before its drop is asked about once: when it leaves, unless the drop has the answer or ships with that."""
    left, dropped = drop.stored.left or drop.stored.table.left, drop.stored.dropped
    if left is None or drop.erases:
        return True

    def has_answer(at: Place) -> bool:
        others = tuple(one.at.operation for one in history.drops if one.at.key == at.key and one.stored is not drop.stored)
        question = Loss(at.key, at.operation, UNEXPLAINED, "", name=_last_name(drop), others=others)
        return question.answer_in(Source(release.graph.nodes[at.key])) is not None

    at_drop = dropped is not None and (has_answer(dropped) or (release.has(left) and release.has(dropped) and not has_answer(left)))
    return at_drop != drop.leaves


def _last_name(drop: Change) -> str:
    return re.split("[ .]", drop.label)[-1]


def _explained(drop: Change, doubt: Doubt, release: Release, is_begun: bool) -> Loss:
    places = [run.at for run in doubt.copies] + [one.at for one in doubt.replacements]
    causes = tuple(dict.fromkeys(at.key for at in places if release.has(at)))
    loss = Loss(drop.at.key, drop.at.operation, UNEXPLAINED, "", causes, name=_last_name(drop))
    does = f"{'erases values of' if drop.erases else 'removes'} {drop.label}{' from the models' * drop.leaves}"
    early = [run for run in doubt.copies if release.is_early(run.at.key)]
    certain = [run for run in early if _stops_migrate(run, drop, release)]
    named = [run for run in doubt.copies if names(run, drop.stored)]
    late = [run for run in named if run not in early]
    waiting = [] if is_begun or drop.erases or drop.leaves else [run for run in late if _is_overtaken(run.at, drop.at, release)]
    loss = loss._replace(has_late_copy=bool(late))
    if certain or (not waiting and len(late) < len(named)):
        run = max(reversed(certain or early), key=named.__contains__)
        why = f"{does}, which {_name(run.at)} may copy before the deployment. What old code writes there after that copy is lost"
        return loss._replace(rule=STALE_COPY, why=why, refuses=bool(certain), is_evident=run in named and not drop.erases)
    if late:
        why = (
            f"{does}, which {_name((waiting or late)[-1].at)} may copy after the deployment. New code lacks those values until "
            "then, and the copy may overwrite its writes"
        )
        return loss._replace(rule=LATE_COPY, why=why, refuses=bool(waiting))
    reasons = [f"adds {_listed(one.label for one in doubt.replacements)}, which may take its place"] if doubt.replacements else []
    reasons += [f"runs {_listed(_name(run.at) for run in doubt.copies)}, which may copy it"] if doubt.copies else []
    return loss._replace(why=f"{does}, and the same release {', and '.join(reasons)}")


def _stops_migrate(run: Run, drop: Change, release: Release) -> bool:
    """For pre-deploy code. This must not grow: an upgrade of the client must not stop a release that is merged."""
    is_plain_drop = not (drop.erases or drop.in_block or drop.leaves)
    if not is_plain_drop or not release.has(run.at) or not isinstance(run.operation, (migrations.RunPython, migrations.RunSQL)):
        return False
    is_plausible = names(run, drop.stored) or (run.at.key[0] == drop.at.key[0] and run.code.reach is not Reach.NOTHING)
    return is_plausible and run.at.key in release.graph.forwards_plan(drop.at.key)


def _is_overtaken(copy: Place, drop: Place, release: Release) -> bool:
    """Whether an earlier release has shipped the pending copy: every pre-deploy migration before it is applied."""
    return copy.key != drop.key and not any(key in release.keys and release.is_early(key) for key in release.graph.forwards_plan(copy.key))


def _of_labels(
    inference: Inference, history: History, release: Release, keys: AbstractSet[Key], early: Optional[AbstractSet[Key]]
) -> Iterator[Loss]:
    """Each release looks up the content type by its own label for the model, and creates one if that is missing."""
    for one in history.relabels:
        if one.at.key in keys and one.created_by not in release.keys and _uses_content_types():
            is_late = inference.verdict(one.at.key).kind is Kind.POST_DEPLOY or (early is not None and one.at.key not in early)
            yield Loss(one.at.key, one.at.operation, CONTENT_TYPE, _effect_of(one, is_late), refuses=not one.is_move, is_evident=True)


def _effect_of(relabel: Relabel, is_late: bool) -> str:
    does = (
        f"moves the table of {'.'.join(relabel.old)} to {'.'.join(relabel.new)}," if relabel.is_move else f"renames model {relabel.old[1]}"
    )
    if not relabel.renames_content_type:
        return f"{does} but not its content type: new code creates another, and loses all existing generic relations and permissions"
    if is_late:
        return f"{does} after the deployment: new code first creates another content type, and loses all existing generic relations and permissions"
    return (
        f"{does} and its content type: old code then creates a second one, no longer finds the model's generic relations and object "
        "permissions, and writes new ones that new code never finds"
    )


def _uses_content_types() -> bool:
    """Whether any model refers to them, as generic relations, permissions and the admin's log do."""
    if not apps.is_installed("django.contrib.contenttypes"):
        return False
    return any(
        one.auto_created and not one.concrete for one in apps.get_model("contenttypes.ContentType")._meta.get_fields(include_hidden=True)
    )


def _of_keys(inference: Inference, history: History, release: Release, keys: AbstractSet[Key]) -> Iterator[Loss]:
    """Unlike the other questions, a stage that the author has chosen answers this one."""
    for (key, operation, _), table, label, _ in history.unique_keys:
        if key in keys and not is_third_party(key[0]) and inference.verdict(key).kind is Kind.POST_DEPLOY:
            if inference.origin(key) is not Origin.AUTHOR and not release.has(table.added):
                why = f"makes {label} unique only after the deployment. Until then, an upsert on that key fails, and duplicates get in"
                yield Loss(key, operation, LATE_KEY, why)


def _of_fills(inference: Inference, history: History, release: Release, keys: AbstractSet[Key]) -> Iterator[Loss]:
    """These never refuse: an upgrade of the client must not stop a release that is merged."""
    if not enabled():
        return
    for reading in readings(history, release, keys):
        does = f"reads {_listed(reading.sources)}" if reading.sources else "runs code that may read existing rows"
        why = f"{does} only once, before the deployment, and so misses old code's later inserts, updates and deletes"
        loss = Loss(reading.key, reading.operation, MISSED, why, also_answered_by=SQL_RULES if reading.is_sql else ())
        advice = advice_for(reading, history, release, loss.comment("REASON"))
        yield loss._replace(advice=advice, is_covered=copies_only_what_is_removed(reading, history, release))
    for shared in shared_defaults(inference, history, release, keys):
        at = shared.fill.at
        yield Loss(at.key, at.operation, SHARED_DEFAULT, shared.why(), advice=shared.advice(), needs_only_steps=shared.needs_only_steps)


def _name(at: Place) -> str:
    return ".".join(at.key)


def _listed(items: Iterable[str]) -> str:
    distinct = list(dict.fromkeys(items))
    return ", ".join(distinct[:LISTED_MAX]) + (f" and {len(distinct) - LISTED_MAX} more" if len(distinct) > LISTED_MAX else "")
