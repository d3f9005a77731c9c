"""The migration operations of this package."""

from typing import Any, Callable, Dict, List, Mapping, Optional, Sequence, Tuple

from django.db.migrations.operations.base import Operation

from .database_defaults import drop_default, set_default
from .errors import SyzygyError
from .stages import Stage
from .take_back.missing import create_missing
from .take_back.postponed import postponed, set_postponed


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


class CreateIfMissing(Operation):
    """``makemigrations`` writes it when it takes a removal back. It creates what a database has dropped, and leaves the state as it is.

    Without `fields`, it concerns the whole model. `defaults` has the values of the :class:`SetDatabaseDefault` that are in force.
    """

    stage = Stage.PRE_DEPLOY
    reduces_to_sql = False

    def __init__(
        self, model_name: str, removed_by: Sequence[str], fields: Sequence[str] = (), defaults: Optional[Mapping[str, Any]] = None
    ) -> None:
        self.model_name, self.removed_by, self.fields, self.defaults = model_name, removed_by, fields, defaults or {}
        self.created: List[str] = []  # by its last run, each as TABLE or TABLE.COLUMN

    def deconstruct(self) -> Tuple[str, List[Any], Dict[str, Any]]:
        names = ("model_name", "removed_by", "fields", "defaults")
        return type(self).__name__, [], {name: getattr(self, name) for name in names if getattr(self, name)}

    def state_forwards(self, app_label: str, state: Any) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        model = to_state.apps.get_model(app_label, self.model_name)
        if not schema_editor.collect_sql and self.allow_migrate_model(schema_editor.connection.alias, model):
            self.created = create_missing(schema_editor, to_state, model, self.fields, self.defaults)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        """The earlier migrations expect the table and its columns too."""

    def describe(self) -> str:
        what = f"{', '.join(self.fields)} on" if self.fields else "model"
        return f"Create {what} {self.model_name} if missing"

    @property
    def migration_name_fragment(self) -> str:
        return "_".join(["take_back", self.model_name, *self.fields]).lower()


class PostponeOperations(Operation):
    """Records that the former operations of `migration`, which contains it, are still to run. They have moved to a later migration."""

    reduces_to_sql = False
    finishes_postponed = False

    def __init__(self, migration: str) -> None:
        self.migration = migration

    def state_forwards(self, app_label: str, state: Any) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        if not schema_editor.collect_sql:
            set_postponed(schema_editor.connection, (app_label, self.migration), not self.finishes_postponed)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        if not schema_editor.collect_sql:
            set_postponed(schema_editor.connection, (app_label, self.migration), self.finishes_postponed)

    def describe(self) -> str:
        return f"Postpone the operations of {self.migration}"


class FinishPostponed(PostponeOperations):
    """Ends the migration that has the former operations of `migration`. ``migrate`` skips it where those have run."""

    finishes_postponed = True

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        if not schema_editor.collect_sql and (app_label, self.migration) not in postponed(schema_editor.connection):
            raise SyzygyError(
                f"this database has already run these operations, as part of {app_label}.{self.migration}\n"
                "hint: Use the migrate command of syzygy_client, which skips them, or apply this migration with --fake."
            )
        super().database_forwards(app_label, schema_editor, from_state, to_state)

    def describe(self) -> str:
        return f"Finish the operations of {self.migration}"
