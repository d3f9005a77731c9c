"""The part of ``makemigrations`` that asks whether removed values should return, and rewrites the files. It needs SYZYGY_STAGES."""

import importlib
import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Dict, List, Mapping, Optional, Sequence

from django.apps import apps
from django.core.management.base import BaseCommand, CommandError
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.questioner import InteractiveMigrationQuestioner
from django.db.migrations.state import ProjectState
from django.db.migrations.writer import MigrationWriter
from django.utils import translation

from ...analysis.migration_source import shown_path
from ...analysis.stage.verdict import Kind
from ...base.text_files import edit_text, read_text
from ...daemon.plan import POST_DEPLOY, PRE_DEPLOY
from ...judging.inference import GENERATED, QUESTION, Inference, Origin
from ...judging.take_back_advice import TAKE_BACK, pausing, resuming
from ...online.steps_file import source_path, steps_path
from ...operations import CreateIfMissing
from ..step_saving import add_comments, save
from .editing import with_dependencies, with_operations, without_answers, without_comments
from .planning import Edit, Plan
from .returning import CannotTakeBack, Returning, returning

EXIT_UNANSWERED = 3  # as in Django's prompts
_CHOICES = [
    "Yes, the removal was a mistake. The removal is taken out of its migration, so a database that still has the values keeps them. "
    "For any other database, migrate prints the command that restores them.",
    "No, only the name is the same. The old values are dropped, and this change cannot deploy before that.",
    "Quit, and change no file.",
]
_FLAGS = (
    f"hint: To take back the removal and keep the values, run: {TAKE_BACK}\n"
    "hint: If only the name is the same, choose another name, or pass --no-take-back."
)
_RESTORE = [
    "Where the removal has run, this creates empty tables and columns. Before you deploy there, fill each of them with:",
    "syzygy dropped restore NAME --into-existing --database URL",
]


class TakeBack:
    """For one run, before Django compares the models with the migrations. That comparison then tightens what was loosened."""

    def __init__(self, command: BaseCommand, options: Mapping[str, Any]) -> None:
        self._command, self._options = command, options
        self._output = command.stderr if options["scriptable"] else command.stdout
        self._loader = MigrationLoader(None, ignore_no_migrations=True)
        self._inference = Inference(self._loader, connections[DEFAULT_DB_ALIAS])
        self._originals: Dict[str, Optional[bytes]] = {}  # of each file that may have changed; None if it did not exist
        self._report: List[str] = []

    def run(self, labels: Sequence[str]) -> bool:
        """Returns whether it has changed files. It changes all of them or none."""
        if self._loader.detect_conflicts():  # Django reports that
            return False
        with translation.override(None):
            found = [one for one in returning(self._inference, ProjectState.from_apps(apps)) if not labels or one.model[0] in labels]
            chosen = self._choose(found) if found else []
            if chosen:
                self._write(Plan(self._inference, chosen, self._options["name"] or ""), chosen)
        return bool(chosen)

    def _choose(self, found: List[Returning]) -> List[Returning]:
        options = self._options
        self._command.stderr.write("\n".join([*(f"warning: {one.sentence()}" for one in found), f"hint: {pausing()}"]))
        if options["dry_run"] or options["check_changes"]:
            self._command.stderr.write(_FLAGS)
            return []
        if options["update"]:
            raise CommandError(f"--update cannot take a removal back; no file was changed\n{_FLAGS}")
        if options["name"] and not options["name"].isidentifier():  # Django reports that
            return []
        if options["take_back"]:
            return found
        with suppress(EOFError):
            if options["interactive"]:
                return [one for one in found if self._ask(one)]
        raise CommandError(
            f"it is not known whether the old values should return; no file was changed\n{_FLAGS}", returncode=EXIT_UNANSWERED
        )

    def _ask(self, one: Returning) -> bool:
        question = f"Should the {'values' if one.field else 'rows'} that {one.name} had before its removal return?"
        choice = InteractiveMigrationQuestioner(prompt_output=self._output)._choice_input(question, _CHOICES)
        if choice == 3:
            raise SystemExit(EXIT_UNANSWERED)
        return bool(choice == 1)

    def _write(self, plan: Plan, chosen: List[Returning]) -> None:
        try:
            for edit in plan.edits:
                self._edit(edit, [one.field or one.name for one in chosen])
            for migration in (one for new in plan.migrations.values() for one in new):
                self._create(migration)
            self._verify(chosen)
        except BaseException:
            for path, content in self._originals.items():
                if content is None:
                    Path(path).unlink(missing_ok=True)
                else:
                    Path(path).write_bytes(content)
            self._forget_modules()
            raise
        if self._options["scriptable"]:
            self._command.stdout.write("\n".join(shown_path(path) for path in self._originals if os.path.exists(path)))
        if self._options["verbosity"] >= 1:
            self._output.write("\n".join([f"Took back the removal of {', '.join(one.name for one in chosen)}:", *self._report]))
            self._output.write(
                "Commit these files, and release them as usual, beginning with: python manage.py migrate --pre-deploy\n"
                f"If the drop has run, that command fails until you restore the values, and prints how.{resuming()}"
            )
        for text in plan.warnings():
            self._command.stderr.write(f"warning: {text}")

    def _edit(self, edit: Edit, names: List[str]) -> None:
        migration = self._loader.graph.nodes[edit.key]
        path = self._changing(source_path(migration))
        source = without_answers(read_text(path), names)
        kept = set(range(len(migration.operations))) - edit.removed
        if edit.is_emptied:
            text = without_comments(with_operations(source, migration, kept - edit.others, "PostponeOperations" if edit.moved_to else ""))
            text = with_dependencies(text, migration, edit.dependencies) if edit.dependencies else text
            attributes = {"stage": PRE_DEPLOY, GENERATED: PRE_DEPLOY, QUESTION: None, "atomic": None}
        else:
            text, attributes = with_operations(source, migration, kept), self._same_stage(edit)
        edit_text(path, lambda _: text)
        save(path, migration, None, attributes)
        add_comments(path, ["A removal was taken out of this migration. Keep the file, because a database may have recorded it."])
        self._note(path, ["Edited: it is empty and pre-deploy now" if edit.is_emptied else "Edited: it keeps its other operations"])
        if edit.moved_to:
            path = self._changing(os.path.join(os.path.dirname(path), f"{edit.moved_to}.py"))
            text = with_operations(source, migration, edit.others, "FinishPostponed")
            Path(path).write_text(with_dependencies(text, migration, [*map(tuple, migration.dependencies), edit.key]), encoding="utf-8")
            save(path, migration, None, {**self._same_stage(edit), "run_before": None})
            add_comments(path, [f"These operations were in {migration.name}. migrate skips them where they have run."])
            self._note(path, [migration.operations[number].describe() for number in sorted(edit.others)])
        if getattr(migration, "steps", "") and edit.others:
            self._report.append(
                f"    To write its online steps again, run: python manage.py syzygysplit {edit.key[0]}.{edit.moved_to or edit.key[1]}"
            )

    def _same_stage(self, edit: Edit) -> Dict[str, Optional[str]]:
        """The stage may have come from the removal, or from a setting that names the file."""
        if self._inference.verdict(edit.key).kind is not Kind.POST_DEPLOY:
            return {}
        return {"stage": POST_DEPLOY, GENERATED: None if self._inference.origin(edit.key) is Origin.AUTHOR else POST_DEPLOY}

    def _create(self, migration: Any) -> None:
        writer = MigrationWriter(migration, self._options["include_header"])
        path = self._changing(writer.path)
        Path(path).write_text(writer.as_string(), encoding="utf-8")
        save(path, migration, None, dict.fromkeys(("stage", GENERATED), migration.stage))
        if any(isinstance(one, CreateIfMissing) for one in migration.operations):
            add_comments(path, _RESTORE)
        self._note(path, [one.describe() for one in migration.operations])

    def _verify(self, chosen: List[Returning]) -> None:
        self._forget_modules()
        try:
            registry = MigrationLoader(None, ignore_no_migrations=True).project_state().apps
            for one in chosen:
                registry.get_model(*one.model)
        except Exception as error:  # of any operation or field
            raise CannotTakeBack(
                f"the migrations would not work without it ({type(error).__name__}: {error})",
                "Put back the models that it referred to as well, and rerun this command for all apps.",
            ) from None

    def _changing(self, path: str) -> str:
        for one in (path, steps_path(path)):
            self._originals.setdefault(one, Path(one).read_bytes() if os.path.exists(one) else None)
        return path

    def _note(self, path: str, lines: List[str]) -> None:
        self._report += [f"  {self._command.style.MIGRATE_LABEL(shown_path(path))}", *(f"    - {line}" for line in lines)]

    def _forget_modules(self) -> None:
        """Python would otherwise load the edited migrations as they were."""
        for migration in self._loader.disk_migrations.values():
            if type(migration).__module__ in sys.modules and source_path(migration) in self._originals:
                del sys.modules[type(migration).__module__]
        importlib.invalidate_caches()
