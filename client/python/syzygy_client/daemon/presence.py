"""Reports the running release to the daemon, so that the release gate can hold post-deploy migrations until old code has stopped.

All processes of one release on one machine or in one container count as one instance, which runs as long as any of them does. They share a file
that each keeps locked, so the kernel knows which are alive, however a process ends. One process reports at a time, and the last one to exit reports
the shutdown. If it cannot, the next instance to start in the same place does.

Until a daemon accepts the instance, the reporting process shows the release in the database instead, and keeps reporting while it does.

Reports are sent by a background thread. A failure is logged once and never reaches the application. This module does not import Django;
:mod:`..serving` starts it.
"""

import atexit
import hashlib
import logging
import os
import random
import re
import signal
import socket
import sys
import tempfile
import threading
import time
import uuid
from contextlib import contextmanager
from typing import Any, Callable, Iterator, List, Optional, Protocol

from ..errors import SyzygyError
from ..settings import RoundSettings
from .http_client import Daemon, Message, Trouble, printable, segment
from .session import seconds

try:
    import fcntl
except ImportError:  # Windows: each process is an instance of its own
    fcntl = None  # type: ignore[assignment]

log = logging.getLogger("syzygy_client")

ATTEND_SECONDS = 20.0  # between reports, unless the daemon sets the interval
ASK_SECONDS = 5.0  # the timeout of a report
ASK_SECONDS_MIN = 2.0  # for each of several addresses, while the release is shown instead
PAUSE_SECONDS = (1.0, 20.0)  # the first and the longest delay between attempts
REFUSED_SECONDS = 60.0  # the delay after an error that is not transient
SHOW_SECONDS = (2.0, 4.0)  # between two attempts to show the release; the appliers allow for that (relay.TAKEOVER_SECONDS)
END_SECONDS = 1.0  # the longest that reporting may delay an exit
FORK_SECONDS = 0.2  # the longest that it may delay a fork
DOOR_SECONDS = 5.0  # the timeout for the lock that serialises starting processes
FAR_SECONDS = 600.0  # a modification time further ahead than this was set before the clock changed


class Place:
    """The file that the processes of one instance share. It is named after the instance, contains the release, and is locked by each live
    process. Its modification time is a promise that one process reports until then. Raises OSError if the directory cannot be used."""

    def __init__(self, path: str, release: str, ours_only: bool) -> None:
        self._directory, self._name = os.path.split(path)
        self._release, self._ours_only = release.encode(), ours_only
        self._handle = -1
        self._promise = 0  # the modification time that this process last set
        self.gone: List[str] = []  # earlier instances that did not report their shutdown
        self.instance = ""

    def enter(self) -> None:
        """Joins the running instance of this release, or creates one."""
        with self._door():
            for name in os.listdir(self._directory or "."):
                if name.startswith(self._name) and re.fullmatch("[0-9a-f]{32}", name[len(self._name) :]):
                    self._look_at(name[len(self._name) :])
            if not self.instance:
                self.instance = uuid.uuid4().hex
                self._handle = self._open(self.instance, os.O_CREAT | os.O_EXCL)
                _lock(self._handle, shared=True)
                os.write(self._handle, self._release)
                self.promise(PAUSE_SECONDS[0])

    def others_tell_for(self) -> float:
        """Seconds for which this process can rely on another one."""
        try:
            promise = os.stat(self._path(self.instance)).st_mtime_ns
        except OSError:  # the file was removed, so each process reports, under the same instance ID
            return 0.0
        left = promise / 1e9 - time.time()
        return left if promise != self._promise and left < FAR_SECONDS else 0.0

    def promise(self, for_seconds: float) -> None:
        path = self._path(self.instance)
        try:
            os.utime(path, (time.time(), time.time() + for_seconds))
            self._promise = os.stat(path).st_mtime_ns
        except OSError:
            pass

    def forked(self) -> None:
        """Call in the child, which inherits the lock but not the parent's promise."""
        self._promise = 0

    def forget(self, gone: str) -> None:
        self.gone.remove(gone)
        self._remove(gone)

    def leave(self, patience: float) -> bool:
        """Releases this process's lock. Returns True if it was the last process; no other can then join before :meth:`close`."""
        path, until = self._path(self.instance), time.monotonic() + patience
        try:
            if os.path.samestat(
                os.fstat(self._handle), os.stat(path)
            ):  # otherwise the descriptor was reused: a process that daemonises closes all of them
                os.close(self._handle)
            self._handle = self._open(self.instance)  # children share the old descriptor's lock, so only a new one conflicts with it
        except OSError:
            self._handle = -1
            return False
        while not _lock(self._handle, shared=False):
            if time.monotonic() >= until:
                return False
            time.sleep(0.02)
        return True

    def close(self, told: bool) -> None:
        if told:
            self._remove(self.instance)
        if self._handle >= 0:
            os.close(self._handle)

    def _look_at(self, instance: str) -> None:
        try:
            handle = self._open(instance)
        except FileNotFoundError:
            return
        if _lock(handle, shared=False):
            self.gone.append(instance)
        elif not self.instance and os.read(handle, 1024) == self._release and _lock(handle, shared=True) and os.fstat(handle).st_nlink:
            self.instance, self._handle = instance, handle
            return
        os.close(handle)  # releases the lock

    @contextmanager
    def _door(self) -> Iterator[None]:
        """Serialises starting processes, which could otherwise create two instances."""
        handle = self._open("door", os.O_CREAT)
        try:
            until = time.monotonic() + DOOR_SECONDS
            while not _lock(handle, shared=False):
                if time.monotonic() > until:
                    raise TimeoutError("another process keeps it locked")
                time.sleep(0.01)
            yield
        finally:
            os.close(handle)

    def _open(self, name: str, flags: int = 0) -> int:
        handle = os.open(self._path(name), os.O_RDWR | os.O_CLOEXEC | os.O_NOFOLLOW | flags, 0o600)
        if self._ours_only and os.fstat(handle).st_uid != os.geteuid():
            os.close(handle)
            raise PermissionError("it belongs to another user")
        return handle

    def _path(self, name: str) -> str:
        return os.path.join(self._directory, self._name + name)

    def _remove(self, name: str) -> None:
        try:
            os.unlink(self._path(name))
        except OSError:
            pass


def _lock(handle: int, shared: bool) -> bool:
    try:
        fcntl.flock(handle, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


class Fallback(Protocol):
    """Shows the release without the daemon. Its methods raise nothing."""

    def show(self) -> bool:
        """Returns whether to call it again."""

    def is_shown(self) -> bool:
        """By this process."""

    def hide(self) -> None: ...

    def forked(self) -> None: ...


MakeFallback = Optional[Callable[[RoundSettings], Fallback]]


class Presence:
    """The reporting of one process. The private methods run on the reporting thread. `command` is shown beside the host's name."""

    def __init__(self, rounds: RoundSettings, command: str = "", fallback: MakeFallback = None) -> None:
        self._command = command
        self._rounds, self._targets = rounds, rounds.attended()
        self._fallback = fallback(rounds) if fallback else None  # None once a daemon has accepted the instance
        self._report_at = 0.0  # only while the fallback needs earlier turns
        self._place: Optional[Place] = None
        self._instance = ""
        self._daemon: Optional[Daemon] = None
        self._thread: Optional[threading.Thread] = None
        self._stop = threading.Event()
        self._due = 0.0
        self._pause = PAUSE_SECONDS[0]
        self._silent_since: Optional[float] = None
        self._complained = False
        self._forks = False  # this process may have children in the same instance
        self._told = ""
        self._left = False

    def start(self) -> None:
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(self._stop,), name="syzygy presence", daemon=True)
        try:
            self._thread.start()
        except RuntimeError:  # the interpreter is shutting down, or the thread limit is reached
            self._thread = None

    def pause(self, patience: float) -> bool:
        """Stops the reporting thread. Returns False if it is still in a request after `patience` seconds."""
        thread = self._thread
        if thread is None or thread is threading.current_thread():
            return True
        self._stop.set()
        thread.join(patience)
        if thread.is_alive():
            self._daemon = None  # that thread still uses the connection
            return False
        return True

    def before_fork(self) -> None:
        """Stops the thread, because a lock that it holds would never be released in the child."""
        self.pause(FORK_SECONDS)

    def after_fork_in_parent(self) -> None:
        self._forks = True
        self.start()

    def after_fork_in_child(self) -> None:
        self._forks, self._thread = False, None
        if self._fallback is not None:
            self._fallback.forked()
        if self._daemon is not None:
            self._daemon.close()
        if self._place is not None:
            self._place.forked()
        elif self._instance:  # without a shared file, the parent reports for its children
            self._instance = ""
            return
        self.start()

    def leave(self) -> None:
        """Call at exit. If the shutdown cannot be reported in time, the next instance in this place reports it."""
        if self._left:
            return
        self._left = True
        idle = self.pause(END_SECONDS / 2)
        if idle and self._fallback is not None:
            self._fallback.hide()
        place = self._place
        others_end_silently = self._forks or _uwsgi_stops()
        if not self._instance or (place is not None and not place.leave(END_SECONDS if others_end_silently else 0.0)):
            return
        told = idle and self._silent_since is None  # also if this process has never reported, because another one did
        if told:
            try:
                self._attend(END_SECONDS, ended=True)
            except (Trouble, SyzygyError):
                told = False
        if place is not None:
            place.close(told)
        if self._daemon is not None:
            self._daemon.close()

    # ---- the reporting thread

    def _run(self, stop: threading.Event) -> None:
        while not stop.wait(max(self._due - time.monotonic(), 0.0)):
            try:
                wait = self._turn()
            except Exception as error:  # must not reach the application
                self._complain(f"{type(error).__name__}: {error}")
                wait = REFUSED_SECONDS
            if not stop.is_set():
                self._due = time.monotonic() + wait

    def _turn(self) -> float:
        """Reports, unless another process does. Returns the seconds until the next turn."""
        if not self._instance:
            self._enter()
        place = self._place
        # Another process takes over during a slow report, and could show the release only after its own.
        is_shown = self._fallback is not None and self._fallback.is_shown()
        if place is not None and not (place.gone or is_shown):
            left = place.others_tell_for()
            if left > 0:
                if self._daemon is not None:
                    self._daemon.close()
                return left + random.uniform(0.0, PAUSE_SECONDS[0])
        if place is not None:
            place.promise(ASK_SECONDS * len(self._targets))
        wait = self._report_at - time.monotonic()
        if wait <= 0:
            wait = self._report()
        if self._fallback is not None and self._fallback.show():
            self._report_at = time.monotonic() + wait
            wait = min(wait, random.uniform(*SHOW_SECONDS))  # the promise is short too, so that another process takes over soon
        if place is not None:
            place.promise(wait * 1.5)
        return wait

    def _report(self) -> float:
        """Returns the seconds until the next report."""
        try:
            wait = self._attend(self._patience())  # no jitter: the daemon aligns reports so that it can batch its writes
        except Trouble as trouble:
            since = self._silent_since = self._silent_since or time.monotonic()
            if time.monotonic() - since >= self._rounds.link.connect_timeout:
                self._complain(str(trouble))
            wait = max(self._pause * random.uniform(0.5, 1.0), trouble.retry_after)
            self._pause = min(self._pause * 2, PAUSE_SECONDS[1])
        except SyzygyError as error:
            self._silent_since = self._silent_since or time.monotonic()
            self._complain(str(error))
            wait = REFUSED_SECONDS
        else:
            if self._complained:
                log.info("release %s is being reported to the daemon again", self._rounds.release)
            self._silent_since, self._pause, self._complained = None, PAUSE_SECONDS[0], False
            fallback, self._fallback = self._fallback, None
            if fallback is not None:
                fallback.hide()
        return wait

    def _patience(self) -> float:
        """For each address. The release's lock cannot be taken over during a report, and the appliers wait only briefly for that."""
        if self._fallback is None or self._silent_since is None:
            return ASK_SECONDS
        return max(ASK_SECONDS / len(self._rounds.link.endpoints), ASK_SECONDS_MIN)

    def _enter(self) -> None:
        try:
            if fcntl is not None:
                self._place = self._find_place()
                self._place.enter()
                self._instance = self._place.instance
                return
        except OSError as error:
            self._place = None
            if self._rounds.instance_file:
                named = self._rounds.link.named("instance_file")
                log.warning(
                    "%s cannot be used, so each process reports separately: %s. Set it to a path that the application can write",
                    named,
                    error,
                )
        self._instance = uuid.uuid4().hex

    def _find_place(self) -> Place:
        """The path depends on the party and the targets. The temporary directory may be shared with other machines and users."""
        about, path = [self._rounds.link.party or "", *self._targets], self._rounds.instance_file
        if not path:
            path = os.path.join(tempfile.gettempdir(), f"syzygy-{os.geteuid()}")
            about.append(socket.gethostname())
        key = hashlib.sha256("\n".join(about).encode()).hexdigest()[:12]
        return Place(f"{path}-{key}-", self._rounds.release, ours_only=not self._rounds.instance_file)

    def _attend(self, patience: float, ended: bool = False) -> float:
        """Reports to each target. Returns the seconds until the next report."""
        if self._daemon is None:
            self._daemon = Daemon(self._rounds.link, about="about a presence", keeps=True)
        daemon, place = self._daemon, self._place
        every = 0.0
        body: Message = {
            "party": self._rounds.link.party,
            "release": self._rounds.release,
            "instance": self._instance,
            "host": f"{socket.gethostname()} ({self._command})" if self._command else socket.gethostname(),
            "ended": ended,
        }
        for replaces in list(place.gone) if place is not None and place.gone else [""]:
            for target in self._targets:
                _, answer = daemon.ask(f"/v1/targets/{segment(target)}/presences", {**body, "replaces": replaces}, patience=patience)
                soon = seconds(answer.get("renewAfter")) or ATTEND_SECONDS
                every = min(every or soon, soon)
                self._hear(target, answer)
            if place is not None and replaces:
                place.forget(replaces)
        return every

    def _hear(self, target: str, answer: Message) -> None:
        notice = printable(str(answer.get("notice") or ""))
        if notice and notice != self._told:  # for example, that the schema is newer than this release
            self._told = notice
            log.warning("%s: %s", target, notice)

    def _complain(self, why: str) -> None:
        if not self._complained:
            self._complained = True
            log.warning(
                "could not report release %s to the daemon; the application continues, and the report is retried. %s",
                self._rounds.release,
                why,
            )


_presence: Optional[Presence] = None


def begin(rounds: Callable[[], Optional[RoundSettings]], command: str = "", fallback: MakeFallback = None) -> None:
    """Reports this process and its forked children as an instance of the release, until they exit. A second call has no effect."""
    if _presence is None and not _left_to_workers(lambda: _begin(rounds, command, fallback)):
        _begin(rounds, command, fallback)


def leave() -> None:
    """For a process that is about to end without its ``atexit`` handlers."""
    if _presence is not None:
        _presence.leave()


def _leave_with_uvicorn(leave: Callable[[], None]) -> None:
    """After a graceful shutdown, uvicorn raises SIGTERM again, so ``atexit`` handlers do not run."""
    server: Any = getattr(sys.modules.get("uvicorn.server"), "Server", None)
    shutdown = getattr(server, "shutdown", None)
    if shutdown is None:
        return

    async def shutdown_and_leave(self: Any, *args: Any, **named: Any) -> None:
        await shutdown(self, *args, **named)
        if signal.SIGTERM in getattr(self, "_captured_signals", ()):
            leave()

    server.shutdown = shutdown_and_leave


def _uwsgi_stops() -> bool:
    """Whether the whole server is stopping: its workers then exit inside a signal handler, where the signal is blocked. Busy workers and the
    master run no ``atexit`` handlers, so an idle worker has to wait for them and report the shutdown."""
    if not hasattr(sys.modules.get("uwsgi"), "worker_id"):
        return False
    return not {signal.SIGINT, signal.SIGTERM}.isdisjoint(signal.pthread_sigmask(signal.SIG_BLOCK, ()))


def _left_to_workers(start: Callable[[], None]) -> bool:
    """uWSGI forks without running Python's fork hooks, so its workers would inherit a dead thread and held locks. Each worker therefore
    starts its own reporting, and the master does not report."""
    uwsgi: Any = sys.modules.get("uwsgi")  # exists only inside that server
    if not hasattr(uwsgi, "worker_id"):
        return False
    options = {key.decode() if isinstance(key, bytes) else key for key in uwsgi.opt}
    if tuple(uwsgi.version_info[:3]) < (2, 0, 27) and not options & {"enable-threads", "threads"}:
        log.warning("this release is not reported to the daemon: set enable-threads in uWSGI")
        return True
    if uwsgi.worker_id() != 0:
        return False
    decorators = sys.modules.get("uwsgidecorators")
    if decorators is not None:
        decorators.postfork(start)
        return True
    before = getattr(uwsgi, "post_fork_hook", None)

    def forked() -> None:
        if before is not None:
            before()
        start()

    uwsgi.post_fork_hook = forked
    return True


def _begin(rounds: Callable[[], Optional[RoundSettings]], command: str, fallback: MakeFallback) -> None:
    global _presence
    try:
        found = rounds()
        if found is None:
            return
        _presence = Presence(found, command, fallback)
        if found.unlisted():
            log.warning("%s. This instance is reported anyway", found.unlisted())
    except SyzygyError as error:
        log.warning("this release is not reported to the daemon: %s. Correct that and restart the application", error)
        return
    atexit.register(_presence.leave)
    _leave_with_uvicorn(_presence.leave)
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(
            before=_presence.before_fork, after_in_parent=_presence.after_fork_in_parent, after_in_child=_presence.after_fork_in_child
        )
    _presence.start()
