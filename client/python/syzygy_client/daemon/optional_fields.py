"""Sends a request to a daemon of any version. An older daemon refuses a JSON field that it does not know, so such fields are left out.

Only fields that a request can do without belong here: dropping ``voteFor`` or ``hold`` would change what the user asked for.
"""

import re
from typing import Callable, Sequence, Set, Tuple

from ..errors import Refused
from .http_client import Message

# The fields that each version added, newest first. A daemon that lacks one also lacks all newer ones.
OF_JOIN = (("deployed", "fixedExpiry"), ("manifest", "acceptsPrefix", "preDeploy", "applied"), ("standing", "standingAll"))
OF_PROGRESS = (("codedNote",), ("kind", "blocker", "attempt", "retryIn", "waited"))
OF_CONFIRM_AND_REPORT = (("codedReason", "codedMessage"),)
OF_ACTIVITY = (("waitingTenant", "blocker"),)

_NESTED = ("snapshot", "progress", "tenants")  # the parts of a request that have such fields themselves


class OptionalFields:
    """Remembers which of the fields were refused. Belongs to one thread."""

    def __init__(self, added: Sequence[Tuple[str, ...]]) -> None:
        self._added = added
        self._refused: Set[str] = set()

    def send(self, body: Message, post: Callable[[Message], Tuple[object, Message]]) -> Message:
        """Returns the answer. A request that could not be parsed had no effect, so it is repeated under the same ID."""
        while True:
            try:
                return post(self._known(body))[1]
            except Refused as refused:
                if not self._learn(refused):
                    raise

    def _known(self, message: Message) -> Message:
        return {name: self._known(value) if name in _NESTED else value for name, value in message.items() if name not in self._refused}

    def _learn(self, refused: Refused) -> bool:
        """True if fewer fields are sent from now on. The daemon names the field only in its message."""
        if refused.reason != "JSON_INVALID":
            return False
        named = set(re.findall(r"\w+", str(refused))) - self._refused
        for age, names in enumerate(self._added):
            if named.intersection(names):
                self._refused.update(*self._added[: age + 1])
                return True
        return False
