"""The project's other databases. A query without using() goes to the default one, whichever is being migrated."""

from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Callable, Iterator, TypeVar

from django.core.exceptions import ImproperlyConfigured
from django.db import connections

from ...database.backends import Database

T = TypeVar("T")


@contextmanager
def before_other_aliases(migrated: Any, notice: Callable[[Any, str], None]) -> Iterator[None]:
    """Meanwhile, `notice` gets each of their statements with its connection, and may raise to prevent it."""

    def wrapper(execute: Callable[..., T], sql: Any, params: Any, many: bool, context: Any) -> T:
        notice(context["connection"], Database(context["connection"], "").text_of(sql))
        return execute(sql, params, many, context)

    with ExitStack() as stack:
        for alias in connections:
            with suppress(ImproperlyConfigured):  # its driver is not installed
                if connections[alias] is not migrated:
                    connections[alias].execute_wrappers.append(wrapper)
                    stack.callback(connections[alias].execute_wrappers.remove, wrapper)  # connecting may add others after it
        yield
