"""The system check that reports migrations that cannot ship. ``manage.py check --tag migrations`` runs it alone. It needs SYZYGY_STAGES.

Migrations from before ``makemigrations`` wrote stages are only required to have one: they are probably applied. The database is queried only
if a migration has no stage, or a recent one depends on a post-deploy one, may lose data, adds a unique key, or has stale steps.
"""

import json
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Dict, Iterable, Iterator, List, Optional, Sequence, Set

from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, Error, connections
from django.db.migrations.exceptions import BadMigrationError, CircularDependencyError, NodeNotFoundError
from django.db.migrations.loader import MigrationLoader

from ..analysis.loop_form import FORM, why_malformed
from ..analysis.stage.config import ACCEPTED, AFTER, Key, enabled, is_third_party, number_of
from ..analysis.stage.verdict import Kind
from ..errors import ConfigurationError
from ..online.binding import RECENT_MIGRATIONS, stale_steps
from ..online.in_tests import is_test_database
from ..online.migration import verify
from ..online.steps_file import StepsError
from .findings import review_each
from .history import history_of
from .inference import GENERATED, QUESTION, Inference, remedy
from .lingering_keys import LINGERING_RULES
from .losses import LATE_COPY, MISSED, SHARED_DEFAULT, losses, of_each_fill, of_unknown_releases, unanswered
from .order import keeping_values, order_advice
from .waiting import deferred

_NO_STAGE = "syzygy_client.E100"
_only_settings: ContextVar[bool] = ContextVar("only_settings", default=False)


@contextmanager
def without_verdicts() -> Iterator[None]:
    """For the commands that judge migrations themselves, and must be able to run while a question is open."""
    token = _only_settings.set(True)
    try:
        yield
    finally:
        _only_settings.reset(token)


def check_stages(app_configs: Optional[Sequence[Any]] = None, **_: Any) -> List[checks.CheckMessage]:
    try:
        return list(_messages(app_configs)) if enabled() else []
    except ConfigurationError as error:
        return [checks.Error(str(error), id="syzygy_client.E101")]


def objections(loader: Any, connection: Any, program: str, key: Key) -> List[checks.CheckMessage]:
    """What the system check would report about this migration, whether or not ``makemigrations`` wrote it."""
    inference = Inference(loader, connection, program)
    found = [one for one in losses(inference, {key}) if one.name or one.rule in (MISSED, SHARED_DEFAULT, *LINGERING_RULES)]
    asked = [checks.Warning(f"This migration {one.summary()}.", one.hint(), ".".join(key)) for one in found]
    return [*_without_stage(inference, {key}), *_with_findings(inference, {key}), *_behind_post_deploy(inference, {key}), *asked]


def _messages(app_configs: Optional[Sequence[Any]]) -> Iterator[checks.CheckMessage]:
    try:
        loader = MigrationLoader(None, ignore_no_migrations=True)
    except (BadMigrationError, CircularDependencyError, NodeNotFoundError):
        return  # migrate and makemigrations report a broken graph, and other commands work without one
    if loader.detect_conflicts():
        return  # makemigrations --merge must be able to run
    inference = Inference(loader, connections[DEFAULT_DB_ALIAS])
    labels = None if app_configs is None else {config.label for config in app_configs}
    keys = {key for key in loader.graph.nodes if labels is None or key[0] in labels}
    for key in keys:
        inference.declared(key)  # rejects an invalid stage attribute
    if not _only_settings.get():
        keys = {key for key in keys if not loader.graph.nodes[key].replaces}  # a squash spans releases, so no stage can fit it
        judged = keys & _written_with_stages(inference)
        yield from _summarized(inference, keys - judged, [*_without_stage(inference, keys), *_losing_data(inference, keys)])
        yield from _with_stale_steps(inference, keys)
        yield from _with_malformed_loops(inference, keys)
        yield from _with_findings(inference, judged)
        yield from _behind_post_deploy(inference, judged)
    known = {*loader.migrated_apps, *(".".join(key) for key in loader.disk_migrations)}
    entries: Dict[str, Iterable[str]] = {**inference.config.stages, AFTER: inference.config.after, ACCEPTED: inference.config.accepted}
    for setting, names in entries.items():
        for name in sorted(set(names) - known):
            hint = 'Use an app label or a full name, such as "shop.0007_order_number", or remove the entry.'
            yield checks.Warning(f'{setting}["{name}"] matches no migration.', hint=hint, id="syzygy_client.W101")


def _written_with_stages(inference: Inference) -> Set[Key]:
    """The project's migrations from the first one in each app into which ``makemigrations`` wrote a stage or a question."""
    found: Set[Key] = set()
    for migration in inference.ordered:
        node = inference.graph.node_map[migration.app_label, migration.name]
        follows = any(parent.key in found and parent.key[0] == migration.app_label for parent in node.parents)
        if follows or hasattr(migration, GENERATED) or hasattr(migration, QUESTION):
            found.add(node.key)
    return {key for key in found if not is_third_party(key[0])}


def _summarized(inference: Inference, older: Set[Key], messages: List[checks.CheckMessage]) -> List[checks.CheckMessage]:
    """Replaces the messages about the history from before the installation by one, with the smallest setting that ends them."""
    history = {".".join(key): key for key in older if key[0] not in inference.config.after and number_of(key[1]) is not None}
    if any(one.id == _NO_STAGE and one.obj in history for one in messages) and (applied := applied_in(inference.connection)):
        history = {name: key for name, key in history.items() if key in applied}
    errors = [one for one in messages if one.id == _NO_STAGE and one.obj in history]
    if not errors:
        return messages
    after = dict(inference.config.after)
    for app, name in (history[one.obj] for one in messages if one.obj in history):
        after[app] = max(after.get(app, 0), number_of(name) or 0)
    setting = (
        "The setting must cover only migrations that production has applied: migrate --pre-deploy runs those that it covers, even a "
        f"removal.\n{AFTER} = {json.dumps({app: f'{number:04}' for app, number in sorted(after.items())})}"
    )
    if len(errors) == 1:  # it may as well be new
        summary = checks.Error(errors[0].msg, f"{errors[0].hint} {setting}", errors[0].obj, _NO_STAGE)
    else:
        summary = checks.Error(
            f"{len(errors)} existing migrations have no stage, such as {errors[-1].obj}. Those that are deployed need none.",
            f"Add the line below to your settings, with a lower number for an app whose migrations are not all deployed. {setting}",
            id=_NO_STAGE,
        )
    return [summary, *(one for one in messages if one.obj not in history)]


def _without_stage(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    for key in sorted(keys):
        verdict = inference.verdict(key)
        if verdict.kind is not Kind.AMBIGUOUS:
            continue
        message, name = f"The stage of this migration is ambiguous: it {verdict.why}.", ".".join(key)
        hint = remedy(inference.graph.nodes[key], verdict)
        if inference.lacks_program(key):  # not an error, which would stop every command on a machine that only serves
            yield checks.Warning(message, hint=hint, obj=name, id="syzygy_client.W102")
        elif inference.has_failed(key):  # Django can run it, so the fault is not the project's
            yield checks.Warning(message, hint=hint, obj=name, id="syzygy_client.W104")
        else:
            hint = f"{hint} To exempt migrations that every database has applied, set {AFTER}."
            yield checks.Error(message, hint=hint, obj=name, id=_NO_STAGE)


def _with_findings(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    for finding in review_each(inference, keys):
        yield checks.Error(f"This migration {finding.summary()}.", finding.hint(), ".".join(finding.key), "syzygy_client.E102")


def _with_stale_steps(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    for key in sorted(keys):
        try:
            verify(inference.graph.nodes[key])
        except StepsError as error:
            message, _, hint = str(error).partition("\nhint: ")
            yield checks.Error(f"Its steps cannot be used: {message}.", hint, ".".join(key), "syzygy_client.E105")
    stale = stale_steps(inference, keys)
    applied = applied_in(inference.connection) if stale and not is_test_database(inference.connection) else set()
    for one in stale:
        if (one.migration.app_label, one.migration.name) not in applied:
            yield checks.Error(f"Its steps cannot be used: {one.message()}.", one.hint(), str(one.migration), "syzygy_client.E105")


def _with_malformed_loops(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    for key in sorted(keys):
        if why := why_malformed(inference.graph.nodes[key]):
            yield checks.Error(f"This migration {why}.", FORM, ".".join(key), "syzygy_client.E108")


def _behind_post_deploy(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    graph, reasons = inference.graph, deferred(inference)
    pairs = {
        (key, blocker)
        for key in keys
        for parent in graph.node_map[key].parents
        for blocker in reasons.get(parent.key, ())
        if inference.verdict(key).kind is Kind.PRE_DEPLOY
        and sum(later[0] == key[0] for later in graph.backwards_plan(key)) <= RECENT_MIGRATIONS
    }
    applied = applied_in(inference.connection) if pairs else set()
    for key, blocker in sorted(pair for pair in pairs if pair[1] not in applied):
        message = f"This pre-deploy migration must run after {'.'.join(blocker)}, which is post-deploy"
        if any(app == blocker[0] for app, _ in applied):
            advice = order_advice(inference, key, blocker, set(graph.nodes) - applied)
            hint = advice.text if advice.is_specific else f"{advice.text} On a development database, run migrate."
            yield checks.Error(f"{message} and is not applied.", hint, ".".join(key), "syzygy_client.E103")
        else:
            advice, setting = order_advice(inference, key, blocker), f'{AFTER}["{blocker[0]}"] = "{blocker[1].partition("_")[0]}"'
            if advice.is_specific:
                hint = f"If every database has already applied {'.'.join(blocker)}, set {setting}. Otherwise: {advice.text}"
            else:
                hint = f"{advice.text} Once every database has applied it, set {setting}."
            yield checks.Warning(f"{message}.", hint, ".".join(key), "syzygy_client.W103")


def _losing_data(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    """Reports the open questions of :mod:`.losses` about the project's own migrations.

    Most of them depend on which migrations ship together: a RunPython that copies order.price and the RemoveField of that column lose
    writes in one release, and are safe in two. Only a database that has the app can tell, so there are two kinds of report.
    """
    own = {key for key in keys if not is_third_party(key[0])}
    recent = own & _latest_of_each_app(inference)
    # Every management command runs this check, so it connects only if a recent migration could raise a question.
    may_ask = recent & history_of(inference).questionable or unanswered(inference, of_each_fill(inference, recent))
    applied = applied_in(inference.connection) if may_ask else set()
    if applied:
        yield from _losses_of_unapplied(inference, own, applied)
    apps_in_database = {app for app, _ in applied}
    yield from _losses_without_database(inference, {key for key in recent if key[0] not in apps_in_database})


def _latest_of_each_app(inference: Inference) -> Set[Key]:
    by_app: Dict[str, List[Key]] = {}
    for migration in inference.ordered:
        by_app.setdefault(migration.app_label, []).append((migration.app_label, migration.name))
    return {key for keys in by_app.values() for key in keys[-RECENT_MIGRATIONS:]}


def _losses_of_unapplied(inference: Inference, own: Set[Key], applied: Set[Key]) -> Iterator[checks.CheckMessage]:
    """Takes everything that the database lacks as one release, as ``migrate --pre-deploy`` does. What that would refuse is an error."""
    for loss in losses(inference, set(inference.graph.nodes) - applied):
        if loss.key not in own:
            continue
        # A removal behind an earlier release's pending copy only has to wait for it. An error would stop every other command meanwhile.
        is_error = loss.refuses and loss.rule != LATE_COPY
        level, name = (checks.Error, "syzygy_client.E106") if is_error else (checks.Warning, "syzygy_client.W107")
        separator = "\n" if loss.advice else " "  # such advice can end with a line of code
        hint = keeping_values(inference, {loss.key}) or f"{loss.hint()}{separator}On a development database, run migrate."
        yield level(f"This migration {loss.summary()}.", hint, ".".join(loss.key), name)


def _losses_without_database(inference: Inference, keys: Set[Key]) -> Iterator[checks.CheckMessage]:
    """For an empty or unreachable database, as in CI. These are only warnings, because the migrations may have shipped long ago."""
    for loss in unanswered(inference, of_unknown_releases(inference, keys)):
        hint = f'{loss.hint()} Once every database has applied it, set {AFTER}["{loss.key[0]}"] = "{loss.key[1].partition("_")[0]}".'
        message = (
            f"This migration loses data if old code is running: it {loss.why}." if loss.is_evident else f"This migration {loss.summary()}."
        )
        yield checks.Warning(message, hint, ".".join(loss.key), "syzygy_client.W106")


def applied_in(connection: Any) -> Set[Key]:
    """Empty if the database cannot be read."""
    try:
        return set(MigrationLoader(connection, ignore_no_migrations=True).applied_migrations)
    except (Error, ImproperlyConfigured):
        return set()
