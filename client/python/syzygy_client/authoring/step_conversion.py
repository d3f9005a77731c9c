"""Gives steps to an existing migration, whose operations stay as they are."""

import os
import sys
from contextlib import suppress
from importlib import invalidate_caches
from importlib.util import cache_from_source
from typing import Any, Dict, Generator, Iterator, List, Optional, Sequence, Tuple

from django.db import DatabaseError, migrations, transaction
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.state import ProjectState
from django.db.migrations.writer import MigrationWriter

from ..analysis.loop_form import loops_in
from ..analysis.migration_source import shown_path
from ..analysis.stage.config import ENABLED, Key, enabled
from ..analysis.stage.operations import advance
from ..analysis.stage.verdict import Kind, Verdict
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY
from ..database.fence import words_of
from ..errors import SyzygyError
from ..judging.advice import LOSES_EDITS
from ..judging.branching import Branching, merge_of
from ..judging.checks import applied_in, objections
from ..judging.inference import GENERATED, QUESTION, Inference, is_generatable, keeping_names
from ..judging.losses import SHARED_DEFAULT, losses
from ..judging.marked_backfills import backfill_advice, marked_operations
from ..judging.reviewer import Reviewer
from ..judging.waiting import unfinished_footprints
from ..online.binding import last_part, order_advice, parallel_changes
from ..online.engine import Engine, Refused
from ..online.footprints import footprint
from ..online.marked_fill import fill_step
from ..online.pairing import finisher_of, is_squashed
from ..online.planning import Planned, Planner
from ..online.runner import Runner
from ..online.steps_file import StepsError, StepsFile, load, source_path, steps_path
from .halves import can_bridge
from .step_saving import add_dependencies, replace_dependency, save, set_attributes, warnings

ABANDON_LOCK_TIMEOUT = "2s"
_STAGES = {Kind.PRE_DEPLOY: PRE_DEPLOY, Kind.POST_DEPLOY: POST_DEPLOY, Kind.EITHER: ""}


class Conversion:
    """Of one migration. Its methods yield what they did, and raise :class:`Refused` before they write anything."""

    def __init__(
        self, loader: MigrationLoader, key: Key, connection: Any, program: str, flags: Sequence[str], command: Sequence[str]
    ) -> None:
        self._key, self._migration, self._connection = key, loader.graph.nodes[key], connection
        self._inference, self._engine = Inference(loader, connection, program), Engine(program, flags, command)
        self._program = program
        self._has_trigger = any(flag.startswith(("--reverse", "--fill")) for flag in flags)  # which lasts from one stage to the other
        self._later = set(loader.graph.backwards_plan(key)) - {key}
        self._path = source_path(self._migration)
        self._finished_by: str = getattr(self._migration, "finished_by", "")
        self._finisher, self._on_disk = finisher_of(loader, self._migration), loader.disk_migrations
        self._is_paired = bool(self._finished_by) and (
            self._finished_by == self._finisher or is_squashed(loader, key[0], self._finished_by)
        )
        self._has_flags = bool(flags)
        self.warnings: List[str] = []

    def write(self, answer: str, inspects: bool) -> Iterator[str]:
        """`answer` is the stage that the user chose, if any. `inspects`: read the database's own triggers and indexes."""
        if not (self._is_paired or answer or inspects or self._has_flags) and self._has_deferred_steps():
            yield from self._restore_pair()
            return
        if enabled() and loops_in(self._migration.operations) and (edits := list(self._avoid_waiting())):  # a loop needs no steps
            yield from edits
            return
        if inspects and self._key in MigrationLoader(self._connection).applied_migrations:
            raise Refused("that database has applied it, so its tables are no longer those that the steps will find")
        for loss in losses(self._inference, {self._key}):
            if loss.rule == SHARED_DEFAULT and not loss.needs_only_steps:
                raise Refused(f"it {loss.why}.\nhint: {loss.hint()}")
        state = self._state_before()
        if marked_operations(self._migration):
            planned = self._plan_backfill(answer)
        else:
            planned = self._plan(Planner(self._migration, state, self._connection, self._engine, inspects), state, answer)
        attributes: Dict[str, Optional[str]] = {}
        if planned.stage and enabled():
            attributes = {"stage": planned.stage, QUESTION: None}
            if getattr(self._migration, GENERATED, planned.stage) != planned.stage:
                attributes[GENERATED] = None
        needs_pairing = planned.is_deferred and not self._is_paired
        if needs_pairing and not self._existing_finishing():
            self._refuse_dependents(state)
        if planned.binding and planned.file.steps:
            yield from self._follow_parallel_changes()
        if needs_pairing:
            attributes["finished_by"] = yield from self._provide_finishing()
        save(self._path, self._migration, planned, attributes)
        self.warnings += warnings(self._migration, planned)
        if planned.file.steps:
            yield f"wrote {shown_path(steps_path(self._path))}"
            yield from (f"note: {note}" for note in dict.fromkeys(planned.notes))
        if enabled():
            yield from self._avoid_waiting()
            self.warnings += self._objections()
        if not (planned.file.steps or self.warnings):
            yield f"{self._migration} needs no steps"

    def remove(self) -> Iterator[str]:
        if self._finished_by:
            raise Refused(
                f"it needs its steps to keep both releases working. Delete it and {self._finished_by} ({LOSES_EDITS}), and repeat the change"
            )
        save(self._path, self._migration, None, {})
        yield f"{self._migration} now runs as written"

    def _has_deferred_steps(self) -> bool:
        """False if its steps file is missing or stale."""
        try:
            return bool(getattr(self._migration, "steps", "")) and any(step.deferred for step in load(self._migration).steps)
        except StepsError:
            return False

    def _restore_pair(self) -> Iterator[str]:
        """Leaves the steps as they are, because a database that has begun them needs the same file to finish."""
        if not self._existing_finishing():
            self._refuse_dependents(self._state_before())
        name = yield from self._provide_finishing()
        if name != self._finished_by:
            set_attributes(self._path, {"finished_by": name})
            yield f"set finished_by in {shown_path(self._path)}"
        yield f"the steps of {self._migration} are unchanged; to write them again, rerun this command"

    def _existing_finishing(self) -> Any:
        """The migration that is meant to run its post-deploy steps, unless that is missing or runs those of another."""
        found = self._on_disk.get((self._key[0], self._finisher or self._finished_by))
        return found if getattr(found, "finishes", "") in ("", self._key[1]) else None

    def _provide_finishing(self) -> Generator[str, None, str]:
        """Returns the name of a migration whose `finishes` names this one."""
        existing = self._existing_finishing()
        if existing is None:
            path = self._write_finishing()
            yield f"wrote {shown_path(path)}, which runs the post-deploy steps"
            return os.path.basename(path)[: -len(".py")]
        if not self._finisher:
            set_attributes(source_path(existing), {"finishes": self._key[1]})
            yield f"set finishes in {shown_path(source_path(existing))}"
        return str(existing.name)

    def _follow_parallel_changes(self) -> Iterator[str]:
        """The steps assume the migrations of a merged branch, so no database may run them first."""
        parallel = parallel_changes(self._inference, self._key)
        applied = applied_in(self._connection) if parallel else set()
        parts = [(app, last_part(self._inference.graph.nodes[app, name])) for app, name in parallel]
        parts = [key if part in self._later else part for key, part in zip(parallel, parts)]
        if self._key in applied and not applied.issuperset(parts):
            raise Refused(
                f"this database has applied it before {'.'.join(parallel[0])}, which changes its fields. "
                f"{order_advice(self._migration, parallel)} On a development database, run migrate, and then this command"
            )
        if parts:
            add_dependencies(self._path, parts)
        yield from (f"{self._migration} now depends on {'.'.join(part)}" for part in parts)

    def _avoid_waiting(self) -> Iterator[str]:
        """Lets a new pre-deploy migration branch off before the waiting ones that it does not need, as ``makemigrations`` would have."""
        is_latest = self._later <= {(self._key[0], self._finisher)}
        if not is_latest or hasattr(self._migration, GENERATED) or self._migration.replaces:
            return
        inference = Inference(self._reloaded(), self._connection, self._program)
        if inference.verdict(self._key).kind is not Kind.PRE_DEPLOY:
            return
        edited = [edit for edit in Branching(inference).rewirings(self._key) if replace_dependency(self._path, edit.old, edit.new)]
        yield from (f"{self._migration} no longer waits for {'.'.join(edit.old)}" for edit in edited)
        leaves = self._reloaded().graph.leaf_nodes(self._key[0]) if edited else []
        if len(leaves) > 1:
            yield f"wrote {shown_path(_write(merge_of(self._migration, leaves)))}, which joins the two branches"

    def _reloaded(self) -> MigrationLoader:
        invalidate_caches()
        with suppress(OSError):  # a file that was rewritten within a second, at the same size, would be loaded from this cache
            os.remove(cache_from_source(self._path))
        sys.modules.pop(type(self._migration).__module__, None)
        return MigrationLoader(None)

    def _objections(self) -> Iterator[str]:
        """Why the migration cannot ship in its new form."""
        for message in objections(self._reloaded(), self._connection, self._program, self._key):
            yield f"{message.obj} cannot ship yet.\ndetail: {message.msg}\nhint: {message.hint}"

    def _state_before(self) -> ProjectState:
        """Includes the migrations of other apps that do not depend on it, because their foreign keys follow a changed primary key."""
        state = self._inference.empty_state()
        for migration in self._inference.ordered:
            if (migration.app_label, migration.name) not in {self._key, *self._later}:
                migration.mutate_state(state, preserve=False)
        return state

    def _plan_backfill(self, answer: str) -> Planned:
        step = fill_step(self._migration)
        if step is None:
            raise Refused(f"its backfill cannot be resumed safely. {backfill_advice(self._migration, self._connection)}")
        return Planned(StepsFile([step]), answer)

    def _plan(self, planner: Planner, state: ProjectState, answer: str) -> Planned:
        verdict = self._inference.verdict(self._key)
        of_operations = [(operation, one) for operation, found in self._verdicts(state) for one in found]
        rules = {one.rule for _, one in of_operations}
        renames = [operation for operation, one in of_operations if one.rule == "rename-column"]
        if "rename-table" in rules or not all(can_bridge(self._key[0], one, state) for one in renames):
            if verdict.kind is Kind.AMBIGUOUS:
                raise Refused(
                    f"no steps can rename a table or a primary key. {keeping_names([one for _, one in of_operations])}set its stage"
                )
            renames = []
        if self._finished_by and hasattr(self._migration, GENERATED) and renames:
            return planner.within(PRE_DEPLOY, renames)
        if not (self._finished_by or renames or self._has_trigger):
            if verdict.kind is not Kind.AMBIGUOUS and answer in ("", _STAGES[verdict.kind]):
                return planner.within(_STAGES[verdict.kind])
            needed = {_STAGES[one.kind] for _, one in of_operations if one.rule and one.kind is not Kind.AMBIGUOUS}
            if answer and needed <= {answer} and "add-not-null-column" not in rules:
                planned = planner.within(answer)
                planned.stage = answer
                return planned
        planned = planner.across(answer)
        if planned.is_deferred and not enabled():
            raise Refused(f"its steps belong to both stages. Set {ENABLED} = True")
        if self._finished_by and not planned.is_deferred:
            raise Refused(
                f"it no longer needs {self._finished_by}. If neither migration is deployed, remove finished_by here and finishes there, "
                "delete the steps file, and rerun this command"
            )
        return planned

    def _verdicts(self, state: ProjectState) -> Iterator[Tuple[Any, List[Verdict]]]:
        reviewer = Reviewer(state.clone(), self._migration.mutate_state(state), self._connection)
        reviewer.begin(self._migration)
        for operation in self._migration.operations:
            yield operation, reviewer.verdicts(self._key[0], operation)
            advance(reviewer.state, self._key[0], operation)

    def _refuse_dependents(self, state: ProjectState) -> None:
        """The finishing migration goes last. In between, it would make the history of a database that has the later ones inconsistent."""
        unfinished = unfinished_footprints(self._migration, state, self._connection)
        state = self._migration.mutate_state(state)
        for later in (one for one in self._inference.ordered if (one.app_label, one.name) in self._later):
            for operation in later.operations:
                touched = footprint(later.app_label, operation, state)
                if any(touched.conflicts(one) or (touched.words and one.words) for one in unfinished):  # code may depend on any code
                    raise Refused(f'"{operation.describe()}" in {later} would run before its post-deploy steps. {self._reordering()}')
                advance(state, later.app_label, operation)

    def _reordering(self) -> str:
        """makemigrations can write only schema operations again, so a migration with any other must not be deleted."""
        if all(is_generatable(self._inference.graph.nodes[key]) for key in (self._key, *self._later)):
            return f"If none is deployed, delete this migration and those that depend on it ({LOSES_EDITS}), and rerun makemigrations"
        return (
            "If none is deployed, move the migrations that depend on this one out of the project, and rerun this command. Then put them "
            "back, and make them depend on the post-deploy migration that it wrote. Those that are pre-deploy need a later release"
        )

    def _write_finishing(self) -> str:
        """Returns its path."""
        app, name = self._key
        leaves = self._inference.graph.leaf_nodes(app)
        number = max(MigrationAutodetector.parse_number(leaf) or 0 for _, leaf in leaves) + 1
        # Another database may have recorded the lost name. It would then reject a dependency on a later migration.
        lost = self._finished_by if leaves == [self._key] and (app, self._finished_by) not in self._on_disk else ""
        finishing = migrations.Migration(lost or f"{number:04}_finish_{name.partition('_')[2] or name}"[:100], app)
        finishing.dependencies = leaves
        path = _write(finishing)
        save(path, finishing, None, {"stage": POST_DEPLOY, "finishes": name})
        return path


def _write(migration: Any) -> str:
    """Returns the path of the new file."""
    writer = MigrationWriter(migration)
    with open(writer.path, "x", encoding="utf-8", newline="\n") as file:
        file.write(writer.as_string())
    return str(writer.path)


def abandon(migration: Any, connection: Any) -> str:
    """Undoes the steps of a migration that has failed halfway."""
    if (migration.app_label, migration.name) in MigrationLoader(connection).applied_migrations:
        raise StepsError(f"{migration} is applied; to revert it, run migrate with the name of the migration before it")
    runner = Runner(migration, connection) if getattr(migration, "steps", "") else None
    if runner is None or runner.reached is None:
        return f"no step of {migration} has run in this database"
    try:
        with transaction.atomic(using=connection.alias), connection.cursor() as cursor:
            settings = [ABANDON_LOCK_TIMEOUT, f"abandoning {migration}"]
            cursor.execute("SELECT set_config('lock_timeout', %s, true), set_config('syzygy.reason', %s, true)", settings)
            runner.undo(0)
    except DatabaseError as error:
        raise SyzygyError(f"nothing was undone: {words_of(error)}\nhint: Remove the cause, then rerun this command.") from None
    return f"undid the steps of {migration}"
