"""The part of ``makemigrations`` that writes pre-deploy and post-deploy migrations. It is active only with SYZYGY_STAGES."""

from functools import lru_cache
from typing import Any, Dict, Iterator, List, Sequence, Set, Tuple

from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations import AlterField
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import InteractiveMigrationQuestioner
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation
from django.db.migrations.writer import MigrationWriter
from django.db.models import NOT_PROVIDED

from ..analysis.on_delete import Deletes, changes_relations
from ..analysis.stage.config import Key, parse_stage
from ..analysis.stage.fields import null_note
from ..analysis.stage.operations import advance, replay
from ..analysis.stage.verdict import BREAKS, UNKNOWN_EFFECT, Kind, Verdict
from ..judging.branching import Branching
from ..judging.findings import Finding, only_late_advice
from ..judging.inference import GENERATED, QUESTION, Inference, Origin, keeping_names
from ..judging.losses import Loss
from ..judging.order import order_advice
from ..judging.reviewer import Reviewer
from ..judging.waiting import deferred, may_be_waiting
from ..online.steps_file import source_path
from ..stages import Stage
from .asking import Interview
from .halves import AskDefault, Finish, Halves
from .renames import Changes, use_new_model_names
from .replaced_keys import Replacements, add_fields_first, add_keys_first
from .split import Staged, split, state_after
from .step_drafts import Drafts
from .step_saving import add_comments, remove_steps

DEFAULT_CHOICES = [
    "Provide a temporary default now (old code reads it from the rows that new code inserts)",
    "Quit, and add a default to the field in an earlier release",
    "Make the column nullable (old code reads None from those rows)",
]
RENAME_CHOICES = [
    "Quit, and set db_column in the model, if only the code needs the new name. The table stays unchanged.",
    "Rename the column, if the database needs the new name too. The migration copies every row.",
]
_ABOUT_KEYS = ("drop-unique", "new-unique")
_ATTRIBUTES = ("stage", GENERATED, QUESTION, "finishes", "finished_by")


class SplitsMigrations(BaseCommand):
    """A mixin for ``makemigrations``. It works on the autodetector's result, so other packages can still replace the autodetector."""

    drafts = Drafts([], ProjectState(), None)  # the online steps of the migrations to write
    interview = Interview(None, None, {})

    def staged(self, changes: Changes) -> Changes:
        """The migrations to write instead of `changes`. Reports those that cannot ship as they are."""
        use_new_model_names(changes)
        inference = Inference(MigrationLoader(None, ignore_no_migrations=True), connections[DEFAULT_DB_ALIAS])
        updated = {key[0]: key for app in changes for key in inference.graph.leaf_nodes(app)} if self.update else {}
        before = inference.empty_state()
        for migration in inference.ordered:
            if (migration.app_label, migration.name) not in updated.values():
                migration.mutate_state(before, preserve=False)
        old = before.clone()
        # An app that gets its first migration no longer lends its real models to the state, except to the relations that already need them.
        old.real_apps = before.real_apps - (changes.keys() - _related_apps(before))
        before.real_apps = before.real_apps - changes.keys()
        add_fields_first(changes, before)
        self._warn_about_deletes(old, state_after(before, changes), inference, {*updated.values()})
        self.interview = Interview(inference.connection, self.log_output if self.interactive and not self.dry_run else None, updated)
        if self.update:
            _refuse_mixed_update(changes, inference, updated, before.clone())
            self.drafts = Drafts([migration for (migration,) in changes.values()], before, inference.connection)
            self._settle(self.interview.questions([migration for (migration,) in changes.values()]))
            return changes
        ask_default = lru_cache(maxsize=None)(self._ask_default)
        replacements = add_keys_first(changes, before)
        for warning in replacements.warnings(inference.connection.features.can_rollback_ddl):
            self.stderr.write(f"warning: {warning}")
        self.interview.note_implied(replacements.unasked)
        staged, renames = self._split(changes, inference, before, ask_default, replacements, ())
        self._offer_to_keep_names(renames)
        questions = self.interview.questions([one.migration for one in staged])
        if early_keys := self.interview.early_keys(questions):
            staged, _ = self._split(changes, inference, before, ask_default, replacements, early_keys)
            questions = self.interview.questions([one.migration for one in staged])
        self._settle(questions)
        result: Changes = {app: [] for app in changes}
        for one in staged:
            result[one.migration.app_label].append(one.migration)
            self._warn_about(one, staged)
            for label in _newly_required(one.migration, before) if one.stage is Stage.POST_DEPLOY else ():
                self.stderr.write(f"note: {null_note(label)}.")
        return result

    def branched(self, changes: Changes) -> Changes:
        """The migrations to write for those of ``--empty``."""
        branching = Branching(Inference(MigrationLoader(None, ignore_no_migrations=True), connections[DEFAULT_DB_ALIAS]))
        result: Changes = {}
        for app, (empty,) in changes.items():
            result[app], avoided = branching.branched(empty)
            if avoided:
                self.stderr.write(
                    f"note: {empty} does not wait for the removals in {', '.join(map('.'.join, avoided))}, so it can have "
                    'stage = "pre_deploy". A pre-deploy fill misses the rows that old code writes, changes or deletes later, so syzygylint '
                    "then asks about those (missed-writes).\n"
                    "hint: If it must run after those migrations, or alters the same fields, delete the new files, and rerun this command "
                    "with --no-split."
                )
        return result

    def _split(
        self,
        changes: Changes,
        inference: Inference,
        before: ProjectState,
        ask_default: AskDefault,
        replacements: Replacements,
        early_keys: Sequence[Any],
    ) -> Tuple[List[Staged], List[Any]]:
        """First tries the division that relies on online steps. Also returns the renames that those bridge."""
        for online in (True, False) if Drafts.are_possible(inference.connection) else (False,):
            staged = split(changes, inference, ask_default, self.migration_name or "", online, early_keys, replacements)
            for one in staged:
                vars(one.migration).update(dict.fromkeys(("stage", GENERATED), one.stage.value) if one.stage else {QUESTION: one.question})
            renames = [one.rename for new in staged for one in new.migration.operations if isinstance(one, Finish)]
            of_keys = [one.migration for one in staged if one.asked and all(asked.rule in _ABOUT_KEYS for asked in one.asked)]
            self.drafts = Drafts([one.migration for one in staged], before, inference.connection, online, of_keys)
            if not self.drafts.lacks_needed_steps:
                return staged, renames
        return staged, []

    def _offer_to_keep_names(self, renames: List[Any]) -> None:
        if not renames:
            return
        self.stderr.write(
            f"note: {'; '.join(one.describe() for one in renames)}: to rename only the field, set its db_column to the old column name. That "
            "costs nothing. Renaming the column copies every row, and keeps both columns until the post-deploy stage."
        )
        if self.interactive and not self.dry_run:
            try:
                choice = InteractiveMigrationQuestioner(prompt_output=self.log_output)._choice_input(
                    "Must the column get the new name too?", RENAME_CHOICES
                )
            except EOFError:
                self.log("")
                return
            if choice == 1:
                raise SystemExit(3)  # as in Django's prompts

    def write_stages(self, changes: Changes) -> None:
        """Adds the attributes that Django's writer omits to the written files, and writes their steps."""
        for migration in (one for migrations in changes.values() for one in migrations):
            attributes = {name: getattr(migration, name) for name in _ATTRIBUTES if getattr(migration, name, None)}
            if "stage" in attributes:
                attributes["stage"] = parse_stage(migration.stage, f"the stage of {migration}").value
            if self.dry_run:
                continue
            if getattr(migration, "steps", ""):  # --update has renamed it
                remove_steps(source_path(migration))
            written = self.drafts.save(MigrationWriter(migration).path, migration, attributes)
            if comments := self.interview.comments_for(migration):
                add_comments(MigrationWriter(migration).path, comments)
            if written and self.verbosity >= 1:
                self.log(f"Online steps for {migration}: {self.style.MIGRATE_LABEL(self.get_relative_path(written))}")
            if written and self.scriptable:
                self.stdout.write(self.get_relative_path(written))
        for text in self.drafts.warnings():
            self.stderr.write(f"warning: {text}")

    def _ask_default(self, label: str) -> Any:
        if not self.interactive or self.dry_run:
            return NOT_PROVIDED
        questioner = InteractiveMigrationQuestioner(prompt_output=self.log_output)
        question = f"The NOT NULL field {label} is removed after the deployment. Until then, new code needs a default for its column."
        try:
            choice = questioner._choice_input(
                f"{question}\nWhich value should old code read from the rows that new code inserts?", DEFAULT_CHOICES
            )
            if choice == 2:
                raise SystemExit(3)  # as in Django's prompts
            return questioner._ask_default() if choice == 1 else None
        except EOFError:
            self.log("")
            return NOT_PROVIDED

    def _warn_about_deletes(self, old: ProjectState, new: ProjectState, inference: Inference, updated: Set[Key]) -> None:
        if not changes_relations(old, new):
            return
        # Old code still has the relations that an earlier run has removed for the same release.
        running, pending = inference.empty_state(), may_be_waiting(inference).keys() | updated
        for migration in inference.ordered:
            for operation in () if (migration.app_label, migration.name) in pending else migration.operations:
                replay(running, migration.app_label, operation)
        running.real_apps = old.real_apps
        for text in Deletes(running.apps, new.apps).warnings(inference.connection):
            self.stderr.write(f"warning: {text}")

    def _settle(self, questions: List[Tuple[Loss, Any]]) -> None:
        for loss in self.interview.left_open(questions):
            self.stderr.write(f"warning: {'.'.join(loss.key)} {loss.summary()}.\nhint: {loss.hint()}")

    def _warn_about(self, new: Staged, staged: List[Staged]) -> None:
        if new.question:
            key = (new.migration.app_label, new.migration.name)
            only_late = only_late_advice(self.interview.inference_with([one.migration for one in staged]), key) if not new.waits_for else ""
            finding = Finding(key, Origin.INFERENCE, -1, UNKNOWN_EFFECT, new.question, only_late)
            command = self.drafts.command_for_question(new.migration, [one.rule for one in new.asked])
            # Where steps exist, the linter rejects a mere stage.
            hint = keeping_names(new.asked) + (command or f"{finding.hint()}{_accepting(new.asked)}")
            self.stderr.write(f"warning: {new.migration} {finding.summary()}.\nhint: {hint}")
        for key in new.waits_for:
            inference = self.interview.inference_with([one.migration for one in staged])
            hint = order_advice(inference, (new.migration.app_label, new.migration.name), key).text
            self.stderr.write(f"warning: {new.migration} must run after {'.'.join(key)}, which is post-deploy.\nhint: {hint}")


def _accepting(asked: Sequence[Verdict]) -> str:
    """What the linter needs besides a stage. A field that becomes nullable until its removal needs nothing."""
    rules = sorted({verdict.rule for verdict in asked if verdict.rule in BREAKS} - {"drop-not-null-column"})
    comment = f"# syzygy:ignore-file {', '.join(rules)} because REASON"
    return f" Either stage breaks a release, so also add this comment: {comment}" if rules else ""


def _related_apps(state: ProjectState) -> Set[str]:
    relations = ((key, field) for key, model in state.models.items() for field in model.fields.values() if field.is_relation)
    return {resolve_relation(field.remote_field.model, *key)[0] for key, field in relations}


def _newly_required(migration: Any, before: ProjectState) -> Iterator[str]:
    for operation in migration.operations:
        if isinstance(operation, AlterField) and not operation.field.null and not operation.field.many_to_many:
            model = before.models.get((migration.app_label, operation.model_name_lower))
            if model and getattr(model.fields.get(operation.name), "null", False):
                yield f"{model.name_lower}.{operation.name}"


def _refuse_mixed_update(changes: Changes, inference: Inference, leaves: Dict[str, Key], state: ProjectState) -> None:
    """With ``--update``, `changes` holds the last migration of each app, extended by the new operations. `state` lacks those `leaves`."""
    waiting = deferred(inference)
    for app, (migration,) in changes.items():
        reviewer = Reviewer(state, migration.mutate_state(state), inference.connection)
        halves = Halves(reviewer, inference.connection, lambda _: None)
        verdicts: List[Verdict] = []
        for whole in migration.operations:
            verdicts += (piece.verdict for piece in halves.of(app, whole))
            advance(state, app, whole)
        kinds = {verdict.kind for verdict in verdicts} | ({Kind.POST_DEPLOY} if leaves[app] in waiting else set())
        if inference.declared(leaves[app]):
            kinds.add(inference.verdict(leaves[app]).kind)
        has_question = any(verdict.kind is Kind.AMBIGUOUS and verdict.rule != UNKNOWN_EFFECT for verdict in verdicts)
        is_paired = getattr(migration, "finishes", "") or getattr(migration, "finished_by", "")
        if (
            is_paired
            or kinds >= {Kind.PRE_DEPLOY, Kind.POST_DEPLOY}
            or (has_question and inference.origin(leaves[app]) is not Origin.AUTHOR)
        ):
            raise CommandError(
                f"the changes do not fit the stage of the last migration of {app}; nothing was written. Run makemigrations without --update."
            )
