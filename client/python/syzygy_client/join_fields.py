"""Sends a join to a daemon of any version. An older daemon refuses a JSON field that it does not know, so such fields are left out.

Only fields that a join can do without belong here: dropping ``voteFor`` or ``hold`` would change what the user asked for.
"""

import re
from typing import Callable, Set, Tuple

from .daemon import Message
from .errors import Refused

# The fields of JoinRequest and Snapshot that each version added, newest first. A daemon that lacks one also lacks all newer ones.
_ADDED = (
    ("manifest", "acceptsPrefix", "preDeploy", "applied"),
    ("standing", "standingAll"),
)


class JoinFields:
    """Remembers which fields were refused. Belongs to one thread."""

    def __init__(self) -> None:
        self._refused: Set[str] = set()

    def send(self, body: Message, post: Callable[[Message], Tuple[object, Message]]) -> Message:
        """Returns the answer. A request that could not be parsed had no effect, so it is repeated under the same ID."""
        while True:
            try:
                return post({**self._known(body), "snapshot": self._known(body["snapshot"])})[1]
            except Refused as refused:
                if not self._learn(refused):
                    raise

    def _known(self, message: Message) -> Message:
        return {name: value for name, value in message.items() if name not in self._refused}

    def _learn(self, refused: Refused) -> bool:
        """True if fewer fields are sent from now on. The daemon names the field only in its message."""
        if refused.reason != "JSON_INVALID":
            return False
        named = set(re.findall(r"\w+", str(refused))) - self._refused
        for age, names in enumerate(_ADDED):
            if named.intersection(names):
                self._refused.update(*_ADDED[: age + 1])
                return True
        return False
