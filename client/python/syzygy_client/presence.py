"""Which release of the application runs here, told to the daemon: the release gate keeps what old code does not survive until none is left.

All processes of one release on one machine (in one container) are **one instance**: while any of them lives, that code runs, and a single
worker that is killed or replaced is no news. They find each other by a file that each of them keeps locked, so that the kernel says who lives,
whatever a process dies of. One of them tells, the next one takes over, the last one says the end; where it could not, the next start does.

Nothing here is the application's trouble: a thread of its own does it, and what fails is logged once. Without Django; :mod:`.serving` begins it.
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
from typing import Any, Callable, Iterator, List, Optional

from .daemon import Daemon, Message, Trouble, printable, segment
from .errors import SyzygyError
from .session import seconds
from .settings import RoundSettings

try:
    import fcntl
except ImportError:  # Windows: each process is an instance of its own
    fcntl = None  # type: ignore[assignment]

log = logging.getLogger("syzygy_client")

ATTEND_SECONDS = 20.0  # where the daemon does not say how often
ASK_SECONDS = 5.0  # that a daemon may take
PAUSE_SECONDS = (1.0, 20.0)  # first and longest one between tries
REFUSED_SECONDS = 60.0  # after what no waiting heals
END_SECONDS = 1.0  # that the end of a process may take for it
FORK_SECONDS = 0.2  # that a fork may
DOOR_SECONDS = 5.0  # for others to pass the door
FAR_SECONDS = 600.0  # a promise beyond it was made by another clock


class Place:
    """Where the processes of one instance meet: its file is named after it, holds its release, and is locked by each that lives. The file's time
    is a promise: until then one of them tells. Raises OSError where the directory cannot be used."""

    def __init__(self, path: str, release: str, ours_only: bool) -> None:
        self._directory, self._name = os.path.split(path)
        self._release, self._ours_only = release.encode(), ours_only
        self._handle = -1
        self._promise = 0  # the last that this process made
        self.gone: List[str] = []  # instances that ran here and ended without a word
        self.instance = ""

    def enter(self) -> None:
        """Joins those of this release, or is the first."""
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
        except OSError:  # somebody cleaned up: then each tells for itself, which is the same to the daemon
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
        """In the child: it lives here, too, since a lock is inherited; what its parent promised it did not."""
        self._promise = 0

    def forget(self, gone: str) -> None:
        self.gone.remove(gone)
        self._remove(gone)

    def leave(self, patience: float) -> bool:
        """This process lives here no longer. True: nor does any other, and none can come before :meth:`close`."""
        path, until = self._path(self.instance), time.monotonic() + patience
        try:
            if os.path.samestat(
                os.fstat(self._handle), os.stat(path)
            ):  # else another has got its number: daemons close what they do not know
                os.close(self._handle)
            self._handle = self._open(self.instance)  # a lock is shared with children, and only anew is it asked for against theirs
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
        os.close(handle)  # and with it what was locked

    @contextmanager
    def _door(self) -> Iterator[None]:
        """One at a time, or two who come together would be two instances."""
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


class Presence:
    """This process's part in it. :meth:`start`, :meth:`pause` and :meth:`leave` are the main thread's, the rest is the other one's."""

    def __init__(self, rounds: RoundSettings) -> None:
        self._rounds, self._targets = rounds, rounds.attended()
        self._place: Optional[Place] = None
        self._instance = ""
        self._daemon: Optional[Daemon] = None
        self._thread: Optional[threading.Thread] = None
        self._stop = threading.Event()
        self._due = 0.0
        self._pause = PAUSE_SECONDS[0]
        self._silent_since: Optional[float] = None
        self._complained = False
        self._forks = False  # this process has children that may live here
        self._told = ""
        self._left = False

    def start(self) -> None:
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(self._stop,), name="syzygy presence", daemon=True)
        try:
            self._thread.start()
        except RuntimeError:  # the interpreter is about to end, or the machine has no room for a thread
            self._thread = None

    def pause(self, patience: float) -> bool:
        """False: it is in the middle of a request that takes longer."""
        thread = self._thread
        if thread is None or thread is threading.current_thread():
            return True
        self._stop.set()
        thread.join(patience)
        if thread.is_alive():
            self._daemon = None  # is that thread's now
            return False
        return True

    def before_fork(self) -> None:
        """No thread, no lock that it may hold for ever in the child."""
        self.pause(FORK_SECONDS)

    def after_fork_in_parent(self) -> None:
        self._forks = True
        self.start()

    def after_fork_in_child(self) -> None:
        self._forks, self._thread = False, None
        if self._daemon is not None:
            self._daemon.close()
        if self._place is not None:
            self._place.forked()
        elif self._instance:  # without a place nobody would miss this child, and its parent stands for it
            self._instance = ""
            return
        self.start()

    def leave(self) -> None:
        """At the end of the process; what takes too long is left to the next one here."""
        if self._left:
            return
        self._left = True
        idle = self.pause(END_SECONDS / 2)
        place = self._place
        others_end_silently = self._forks or _uwsgi_stops()
        if not self._instance or (place is not None and not place.leave(END_SECONDS if others_end_silently else 0.0)):
            return
        told = idle and self._silent_since is None  # it may never have asked: another one told, and ended before it
        if told:
            try:
                self._attend(END_SECONDS, ended=True)
            except (Trouble, SyzygyError):
                told = False
        if place is not None:
            place.close(told)
        if self._daemon is not None:
            self._daemon.close()

    # ---- the other thread

    def _run(self, stop: threading.Event) -> None:
        while not stop.wait(max(self._due - time.monotonic(), 0.0)):
            try:
                wait = self._turn()
            except Exception as error:  # ours, never the application's
                self._complain(f"{type(error).__name__}: {error}")
                wait = REFUSED_SECONDS
            if not stop.is_set():
                self._due = time.monotonic() + wait

    def _turn(self) -> float:
        """Tells, unless another process does. Seconds until the next time."""
        if not self._instance:
            self._enter()
        place = self._place
        if place is not None and not place.gone:
            left = place.others_tell_for()
            if left > 0:
                if self._daemon is not None:
                    self._daemon.close()
                return left + random.uniform(0.0, PAUSE_SECONDS[0])
        if place is not None:
            place.promise(ASK_SECONDS * len(self._targets))
        try:
            wait = self._attend(ASK_SECONDS)  # to the moment: the daemon has some instances come together, which costs it the least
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
        if place is not None:
            place.promise(wait * 1.5)
        return wait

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
        """Of this party and these targets. The directory for temporary files may be seen from other machines, and by other users."""
        about, path = [self._rounds.link.party or "", *self._targets], self._rounds.instance_file
        if not path:
            path = os.path.join(tempfile.gettempdir(), f"syzygy-{os.geteuid()}")
            about.append(socket.gethostname())
        key = hashlib.sha256("\n".join(about).encode()).hexdigest()[:12]
        return Place(f"{path}-{key}-", self._rounds.release, ours_only=not self._rounds.instance_file)

    def _attend(self, patience: float, ended: bool = False) -> float:
        """Tells each target. How soon to tell again."""
        if self._daemon is None:
            self._daemon = Daemon(self._rounds.link, about="about a presence", keeps=True)
        daemon, place = self._daemon, self._place
        every = 0.0
        body: Message = {
            "party": self._rounds.link.party,
            "release": self._rounds.release,
            "instance": self._instance,
            "host": socket.gethostname(),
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
        if notice and notice != self._told:  # to hold back, or that the schema is newer than this release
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


def begin(rounds: Callable[[], Optional[RoundSettings]]) -> None:
    """From now until its end this process, and each that it forks, is an instance of its release. A second call changes nothing."""
    if _presence is None and not _left_to_workers(lambda: _begin(rounds)):
        _begin(rounds)


def _leave_with_uvicorn(leave: Callable[[], None]) -> None:
    """When it has shut down after SIGTERM it raises that signal again, and dies of it without ``atexit``."""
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
    """uWSGI ends all its workers from within the handler of a signal, which is blocked meanwhile; one that is merely replaced ends outside of it.
    Those in a request then run no ``atexit``, and nor does the master: an idle one has to see them out."""
    if not hasattr(sys.modules.get("uwsgi"), "worker_id"):
        return False
    return not {signal.SIGINT, signal.SIGTERM}.isdisjoint(signal.pthread_sigmask(signal.SIG_BLOCK, ()))


def _left_to_workers(start: Callable[[], None]) -> bool:
    """uWSGI forks without Python's hooks: its workers would inherit a thread that does not run, and locks that nobody opens. So each of them
    starts by itself, and the master is no instance."""
    uwsgi: Any = sys.modules.get("uwsgi")  # it has this module inside of that server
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


def _begin(rounds: Callable[[], Optional[RoundSettings]]) -> None:
    global _presence
    try:
        found = rounds()
        if found is None:
            return
        _presence = Presence(found)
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
