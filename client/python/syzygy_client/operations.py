"""The migration operations of this package."""

from functools import partial
from typing import Any, Callable, Dict, List, Mapping, Optional, Sequence, Tuple

from django.db import router
from django.db.migrations import RunPython
from django.db.migrations.operations.base import Operation
from django.db.models import Q

from .analysis.loop_form import require_form
from .analysis.python.functions import expects_editor, name_of
from .database.column_defaults import drop_default, set_default
from .database.missing_objects import create_missing
from .database.postponed_operations import postponed, set_postponed
from .database.rows.cursor import Cursor, StoredCursor, follow_history, running_migration
from .database.rows.loop import Loop
from .database.rows.report import Reporter
from .database.rows.routing import routed_to
from .errors import SyzygyError
from .stages import Stage

RowCode = Callable[[Any, Any], object]


class ForEachRow(RunPython):
    """Calls ``code(apps, row)`` for each row of `model`, such as "Order" or "shop.Order", while that row is locked. `code` saves the row.

    Short batches commit with a cursor, so an interrupted migration resumes, and changes each row once. If a batch is rolled back, `code`
    is called again for its rows. `where` selects the rows for `code`; `reverse_code` gets all rows.

    Its migration must have ``atomic = False``, and no other kind of operation.
    """

    loops_over_rows = True

    def __init__(self, model: str, code: RowCode, reverse_code: Optional[RowCode] = None, where: Optional[Q] = None) -> None:
        if not isinstance(model, str):
            raise ValueError('ForEachRow needs the name of a model, such as "Order" or "shop.Order"')
        if not callable(code) or not (reverse_code is None or callable(reverse_code)):
            raise ValueError("code and reverse_code of ForEachRow must be functions that take (apps, row); pass a condition as where=Q(…)")
        for function in (code, reverse_code):
            if function not in (None, RunPython.noop) and expects_editor(function):
                raise ValueError(
                    f"ForEachRow calls {name_of(function)}() once for each row, so it must take (apps, row) and change only that row; "
                    "to do nothing, pass migrations.RunPython.noop"
                )
        if where is not None and not isinstance(where, Q):
            raise ValueError("where of ForEachRow must be a Q object, such as Q(total__isnull=True)")
        super().__init__(code, reverse_code, atomic=False)
        self.model, self.where = model, where
        follow_history()  # already now, because --fake never calls the operation

    def deconstruct(self) -> Tuple[str, List[Any], Dict[str, Any]]:
        names = ("model", "code", "reverse_code", "where")
        return type(self).__name__, [], {name: getattr(self, name) for name in names if getattr(self, name) is not None}

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        self._run(app_label, schema_editor.connection, from_state, backward=False)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any) -> None:
        if self.reverse_code is None:
            raise NotImplementedError("ForEachRow cannot be reverted without reverse_code")
        self._run(app_label, schema_editor.connection, from_state, backward=True)

    def describe(self) -> str:
        return f"Call {name_of(self.code)}() for each row of {self.model}"

    def model_label(self, app_label: str) -> str:
        app, _, name = self.model.rpartition(".")
        return f"{app or app_label}.{name.lower()}"

    def _run(self, app_label: str, connection: Any, state: Any, backward: bool) -> None:
        migration = running_migration(self)
        if migration:
            require_form(migration)
        code, where = (self.reverse_code, None) if backward else (self.code, self.where)  # changed rows rarely match any more
        state.clear_delayed_apps_cache()
        model = state.apps.get_model(self.model_label(app_label))
        if code is not RunPython.noop and router.allow_migrate_model(connection.alias, model):
            cursor = StoredCursor(connection, migration, self, backward) if migration else Cursor()
            with routed_to(connection.alias, model):
                Loop(connection, model, partial(code, state.apps), where, cursor, Reporter(connection, model, migration)).run()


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
