"""Builds the API's ``CodedMessage``: an event as a code and arguments, from which the daemon writes the text that it stores."""

from typing import Union

from .http_client import Message


def coded(code: str, **arguments: Union[str, int]) -> Message:
    """Durations are in milliseconds. An empty argument counts as absent."""
    return {"code": code, "arguments": {name: str(value) for name, value in arguments.items() if value != ""}}
