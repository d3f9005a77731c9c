"""Temporary changes to Django's objects, where it offers no hook."""

from contextlib import contextmanager
from typing import Any, Callable, ContextManager, Iterator


@contextmanager
def replaced(owner: object, name: str, value: object) -> Iterator[None]:
    """Overrides an attribute of one object."""
    own = vars(owner)
    before = own.get(name)
    own[name] = value
    try:
        yield
    finally:
        if before is None:
            del own[name]
        else:
            own[name] = before


def around_commit_hooks(connection: Any, context: Callable[[], ContextManager[None]]) -> ContextManager[None]:
    """Meanwhile, on_commit() callbacks run in that context. Those of an atomic migration run after its operations."""
    original = connection.run_and_clear_commit_hooks

    def run_hooks() -> None:
        with context():
            original()

    return replaced(connection, "run_and_clear_commit_hooks", run_hooks)
