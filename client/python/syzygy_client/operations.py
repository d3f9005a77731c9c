"""The migration operations of this package."""

from typing import Any, Callable, Dict, List, Tuple

from django.db.migrations.operations.base import Operation

from .database_defaults import drop_default, set_default
from .stages import Stage


class IgnoreMigration(Operation):
    """``IgnoreMigration("the table has 40 rows")`` excludes the migration from syzygylint, as django-migration-linter's does."""

    reversible = True
    reduces_to_sql = False
    elidable = True

    def __init__(self, because: str = "") -> None:
        self.because = because

    def state_forwards(self, app_label: str, state: Any) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        """There is nothing to do."""

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        """There is nothing to do."""

    def describe(self) -> str:
        return "Exclude this migration from syzygylint" + (f": {self.because}" if self.because else "")


class DatabaseDefault(Operation):
    """Changes the default of a column, and leaves the migration state as it is. `default` is a value or a callable, as in a field."""

    def __init__(self, model_name: str, name: str, default: Any) -> None:
        self.model_name, self.name, self.default = model_name, name, default

    def deconstruct(self) -> Tuple[str, List[Any], Dict[str, Any]]:
        return type(self).__name__, [], {"model_name": self.model_name, "name": self.name, "default": self.default}

    def state_forwards(self, app_label: str, state: Any) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        self._run(self.forwards, schema_editor, to_state.apps.get_model(app_label, self.model_name))

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        self._run(self.backwards, schema_editor, to_state.apps.get_model(app_label, self.model_name))

    def forwards(self, editor: Any, model: Any, field: Any) -> None:
        set_default(editor, model, field, self.default)

    def backwards(self, editor: Any, model: Any, field: Any) -> None:
        drop_default(editor, model, field)

    def _run(self, change: Callable[[Any, Any, Any], None], editor: Any, model: Any) -> None:
        if self.allow_migrate_model(editor.connection.alias, model):
            change(editor, model, model._meta.get_field(self.name))


class SetDatabaseDefault(DatabaseDefault):
    """``makemigrations`` writes it where ``db_default`` cannot be used, so that a release without the field can insert rows."""

    stage = Stage.PRE_DEPLOY

    def describe(self) -> str:
        return f"Set the database default of {self.name} on {self.model_name}"

    @property
    def migration_name_fragment(self) -> str:
        return f"set_default_{self.model_name.lower()}_{self.name.lower()}"


class DropDatabaseDefault(DatabaseDefault):
    """The reverse of :class:`SetDatabaseDefault`."""

    stage = Stage.POST_DEPLOY
    forwards, backwards = DatabaseDefault.backwards, DatabaseDefault.forwards

    def describe(self) -> str:
        return f"Drop the database default of {self.name} on {self.model_name}"

    @property
    def migration_name_fragment(self) -> str:
        return f"drop_default_{self.model_name.lower()}_{self.name.lower()}"
