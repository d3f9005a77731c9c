"""Which release runs, told by the processes of an application: real gunicorn, uvicorn, uWSGI and celery, killed and stopped, and a real daemon.

Run by ctest (e2e_django_presence) through in_venv.py. $SYZYGYD names the daemon.
"""

import glob
import os
import re
import signal
import socket
import sys
import unittest
import urllib.request
from contextlib import suppress
from typing import Any, Dict, List

from ..support.daemon import Daemon, get_json
from ..support.processes import Process, ScratchDirectory, free_port, wait_until
from ..support.tools import app_servers
from .shop import CLIENT, MANAGE

SETTINGS = """
SECRET_KEY = "not a secret: this project serves one word"
INSTALLED_APPS = ["syzygy_client"]
ROOT_URLCONF = "served"
ALLOWED_HOSTS = ["*"]
SYZYGY = {"target": "orders", "party": "eu-west", "presence": True}
"""
SERVED = """
import os
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
def stall(request):  # as the only worker of uWSGI that is in a request
    import signal, time, uwsgi
    while [os.fsdecode(worker["status"]) for worker in uwsgi.workers()].count("idle") < uwsgi.numproc - 1:
        time.sleep(0.01)
    os.kill(os.getpid(), signal.SIGSTOP)
urlpatterns = [path("", lambda request: HttpResponse(str(os.getpid()))), path("stall", stall)]
"""
WORKER = """
import os
os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
from celery import Celery
app = Celery("orders", broker="memory://")
"""
# An end that takes longer than a second is left untold, which is no matter of these tests, but of how busy the machine is.
PATIENT = """
from syzygy_client.daemon import presence
presence.END_SECONDS = float(os.environ.get("END_SECONDS", "30"))
"""


class PresenceTest(unittest.TestCase):
    daemon: Daemon
    servers: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.servers = app_servers()
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self) -> None:
        self.scratch = ScratchDirectory("presence")
        self.addCleanup(self.scratch.close)
        self.target = self.id().rpartition(".")[2]
        self.port = free_port()
        self.runs = 0
        files = {
            "settings.py": SETTINGS.replace("orders", self.target),
            "served.py": SERVED + PATIENT + "application = get_wsgi_application()\n",
            "asgi.py": SERVED + PATIENT + "application = get_asgi_application()\n",
            "worker.py": WORKER + PATIENT,
            "manage.py": MANAGE,
        }
        for name, text in files.items():
            with open(os.path.join(self.scratch.path, name), "w") as file:
                file.write(text)

    def start(self, *arguments: str, release: str = "v42", **environment: str) -> Process:
        env = {
            **os.environ,
            "PYTHONPATH": os.pathsep.join((CLIENT, self.servers, self.scratch.path)),
            "PYTHONDONTWRITEBYTECODE": "1",
            "HOME": self.scratch.path,
            "TMPDIR": self.scratch.path,  # of this machine, as it were
            "SYZYGY_URL": self.daemon.url,
            "SYZYGY_RELEASE": release,
            "SYZYGY_CONNECT_TIMEOUT": "1s",
            **environment,
        }
        self.runs += 1
        process = Process([sys.executable, *arguments], os.path.join(self.scratch.path, f"{self.runs}.log"), env=env)
        self.addCleanup(process.stop, signal.SIGKILL)
        return process

    def gunicorn(self, *arguments: str, release: str = "v42", **environment: str) -> Process:
        process = self.start(
            "-m", "gunicorn", "--bind", f"127.0.0.1:{self.port}", "--workers", "3", *arguments, "served", release=release, **environment
        )
        wait_until("it serves", lambda: self.served() or not process.running())
        self.assertTrue(process.running(), process.output())
        return process

    def served(self) -> int:
        """The worker that answered."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/", timeout=10) as answer:
                return int(answer.read())
        except OSError:
            return 0

    def here(self) -> List[Dict[str, Any]]:
        try:
            instances: List[Dict[str, Any]] = get_json(f"{self.daemon.url}/v1/targets/{self.target}/presences").get("instances", [])
        except OSError:  # nobody has ever come
            return []
        return instances

    def run_by(self, release: str) -> str:
        """The instance, once it is the only one."""

        def only() -> str:
            found = self.here()
            return found[0]["instance"] if [one["release"] for one in found] == [release] else ""

        instance: str = wait_until(f"only one instance of {release} is known", only)
        return instance

    def workers_of(self, master: Process, count: int) -> List[int]:
        def children() -> List[int]:
            with open(f"/proc/{master.popen.pid}/task/{master.popen.pid}/children") as file:
                found = [int(pid) for pid in file.read().split()]
            return found if len(found) == count else []

        found: List[int] = wait_until(f"{count} workers run", children)
        return found

    def lives_in(self, pid: int, instance: str) -> bool:
        """That is, it keeps the instance's file locked."""
        handles = f"/proc/{pid}/fd"
        try:
            return any(instance in os.readlink(os.path.join(handles, handle)) for handle in os.listdir(handles))
        except FileNotFoundError:  # closed meanwhile: to be asked again
            return False

    def says(self, pattern: str, text: str) -> bool:
        """One of these files of /proc holds it."""
        for name in glob.glob(pattern):
            with suppress(OSError), open(name) as file:
                if text in file.read():
                    return True
        return False

    def stop_in_a_request(self, master: Process) -> None:
        """uWSGI ends a worker that is in a request without Python's atexit; this one is the last to go, too."""
        workers = self.workers_of(master, 3)
        with socket.create_connection(("127.0.0.1", self.port)) as client:
            client.sendall(b"GET /stall HTTP/1.0\r\n\r\n")
            (busy,) = wait_until("one stalls", lambda: [pid for pid in workers if self.says(f"/proc/{pid}/status", "(stopped)")])
            try:
                master.popen.terminate()
                wait_until("the others leave", lambda: [pid for pid in workers if self.says(f"/proc/{pid}/fdinfo/*", "FLOCK")] == [busy])
                self.assertTrue(self.here(), "its code may still run")
            finally:
                os.kill(busy, signal.SIGCONT)
            master.wait()

    def gone(self) -> None:
        wait_until("the end is told", lambda: not self.here())

    def quiet(self, process: Process) -> None:
        self.assertNotRegex(re.sub(r".*(SIGKILL|was sent).*", "", process.output()), r"(?i)release v|told|warning|traceback")

    def test_gunicorn(self) -> None:
        for preload in ((), ("--preload",)):
            with self.subTest(preload=bool(preload)):
                master = self.gunicorn(*preload)
                instance = self.run_by("v42")
                workers = self.workers_of(master, 3)
                wait_until("all live there", lambda: all(self.lives_in(pid, instance) for pid in workers))
                os.kill(workers[0], signal.SIGKILL)  # as by a timeout: the others live, and another comes
                wait_until("it is gone", lambda: workers[0] not in self.workers_of(master, 3))  # till then it holds its lock
                wait_until("another one lives there, too", lambda: all(self.lives_in(pid, instance) for pid in self.workers_of(master, 3)))
                self.assertEqual(self.run_by("v42"), instance)
                master.stop(signal.SIGTERM)
                self.gone()
                self.quiet(master)

    def test_uwsgi(self) -> None:
        """It forks without Python's hooks, and then nothing of the master's works in a worker."""
        for how in ((), ("--lazy-apps",)):
            with self.subTest(how=how):
                program = os.path.join(self.servers, "bin", "pyuwsgi")
                master = self.start(
                    program,
                    "--master",
                    "--processes",
                    "3",
                    "--die-on-term",
                    "--http-socket",
                    f"127.0.0.1:{self.port}",
                    "--module",
                    "served",
                    *how,
                )
                wait_until("it serves", lambda: self.served() or not master.running())
                self.assertTrue(master.running(), master.output())
                instance = self.run_by("v42")

                def all_live_there() -> bool:
                    return all(self.lives_in(pid, instance) for pid in self.workers_of(master, 3))

                wait_until("all live there", all_live_there)
                before = self.workers_of(master, 3)
                os.kill(before[0], signal.SIGKILL)
                # Until it has started: uWSGI waits a minute for a worker that was told to end before.
                wait_until("another one serves", lambda: self.served() not in (0, *before))
                wait_until("it lives there, too", all_live_there)
                self.assertEqual(self.run_by("v42"), instance)
                self.stop_in_a_request(master)
                self.gone()
                self.assertNotRegex(master.output(), "release v|Traceback")

    def test_uvicorn(self) -> None:
        """When it has shut down it dies of the signal, without Python's atexit."""
        server = self.start("-m", "uvicorn", "--port", str(self.port), "asgi:application")
        wait_until("it serves", lambda: self.served() or not server.running())
        self.run_by("v42")
        server.stop(signal.SIGTERM)
        self.gone()
        self.quiet(server)

    def test_celery(self) -> None:
        worker = self.start("-m", "celery", "-A", "worker", "worker", "--concurrency", "2", "--loglevel", "info")
        self.run_by("v42")
        self.workers_of(worker, 2)
        wait_until("it is ready", lambda: " ready." in worker.output())
        worker.stop(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0, worker.output())
        self.gone()
        self.assertNotRegex(worker.output(), "release v|Traceback")

    def test_killed_it_is_known_to_have_ended_when_the_next_release_starts_there(self) -> None:
        master = self.gunicorn()
        killed = self.run_by("v42")
        workers = self.workers_of(master, 3)
        for pid in (master.popen.pid, *workers):
            os.kill(pid, signal.SIGKILL)
        master.wait()
        self.assertEqual(self.run_by("v42"), killed)  # nobody can know yet
        following = self.gunicorn(release="v43")
        self.run_by("v43")
        following.stop(signal.SIGTERM)
        self.gone()
        self.quiet(following)

    def test_two_releases_overlap(self) -> None:
        old = self.gunicorn()
        self.run_by("v42")
        self.port = free_port()
        new = self.gunicorn(release="v43")
        wait_until("both are known", lambda: sorted(one["release"] for one in self.here()) == ["v42", "v43"])
        old.stop(signal.SIGTERM)
        self.run_by("v43")
        new.stop(signal.SIGTERM)
        self.gone()

    def test_without_a_daemon_it_starts_and_ends_as_always_and_says_so_once(self) -> None:
        master = self.gunicorn(SYZYGY_URL=f"http://127.0.0.1:{free_port()}", END_SECONDS="1")
        wait_until("it says so", lambda: "could not report release v42" in master.output())
        master.popen.terminate()
        self.assertEqual(master.wait(), 0, master.output())
        self.assertEqual(master.output().count("release v42"), 1, master.output())

    def test_a_setting_that_is_missing_does_not_stop_the_application(self) -> None:
        master = self.gunicorn("--preload", release="")
        self.assertEqual(master.output().count("SYZYGY_RELEASE"), 1, master.output())
        check = self.start(os.path.join(self.scratch.path, "manage.py"), "check", "--deploy", release="")
        check.wait()
        self.assertIn("syzygy_client.W002", check.output())

    def test_commands_are_no_instance(self) -> None:
        for command in ("check", "migrate"):
            done = self.start(os.path.join(self.scratch.path, "manage.py"), command, "--help")
            self.assertEqual(done.wait(), 0, done.output())
        self.assertEqual(self.here(), [])
        server = self.start(os.path.join(self.scratch.path, "manage.py"), "runserver", "--noreload", f"127.0.0.1:{self.port}")
        wait_until("it serves", lambda: self.served() or not server.running())
        self.assertEqual(self.here(), [], server.output())


if __name__ == "__main__":
    unittest.main()
