"""The client's options. Each comes from the Django setting, or else from the environment, or else from its default.

``SYZYGY`` configures rounds (:mod:`syzygy_client.management.commands.migrate`), and ``MIGRATION_QUORUM_BACKEND`` configures the barrier
(:mod:`syzygy_client.quorum`). Both accept:

=================  ============================  ==========================================================================
option             environment                   meaning
=================  ============================  ==========================================================================
url                SYZYGY_URL                    the daemon's HTTP address; several, separated by commas, are tried in turn
party              SYZYGY_PARTY                  the region's stable name; without it, the barrier counts each process
token_file         SYZYGY_TOKEN_FILE             a file with the bearer token, read for every request
insecure_token     SYZYGY_INSECURE_TOKEN         ``true`` sends the token without TLS to other machines, too
ca_file            SYZYGY_CA_FILE                the CA that signed the daemon's certificate (the system's CAs)
cert_file          SYZYGY_CERT_FILE              the client certificate, read for every connection
key_file           SYZYGY_KEY_FILE               its key, unless cert_file holds it, too
connect_timeout    SYZYGY_CONNECT_TIMEOUT        how long to try before the first answer (30 s)
=================  ============================  ==========================================================================

Only for the barrier:

=================  ============================  ==========================================================================
prefix             SYZYGY_PREFIX                 separates environments and projects on one daemon; required
timeout            SYZYGY_TIMEOUT                how long to try after the first answer, while no daemon answers (30 min)
wait               SYZYGY_WAIT                   how long one ``poll`` waits at the daemon for a change (1 s; 0: answer at once)
=================  ============================  ==========================================================================

Only for rounds:

=================  ============================  ==========================================================================
target             SYZYGY_TARGET                 the database's name in all regions, or a dictionary of names by alias
region             SYZYGY_REGION                 another name for party
regions            SYZYGY_REGIONS                all regions that run the application (:mod:`syzygy_client.daemon.regions`)
hold               SYZYGY_HOLD                   with regions: the default of ``migrate --hold``
application        SYZYGY_APPLICATION            separates applications that share a database (default)
release            SYZYGY_RELEASE                the name of the release in this image
presence           SYZYGY_PRESENCE               ``true``: the application reports that this release is running (:mod:`syzygy_client.daemon.presence`)
instance_file      SYZYGY_INSTANCE_FILE          the path prefix of the files that identify an instance (the temporary directory)
lock_timeout       SYZYGY_LOCK_TIMEOUT           the longest that one attempt may wait in a lock queue (500 ms; 0: wait as plain Django does)
lock_patience      SYZYGY_LOCK_PATIENCE          how long a migration waits for a lock in total before it fails (5 min; 0: no limit)
on_blocked         SYZYGY_ON_BLOCKED             ``terminate`` ends the session of a lost applier that is in the way; ``wait`` waits for it
keeps_session      SYZYGY_KEEPS_SESSION          ``true``: a proxy before the database gives each connection a session of its own
=================  ============================  ==========================================================================

Durations are seconds, or strings in the syntax of the ``syzygy`` command: ``500ms``, ``30s``, ``2h``, ``1h30m``.
"""

import math
import re
from dataclasses import dataclass, replace
from ipaddress import ip_address
from typing import Dict, Mapping, Optional, Tuple, Union
from urllib.parse import urlsplit

from .errors import ConfigurationError

NO_TARGET = {"": "(none)"}
DEFAULT_URL = "http://127.0.0.1:7410"
WAIT_MAX = 60.0
DURATION_MAX = 7 * 86400.0

BARRIER = "MIGRATION_QUORUM_BACKEND"  # the names of the Django settings
ROUNDS = "SYZYGY"
_SHARED = ("url", "party", "token_file", "insecure_token", "ca_file", "cert_file", "key_file", "connect_timeout")
_REGIONAL = ("region", "regions", "hold")
OPTIONS = {
    BARRIER: (*_SHARED, "prefix", "timeout", "wait"),
    ROUNDS: (
        *_SHARED,
        *_REGIONAL,
        "target",
        "application",
        "release",
        "presence",
        "instance_file",
        "lock_timeout",
        "lock_patience",
        "on_blocked",
        "keeps_session",
    ),
}

VARIABLES = {  # the environment variable of each option
    "url": "SYZYGY_URL",
    "party": "SYZYGY_PARTY",
    "token_file": "SYZYGY_TOKEN_FILE",
    "insecure_token": "SYZYGY_INSECURE_TOKEN",
    "ca_file": "SYZYGY_CA_FILE",
    "cert_file": "SYZYGY_CERT_FILE",
    "key_file": "SYZYGY_KEY_FILE",
    "connect_timeout": "SYZYGY_CONNECT_TIMEOUT",
    "prefix": "SYZYGY_PREFIX",
    "timeout": "SYZYGY_TIMEOUT",
    "wait": "SYZYGY_WAIT",
    "target": "SYZYGY_TARGET",
    "application": "SYZYGY_APPLICATION",
    "release": "SYZYGY_RELEASE",
    "presence": "SYZYGY_PRESENCE",
    "instance_file": "SYZYGY_INSTANCE_FILE",
    "lock_timeout": "SYZYGY_LOCK_TIMEOUT",
    "lock_patience": "SYZYGY_LOCK_PATIENCE",
    "on_blocked": "SYZYGY_ON_BLOCKED",
    "keeps_session": "SYZYGY_KEEPS_SESSION",
    "region": "SYZYGY_REGION",
    "regions": "SYZYGY_REGIONS",
    "hold": "SYZYGY_HOLD",
}


@dataclass(frozen=True)
class Endpoint:
    """One daemon's HTTP address. Its text is safe to print: an address with a user name or password is refused."""

    tls: bool
    host: str
    port: int
    path: str

    def on_loopback(self) -> bool:
        try:
            return ip_address(self.host).is_loopback
        except ValueError:
            return self.host == "localhost"

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'https' if self.tls else 'http'}://{host}:{self.port}{self.path}"


@dataclass(frozen=True)
class Settings:
    """The settings of a backend. Create them with :func:`load`."""

    endpoints: Tuple[Endpoint, ...]
    prefix: str
    party: Optional[str] = None
    token_file: Optional[str] = None
    ca_file: Optional[str] = None
    cert_file: Optional[str] = None
    key_file: Optional[str] = None
    connect_timeout: float = 30.0
    timeout: float = 1800.0
    wait: float = 1.0
    source: str = BARRIER

    def named(self, option: str) -> str:
        """The setting and the environment variable of an option, for messages."""
        return _named(self.source, option)


@dataclass(frozen=True)
class RoundSettings:
    """The settings of ``migrate`` with rounds. Create them with :func:`load_rounds`."""

    link: Settings  # the connection to the daemon, and the party
    targets: Dict[str, str]  # by alias; the entry "" covers all other aliases, with ":ALIAS" appended except for the default one
    application: str = "default"
    release: str = ""
    presence: bool = False
    instance_file: str = ""
    lock_timeout: float = 0.5
    on_blocked: str = "wait"
    lock_patience: float = 300.0
    regions: Tuple[str, ...] = ()
    hold: float = 0.0  # only with `regions`

    def target(self, alias: str, default_alias: str = "default") -> str:
        if alias in self.targets:
            return self.targets[alias]
        whole = self.targets.get("", "")
        if not whole:
            raise ConfigurationError(f"{self.link.named('target')} names no target for the database {alias!r}: add it there")
        return whole if alias == default_alias else f"{whole}:{alias}"

    def unlisted(self) -> str:
        """What to report if this region is not one of `regions`; otherwise ""."""
        if not self.regions or self.link.party in self.regions:
            return ""
        return (
            f"region {self.link.party} is not one of the regions ({', '.join(self.regions)}). "
            f"Correct {self.link.named('region')}, or add it to {self.link.named('regions')}"
        )

    def attended(self) -> Tuple[str, ...]:
        """The targets to which presence is reported. Raises :class:`ConfigurationError` if the party or the release is not set."""
        if not self.link.party:
            raise ConfigurationError(f"{self.link.named('party')} is missing: set it to this region's stable name, e.g. eu-west")
        if not self.release:
            raise ConfigurationError(
                f"{self.link.named('release')} is missing: set it to the name that migrate --release uses for this image, e.g. v42"
            )
        return tuple(dict.fromkeys(self.targets.values()))


class _Source:
    """Reads the options of one Django setting, and falls back to environment variables."""

    def __init__(self, source: str, options: Mapping[str, object], environ: Mapping[str, str]) -> None:
        self._source, self._options, self._environ = source, options, environ
        known = OPTIONS[source]
        unknown = sorted(str(name) for name in options if name not in known)
        if unknown:  # names only: a value may be a secret
            hint = "; pass the token in a file, with token_file" if any("token" in name for name in unknown) else ""
            raise ConfigurationError(f"{source}: unknown option {', '.join(unknown)} (valid options: {', '.join(known)}){hint}")

    def named(self, name: str) -> str:
        return _named(self._source, name)

    def given(self, name: str) -> Optional[object]:
        value = self._options.get(name)
        return value if value is not None else self._environ.get(VARIABLES[name]) or None

    def text(self, name: str) -> Optional[str]:
        value = self.given(name)
        return None if value is None else self.checked(name, value)

    def checked(self, name: str, value: object) -> str:
        if not isinstance(value, str) or not value.strip():
            raise ConfigurationError(f"{self.named(name)} must be a non-empty string, not {value!r}")
        if not value.strip().isprintable():
            raise ConfigurationError(f"{self.named(name)} must not contain control characters: {value!r}")
        return value.strip()

    def names(self, name: str) -> Tuple[str, ...]:
        """A list, or names separated by commas."""
        value = self.given(name)
        if value is None:
            return ()
        items = value.split(",") if isinstance(value, str) else value
        names = tuple(self.checked(name, item) for item in items) if isinstance(items, (list, tuple)) else ()
        if not names or len(set(names)) < len(names) or (len(names) == 1 and names[0].isdigit()):
            raise ConfigurationError(f'{self.named(name)} must list different names, such as ["eu", "us"], not {value!r}')
        return names

    def party(self) -> Optional[str]:
        """`region` is another name for it in rounds. Within the setting, and within the environment, `party` wins."""
        if self._source != ROUNDS or self._options.get("party") is not None:
            return self.text("party")
        return self.text("region") if self._options.get("region") is not None else self.text("party") or self.text("region")

    def flag(self, name: str) -> bool:
        value = self.given(name)
        value = value.strip().lower() if isinstance(value, str) else value
        if value in (True, "true", "1", "yes", "on"):
            return True
        if value in (None, False, "false", "0", "no", "off"):
            return False
        raise ConfigurationError(f"{self.named(name)} must be true or false, not {value!r}")

    def duration(self, name: str, default: float, longest: float = DURATION_MAX) -> float:
        value = self.given(name)
        return default if value is None else duration_of(self.named(name), value, longest)

    def link(self, prefix: str, timeout: float = 0.0, wait: float = 0.0) -> Settings:
        endpoints = _endpoints(self.named("url"), self.text("url") or DEFAULT_URL)
        if self.text("token_file") and not self.flag("insecure_token"):
            for endpoint in endpoints:
                if not endpoint.tls and not endpoint.on_loopback():
                    raise ConfigurationError(
                        f"the token would be sent to {endpoint} in plain text: use https://, or set {self.named('insecure_token')} to "
                        "true if the network is trusted"
                    )
        if self.text("key_file") and not self.text("cert_file"):
            raise ConfigurationError(f"{self.named('key_file')} needs the matching certificate: set {self.named('cert_file')}")
        return Settings(
            endpoints=endpoints,
            prefix=prefix,
            party=self.party(),
            token_file=self.text("token_file"),
            ca_file=self.text("ca_file"),
            cert_file=self.text("cert_file"),
            key_file=self.text("key_file"),
            connect_timeout=self.duration("connect_timeout", Settings.connect_timeout),
            timeout=timeout,
            wait=wait,
            source=self._source,
        )


def load(options: Mapping[str, object], environ: Mapping[str, str]) -> Settings:
    """Settings from a backend's options and an environment. Raises :class:`ConfigurationError`."""
    source = _Source(BARRIER, options, environ)
    prefix = source.text("prefix")
    if prefix is None:
        raise ConfigurationError(
            f"{source.named('prefix')} is missing: it keeps environments apart (staging and production have the same plans, and would "
            'otherwise meet at one barrier). Set it to the names of environment and project, e.g. "prefix": "staging/orders"'
        )
    return source.link(prefix, source.duration("timeout", Settings.timeout), source.duration("wait", Settings.wait, WAIT_MAX))


def without_target() -> RoundSettings:
    """For a project that needs the fence, and has no daemon."""
    rounds = load_rounds({"target": NO_TARGET}, {})
    return replace(rounds, link=replace(rounds.link, endpoints=()))


def keeps_session(options: Mapping[str, object], environ: Mapping[str, str]) -> bool:
    """From the setting ``SYZYGY``. It also applies to a project without a target."""
    return _Source(ROUNDS, options, environ).flag("keeps_session")


def allows_incompatible(environ: Mapping[str, str]) -> bool:
    """Only from the environment, because it is meant for one deployment."""
    return environ.get("SYZYGY_ALLOW_INCOMPATIBLE", "").strip().lower() in ("true", "1", "yes", "on")


def lock_patience(options: Mapping[str, object], environ: Mapping[str, str]) -> float:
    """From the setting ``SYZYGY``. The keeping triggers also need it in a project without a target."""
    return _Source(ROUNDS, options, environ).duration("lock_patience", RoundSettings.lock_patience)


def load_rounds(options: Mapping[str, object], environ: Mapping[str, str]) -> RoundSettings:
    """Like :func:`load`, for the setting ``SYZYGY``."""
    source = _Source(ROUNDS, options, environ)
    given = source.given("target")
    targets = {str(alias): source.checked("target", name) for alias, name in given.items()} if isinstance(given, dict) else {}
    if given is not None and not isinstance(given, dict):
        targets = {"": source.checked("target", given)}
    if not targets:
        raise ConfigurationError(
            f'{source.named("target")} is missing: set it to the name that all regions use for this database, e.g. "target": "orders-prod"'
        )
    on_blocked = source.text("on_blocked") or RoundSettings.on_blocked
    if on_blocked not in ("wait", "terminate"):
        raise ConfigurationError(f"{source.named('on_blocked')} must be wait or terminate, not {on_blocked!r}")
    source.flag("keeps_session")  # an invalid value is refused before any migration runs
    regions = source.names("regions")
    return RoundSettings(
        link=source.link(""),
        targets=targets,
        application=source.text("application") or RoundSettings.application,
        release=source.text("release") or "",
        presence=source.flag("presence"),
        instance_file=source.text("instance_file") or "",
        lock_timeout=source.duration("lock_timeout", RoundSettings.lock_timeout, 3600.0),
        on_blocked=on_blocked,
        lock_patience=source.duration("lock_patience", RoundSettings.lock_patience),
        regions=regions,
        hold=source.duration("hold", 0.0) if regions else 0.0,
    )


def _named(source: str, name: str) -> str:
    return f'{source}["{name}"] (or {VARIABLES[name]})'


def _endpoints(named: str, urls: str) -> Tuple[Endpoint, ...]:
    endpoints = tuple(_endpoint(named, url.strip()) for url in urls.split(",") if url.strip())
    if not endpoints:
        raise ConfigurationError(f"{named} is empty: set it to the daemon's HTTP address, e.g. {DEFAULT_URL}")
    return endpoints


def _endpoint(named: str, url: str) -> Endpoint:
    if "@" in url:  # not echoed: the text before the @ may be a password
        raise ConfigurationError(f"{named} must not contain a user name or password: use token_file")
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError as error:
        raise ConfigurationError(f"{named}: {url!r} is not a valid address: {error}") from None
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise ConfigurationError(f"{named}: {url!r} is not a valid address; expected one like {DEFAULT_URL} or https://syzygy.example:7410")
    if port == 0:
        raise ConfigurationError(f"{named}: {url!r} has port 0; use the daemon's HTTP port")
    if parts.query or parts.fragment or " " in url or not parts.path.isascii():
        raise ConfigurationError(f"{named}: {url!r} must end with the port or a plain path, without ?, # and spaces")
    return Endpoint(parts.scheme == "https", parts.hostname, 7410 if port is None else port, parts.path.rstrip("/"))


_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
_PART = r"([0-9]{1,9})(ms|s|m|h|d)"


def duration_of(named: str, value: Union[object, str], longest: float) -> float:
    """Seconds. Raises :class:`ConfigurationError`, which says what `named` must be."""
    seconds = math.nan
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        seconds = float(value)
    elif isinstance(value, str):
        if re.fullmatch(r"[0-9]{1,9}(\.[0-9]{1,9})?", value.strip()):
            seconds = float(value)
        elif re.fullmatch(f"({_PART})+", value.strip()):
            seconds = sum(int(count) * _UNITS[unit] for count, unit in re.findall(_PART, value))
    if not 0 <= seconds <= longest:  # also refuses NaN
        raise ConfigurationError(f"{named} must be a duration from 0 to {longest:g} s, such as 30 or 5m, not {value!r}")
    return seconds
