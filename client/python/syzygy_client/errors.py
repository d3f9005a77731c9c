"""The package's exceptions, with the exit codes of the ``syzygy`` command.

Under Django they are command errors: ``manage.py`` prints the message without a traceback, and exits with that code. No message contains a
bearer token or a URL's password.
"""

try:
    from django.core.management.base import CommandError as _Base
except ImportError:  # without Django: plain exceptions that carry their code

    class _Base(Exception):  # type: ignore[no-redef]
        def __init__(self, *args: object, returncode: int = 1) -> None:
            self.returncode = returncode
            super().__init__(*args)


class SyzygyError(_Base):
    """The base of all errors of this package except ``QuorumDisolved``. ``returncode`` is the exit code."""

    code = 1

    def __init__(self, message: str) -> None:
        super().__init__(message, returncode=self.code)


class ConfigurationError(SyzygyError):
    """A setting is missing or invalid. The message names the setting and its environment variable."""

    code = 2


class Unavailable(SyzygyError):
    """No daemon responded within the configured timeout."""

    code = 69


class Refused(SyzygyError):
    """A daemon rejected the request. ``reason`` is its machine-readable reason, or empty if it gave none."""

    code = 1

    def __init__(self, message: str, reason: str = "", status: int = 0) -> None:
        self.code = {401: 77, 403: 77, 429: 75}.get(status, _CODES.get(reason, 1))
        self.reason = reason
        self.status = status
        super().__init__(message)


class RoundEnded(SyzygyError):
    """A round did not succeed, or the wait for it timed out."""

    def __init__(self, message: str, code: int) -> None:
        self.code = code
        super().__init__(message)


_CODES = {
    "QUORUM_MISMATCH": 82,
    "STAGE_DIFFERS": 82,
    "TARGET_MISMATCH": 82,
    "NAME_BOUND": 82,
    "TARGET_NAME_DIFFERS": 82,
    "QUORUM_MISSING": 2,
    "REQUEST_OLD": 83,  # an operator removed this process from its round
}
