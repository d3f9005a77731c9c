"""A generated project in this process: its files, its installed models, and the management commands. Django must be configured."""

import importlib
import io
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

from django.apps import apps
from django.core.management import call_command
from django.core.management.base import SystemCheckError
from django.db import connection
from django.db.migrations.executor import MigrationExecutor

from . import package
from .catalog import TYPES
from .design import APPS, Design
from .locks import no_scan_under_lock

# A default keeps the cast to the type that its column had when it was set.
SCHEMA = """
SELECT table_name::text, concat_ws(' ', column_name, udt_name, is_nullable, character_maximum_length,
  regexp_replace(column_default, '::character varying$', '::text'))
FROM information_schema.columns WHERE table_schema = current_schema AND table_name ~ '^(depot|fleet)_'
UNION ALL SELECT relname, pg_get_constraintdef(k.oid) FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid
WHERE relnamespace = current_schema::regnamespace AND relname ~ '^(depot|fleet)_'
UNION ALL SELECT tablename::text, regexp_replace(indexdef, 'INDEX .* USING', 'INDEX USING') FROM pg_indexes
WHERE schemaname = current_schema AND tablename ~ '^(depot|fleet)_' ORDER BY 1, 2
"""


class Project:
    """Starts without migrations, on an empty database."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.log = io.StringIO()
        self.keep_only(set())
        if connection.vendor == "postgresql":
            _execute("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        else:
            connection.close()
            Path(connection.settings_dict["NAME"]).unlink(missing_ok=True)

    def files(self) -> set[Path]:
        return set(self._directory.glob("*/migrations/0*"))

    def keep_only(self, files: set[Path]) -> None:
        for path in self.files() - files:
            path.unlink()
            sys.modules.pop(f"{path.parent.parent.name}.migrations.{path.stem}", None)

    def install(self, design: Design) -> None:
        for app in APPS:
            apps.all_models[app].clear()
        for app in APPS:
            exec(design.source(app), {"__name__": f"{app}.models"})
        package.define_models(self._directory)

    def manage(self, *words: str) -> None:
        importlib.invalidate_caches()
        self.log.write(f"$ manage.py {' '.join(words)}\n")
        call_command(*words, stdout=self.log, stderr=self.log)

    def make_migrations(self, design: Design, renames: list[tuple[str, str]], defaults: dict[str, str]) -> None:
        """`defaults`: by field, the answer to a prompt for its default. Any other prompt for one meets the end of the input."""
        asked_from = self.log.tell()

        def answer() -> str:
            nonlocal asked_from
            said = self.log.getvalue()[asked_from:]
            prompt, names = said.splitlines()[-1], re.findall(r"\b[fM]\d+\b", said)
            if choice := re.search(r"(\d)\) (?:Rename the column|Continue making this migration)", said):
                asked_from = self.log.tell()
                return choice[1]
            if "decide later" in said:  # new code neither needs a new key nor the dropped values
                asked_from = self.log.tell()
                return "2"
            if prompt.startswith("Reason"):
                asked_from = self.log.tell()
                return "the values are unused"
            if prompt.startswith("Select an option") and names[-1] in defaults:
                return "1"
            asked_from = self.log.tell()
            if "renamed to" in prompt:
                return "y" if tuple(re.findall(r"\b[fM]\d+\b", prompt)) in renames else "n"
            if names[-1] not in defaults:
                raise EOFError
            return defaults[names[-1]]

        self.install(design)
        with mock.patch("builtins.input", answer):
            self.manage("makemigrations")

    def passes_check(self) -> bool:
        try:
            self.manage("check")
        except SystemCheckError as error:
            self.log.write(str(error))
            if any("syzygy_client.E" in line for line in str(error).splitlines()):
                return False
            raise
        return True

    def lint(self, files: set[Path]) -> None:
        """Fails on an error in these migrations."""
        labels = [f"{path.parent.parent.name}.{path.stem}" for path in sorted(files) if path.suffix == ".py"]
        try:
            if labels:
                self.manage("syzygylint", "--no-cache", "--quiet", "warning", "--", *labels)
        except SystemExit:
            raise AssertionError("the linter rejects a generated migration") from None

    def migrate(self, *words: str, after_each: Callable[[], object]) -> None:
        apply = MigrationExecutor.apply_migration

        def apply_and_call(*args: Any, **named: Any) -> Any:
            with no_scan_under_lock():
                state = apply(*args, **named)
            after_each()
            return state

        with mock.patch.object(MigrationExecutor, "apply_migration", apply_and_call):
            self.manage("migrate", *words)

    def schemas(self) -> tuple[list[Any], list[Any]]:
        """On PostgreSQL: the schema that the migrations have left, and the one that Django creates from the installed models."""
        migrated = _execute(SCHEMA)
        _execute("CREATE SCHEMA plain; SET search_path = plain, extensions")
        try:
            with connection.schema_editor() as editor:
                for model in apps.get_models():
                    editor.create_model(model)
            return migrated, _execute(SCHEMA)
        finally:
            _execute("RESET search_path; DROP SCHEMA plain CASCADE")


def constant_defaults(design: Design) -> dict[str, str]:
    """Django's prompt evaluates the answer, with the modules datetime and timezone."""
    fields = ((name, TYPES.get(one.type)) for model in design.models for name, one in model.fields.items())
    return {name: kind.defaults[0] for name, kind in fields if kind and kind.defaults}


def _execute(sql: str) -> list[Any]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else []
