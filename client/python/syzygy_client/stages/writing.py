"""The part of ``makemigrations`` that writes pre-deploy and post-deploy migrations. It is active only with SYZYGY_STAGES."""

import json
import re
from typing import Any, Dict, List

from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import InteractiveMigrationQuestioner
from django.db.migrations.state import ProjectState
from django.db.migrations.writer import MigrationWriter
from django.db.models import NOT_PROVIDED

from ..on_delete import Deletes, changes_relations
from .checks import order_hint
from .config import Key, parse_stage
from .findings import Finding
from .halves import Halves
from .inference import GENERATED, QUESTION, Inference, Origin, keeping_names
from .operations import advance
from .renames import Changes
from .reviewer import Reviewer
from .split import Staged, split, state_after
from .verdict import UNKNOWN_EFFECT, Kind, Verdict
from .waiting import deferred

DEFAULT_CHOICES = [
    "Provide a temporary default now (old code reads it from the rows that new code inserts)",
    "Quit, and add a default to the field in an earlier release",
    "Make the column nullable (old code reads None from those rows)",
]


class SplitsMigrations(BaseCommand):
    """A mixin for ``makemigrations``. It works on the autodetector's result, so other packages can still replace the autodetector."""

    def staged(self, changes: Changes) -> Changes:
        """The migrations to write instead of `changes`. Reports those that cannot ship as they are."""
        inference = Inference(MigrationLoader(None, ignore_no_migrations=True), connections[DEFAULT_DB_ALIAS])
        updated = {key[0]: key for app in changes for key in inference.graph.leaf_nodes(app)} if self.update else {}
        before = inference.empty_state()
        for migration in inference.ordered:
            if (migration.app_label, migration.name) not in updated.values():
                migration.mutate_state(before, preserve=False)
        self._warn_about_deletes(before.clone(), state_after(before, changes), inference.connection)
        if self.update:
            _refuse_mixed_update(changes, inference, updated, before)
            return changes
        result: Changes = {app: [] for app in changes}
        for one in split(changes, inference, self._ask_default, self.migration_name or ""):
            vars(one.migration).update(dict.fromkeys(("stage", GENERATED), one.stage.value) if one.stage else {QUESTION: one.question})
            result[one.migration.app_label].append(one.migration)
            self._warn_about(one)
        return result

    def write_stages(self, changes: Changes) -> None:
        """Adds the attributes that Django's writer omits to the written files."""
        for migration in (one for migrations in changes.values() for one in migrations):
            attributes = {name: getattr(migration, name) for name in ("stage", GENERATED, QUESTION) if getattr(migration, name, None)}
            if "stage" in attributes:
                attributes["stage"] = parse_stage(migration.stage, f"the stage of {migration}").value
            if attributes and not self.dry_run:
                _insert_attributes(MigrationWriter(migration).path, attributes)

    def _ask_default(self, label: str) -> Any:
        if not self.interactive or self.dry_run:
            return NOT_PROVIDED
        questioner = InteractiveMigrationQuestioner(prompt_output=self.log_output)
        question = f"The NOT NULL field {label} is removed after the deployment. Until then, new code needs a default for its column."
        try:
            choice = questioner._choice_input(f"{question}\nPlease select a fix:", DEFAULT_CHOICES)
            if choice == 2:
                raise SystemExit(3)  # as in Django's prompts
            return questioner._ask_default() if choice == 1 else None
        except EOFError:
            self.log("")
            return NOT_PROVIDED

    def _warn_about_deletes(self, old: ProjectState, new: ProjectState, connection: Any) -> None:
        if changes_relations(old, new):
            for text in Deletes(old.apps, new.apps).warnings(connection):
                self.stderr.write(f"warning: {text}")

    def _warn_about(self, new: Staged) -> None:
        if new.question:
            finding = Finding((new.migration.app_label, new.migration.name), Origin.INFERENCE, -1, UNKNOWN_EFFECT, new.question)
            self.stderr.write(f"warning: {new.migration} {finding.summary()}.\nhint: {keeping_names(new.rules)}{finding.hint()}")
        for key in new.waits_for:
            self.stderr.write(f"warning: {new.migration} must run after {'.'.join(key)}, which is post-deploy.\nhint: {order_hint(key)}")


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
        if kinds >= {Kind.PRE_DEPLOY, Kind.POST_DEPLOY} or (has_question and inference.origin(leaves[app]) is not Origin.AUTHOR):
            raise CommandError(
                f"the changes do not fit the stage of the last migration of {app}; nothing was written. Run makemigrations without --update."
            )


def _insert_attributes(path: str, attributes: Dict[str, str]) -> None:
    lines = "".join(f"    {name} = {json.dumps(value, ensure_ascii=False)}\n" for name, value in attributes.items())
    with open(path, "r+", encoding="utf-8") as file:
        text = re.sub(r"(?m)^class Migration\(.*\n", lambda match: match.group() + lines, file.read(), count=1)
        file.seek(0)
        file.write(text)
