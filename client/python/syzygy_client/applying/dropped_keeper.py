"""The copies of one ``migrate`` command: which migrations get them, what the command says about them, and their expiry.

Follow one copy through the methods of :class:`Keeper`. Release v2 removes the field order.note.

1. Taking it. After ``--pre-deploy``, `warn_about_pending` says if the copy would be too large. The post-deploy run copies the column just
   before its drop: `copies_of` serves a fenced run, `unfenced` any other, and `dropping_kept` a package's column that was kept for old code.
2. Pointing to it. A revert adds the column again, empty, so `mention_restores` prints the restore command. If v1 is deployed again instead,
   `hints_for_lacking` adds that command to its refusal. `advise_on_revert` and `advise_after_revert` explain the daemon's pause.
3. Taking the removal back. Release v3 has the field again. `note_take_back` marks the copy as awaited, `require_restores` stops the
   deployment until it is restored or waived, and `mention_created` warns about a column that has no copy.
4. Removing it. `remove_expired` runs at the end of each command. It spares awaited copies, and all copies while the gate is paused.

Only taking a copy and step 3 can stop a command. The rest reports on work that has committed, so its errors are warnings or are ignored.
"""

import shlex
from contextlib import nullcontext, suppress
from typing import Any, Callable, Iterator, List, Mapping, Optional, Sequence, Tuple, Type

from django.core.management.base import BaseCommand
from django.db import DatabaseError, InterfaceError, connections, migrations
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.migration_sql import flat
from ..analysis.sql.drops import Loss, Reader
from ..analysis.stage.config import enabled
from ..analysis.steps.step import Kind
from ..base.command_hints import command as manage_command
from ..base.command_hints import target_flags
from ..daemon.deployment_end import is_paused
from ..daemon.http_client import Daemon, Trouble, printable
from ..database.dropped import config, problems
from ..database.dropped.forecast import Forecast, drops_anything, forecast_operations, forecast_sql, keeps_no_copy
from ..database.dropped.standbys import copies_in_use
from ..database.dropped.step import Context, Copies, is_keeping
from ..database.dropped.store import Fence, Restorable, Store
from ..database.fence import words_of
from ..database.first_deployment import application_tables
from ..database.missing_objects import missing_in
from ..errors import SyzygyError
from ..judging.inference import Inference, Origin
from ..judging.take_back_advice import TAKE_BACK
from ..online.migration import Online
from ..online.steps_file import load
from ..operations import CreateIfMissing
from ..settings import RoundSettings
from .old_code.removed_columns import due_removals, operations_as_run
from .unrestored import NotRestored, TakenBack, taken_back, taken_back_by

KEPT_REMOVALS = "the removal of kept columns"  # in place of a migration's name
_WITHOUT_COPY = f"A copy expires, and none is made of a table or column without values, or if {config.KEEP} is 0."


class Keeper:
    """Raises ConfigurationError for an invalid option. `is_used`: False for a command that must neither take nor remove copies."""

    def __init__(self, command: BaseCommand, options: Mapping[str, Any], rounds: Optional[RoundSettings], is_used: bool) -> None:
        self._command, self._options, self._rounds = command, options, rounds
        self._connection = connections[options["database"]]
        self._config = config.load(options)
        self._is_used = is_used and not is_keeping(self._connection)
        self._is_supported = self._connection.vendor == "postgresql"
        is_wanted = self._config.seconds > 0 and (self._is_supported or config.KEEP in self._config.given)
        self._keeps = self._is_used and is_wanted and not options.get("fake")
        self._is_first_deployment: Optional[bool] = None
        self._has_advised = False
        self._reverts = False
        defaults = rounds or RoundSettings
        self._store = Store(self._connection, defaults.application, self._config, defaults.lock_patience)

    def copies_of(
        self,
        executor: Any,
        migration: Any,
        backward: bool,
        state: ProjectState,
        is_early: bool,
        ask_gate: Callable[[], None] = lambda: None,
    ) -> Optional[Copies]:
        """None if the migration runs without copies. `is_early`: it runs as pre-deploy, while old code may be running."""
        if not self._keeps:
            return None
        # Decided once: after the first migration of an empty database, its history no longer shows that there is nothing to lose.
        if self._is_first_deployment is None:
            self._is_first_deployment = not (executor.loader.applied_migrations or application_tables(self._connection))
        if self._is_first_deployment:
            return None
        keeps = not keeps_no_copy(migration)
        if not self._is_supported:
            if keeps and drops_anything(migration, backward, self._connection):
                self._warn(f"{config.KEEP} needs PostgreSQL, so no copy is kept of what {migration} drops")
            return None

        def refuse_undeclared(objects: List[str]) -> None:
            # A RunPython that turns out to drop a table before the deployment breaks old code, unless its author has chosen that stage.
            if is_early and not backward and not _has_chosen_stage(executor.loader, self._connection, migration):
                raise problems.undeclared(migration, objects)

        context = self._context(str(migration), backward, refuse_undeclared, ask_gate)
        return Copies(context, self._forecast(executor, migration, backward, state), keeps)

    def unfenced(self, base: Type[MigrationExecutor], pre_deploy: bool) -> Type[MigrationExecutor]:
        """An executor that takes the copies where no :class:`~syzygy_client.applying.executor.Run` does."""
        keeper = self

        class Copying(base):
            def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
                apply = super().apply_migration
                return self._copying(migration, False, state, lambda state: apply(state, migration, fake=fake, fake_initial=fake_initial))

            def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
                unapply = super().unapply_migration
                state = self._copying(migration, True, state, lambda state: unapply(state, migration, fake=fake))
                keeper.mention_restores(migration)
                return state

            def _copying(self, migration: Any, backward: bool, state: ProjectState, run: Callable[[ProjectState], Any]) -> ProjectState:
                copies = keeper.copies_of(self, migration, backward, state, pre_deploy)
                if copies is None:
                    return run(state)

                def attempt() -> ProjectState:
                    with copies.around(migration):
                        return run(state.clone())

                after = copies.run(attempt)
                copies.finish()
                return after

        return Copying

    def dropping_kept(self, drop: Callable[[], None], fence: Optional[Fence] = None) -> None:
        """Runs `drop`, which removes the columns that were kept for old code, in a transaction of `fence`."""
        losses = forecast_sql(";".join(due_removals(self._connection))).losses if self._keeps else []
        if not losses:
            with fence() if fence else nullcontext():
                return drop()
        copies = Copies(self._context(KEPT_REMOVALS, False, lambda _: None, lambda: None), Forecast(losses, False))

        def attempt() -> None:
            with fence() if fence else self._store.db.writing(), copies.guarding():
                drop()

        copies.run(attempt, fence)
        copies.finish(fence)

    def mention_restores(self, reverted: Any) -> None:
        for copy in self._restorable([str(reverted)]):
            name, how = copy.name, "--as NEW_NAME" if copy.is_computed else "--into-existing"
            self._say(
                f"reverting {reverted} has not brought back the values of {printable(name)}. To restore them from their copy, run: "
                + self._restore_command(name, how)
            )

    def mention_created(self, operations: Sequence[CreateIfMissing]) -> None:
        """Warns about what these operations have created and no copy can fill. :meth:`require_restores` covers the rest."""
        created = [name for one in operations for name in one.created]
        kept = [one.name for one in self._restorable(sorted({name for one in operations if one.created for name in one.removed_by}))]
        for name in created:
            if not any(_is_copy_of(copy, name) for copy in kept):
                self._warn(
                    f"{name} had been dropped, and was created again without its values. No copy was found. {_WITHOUT_COPY} "
                    "If it had values, restore them from a backup before you deploy"
                )

    def note_take_back(self, migration: Any) -> None:
        """Before the migration runs, so that ``--wait`` never finds it applied without the note, and a kill leaves no copy to expire."""
        creations = (operation for operation in migration.operations if isinstance(operation, CreateIfMissing))
        removals = {name for operation in creations for name in operation.removed_by}
        if not (removals and self._has_store()):
            return
        with self._store.transaction(writes=False):
            copies = [copy for copy in self._store.restorable() if copy.migration in removals]
        needed = taken_back_by(self._connection, migration, copies)  # outside the transaction, which has a search path of its own
        with self._store.transaction():
            for oid in {copy.copy for copy in copies}:
                self._store.note_take_back(oid, str(migration))
            for copy in needed:
                self._store.await_restore(copy, waives=False)

    def require_restores(self, is_pre_deploy: bool) -> None:
        """Raises :class:`NotRestored` before a deployment whose taken-back values are still in their copies. At other times, it warns."""
        awaited = self._awaited_restores()
        names = list(dict.fromkeys(taken.copy.name for taken in awaited))
        if not names:
            return
        waivers = (f"--without-values={printable(name)}" for name in names)
        text = "\n".join(
            [
                f"this release takes back {problems.listed(names)}, whose values were dropped and are not restored",
                "detail: Until they are restored, the application reads empty values.",
                *(
                    f"hint: Restore the values, and then rerun this command: {self._restore_command(name, '--into-existing')}"
                    for name in names
                ),
                f"hint: To deploy without the values, run this in one region: {manage_command(self._options, 'migrate', '--pre-deploy', *waivers)}",
            ]
        )
        # An instance runs --wait at every restart, so that must pass for a release that may be in production.
        refuses = not all(taken.may_be_deployed for taken in awaited) if self._options.get("wait") else is_pre_deploy
        if refuses and not self._options.get("migration_name"):  # a revert deploys another release
            raise NotRestored(text)
        self._warn(text)

    def _awaited_restores(self) -> List[TakenBack]:
        """What is neither restored nor waived. Except with ``--wait``, it records the waivers, and keeps the copies from expiring."""
        if not (self._is_supported and self._store.exists()):
            return []
        with self._store.transaction(writes=False):
            unrestored = self._store.restorable()
        given = config.names_in(self._options.get("without_values") or ())
        awaited = [taken for taken in taken_back(self._connection, unrestored) if not taken.copy.is_waived]
        for copy, _ in awaited:
            if self._is_used and (copy.name in given or not copy.is_awaited):
                with self._store.transaction():
                    self._store.await_restore(copy, waives=copy.name in given)
            if copy.name in given:
                self._say(f"continuing without the values of {printable(copy.name)}; their copy stays until it is restored or purged")
        return [taken for taken in awaited if taken.copy.name not in given]

    def hints_for_lacking(self, loader: Any, step: str) -> str:
        """The lines to append to the refusal of the loader's release, which lacks this applied migration and perhaps others."""
        missing: List[str] = []
        with suppress(DatabaseError, InterfaceError):
            missing = missing_in(self._connection, loader.project_state())
        lacked = sorted(map(".".join, loader.applied_migrations.keys() - loader.disk_migrations.keys())) if missing else []
        kept = [one.name for one in self._restorable(lacked) if any(_is_copy_of(one.name, name) for name in missing)]
        hints = [f"To bring back {printable(copy)} for this release, run: {self._restore_command(copy)}" for copy in kept]
        if others := [name for name in missing if not any(_is_copy_of(copy, name) for copy in kept)]:
            hints = [f"A restore cannot make this release work, because there is no copy of {', '.join(others)}. {_WITHOUT_COPY}"]
        if missing and enabled():
            hints.append(
                f"If the removal was a mistake, keep {step} in the next release, put the field or model back, and run: {TAKE_BACK}"
            )
        return "".join(f"\nhint: {text}" for text in hints)

    def _restorable(self, names: Sequence[str]) -> List[Restorable]:
        """By these migrations. It never fails, because it serves messages about work that is done."""
        with suppress(DatabaseError, InterfaceError):
            if names and self._has_store() and not self._options.get("fake"):
                with self._store.transaction():
                    return list({copy.name: copy for copy in self._store.restorable() if copy.migration in names}.values())
        return []

    def _restore_command(self, name: str, *flags: str) -> str:
        return " ".join(["syzygy dropped restore", shlex.quote(printable(name)), *flags, "--database URL"]) + self._target_flag()

    def advise_on_revert(self, is_pre_deploy: bool) -> None:
        """Before a revert with regions, once. It never fails."""
        rounds, options = self._rounds, self._options
        self._reverts = True
        if self._has_advised or not rounds or not rounds.regions or options.get("fake") or not options.get("migration_name"):
            return
        self._has_advised = True
        if not is_pre_deploy and not options.get("ignore_gate"):
            self._say(
                "this revert may wait for other regions, and for the newer release to stop. To take back only the post-deploy "
                "migrations, while that release serves, run: "
                + manage_command(options, "migrate", options["app_label"], options["migration_name"], "--pre-deploy")
            )

    def advise_after_revert(self) -> None:
        """Says how to end the daemon's pause, if this command has reverted migrations. It never fails."""
        if not self._reverts or not self._rounds or self._options.get("fake"):
            return
        flags = f'--reason "..."{self._target_flag()}'
        with suppress(Trouble, SyzygyError):
            if self._is_gate_paused():
                return self._say(
                    "post-deploy migrations are paused, so that no scheduled run applies the reverted ones again. Correct them, and deploy "
                    f"that in every region. To resume afterwards, as an operator, run: syzygy presence gate --resume {flags}"
                )
        if self._rounds.regions:  # the daemon is unreachable, or has not seen the revert
            self._warn(
                "the daemon has not confirmed a pause, so a scheduled run of the newer release may apply the reverted migrations again. "
                f"To prevent that, as an operator, run: syzygy presence gate --pause {flags}"
            )

    def warn_about_pending(self, executor: Optional[MigrationExecutor] = None) -> None:
        """After ``--pre-deploy``: names the copies that would stop a deferred migration. It never fails."""
        if not (self._keeps and self._is_supported) or self._is_first_deployment:
            return
        try:
            for migration, losses in self._pending_losses(executor or MigrationExecutor(self._connection)):
                with self._store.transaction():
                    copies = self._store.plan(losses).copies
                for copy in copies:
                    if problem := problems.foreseen(copy, self._config.limit):
                        self._warn(
                            f"{migration} {'will' if copy['obstacle'] else 'may'} be unable to keep a copy of {problems.listed(copy['objects'])}: "
                            f"{problem.cause}\nhint: {problems.hint_for(copy, problem)}"
                        )
        except (DatabaseError, InterfaceError, SyzygyError) as error:
            self._warn(f"could not check that the pending migrations can keep their copies: {_why(error)}")

    def remove_expired(self) -> None:
        """It never fails, and first reviews who may read the copies. A paused gate means an incident, in which a copy may be needed."""
        try:
            if not self._has_store():
                return
            with suppress(DatabaseError), self._store.transaction():  # a region that only votes may be unable to write
                self._store.review_readers()
            with self._store.transaction():
                if not self._store.has_expired():
                    return
            if self._is_gate_paused():
                return self._say("the expired copies of dropped data stay while the release gate is paused")
            in_use = copies_in_use(self._store.db)
            with self._store.transaction():
                removed = self._store.remove_expired(in_use)
            if removed:
                self._say(f"removed the expired cop{'y' if len(removed) == 1 else 'ies'} {problems.listed(removed)}")
        except (DatabaseError, InterfaceError, Trouble, SyzygyError) as error:
            self._warn(f"could not remove the expired copies of dropped data: {_why(error)}. A later migrate removes them")

    def _target_flag(self) -> str:
        return "".join(f" {shlex.quote(word)}" for word in target_flags(self._rounds, self._connection.alias))

    def _is_gate_paused(self) -> bool:
        """Without a party, this process takes part in no round, and the project may have no daemon."""
        rounds = self._rounds
        return bool(rounds and rounds.link.party and is_paused(Daemon(rounds.link), rounds.target(self._connection.alias)))

    def _has_store(self) -> bool:
        return self._is_used and self._is_supported and self._store.exists()

    def _forecast(self, executor: Any, migration: Any, backward: bool, state: ProjectState) -> Forecast:
        """What the migration is expected to drop. A class with its own apply() may drop more than its operations show."""
        if not isinstance(migration, Online):
            operations = migration.operations if backward else operations_as_run(executor, migration)
            forecast = forecast_operations(migration.app_label, operations, backward, state, self._connection)
            has_own_methods = any(getattr(type(migration), one) is not getattr(migrations.Migration, one) for one in ("apply", "unapply"))
            return forecast._replace(may_hide=True) if has_own_methods else forecast
        if not backward:  # it asks for the copies of each step itself
            return Forecast([], False)
        if migration.is_halfway(self._connection):  # the revert undoes the steps that have run, such as the new column of a rename
            return forecast_sql(";\n".join(step.down or "" for step in reversed(load(migration).steps) if not step.deferred))
        return forecast_operations(migration.app_label, migration.operations, True, state, self._connection)._replace(may_hide=True)

    def _pending_losses(self, executor: MigrationExecutor) -> Iterator[Tuple[Any, List[Loss]]]:
        """What each pending migration will drop. One reader sees them all, so that it can follow a table that an earlier one renames."""
        reader = Reader()
        pending = [migration for migration, backward in executor.migration_plan(executor.loader.graph.leaf_nodes()) if not backward]
        state = executor._create_project_state(with_applied_migrations=True) if pending else None
        for migration in pending:
            known = len(reader.losses)
            finished = migration.finished() if isinstance(migration, Online) and migration.finishes else None
            deferred = [step for step in load(finished).steps if step.deferred] if finished else []
            for step in deferred:
                reader.read(step.sql)
            if any(step.kind is Kind.VERIFY for step in deferred) or (finished and keeps_no_copy(finished)):
                known = len(reader.losses)  # a column that is still to be verified will probably need no copy
            forecast_operations(migration.app_label, migration.operations, False, state, self._connection, reader)
            state = migration.mutate_state(state)
            if reader.losses[known:] and not keeps_no_copy(migration):
                yield migration, reader.losses[known:]

    def _context(self, name: str, backward: bool, refuse_undeclared: Callable[[List[str]], None], ask_gate: Callable[[], None]) -> Context:
        return Context(self._store, self._config.limit, name, backward, self._say, self._warn, refuse_undeclared, ask_gate)

    def _say(self, text: str) -> None:
        if self._options["verbosity"]:
            self._command.stdout.write(f"syzygy: {text}")

    def _warn(self, text: str) -> None:
        self._command.stderr.write(f"syzygy: warning: {text}")


def _is_copy_of(copy: str, name: str) -> bool:
    """A copy's name may also have a schema, or a column of the table `name`: "sales.shop_order.note" is a copy of "shop_order"."""
    return f".{name}." in f".{copy}."


def _has_chosen_stage(loader: Any, connection: Any, migration: Any) -> bool:
    code = (one for _, one in flat(migration.operations) if isinstance(one, (migrations.RunPython, migrations.RunSQL)))
    if any(getattr(one, "stage", None) is not None for one in code):
        return True
    return Inference(loader, connection).origin((migration.app_label, migration.name)) is Origin.AUTHOR


def _why(error: Exception) -> str:
    return words_of(error) if isinstance(error, (DatabaseError, InterfaceError)) else str(error)
