"""Ends the transaction of a schema editor whose deferred SQL has failed."""

from typing import Any


def with_rollback(editor_class: Any) -> Any:
    """Derives a schema editor that always leaves its atomic block.

    Django's own stays in it if a deferred statement raises, such as a new model's foreign key. The migration would then keep its locks
    while it waits, and its next attempt would run in the same transaction.
    """

    class Editor(editor_class):
        def __exit__(self, *raised: Any) -> None:
            depth = len(self.connection.atomic_blocks)
            try:
                super().__exit__(*raised)
            except BaseException as error:
                if self.atomic_migration and 0 < depth == len(self.connection.atomic_blocks):
                    self.atomic.__exit__(type(error), error, error.__traceback__)
                raise

    return Editor
