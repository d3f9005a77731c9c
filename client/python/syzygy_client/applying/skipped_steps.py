"""Finds post-deploy steps that no pending migration will run.

A plan is refused if it would go on without them in their app. Anything else gets a warning, because the position keeps the steps for a later
release, and an old release must still start.
"""

from typing import Any, Iterator, NamedTuple, Optional, Tuple

from ..online.migration import Online
from ..online.pairing import finisher_of, is_squashed
from ..online.position import ALL_DONE, Reached, may_read_positions, positions
from ..online.steps_file import StepsError, load
from .executor import DjangoPlan
from .unfinished_steps import key_of


class _Gap(NamedTuple):
    why: str
    hint: str
    refuses: bool


def check_finishing(loader: Any, connection: Any, plan: DjangoPlan) -> Iterator[str]:
    """Yields warnings, and raises :class:`StepsError`. The plan is forward, and the executor has prepared its migrations."""
    with_steps = {key: one for key, one in sorted(loader.disk_migrations.items()) if isinstance(one, Online) and one.steps}
    reached = positions(connection) if with_steps and (plan or may_read_positions(connection)) else {}
    planned = {key_of(migration): migration for migration, _ in plan}
    for key, migration in with_steps.items():
        if key in planned:
            is_due = _will_defer(planned[key], reached.get(key))
        else:
            is_due = key in loader.applied_migrations and key in reached and _has_steps_left(migration, reached[key])
        gap = _gap(loader, migration, key in planned) if is_due else None
        if gap is None:
            continue
        summary = f"the post-deploy steps of {migration} will not run, because {gap.why}"
        if gap.refuses and any(app == migration.app_label for app, _ in planned):
            raise StepsError(f"{summary}; nothing was applied\nhint: {gap.hint}")
        yield f"{summary}\nhint: {gap.hint}"


def why_never_finished(loader: Any, migration: Any) -> Optional[Tuple[str, str]]:
    """For the linter: the reason and the hint if :func:`check_finishing` would refuse to begin this migration."""
    gap = _gap(loader, migration, True) if any(step.deferred for step in load(migration).steps) else None
    return (gap.why, gap.hint) if gap and gap.refuses else None


def _will_defer(migration: Online, reached: Optional[Reached]) -> bool:
    if reached:
        runs_as_written = reached.done == ALL_DONE
    else:
        runs_as_written = migration.finishes_itself if migration.finished_by else migration.is_first_deployment
    return not runs_as_written and any(step.deferred for step in load(migration).steps)


def _has_steps_left(migration: Online, reached: Reached) -> bool:
    try:
        return any(step.deferred for step in load(migration).steps[reached.done :])
    except StepsError:  # only the migration that runs the steps needs their file
        return reached.done != ALL_DONE


def _gap(loader: Any, migration: Online, is_planned: bool) -> Optional[_Gap]:
    app, finisher = migration.app_label, finisher_of(loader, migration)
    named = finisher or migration.finished_by
    is_replaced = is_squashed(loader, app, migration.name)  # syzygysplit does not find it then
    repair = "remove the squashed migration from this release, and run" if is_replaced else "run"
    repair += f": manage.py syzygysplit {migration}"
    if not named or (is_planned and not migration.finished_by):  # recording it would end its position
        return _Gap("it has no finished_by", f"Restore that line, and finishes in the migration that it names. Or {repair}", True)
    if (app, named) in (loader.applied_migrations or ()):
        lines = [f"finished_by from {migration}"] * bool(migration.finished_by) + [f"finishes from {app}.{named}"] * bool(finisher)
        hint = f"They need a new migration. Remove {' and '.join(lines)}, then {repair}"
        return _Gap(f"{app}.{named} was recorded without them", hint, False)
    if finisher:
        return None
    if (app, named) in loader.disk_migrations:
        return _Gap(f'{app}.{named} lacks finishes = "{migration.name}"', f"Restore that line, or {repair}", True)
    if is_squashed(loader, app, named):  # Unfinished refuses the squashed migration when it is planned
        return None
    hint = f"Unless a later release has that migration, commit it. If it is lost, {repair}"
    return _Gap(f"this release lacks {app}.{named}", hint, False)
