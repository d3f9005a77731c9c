"""What happened, as a code and arguments: the API's ``CodedMessage``. The daemon writes the text that it stores from these."""

from typing import Union

from .daemon import Message


def coded(code: str, **arguments: Union[str, int]) -> Message:
    """Durations are in milliseconds. An empty argument counts as absent."""
    return {"code": code, "arguments": {name: str(value) for name, value in arguments.items() if value != ""}}
