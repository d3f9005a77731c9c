"""Temporary changes to Django's objects, where it offers no hook."""

from contextlib import contextmanager
from typing import Iterator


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
