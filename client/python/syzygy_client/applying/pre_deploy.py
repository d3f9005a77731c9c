"""Stages for ``manage.py migrate``.

- :func:`step_stages` gives the stage of each step of a Django plan, for the release gate and the plan hash.
- :func:`guessed_steps` names the steps whose stage is not to be relied on.
- :func:`pending_stages` gives the stage in which each pending migration will be applied, for the manifest.
- :func:`foresee` tells the linter what ``--pre-deploy`` would refuse.
- :func:`pre_deploy_executor` derives an executor whose plan is the pre-deploy part.
- :class:`PreDeployOption` adds ``--pre-deploy`` to a ``migrate`` command.
"""

import itertools
from contextlib import suppress
from typing import AbstractSet, Any, Callable, Dict, Iterable, Iterator, List, NamedTuple, NoReturn, Optional, Set, Tuple, Type

from django.apps import apps
from django.core.management.base import BaseCommand, CommandParser
from django.core.management.commands import migrate as django_migrate
from django.db.migrations import RunSQL, SeparateDatabaseAndState
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader

from ..analysis.stage.config import AFTER, OVERRIDE, THIRD_PARTY_FALLBACK, Key, is_third_party, uses_django_syzygy
from ..analysis.stage.verdict import Kind, Verdict, pre
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN
from ..database.first_deployment import application_tables, applied_by_siblings
from ..database.postponed_operations import origins
from ..errors import SyzygyError
from ..judging.findings import Finding, review_release
from ..judging.history import history_of
from ..judging.inference import Inference, Origin, remedy
from ..judging.losses import CONTENT_TYPE, Loss, losses, of_release, renames_in, unanswered
from ..judging.order import Advice, Division, divide, keeping_values, order_advice
from ..judging.run_sql import EXIT_NO_PLAN
from ..judging.temporary_keys import TemporaryKeys
from ..judging.waiting import deferred
from .begun_removals import begun_removals, may_read_removals, record_removals
from .old_code.delete_actions import kept_actions
from .old_code.keeping import keeping
from .package_removals import is_kept, is_loosened, removal_recipes
from .package_settings import package_settings
from .run_mode import RunMode

DjangoPlan = List[Tuple[Any, bool]]  # migrations, each with whether it is reverted
Lacked = Callable[[Iterable[Any]], Iterable[Tuple[str, str]]]  # of these migrations, the IDs that a running release lacks, with its name

STEP_STAGES = {Kind.PRE_DEPLOY: PRE_DEPLOY, Kind.EITHER: PRE_DEPLOY, Kind.POST_DEPLOY: POST_DEPLOY, Kind.AMBIGUOUS: UNKNOWN}
_UNDETERMINED = "the pre-deploy migrations cannot be determined; nothing was applied"


class AmbiguousPlan(SyzygyError):
    """The pending migrations cannot be divided into a pre-deploy and a post-deploy part."""

    code = EXIT_NO_PLAN


class DropsValues(AmbiguousPlan):
    """Applying both stages at once is no way out: it would drop a table or column that a later migration adds again."""


class _Unused(NamedTuple):
    """What no old code can be using."""

    database: bool  # it is empty, so this is the first deployment
    new_apps: Set[str]  # they have no applied migration and no table
    apps: Set[str]  # the new apps without operations that are meant for other tables
    former_apps: Set[str]  # in the history, but not installed. A new app may be one of them under another label

    def is_surely_new(self, app: str) -> bool:
        return self.database or (app in self.new_apps and not self.former_apps)


class Foreseen(NamedTuple):
    """What ``migrate --pre-deploy`` would refuse, apart from ambiguous stages and losses."""

    blocked: Dict[Key, Key]  # each pre-deploy migration with the post-deploy one before it
    findings: List[Finding]


def foresee(inference: Inference, release: AbstractSet[Key], waiting: AbstractSet[Key] = frozenset()) -> Foreseen:
    """Plans without a database, for one that lacks the release, and the `waiting` migrations of earlier releases."""
    applied = set(inference.graph.nodes) - release
    if all(is_third_party(app) for app, _ in applied):  # probably a first deployment
        return Foreseen({}, [])
    new_apps = {app for app, _ in release} - {app for app, _ in applied}
    unused = _Unused(False, new_apps, new_apps - _may_change_other_tables(inference.graph), set())
    plan = [(migration, False) for migration in inference.ordered if _key(migration) in release or _key(migration) in waiting]
    division = _divided(inference, plan, _verdicts(inference, plan, unused))
    findings = _findings(inference, applied, set(release), unused)
    return Foreseen(division.blocked, [finding for finding in findings if finding.refuses])


def step_stages(connection: Any, plan: DjangoPlan) -> List[str]:
    """PRE_DEPLOY, POST_DEPLOY or UNKNOWN (of :mod:`syzygy_client.daemon.plan`) for each step of a plan that was made without ``--pre-deploy``.

    Reverting inverts the stage. django-syzygy decides if it is installed; otherwise stages are inferred, whether or not SYZYGY_STAGES is
    set. The steps of a ``--pre-deploy`` plan are all PRE_DEPLOY, and need no call.
    """
    if uses_django_syzygy():
        return [_stage_in_django_syzygy(migration, backward) for migration, backward in plan]
    if not plan:
        return []
    loader = _loader_for(connection, plan)
    inference = Inference(loader, connection)
    unsafe = _unsafe(inference, loader, {_key(migration) for migration, backward in plan if not backward})
    known = set(loader.graph.nodes) - unsafe
    return [
        STEP_STAGES[_directed(inference, migration, backward).kind] if _key(migration) in known else UNKNOWN for migration, backward in plan
    ]


def guessed_steps(connection: Any, plan: DjangoPlan) -> List[str]:
    """The IDs of the steps that ``--pre-deploy`` would refuse, although :func:`step_stages` calls them PRE_DEPLOY, as plan hashes require."""
    has_rename = any(renames_in(operation) for migration, _ in plan for operation in migration.operations)
    if uses_django_syzygy() or not (has_rename or any(is_third_party(migration.app_label) for migration, _ in plan)):
        return []
    loader = _loader_for(connection, plan)
    inference = Inference(loader, connection)
    pending = {_key(migration) for migration, backward in plan if not backward} & set(loader.graph.nodes)
    keys = _guesses(inference, pending, _unused(loader, connection))
    if has_rename and set(step_stages(connection, plan)) == {PRE_DEPLOY}:  # otherwise the release gate holds the whole plan
        keys += (one.key for one in _detaching(inference, loader, pending))
    return [".".join(key) for key in keys]


def _detaching(inference: Inference, loader: Any, keys: Set[Key]) -> List[Loss]:
    unapplied = set(loader.graph.nodes) - set(loader.applied_migrations)
    return [one for one in losses(inference, unapplied) if one.key in keys and one.rule == CONTENT_TYPE and one.refuses]


def refuse_guesses(connection: Any, plan: DjangoPlan, why: str) -> NoReturn:
    """For a plan with :func:`guessed_steps`. `why`: how old code may still run."""
    loader = _loader_for(connection, plan)
    inference, unused = Inference(loader, connection), _unused(loader, connection)
    keys = {_key(migration) for migration, _ in plan} & set(loader.graph.nodes)
    problems = list(_described_losses(_detaching(inference, loader, keys)))
    if guesses := _guesses(inference, keys, unused):
        problems.append(_not_guessing(inference, guesses, unused))
    raise AmbiguousPlan("\n".join([f"{why}, and the release gate would not hold these migrations; nothing was applied", *problems]))


def pending_stages(connection: Any, loader: Any) -> Dict[str, str]:
    """By step ID, for the unapplied migrations in the loader's graph.

    A migration that fits either stage is post-deploy if ``--pre-deploy`` defers it behind a post-deploy one. Once that one is applied, it
    is left out: the daemon compares the regions' manifests, and another region may have sent its own earlier.
    """
    graph = loader.graph
    pending = dict.fromkeys(key for leaf in graph.leaf_nodes() for key in graph.forwards_plan(leaf) if key not in loader.applied_migrations)
    if uses_django_syzygy():
        return {".".join(key): _stage_in_django_syzygy(graph.nodes[key], False) for key in pending}
    inference = Inference(loader, connection)
    unsafe = _unsafe(inference, loader, set(pending))
    kinds = {key: Kind.AMBIGUOUS if key in unsafe else inference.verdict(key).kind for key in pending}
    may_wait = deferred(inference) if Kind.EITHER in kinds.values() else {}
    stages: Dict[Key, str] = {}
    for key, kind in kinds.items():
        if kind is not Kind.EITHER:
            stages[key] = STEP_STAGES[kind]
        elif any(stages.get(parent.key) == POST_DEPLOY for parent in graph.node_map[key].parents):
            stages[key] = POST_DEPLOY
        elif key not in may_wait:
            stages[key] = PRE_DEPLOY
    return {".".join(key): stage for key, stage in stages.items()}


def pre_deploy_executor(
    base: Type[MigrationExecutor], warn: Optional[Callable[[str], None]], lacked: Optional[Lacked] = None, only_reads: bool = False
) -> Type[MigrationExecutor]:
    """An executor that plans only the pre-deploy steps, or raises :class:`AmbiguousPlan`. Without `warn`, it does not judge the release.

    Use one class for a whole command. It judges the release, and notes which apps are new, only when it first plans. A party that takes over
    in the middle of a deployment therefore plans the same remaining steps.
    """

    class PreDeployExecutor(keeping(base, warn)):  # type: ignore[misc]
        unused: Optional[_Unused] = None
        deferred: Set[Key] = set()  # by a first deployment
        begun: Optional[Set[Key]] = None  # the removals that ship with their post-deploy copies, once the release is judged

        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start or not plan:
                return plan
            unused = PreDeployExecutor.unused or _unused(self.loader, self.connection)
            inference, is_first = Inference(self.loader, self.connection), PreDeployExecutor.unused is None
            if not unused.database:
                plan, asked = _pre_deploy_plan(inference, self.loader, plan, unused, warn if is_first else None, only_reads)
                if warn and is_first:
                    PreDeployExecutor.begun = {one.key for one in asked if one.has_late_copy}
            elif warn and is_first:
                PreDeployExecutor.deferred = _deferred_at_first(inference, [migration for migration, _ in plan], lacked, warn)
            elif not warn and not is_first:  # the process that applies a first deployment may have deferred the rest
                with suppress(AmbiguousPlan):
                    plan = plan if _pre_deploy_plan(inference, self.loader, plan, _unused(self.loader, self.connection), None)[0] else []
            PreDeployExecutor.unused = unused
            return [step for step in plan if _key(step[0]) not in PreDeployExecutor.deferred]

        def migrate(self, targets: Any, plan: Optional[DjangoPlan] = None, *args: Any, **named: Any) -> Any:
            if plan and PreDeployExecutor.begun is not None:
                record_removals(self.connection, PreDeployExecutor.begun)
            return super().migrate(targets, plan, *args, **named)

    return PreDeployExecutor


class PreDeployOption(BaseCommand):
    """A mixin, to be listed before a command that derives from Django's ``migrate``. The option's name is ``pre_deploy``."""

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        parser.add_argument("--pre-deploy", action="store_true", help="Apply only the migrations that are compatible with the old code.")

    def handle(self, *args: Any, **options: Any) -> Any:
        original = django_migrate.MigrationExecutor  # Django's command has no other hook for its executor
        if options.get("pre_deploy"):
            mode = RunMode.of(options)
            warn = (lambda text: self.stderr.write(f"syzygy: warning: {text}")) if mode.judges_release else None
            django_migrate.MigrationExecutor = pre_deploy_executor(original, warn, only_reads=mode.only_reads)
        try:
            return super().handle(*args, **options)
        finally:
            django_migrate.MigrationExecutor = original


def _key(migration: Any) -> Key:
    return migration.app_label, migration.name


def _loader_for(connection: Any, plan: DjangoPlan) -> Any:
    loader = MigrationLoader(connection)
    if any(_key(migration) not in loader.graph.nodes for migration, _ in plan):  # the target is inside a squashed migration
        return MigrationLoader(connection, replace_migrations=False)
    return loader


def _directed(inference: Inference, migration: Any, backward: bool) -> Verdict:
    verdict = inference.verdict(_key(migration))
    return verdict.reverted() if backward else verdict


def _stage_in_django_syzygy(migration: Any, backward: bool) -> str:
    from syzygy.exceptions import AmbiguousStage
    from syzygy.plan import must_post_deploy_migration

    try:
        return POST_DEPLOY if must_post_deploy_migration(migration, backward) else PRE_DEPLOY
    except AmbiguousStage:
        return UNKNOWN


def _unused(loader: Any, connection: Any) -> _Unused:
    tables = application_tables(connection)
    in_use: Set[str] = {app for app, _ in loader.applied_migrations}
    in_use.update(model._meta.app_label for model in apps.get_models() if model._meta.db_table in tables)
    new_apps = set(loader.migrated_apps) - in_use
    replaced = {tuple(key) for migration in loader.disk_migrations.values() for key in migration.replaces}  # Django records these, too
    former_apps = {app for app, _ in set(loader.applied_migrations) - replaced} - set(apps.app_configs)
    return _Unused(not tables and not in_use, new_apps, new_apps - _may_change_other_tables(loader.graph), former_apps)


def _may_change_other_tables(graph: Any) -> Set[str]:
    return {
        app
        for (app, _), migration in graph.nodes.items()
        if any(isinstance(operation, (RunSQL, SeparateDatabaseAndState)) for operation in migration.operations)
    }


def _guesses(inference: Inference, pending: Set[Key], unused: _Unused) -> List[Key]:
    return [key for key in sorted(pending) if not unused.is_surely_new(key[0]) and inference.is_guess(key)]


def _findings(inference: Inference, applied: Iterable[Key], pending: Set[Key], unused: _Unused) -> List[Finding]:
    if unused.database or not pending:
        return []
    return [one for one in review_release(inference, set(applied), pending) if one.key[0] not in unused.apps]


def _unsafe(inference: Inference, loader: Any, pending: Set[Key]) -> Set[Key]:
    """The migrations that must not pass the release gate as pre-deploy: their author did not choose that stage, and old code may fail."""
    unconfirmed = {
        key
        for key in pending & set(loader.graph.nodes)
        if inference.origin(key) in (Origin.MAKEMIGRATIONS, Origin.THIRD_PARTY_FALLBACK) and inference.verdict(key).kind is Kind.PRE_DEPLOY
    }
    findings = _findings(inference, loader.applied_migrations, pending, _unused(loader, inference.connection)) if unconfirmed else []
    return unconfirmed & {one.key for one in findings if one.refuses}


def _pre_deploy_plan(
    inference: Inference, loader: Any, plan: DjangoPlan, unused: _Unused, warn: Optional[Callable[[str], None]], only_reads: bool = False
) -> Tuple[DjangoPlan, List[Loss]]:
    """Also returns the questions about the release, including those that are answered."""
    pending = {_key(migration) for migration, backward in plan if not backward}
    findings = _findings(inference, loader.applied_migrations, pending, unused) if warn else []
    verdicts = _verdicts(inference, plan, unused)
    steps, problems = _pre_deploy_part(inference, plan, verdicts)
    problems += (f"detail: {text}" for text in _described([one for one in findings if one.refuses]))
    problems += removal_recipes(inference, loader, findings)
    asked: List[Loss] = []
    if warn and pending and not problems:  # until then, the stages are not final
        unapplied = set(loader.graph.nodes) - set(loader.applied_migrations)  # the whole release, also if the command names a target
        is_unknown = only_reads and not may_read_removals(inference.connection)  # some have begun, or the table would not exist
        begun = set(unapplied) if is_unknown else begun_removals(inference.connection)
        begun |= {key for key in unapplied if origins(loader.graph.nodes[key]) & begun}
        asked = of_release(inference, unapplied, {_key(migration) for migration, _ in steps}, begun)
    left = unanswered(inference, asked)
    problems += _described_losses([one for one in left if one.refuses])
    if warn and (guesses := _guesses(inference, pending, unused)):
        problems.append(_not_guessing(inference, guesses, unused))
    if problems and (hint := keeping_values(inference, pending)):
        raise DropsValues("\n".join([_UNDETERMINED, *problems, *([] if any(hint in one for one in problems) else [f"hint: {hint}"])]))
    if problems:
        if not all(is_third_party(app) for app, _ in pending):  # the hints for a package say that themselves
            problems.append("hint: To accept downtime instead, stop the old release and run migrate without --pre-deploy.")
        forward = {_key(migration): verdict for (migration, backward), verdict in zip(plan, verdicts) if not backward}
        if warn and (settings := package_settings(inference, loader, forward, unused.apps)):
            problems.append(settings)
        raise AmbiguousPlan("\n".join([_UNDETERMINED, *problems]))
    guessed = [key for key in sorted(pending) if key[0] not in unused.apps and inference.origin(key) is Origin.THIRD_PARTY_FALLBACK]
    if warn:
        for text in _described(_not_prevented(inference, loader, findings, pending, {_key(migration) for migration, _ in steps})):
            warn(text)
        for text in _exempt_removals(inference, {_key(migration) for migration, _ in steps} & pending):
            warn(text)
        for loss in left:
            warn(f"{'.'.join(loss.key)} {loss.summary()}.\nhint: {loss.hint()}")
        if guessed:
            warn(
                f"these migrations take their stage from {THIRD_PARTY_FALLBACK}: {', '.join('.'.join(key) for key in guessed)}.\n"
                f"hint: To choose another stage, add the migration to {OVERRIDE}."
            )
    return steps, asked


def _not_prevented(inference: Inference, loader: Any, findings: List[Finding], pending: Set[Key], early: Set[Key]) -> List[Finding]:
    """Leaves out the failures that the run prevents, as by keeping something for the deployment."""
    left = [one for one in findings if not (is_kept(inference, loader, one) or is_loosened(inference, loader, one))]
    about_keys = [one for one in left if one.rule == "loosen-constraint"]
    if not about_keys:
        return left
    keys = TemporaryKeys(inference, pending, early, kept_actions(inference.connection))
    return [one for one in left if not (one in about_keys and keys.cover(one.key, one.operation))]


def _exempt_removals(inference: Inference, early: Set[Key]) -> Iterator[str]:
    """The setting is meant for applied migrations, and nothing else judges those that it covers."""
    exempt = set(filter(inference.config.is_historical, early))
    for drop in history_of(inference).drops if exempt else ():
        if drop.at.key in exempt and drop.discards_values(early):
            yield (
                f"{'.'.join(drop.at.key)} removes {drop.label} before the deployment, because {AFTER} covers it. Old code that uses it fails.\n"
                f'hint: Lower {AFTER}["{drop.at.key[0]}"] to the last migration that production has applied.'
            )


def _described_losses(found: List[Loss]) -> Iterator[str]:
    for hint, group in itertools.groupby(found, Loss.hint):
        yield "\n".join([*(f"detail: {'.'.join(one.key)} {one.summary()}." for one in group), f"hint: {hint}"])


def _deferred_at_first(inference: Inference, pending: List[Any], lacked: Optional[Lacked], warn: Callable[[str], None]) -> Set[Key]:
    """A first deployment applies both stages, except for the migrations that old code may lack and those that depend on them."""

    def gated() -> Iterator[Any]:  # judging a whole history is slow, and rarely needed
        return (one for one in pending if STEP_STAGES[inference.verdict(_key(one)).kind] != PRE_DEPLOY)

    own = next((one for one in pending if not is_third_party(one.app_label)), pending[0])
    siblings = applied_by_siblings(inference.connection, own)
    why = {step: f"the running release {release} lacks it" for step, release in lacked(gated())} if lacked else {}
    for one in gated() if siblings else ():
        if siblings and _key(one) not in siblings and not (one.replaces and siblings.issuperset(map(tuple, one.replaces))):
            why[str(one)] = "no other schema of this database has applied it"
    if not why:
        return set()
    later: Set[Key] = set()
    for one in pending:
        if str(one) in why or any(parent.key in later for parent in inference.graph.node_map[_key(one)].parents):
            later.add(_key(one))
    plan = [(one, False) for one in pending if _key(one) in later]
    problems = _pre_deploy_part(inference, plan, [inference.verdict(_key(one)) for one, _ in plan])[1]
    reasons = [f"this first deployment defers {step}, because {reason}" for step, reason in why.items()]
    if problems:
        hint = "hint: If old code never uses this schema, run migrate without --pre-deploy."
        details = (f"detail: {reason}." for reason in reasons)
        raise AmbiguousPlan("\n".join([_UNDETERMINED, *details, *problems, hint]))
    for reason in reasons:
        warn(reason)
    return later


def _verdicts(inference: Inference, plan: DjangoPlan, unused: _Unused) -> List[Verdict]:
    return [
        pre("belongs to a new app") if _runs_as_new(inference, _key(migration), unused) else _directed(inference, migration, backward)
        for migration, backward in plan
    ]


def _divided(inference: Inference, plan: DjangoPlan, verdicts: List[Verdict]) -> Division:
    return divide(inference, ((_key(migration), backward, verdict) for (migration, backward), verdict in zip(plan, verdicts)))


def _runs_as_new(inference: Inference, key: Key, unused: _Unused) -> bool:
    """Whether the migration is pre-deploy whatever it does, because no old code uses its app."""
    if key[0] not in unused.apps:
        return False
    if inference.declared(key):
        return inference.origin(key) is not Origin.AUTHOR
    return unused.is_surely_new(key[0]) or not (is_third_party(key[0]) and inference.unknown_effect(key))


def _not_guessing(inference: Inference, guesses: List[Key], unused: _Unused) -> str:
    lines = [
        f"detail: {'.'.join(key)} belongs to an installed package and has no stage: it {inference.unknown_effect(key)}." for key in guesses
    ]
    lines += (
        f"detail: {app} has no applied migration, but may be a new label of an app that is in the history and no longer installed: "
        f"{', '.join(sorted(unused.former_apps))}. If it is not, choose pre_deploy."
        for app in sorted({app for app, _ in guesses} & unused.new_apps)
    )
    entries = ", ".join(f'"{".".join(key)}": STAGE' for key in guesses)
    return "\n".join(
        [
            *lines,
            f"hint: Read the code and the package's release notes, then add {entries} to {OVERRIDE}, where STAGE is one of:",
            '  "pre_deploy"   It runs while old code is serving. Old code must be able to read its result, and it misses the rows that old '
            "code writes afterwards.",
            '  "post_deploy"  It runs after old code has stopped, and sees all rows. Until then, new code must work without it.',
            "If neither fits, stop the old release and run migrate without --pre-deploy.",
        ]
    )


def _described(findings: List[Finding]) -> Iterator[str]:
    """Findings that share a hint are listed above it."""
    for hint, group in itertools.groupby(findings, Finding.hint):
        yield "\n".join([*(f"{'.'.join(one.key)} {one.summary()}." for one in group), f"hint: {hint}"])


def _pre_deploy_part(inference: Inference, plan: DjangoPlan, verdicts: List[Verdict]) -> Tuple[DjangoPlan, List[str]]:
    """The steps, and the problems that prevent applying them."""
    division = _divided(inference, plan, verdicts)
    judged = {_key(migration): (migration, verdict) for (migration, _), verdict in zip(plan, verdicts)}
    problems: List[str] = []
    for (migration, backward), verdict in zip(plan, verdicts):
        if verdict.kind is Kind.AMBIGUOUS:
            problems.append(f"detail: the stage of {migration} is ambiguous: it {verdict.why}.\nhint: {_remedy(migration, verdict)}")
        elif blocker := division.blocked.get(_key(migration)):
            advice = None if backward else order_advice(inference, _key(migration), blocker, judged.keys())
            problems.append(_wrong_order(migration, verdict, *judged[blocker], advice))
    early = set(division.early)
    return [step for step in plan if _key(step[0]) in early], problems


def _remedy(migration: Any, verdict: Verdict) -> str:
    squash = "Deploy the migrations that it replaces first, and the squashed one in a later release. Otherwise: "
    return (squash if migration.replaces and not is_third_party(migration.app_label) else "") + remedy(migration, verdict)


def _wrong_order(migration: Any, verdict: Verdict, blocker: Any, its_verdict: Verdict, advice: Optional[Advice]) -> str:
    if advice and advice.is_specific:
        hint = advice.text
    elif is_third_party(blocker.app_label):
        hint = (
            f'If new code can work without the first, add "{migration}": "post_deploy" to {OVERRIDE}. If old code can live with the second, '
            f'add "{blocker}": "pre_deploy". Otherwise, stop the old release and run migrate without --pre-deploy.'
        )
    else:
        hint = (
            f"Apply {blocker} first, in the post-deploy stage of a release that lacks {migration}. Or reorder the two migrations, or give "
            f"both the same stage with the stage attribute or {OVERRIDE}. If no old code is running, run migrate without --pre-deploy."
        )
    return (
        f"detail: {migration} is pre-deploy (it {verdict.why}), but must run after {blocker}, which is post-deploy (it {its_verdict.why}).\n"
        f"hint: {hint}"
    )
