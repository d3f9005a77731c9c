"""Operations of migrations."""

from typing import Any

from django.db.migrations.operations.base import Operation


class IgnoreMigration(Operation):
    """``IgnoreMigration("the table has 40 rows")``: Exclude this migration from syzygylint. That of django-migration-linter is heeded, too."""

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
