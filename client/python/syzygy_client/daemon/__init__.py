"""The client of the daemon's API: rounds, votes, the barrier and presence. It opens no database."""

# In 0.6.0, this package was the module that is now http_client.
from .http_client import (
    ANSWER_BYTES_MAX,
    ANSWER_SECONDS,
    BACKOFF_SECONDS,
    CONNECT_SECONDS,
    WARN_EVERY_SECONDS,
    Daemon,
    Message,
    Trouble,
    log,
    no_answer,
    printable,
    segment,
)

__all__ = [
    "ANSWER_BYTES_MAX",
    "ANSWER_SECONDS",
    "BACKOFF_SECONDS",
    "CONNECT_SECONDS",
    "WARN_EVERY_SECONDS",
    "Daemon",
    "Message",
    "Trouble",
    "log",
    "no_answer",
    "printable",
    "segment",
]
