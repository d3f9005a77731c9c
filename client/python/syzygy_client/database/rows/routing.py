"""Keeps a loop's model on the connection that has locked its rows.

With ``migrate --database``, a project's router may send save() elsewhere. It would then wait forever for the loop's own lock, or overwrite a
row of another database.
"""

from typing import Any, ContextManager, Optional

from django.db import router

from ...base.patching import replaced


def routed_to(alias: str, model: Any) -> ContextManager[None]:
    return replaced(router, "routers", [_ModelRouter(alias, model), *router.routers])


class _ModelRouter:
    def __init__(self, alias: str, model: Any) -> None:
        self._alias, self._model = alias, model._meta.concrete_model

    def db_for_write(self, model: Any, instance: Any = None, **_: Any) -> Optional[str]:
        """An instance that the function has read from another database is routed as usual."""
        is_elsewhere = instance is not None and instance._state.db not in (None, self._alias)
        is_own = getattr(model._meta, "concrete_model", None) is self._model  # the database cache passes a stand-in
        return self._alias if is_own and not is_elsewhere else None

    db_for_read = db_for_write
