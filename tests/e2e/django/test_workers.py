"""A management command that keeps running reports its release, as the worker of a task queue must. $SYZYGYD and $SYZYGY name the binaries."""

import signal
import socket
import sys
import unittest
from contextlib import closing

from ..support.daemon import get_json
from ..support.processes import Process, wait_until
from ..support.replication import Image, Server, Standby
from ..support.tools import task_queue
from .developer import DeveloperCase
from .shop import FILL, INITIAL
from .staged import REMOVE

PRESENCE = """
SYZYGY = {"presence": True}
from syzygy_client.daemon import presence
presence.END_SECONDS = 30
"""
COMMAND = """
import ctypes, os, signal, sys, threading, time
from django.core.management import BaseCommand, call_command, load_command_class
from syzygy_client import workers
workers.DELAY_SECONDS = {delay}
class Command(BaseCommand):
    {attribute}
    def handle(self, **_):
        print("running")
        {body}
"""
FOR_EVER = "time.sleep(600)"
QUEUE = """
INSTALLED_APPS += ["django_tasks", "django_tasks.backends.database"]
TASKS = {"default": {"BACKEND": "django_tasks.backends.database.DatabaseBackend"}}
"""


class WorkerTest(DeveloperCase):
    def setUp(self):
        super().setUp()
        self.site.step("0001_initial", INITIAL)
        self.manage("migrate")
        self.settings(PRESENCE)

    def start(self, *words, **environment):
        env = {**self.site.environment("eu"), "SYZYGY_RELEASE": "v1", "TMPDIR": str(self.root), **environment}
        log = str(self.root / f"{len(self.site.processes)}.log")
        self.site.processes.append(Process([sys.executable, str(self.root / "manage.py"), *words], log, env=env))
        return self.site.processes[-1]

    def work(self, body, delay=0.1, attribute="", **environment):
        self.site.write("shop/management/commands/work.py", COMMAND.format(body=body, delay=delay, attribute=attribute))
        process = self.start("work", **environment)
        self.site.waits(process, "running")
        return process

    def refusing_url(self):
        refusing = self.enterContext(socket.socket())  # bound, but not listening
        refusing.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{refusing.getsockname()[1]}"

    def instances(self):
        try:
            return get_json(f"{self.daemon.url}/v1/targets/{self.site.target}/presences").get("instances", [])
        except OSError:  # the daemon does not know the target
            return []

    def stop(self, worker, code):
        (instance,) = wait_until("it reports", self.instances)
        worker.popen.terminate()
        self.assertEqual(worker.wait(), code, worker.output())
        self.assertEqual(self.instances(), [])
        return instance

    def test_a_worker_without_a_handler_reports_its_name_and_its_end(self):
        instance = self.stop(self.work(FOR_EVER), -signal.SIGTERM)
        self.assertEqual(instance["release"], "v1")
        self.assertRegex(instance["host"], r" \(manage.py work\)$")

    def test_sigterm_ends_a_worker_that_is_inside_a_c_function(self):
        locks_twice = "mutex = ctypes.create_string_buffer(64); [ctypes.CDLL(None).pthread_mutex_lock(mutex) for _ in range(2)]"
        self.stop(self.work(locks_twice), 128 + signal.SIGTERM)

    def test_a_handler_that_calls_the_previous_one_keeps_the_signal(self):
        handler = "previous = signal.signal(signal.SIGTERM, lambda *heard: [previous(*heard), sys.exit(7)]); print('handles')"
        worker = self.work(f"{handler}; {FOR_EVER}")
        self.site.waits(worker, "handles")
        self.stop(worker, 7)

    def test_a_handler_that_restores_the_previous_one_can_finish_its_job(self):
        handler = "previous = signal.signal(signal.SIGTERM, lambda *_: signal.signal(signal.SIGTERM, previous))"
        busy = "any(iter(lambda: signal.getsignal(signal.SIGTERM) == previous, None))"  # so the handler runs before any other thread
        noticed = "[thread.join(30) for thread in threading.enumerate() if thread.name == 'syzygy termination']; print('handles')"
        worker = self.work(f"{handler}; {noticed}; {busy}; time.sleep(1.5)")
        self.site.waits(worker, "handles")
        self.stop(worker, 0)

    def test_the_child_of_a_worker_keeps_the_default_for_sigterm(self):
        child = "child = os.fork() or signal.raise_signal(signal.SIGTERM); print('child:', os.waitpid(child, 0)[1])"
        worker = self.work(f"{child}; {FOR_EVER}")
        self.site.waits(worker, f"child: {signal.SIGTERM.value}")
        self.stop(worker, -signal.SIGTERM)

    def test_sigterm_for_a_child_that_is_still_starting_does_not_end_the_worker(self):
        early = "os.register_at_fork(after_in_child=lambda: signal.raise_signal(signal.SIGTERM))"  # runs before the package's hook
        child = "status = os.waitpid(os.fork() or os._exit(0), 0)[1]; time.sleep(1.5); print('child:', status)"  # outlasts HANDLER_SECONDS
        worker = self.work(f"{child}; {FOR_EVER}", attribute=early)
        self.site.waits(worker, f"child: {signal.SIGTERM.value}")
        self.stop(worker, -signal.SIGTERM)

    def never_reports(self, process):
        self.assertEqual(process.wait(), 0, process.output())
        self.assertEqual(list(self.root.glob("syzygy-*")), [])  # a report begins by creating a file

    def test_a_short_command_does_not_report(self):
        self.never_reports(self.work("pass", delay=600))

    def test_a_command_can_opt_out(self):
        self.never_reports(self.work("time.sleep(1)", attribute="reports_release = False"))

    def test_migrate_does_not_report_even_within_another_command(self):
        self.site.step("0002_fill", FILL, "0001_initial", more='stage = "pre_deploy"')
        loaded = "migrate = load_command_class('syzygy_client', 'migrate')"  # before the delay begins
        body = "call_command(self.migrate, pre_deploy=True); os._exit(0)"
        self.never_reports(self.work(body, delay=2, attribute=loaded, SHOP_SQL="SELECT pg_sleep(3)"))

    def test_a_removal_waits_for_the_old_worker_of_a_real_queue(self):
        self.settings(f"{PRESENCE}{QUEUE}import sys\nsys.path.append({task_queue()!r})\n")
        self.manage("migrate", "--ignore-gate", "--release", "v1")
        worker = self.start("db_worker", "--no-reload")
        wait_until("it reports", lambda: self.instances() or not worker.running())
        self.site.step("0002_less", REMOVE, "0001_initial")
        migrating = self.site.migrate("eu", "--release", "v2", quorum=0)
        self.site.waits(migrating, "v1")
        self.assertEqual(self.site.recorded(), ["0001_initial"], self.site.said())
        self.stop(worker, 0)
        self.ended(self.site, [migrating])
        self.assertEqual(self.site.recorded(), ["0001_initial", "0002_less"])

    def test_a_removal_waits_for_a_worker_that_cannot_reach_the_daemon(self):
        def holders():
            return self.site.query("SELECT pid FROM pg_locks WHERE classid = 1937340928 AND database = (SELECT oid FROM pg_database "
                                   "WHERE datname = current_database())")  # fmt: skip

        self.manage("migrate", "--ignore-gate", "--release", "v1")
        nowhere = self.refusing_url()
        first = self.work(FOR_EVER, SYZYGY_URL=nowhere)
        ((holder,),) = wait_until("it shows its release", holders)
        second = self.work(FOR_EVER, SYZYGY_URL=nowhere)
        self.site.step("0002_less", REMOVE, "0001_initial")
        migrating = self.site.migrate("eu", "--release", "v2", quorum=0)
        self.site.waits(migrating, f"database connection {holder} ")
        first.stop(signal.SIGKILL)
        ((successor,),) = wait_until("the other process takes over", lambda: [one for one in holders() if one != (holder,)])
        self.site.waits(migrating, f"database connection {successor} ")
        self.assertEqual(self.site.recorded(), ["0001_initial"], self.site.said())
        second.stop(signal.SIGTERM)
        self.ended(self.site, [migrating])
        self.assertEqual((self.site.recorded(), self.instances()), (["0001_initial", "0002_less"], []))

    def test_a_worker_that_reaches_a_standby_shows_its_release_once_that_is_promoted(self):
        primary = self.enterContext(closing(Server(self.enterContext(closing(Image())).data)))
        standby = self.enterContext(closing(Standby(primary)))
        worker = self.work(FOR_EVER, SYZYGY_URL=self.refusing_url(), SHOP_PORT=str(standby.port), SHOP_DATABASE="postgres")
        self.site.waits(worker, "it is a standby")
        standby.promote()
        wait_until("it shows its release", lambda: standby.administer("SELECT pid FROM pg_locks WHERE classid = 1937340928"))


if __name__ == "__main__":
    unittest.main()
