"""HTTP requests to a Syzygy daemon: choice of the address, authentication, retries and error responses.

Every request is idempotent, because the daemon recognises its incarnation. A request whose response was lost is sent again, to the next
daemon if there are several. Redirects and proxies are not used, so the token goes only to the configured addresses. Only the standard
library is needed. A client is thread-safe unless `keeps` is set, because each request opens its own connection.
"""

import contextlib
import http.client
import json
import logging
import random
import selectors
import ssl
import time
from typing import Any, Callable, Dict, Optional, Tuple, Union
from urllib.parse import quote

from ..base.text_files import read_text
from ..errors import ConfigurationError, Refused, Unavailable
from ..settings import Endpoint, Settings

log = logging.getLogger("syzygy_client")

CONNECT_SECONDS = 5.0  # for one connection to one daemon
ANSWER_SECONDS = 10.0  # added to the time for which a request asks the daemon to wait
BACKOFF_SECONDS = (0.1, 2.0)  # first and longest pause between two rounds through all daemons
ANSWER_BYTES_MAX = 16 << 20
WARN_EVERY_SECONDS = 60.0

Message = Dict[str, Any]  # of proto/syzygy/v1, as JSON: fields with their default value may be absent, 64-bit numbers are text


class Trouble(Exception):
    """No daemon responded. A retry may succeed."""

    def __init__(self, message: str, retry_after: float = 0.0) -> None:
        self.retry_after = retry_after
        super().__init__(message)


class StoreTrouble(Trouble):
    """A daemon has answered that its store is unreachable, full or read-only."""


class Daemon:
    """A client for all configured daemons, which first tries the one that responded last. With `keeps`, it reuses its connection; it then
    belongs to one thread, and the caller must call :meth:`close`.
    """

    def __init__(
        self,
        settings: Settings,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
        about: str = "about a target",
        keeps: bool = False,
    ) -> None:
        self.settings = settings
        self._about = about
        self.clock = clock
        self.answered = False  # a daemon has responded at least once
        self._sleep = sleep
        self._preferred = 0
        self._keeps = keeps
        self._kept: Optional[Tuple[Endpoint, http.client.HTTPConnection]] = None
        self._silent_since: Optional[float] = None
        self._warned_at = 0.0
        self._tls = _tls_context(settings) if any(e.tls for e in settings.endpoints) else None
        self._token()  # reports an unreadable file now, instead of during a deployment

    def ask(
        self, path: str, body: Optional[Message] = None, wait: float = 0.0, patience: float = ANSWER_SECONDS
    ) -> Tuple[Endpoint, Message]:
        """Tries each daemon once. `wait` is how long the request asks the daemon to wait. Raises :class:`Trouble` with the error of each
        daemon, or a :class:`~..errors.SyzygyError` if a retry cannot help.
        """
        endpoints = self.settings.endpoints
        first = self._preferred
        said = []
        retry_after = 0.0
        kind = Trouble
        for i in range(len(endpoints)):
            index = (first + i) % len(endpoints)
            try:
                answer = self._once(endpoints[index], path, body, wait + patience)
            except Trouble as trouble:
                said.append(f"{endpoints[index]}: {trouble}")
                retry_after = max(retry_after, trouble.retry_after)
                if isinstance(trouble, StoreTrouble):
                    kind = StoreTrouble
                continue
            self._preferred = index
            self._note_answer()
            return endpoints[index], answer
        raise kind("; ".join(said), retry_after)

    def insist(
        self, path: str, body: Optional[Message], what: str, until: Callable[[], Tuple[float, float]], store_timeout: float = 0.0
    ) -> Tuple[Endpoint, Message]:
        """Retries until a daemon responds. `until` returns the deadline and the timeout that it represents. After the deadline, this raises
        :class:`~..errors.Unavailable` with a message that begins with `what`.

        While a daemon answers that its store is in trouble, it retries for at least `store_timeout`.
        """
        pause, longest = BACKOFF_SECONDS
        store_end = self.clock() + store_timeout
        extended_end = float("-inf")
        while True:
            outcome = self._try(path, body, store_end)
            if not isinstance(outcome, Trouble):
                return outcome
            trouble = outcome
            if isinstance(trouble, StoreTrouble):
                extended_end = min(store_end, self.clock() + self.settings.connect_timeout)  # in case the daemon stops answering
            end, patience = until()
            left = max(end, extended_end) - self.clock()
            if left <= 0:
                raise self._unavailable(what, trouble, patience)
            self.note_silence(trouble)
            jittered = max(pause * (0.5 + random.random() / 2), trouble.retry_after)
            self._sleep(min(jittered, left))
            pause = min(pause * 2, longest)

    def _try(self, path: str, body: Optional[Message], store_end: float) -> "Union[Tuple[Endpoint, Message], Trouble]":
        """The answer, or why to retry. The refusal of a full or read-only store is such a reason until `store_end`."""
        try:
            return self.ask(path, body)
        except Trouble as trouble:
            return trouble
        except Refused as refused:
            if refused.status == 429 and _is_of_store(refused.reason) and self.clock() < store_end:
                return StoreTrouble(str(refused))
            raise

    def _unavailable(self, what: str, trouble: Trouble, patience: float) -> Unavailable:
        if isinstance(trouble, StoreTrouble):
            return Unavailable(
                f"{what}: the Syzygy daemon is up, but its store is not. {trouble}. Rerun this command when the store has recovered"
            )
        return Unavailable(
            f"{what}: no Syzygy daemon answered within {patience:g} s. {trouble}. Check that syzygyd is running, that the address "
            f"is its HTTP one (port 7410 by default), and {self.settings.named('url')}"
        )

    def note_silence(self, trouble: Trouble) -> None:
        """Warns at first, and then once a minute."""
        now = self.clock()
        if self._silent_since is None:
            self._silent_since = now
        elif now - self._warned_at < WARN_EVERY_SECONDS:
            return
        self._warned_at = now
        since = f" after {now - self._silent_since:.0f} s" if now > self._silent_since else ""
        problem = "the Syzygy daemon's store is unavailable" if isinstance(trouble, StoreTrouble) else "no Syzygy daemon answers"
        log.warning("%s%s; retrying. %s", problem, since, trouble)

    def _note_answer(self) -> None:
        self.answered = True
        silent_since, self._silent_since = self._silent_since, None
        if silent_since is not None:
            log.warning("reconnected to the Syzygy daemon after %.0f s", self.clock() - silent_since)

    def close(self) -> None:
        """Ends the kept connection; the next request makes another."""
        kept, self._kept = self._kept, None
        if kept is not None:
            kept[1].close()

    def _take_kept(self, endpoint: Endpoint) -> Optional[http.client.HTTPConnection]:
        """The kept connection to this endpoint, unless the daemon has closed it."""
        if self._kept is None:
            return None
        at, connection = self._kept
        with selectors.DefaultSelector() as news:
            news.register(connection.sock, selectors.EVENT_READ)
            if at != endpoint or news.select(0):
                self.close()
                return None
        self._kept = None
        return connection

    def _once(self, endpoint: Endpoint, path: str, body: Optional[Message], seconds: float) -> Message:
        token = self._token()
        headers = {"Content-Type": "application/json", "Accept": "application/json", "Connection": "keep-alive" if self._keeps else "close"}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        kept = self._take_kept(endpoint)
        connection = kept or self._connection(endpoint, min(CONNECT_SECONDS, seconds))
        named = self.settings.named
        try:
            if kept is None:
                connection.connect()
            connection.sock.settimeout(seconds)
            text = None if body is None else json.dumps(body).encode()
            connection.request("GET" if body is None else "POST", endpoint.path + path, text, headers)
            response = connection.getresponse()
            content = response.read(ANSWER_BYTES_MAX)
            if self._keeps and not response.will_close and response.isclosed():
                self._kept = (endpoint, connection)
        except ssl.SSLCertVerificationError as error:
            raise ConfigurationError(
                f"{endpoint}: its certificate is not trusted ({error.verify_message}). Set the CA that signed it with "
                f"{named('ca_file')}, and use a host name that is in the certificate"
            ) from None
        except ssl.SSLError as error:
            hint = ": the server may not use TLS; try http://" if error.reason in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE") else ""
            raise Trouble(f"TLS failed ({error.reason or 'connection ended'}){hint}") from None
        except http.client.RemoteDisconnected:
            raise Trouble("it closed the connection without an answer") from None
        except (http.client.HTTPException, UnicodeError) as error:
            hint = "no HTTP answer; check that this is not the daemon's gRPC port, and whether it needs https://"
            raise Trouble(f"{hint} ({type(error).__name__})") from None
        except ConnectionResetError as error:
            raise Trouble(f"{error.strerror}{'' if endpoint.tls else '; if the daemon uses TLS, use https://'}") from None
        except OSError as error:  # refused, timed out, unknown host
            raise Trouble(error.strerror or str(error) or type(error).__name__) from None
        finally:
            if self._kept is None or self._kept[1] is not connection:
                connection.close()
        if response.status != 200:
            raise _refusal(endpoint, response, content, token, named("token_file"))
        try:
            answer = json.loads(content)
        except (ValueError, RecursionError):
            answer = None
        if not isinstance(answer, dict):
            raise no_answer(endpoint, self._about, content)
        return answer

    def _connection(self, endpoint: Endpoint, seconds: float) -> http.client.HTTPConnection:
        if endpoint.tls:
            if self.settings.ca_file or self.settings.cert_file:  # certificates are renewed during the life of a process
                with contextlib.suppress(ConfigurationError):  # while the files are being replaced, keep the previous context
                    self._tls = _tls_context(self.settings)
            return http.client.HTTPSConnection(endpoint.host, endpoint.port, timeout=seconds, context=self._tls)
        return http.client.HTTPConnection(endpoint.host, endpoint.port, timeout=seconds)

    def _token(self) -> Optional[str]:
        name = self.settings.token_file
        if name is None:
            return None
        try:
            token = read_text(name, 8192).encode().strip()
        except OSError as error:
            raise ConfigurationError(
                f"the token file {name!r} cannot be read: {error.strerror}. Check {self.settings.named('token_file')}"
            ) from None
        if not token or any(byte <= 0x20 or byte >= 0x7F for byte in token):
            raise ConfigurationError(f"the token file {name!r} must contain only the token, as one line of printable ASCII without spaces")
        return token.decode("ascii")


def segment(name: str) -> str:
    """A name as one segment of a path."""
    return quote(name, safe="")


def no_answer(endpoint: Endpoint, about: str, content: bytes) -> Refused:
    return Refused(
        f"{endpoint} sent an invalid answer {about}: {printable(content[:200].decode('utf-8', 'replace'))!r}. Is this "
        "a Syzygy daemon, of this package's version or later?"
    )


def printable(text: str) -> str:
    """Makes untrusted text safe for one line of a log."""
    return "".join(c if c.isprintable() else " " for c in text[:500])


def _tls_context(settings: Settings) -> ssl.SSLContext:
    try:
        context = ssl.create_default_context(cafile=settings.ca_file)
    except (OSError, ssl.SSLError) as error:
        raise ConfigurationError(
            f"the CA file {settings.ca_file!r} cannot be used: {error.strerror or 'it contains no certificate in PEM form'}. Check "
            f"{settings.named('ca_file')}"
        ) from None
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    if settings.cert_file is None:
        return context
    try:
        # There is no prompt for a password: an encrypted key is refused.
        context.load_cert_chain(settings.cert_file, settings.key_file, password="")
    except (OSError, ssl.SSLError) as error:
        files = settings.cert_file if settings.key_file is None else f"{settings.cert_file} with the key {settings.key_file}"
        why = "expected a certificate and its unencrypted key in PEM form" if isinstance(error, ssl.SSLError) else error.strerror
        raise ConfigurationError(
            f"the certificate {files} cannot be used: {why}. Check {settings.named('cert_file')} and {settings.named('key_file')}"
        ) from None
    return context


def _refusal(endpoint: Endpoint, response: http.client.HTTPResponse, text: bytes, token: Optional[str], token_setting: str) -> Exception:
    """The exception for a status other than 200: Trouble if a retry may help, and otherwise Refused."""
    status = response.status
    detail, reason = "", ""
    if response.headers.get_content_type() == "application/problem+json":
        try:
            problem = json.loads(text)
            detail, reason = str(problem.get("detail") or problem.get("title") or ""), str(problem.get("reason") or "")
        except (ValueError, AttributeError, RecursionError):
            pass
    known = bool(detail)
    detail = printable(detail or f"{status} {response.reason}")
    if token:  # a server that echoes headers must not put the token into a log
        detail = detail.replace(token, "***")
    after = _retry_after(response)
    if status in (502, 503, 504) or after is not None:
        return (StoreTrouble if _is_of_store(reason) else Trouble)(detail, min(after or 0.0, 60.0))
    if status in (401, 403) and not token:
        detail += f". Set a token file with {token_setting}"
    if not known and status not in (401, 403):
        detail += ", with no explanation. Is this the HTTP address of a Syzygy daemon?"
    if reason in ("JSON_INVALID", "ROUTE_UNKNOWN"):  # how a daemon refuses a field or a call that it does not know
        detail = f"{detail.rstrip('.')}. If the daemon is older than this package, upgrade syzygyd"
    return Refused(f"{endpoint}: {detail}", reason, status)


def _is_of_store(reason: str) -> bool:
    return reason.startswith("STORE_") and reason != "STORE_CONTENDED"


def _retry_after(response: http.client.HTTPResponse) -> Optional[float]:
    value = response.headers.get("Retry-After", "").strip()
    return float(value) if value.isascii() and value.isdigit() and len(value) < 10 else None
