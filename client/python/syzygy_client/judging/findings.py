"""One verdict for ``check``, ``migrate`` and the linter: a migration ships, needs a decision, or breaks a release.

A stage that the author set answers a question, and turns the refusal of a break into a warning. An ignore comment accepts both.
"""

import re
from typing import AbstractSet, Any, Dict, Iterable, Iterator, List, Mapping, NamedTuple, Optional, Set, Tuple

from django.db import migrations

from ..analysis.migration_source import Source
from ..analysis.migration_sql import flat
from ..analysis.stage.config import OVERRIDE, Config, Key, is_third_party
from ..analysis.stage.fields import is_required
from ..analysis.stage.operations import model_of, replay
from ..analysis.stage.verdict import BREAKS, UNKNOWN_EFFECT, Kind, Verdict, ambiguous
from .advice import INSTEAD, rules_of
from .inference import GENERATED, QUESTION, Inference, Origin, regenerating
from .reviewer import Reviewer
from .run_sql import sql_of
from .waiting import deferred

_REMOVING_SQL = re.compile(r"(?i)\bDROP\s+(?:TABLE|COLUMN)\b|\bALTER\s+TABLE\b[^;]*\bRENAME\b")
_ASKED = "stage-question"
_STALE_FILL = "stale-fill"
_WHEN = {Kind.PRE_DEPLOY: "before the deployment", Kind.POST_DEPLOY: "after the deployment"}
CHOICE = '"pre_deploy" if old code can live with that, or "post_deploy" if new code can work without it'


class Finding(NamedTuple):
    key: Key
    origin: Origin
    operation: int  # -1 for the whole migration
    rule: str
    why: str  # continues "it ..."
    advice: str = ""  # replaces the general advice for the rule

    @property
    def breaks(self) -> bool:
        return self.rule in BREAKS

    @property
    def refuses(self) -> bool:
        """Whether ``migrate --pre-deploy`` stops. The third-party fallback is a guess, which any known danger overrules."""
        if self.origin is Origin.THIRD_PARTY_FALLBACK:
            return self.rule != "loosen-constraint"
        return self.breaks and self.origin is not Origin.AUTHOR

    def summary(self) -> str:
        return f"{'breaks a release' if self.breaks else 'needs a decision'}: it {self.why}"

    def hint(self) -> str:
        if self.rule == _STALE_FILL and self.origin is Origin.THIRD_PARTY_FALLBACK:
            return f'Add "{".".join(self.key)}": "post_deploy" to {OVERRIDE}. New code reads NULL from the field until then.'
        if self.rule == _STALE_FILL:
            return "Fill those rows before the post-deploy stage, or in a post-deploy migration before this one."
        if is_third_party(self.key[0]) and Config().override(self.key):
            return "Your settings choose its stage. To avoid the failure, stop the old release and run migrate without --pre-deploy."
        if is_third_party(self.key[0]):
            return (
                f'Add "{".".join(self.key)}" to {OVERRIDE}, with {CHOICE}. If neither can, stop the old release and run migrate without '
                "--pre-deploy."
            )
        if self.breaks:
            fix = self.advice or INSTEAD[self.rule]
            return f"{fix} To accept it, add this comment to the migration: # syzygy:ignore-file {self.rule} because REASON"
        if self.origin is Origin.MAKEMIGRATIONS:
            return f"If its stage is still right, delete the line that sets {GENERATED}."
        return self.advice or f"Set stage in its class: {CHOICE}."


def only_late_advice(inference: Inference, key: Key) -> str:
    """The hint for a question that "pre_deploy" cannot answer, because the migration follows a post-deploy one. Otherwise empty."""
    reasons = deferred(inference)
    blockers = sorted(reason for parent in inference.graph.node_map[key].parents for reason in reasons.get(parent.key, ()))
    if not blockers:
        return ""
    return (
        f'If new code can work without it, set stage = "post_deploy" in its class. It must run after {".".join(blockers[-1])}, which is '
        "post-deploy. Otherwise, deploy it in a later release than that one."
    )


def review_each(inference: Inference, keys: AbstractSet[Key]) -> List[Finding]:
    """Judges each of these migrations as a release of its own."""
    found = _open(inference, _objections(inference, inference.ordered, _stages(inference, keys), together=False))
    return [one for one in found if not _needs_whole_release(one, inference.graph.nodes[one.key])]


def review_release(inference: Inference, applied: AbstractSet[Key], pending: AbstractSet[Key]) -> List[Finding]:
    """Judges the pending migrations together, so that what they create is known to be unused by old code."""
    ordered = [migration for migration in inference.ordered if _key(migration) in applied or _key(migration) in pending]
    stages = _stages(inference, pending)
    return _open(inference, [*_objections(inference, ordered, stages, together=True), *_unfilled(inference, ordered, stages)])


def review_in(inference: Inference, stages: Mapping[Key, Kind]) -> List[Finding]:
    """For the linter: every known danger of running these migrations in these stages, regardless of declared stages and ignore comments."""
    found = _objections(inference, inference.ordered, stages, together=False)
    return [
        one for one in found if one.rule not in (UNKNOWN_EFFECT, _ASKED) and not _needs_whole_release(one, inference.graph.nodes[one.key])
    ]


def _key(migration: Any) -> Key:
    return migration.app_label, migration.name


def _stages(inference: Inference, keys: AbstractSet[Key]) -> Dict[Key, Kind]:
    """One that fits either stage may be deferred, so it cannot rely on what is new."""
    kinds = {key: inference.verdict(key).kind for key in keys if not inference.config.is_historical(key)}
    return {key: Kind.POST_DEPLOY if kind in (Kind.POST_DEPLOY, Kind.EITHER) else Kind.PRE_DEPLOY for key, kind in kinds.items()}


def _objections(inference: Inference, ordered: List[Any], stages: Mapping[Key, Kind], together: bool) -> Iterator[Finding]:
    """What does not fit the stage, for each migration that has one in `stages`."""
    if not stages:
        return
    packages = filter(is_third_party, {app for app, _ in stages})
    reviewer = Reviewer(inference.empty_state(), inference.empty_state(), inference.connection, packages)
    for migration in ordered if together else ():
        _apply(migration, reviewer.final)
    for migration in ordered:
        key = _key(migration)
        if not together:
            _apply(migration, reviewer.final)
            reviewer.new_fields.clear()
            if not migration.initial:  # an app with circular dependencies has several initial migrations
                reviewer.new_models.clear()
        reviewer.begin(migration)
        if key not in stages or getattr(migration, "finished_by", False):  # its steps are divided between the stages
            _apply(migration, reviewer.state)
            continue
        for number, verdict in (*_of_operations(reviewer, migration, stages[key]), *_of_whole(inference, migration, stages[key])):
            first = regenerating(migration, verdict.rule) if verdict.rule in BREAKS else ""
            advice = f"{first}{INSTEAD[verdict.rule]}" if first else verdict.advice
            yield Finding(key, inference.origin(key), number, verdict.rule, verdict.why, advice)


def _apply(migration: Any, state: Any) -> None:
    for operation in migration.operations:
        replay(state, migration.app_label, operation)


def _of_operations(reviewer: Reviewer, migration: Any, stage: Kind) -> Iterator[Tuple[int, Verdict]]:
    """Also applies the migration to the reviewer's state."""
    app, new = migration.app_label, (reviewer.new_models, reviewer.new_fields)
    if stage is Kind.POST_DEPLOY:  # by then, running code uses what the pre-deploy stage created
        reviewer.new_models, reviewer.new_fields = set(), set()
    for number, operation in enumerate(migration.operations):
        waiting = reviewer.while_waiting(app, operation) if stage is Kind.POST_DEPLOY else []
        for verdict in (*waiting, *reviewer.verdicts(app, operation)):
            if verdict.kind is Kind.AMBIGUOUS:
                yield number, verdict
            elif verdict.rule and verdict.kind is not stage:
                yield number, verdict._replace(why=f"{verdict.why} {_WHEN[stage]}")
        replay(reviewer.state, app, operation)
    reviewer.new_models, reviewer.new_fields = new


def _of_whole(inference: Inference, migration: Any, stage: Kind) -> Iterator[Tuple[int, Verdict]]:
    """The question that makemigrations left in the file, and the SQL, unless it decided the stage or the author did."""
    key, sql = _key(migration), sql_of(migration)
    if getattr(migration, QUESTION, None):
        yield -1, ambiguous(str(getattr(migration, QUESTION)), _ASKED)._replace(advice=only_late_advice(inference, key))
    if not sql or inference.origin(key) in (Origin.AUTHOR, Origin.INFERENCE):
        return
    verdict = inference.of_sql(key)
    if stage is Kind.PRE_DEPLOY and verdict.kind is not stage and _REMOVING_SQL.search(sql):
        yield -1, ambiguous(f"runs SQL that drops or renames a table or column {_WHEN[stage]}", "drop-column")
    elif verdict.kind not in (stage, Kind.EITHER):
        is_known = verdict.kind is not Kind.AMBIGUOUS and inference.origin(key) is Origin.THIRD_PARTY_FALLBACK
        yield -1, ambiguous(f"{verdict.why} {_WHEN[stage]}", "stage" if is_known else UNKNOWN_EFFECT)


def _unfilled(inference: Inference, ordered: List[Any], stages: Mapping[Key, Kind]) -> Iterator[Finding]:
    """Finds new fields that become NOT NULL after the deployment, while nothing fills the rows that old code has written until then."""
    new_models: Set[Tuple[str, Optional[str]]] = set()
    fills: Dict[Tuple[str, Optional[str], str], Optional[Key]] = {}  # by new field: the last migration that may have filled it
    for key, operation in ((_key(one), operation) for one in ordered if _key(one) in stages for _, operation in flat(one.operations)):
        model, is_late = (key[0], model_of(operation)), stages[key] is Kind.POST_DEPLOY
        if isinstance(operation, migrations.CreateModel):
            new_models.add(model)
        elif isinstance(operation, (migrations.RunPython, migrations.RunSQL)):
            fills = {field: key if field[0] == key[0] else fill for field, fill in fills.items() if not (is_late and field[0] == key[0])}
        elif isinstance(operation, migrations.AddField) and operation.field.null and model not in new_models:
            fills[(*model, operation.name)] = None
        elif isinstance(operation, migrations.AlterField) and is_late and (*model, operation.name) in fills:
            if not inference.has_failed(key) and is_required(operation.field) and not operation.field.has_default():
                yield _stale_fill(inference, key, fills[(*model, operation.name)], f"{model[1]}.{operation.name}")


def _stale_fill(inference: Inference, key: Key, fill: Optional[Key], label: str) -> Finding:
    if fill and inference.origin(fill) is Origin.THIRD_PARTY_FALLBACK:
        why = (
            f"may fill {label}, and before the deployment it would miss the rows that old code writes later, on which {'.'.join(key)} fails"
        )
        return Finding(fill, Origin.THIRD_PARTY_FALLBACK, -1, _STALE_FILL, why)
    why = f"makes the new field {label} NOT NULL without a default, and fails on the rows that old code writes until then"
    return Finding(key, inference.origin(key), -1, _STALE_FILL, why)


def _open(inference: Inference, findings: Iterable[Finding]) -> List[Finding]:
    return [
        one
        for one in findings
        if _is_open(one, inference) and not has_ignore_comment(inference.graph.nodes[one.key], one.operation, one.rule)
    ]


def _is_open(finding: Finding, inference: Inference) -> bool:
    if inference.verdict(finding.key).kind is Kind.AMBIGUOUS:  # the caller reports that it has no stage
        return False
    if finding.breaks or finding.origin is Origin.AUTHOR:
        return finding.breaks
    if finding.origin is Origin.MAKEMIGRATIONS:  # it had no question, so the file was edited
        return finding.rule in (UNKNOWN_EFFECT, _STALE_FILL)
    return finding.rule == _ASKED if getattr(inference.graph.nodes[finding.key], QUESTION, None) else finding.rule != UNKNOWN_EFFECT


def _needs_whole_release(finding: Finding, migration: Any) -> bool:
    """To break a cycle, makemigrations creates or deletes a model in one migration, and its foreign key in another."""
    if finding.origin is not Origin.MAKEMIGRATIONS or finding.rule not in ("add-not-null-column", "drop-not-null-column"):
        return False
    field = getattr(migration.operations[finding.operation], "field", None)
    return field is None or bool(field.is_relation)


def has_ignore_comment(migration: Any, operation: int, rule: str) -> bool:
    source = Source(migration)
    return any(
        ignore.because and source.covers(ignore, operation) and rule in rules_of(name) for ignore in source.ignores for name in ignore.rules
    )
