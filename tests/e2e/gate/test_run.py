"""syzygy run: when it starts its command, how it supervises it, and what the daemon learns. Also the sidecar's --pid-file."""

import os
import pty
import re
import select
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.regions import ShopTest
from ..support.site import nobody

STARTED = ("--", "echo", "application ran")
# Prints the name of each signal, and exits 7 after SIGTERM.
LISTENER = """
import signal, sys
wanted = {signal.SIGHUP, signal.SIGINT, signal.SIGUSR1, signal.SIGWINCH, signal.SIGRTMIN, signal.SIGRTMAX, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("serving", flush=True)
while (got := signal.sigwait(wanted)) != signal.SIGTERM:
    print(got.name, flush=True)
sys.exit(7)
"""


def says(process, text):
    wait_until(f"it says {text!r}", lambda: text in process.output() or not process.running())
    assert text in process.output(), process.output()


def state_of(pid):
    return Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0]


def is_alive(pid):
    try:
        return state_of(pid) != "Z"
    except OSError:
        return False


class Admission(ShopTest):
    on_postgres = True
    SOURCES = {"database": (), "daemon": ("--database", ""), "name": ("--dir", "")}

    def drop_fax(self):
        self.pre_deploy("eu", "v2")
        self.ends(0, self.shop.run("eu", "v2", "migrate", "--post-deploy", "--quorum", "1"))

    def test_it_waits_for_the_pre_deploy_migrations(self):
        waiting = [self.shop.start("eu", "v2", "run", *self.SOURCES[source], *STARTED) for source in ("database", "daemon")]
        for instance in waiting:
            says(instance, "migration 0002 is not applied")
        self.assertEqual(self.shop.running(), [])
        self.pre_deploy("eu", "v2")
        for instance in waiting:
            self.assertEqual(instance.wait(), 0, instance.output())
            self.assertIn("application ran", instance.output())

    def test_it_gives_up_or_is_stopped_without_starting(self):
        for daemon in (self.daemon.grpc, nobody()):
            late = self.shop.run("eu", "v2", "run", "--timeout", "300ms", "--start-within", "1ms", "--daemon", daemon, *STARTED)
            self.assertEqual(self.ends(81, late, "migrate --pre-deploy").out, "")
        instance = self.shop.start("eu", "v2", "run", *STARTED)
        says(instance, "waiting to start")
        self.stop(instance)
        self.assertEqual(instance.wait(), 128 + signal.SIGTERM)
        self.assertNotIn("application ran", instance.output())

    def test_an_incompatible_release_starts_only_when_told_to(self):
        self.drop_fax()
        for source, flags in self.SOURCES.items():
            with self.subTest(source):
                self.assertEqual(self.ends(65, self.shop.run("eu", "v1", "run", *flags, *STARTED), "0003").out, "")
                allowed = self.shop.run("eu", "v1", "run", *flags, "--allow-incompatible", *STARTED)
                self.assertNotIn("may start", self.ends(0, allowed, "application ran", "warning").err)
        self.ends(65, self.shop.run("eu", "v1", "run", "--daemon", nobody(), "--start-within", "100ms", *STARTED))
        self.ends(0, self.shop.run("eu", "v1", "presence", "compatible", "v1", "--applied", "--reason", "never read fax"))
        self.ends(0, self.shop.run("eu", "v1", "run", *STARTED), "application ran")

    def test_a_release_that_a_running_migration_breaks_never_starts(self):
        slow = "DO $$ BEGIN WHILE NOT pg_try_advisory_xact_lock(7) LOOP PERFORM pg_sleep(0.05); END LOOP; END $$;"
        self.shop.release("v3", "v1", m0002_slow=f"-- syzygy:stage post-deploy\n{slow}")
        with self.postgres.connect(self.shop.site.database.rsplit("/", 1)[1]) as database:
            database.execute("SELECT pg_advisory_lock(7)")
            self.shop.start("eu", "v3", "migrate", "--post-deploy", "--quorum", "1")
            sleeping = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"
            wait_until("the migration runs", lambda: database.execute(sleeping).fetchall())
            instance = self.shop.start("eu", "v1", "run", *STARTED)
            wait_until("it is held back", self.shop.running)
        self.assertEqual(instance.wait(), 65, instance.output())
        self.assertNotIn("application ran", instance.output())
        self.assertEqual(self.shop.running(), [])

    def test_an_unreachable_daemon_does_not_keep_it_down(self):
        patience = ("--daemon", nobody(), "--start-within", f"{SLOWNESS}s", "--connect-timeout", "1h")
        for flags in self.SOURCES.values():
            instance = self.shop.start("eu", "v1", "run", *patience, *flags, *STARTED)
            says(instance, "application ran")
            self.assertIn("the daemon has been unreachable", instance.output())

    def test_the_database_spares_it_the_wait_for_an_unreachable_daemon(self):
        self.ends(0, self.shop.run("eu", "v1", "run", "--daemon", nobody(), *STARTED), "application ran", "unreachable for 1.0 s")

    def test_it_holds_no_connection_while_it_waits(self):
        instance = self.shop.start("eu", "v2", "run", *STARTED)
        says(instance, "migration 0002 is not applied")
        sessions = "SELECT 1 FROM pg_stat_activity WHERE datname = %s AND backend_type = 'client backend'"
        name = self.shop.site.database.rsplit("/", 1)[1]
        with self.postgres.connect("postgres") as server:
            wait_until("it has disconnected", lambda: not server.execute(sessions, [name]).fetchall())
        self.assertTrue(instance.running(), instance.output())

    def test_it_needs_no_privileges(self):
        role = f"reader_{self.shop.site.target.replace('-', '_')}"
        self.postgres.administer(f"CREATE ROLE {role} LOGIN")
        url = self.shop.site.database.replace("postgres@", f"{role}@")
        self.ends(0, self.shop.run("eu", "v1", "run", *STARTED, DATABASE_URL=url), "application ran")
        self.ends(81, self.shop.run("eu", "v2", "run", "--timeout", "1ms", *STARTED, DATABASE_URL=url), "0002")

    def test_an_unlisted_region_is_reported_with_a_warning(self):
        self.assertIn("warning: region ue is not one of the regions", self.shop.instance("ue", "v1").output())
        says(self.shop.start("su", "v1", "sidecar"), "reported, and the application may start")
        self.assertEqual(self.shop.running(), [("su", "v1"), ("ue", "v1")])


class Terminal(ShopTest):
    """The application is started from an interactive shell."""

    def setUp(self):
        super().setUp()
        self.terminal, inside = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        self.addCleanup(os.close, inside)
        checkout, self.shown = self.shop.checkout("v1"), b""
        (checkout / "reader.py").write_text(f"import os\nprint('parent', os.getppid(), flush=True)\nprint('read', input()){LISTENER}")
        (checkout / "listener.py").write_text(LISTENER)
        environment = self.shop.environment("eu", "v1", PYTHON=sys.executable, HISTFILE="")
        command = ["setsid", "--ctty", "bash", "--norc", "--noediting", "-o", "pipefail", "-i"]
        shell = subprocess.Popen(command, cwd=checkout, env=environment, stdin=inside, stdout=inside, stderr=inside)
        self.addCleanup(shell.wait, BOUND)
        self.addCleanup(shell.send_signal, signal.SIGHUP)

    def type(self, keys, until):
        """Returns the match of `until` in what the terminal shows next."""
        start = len(self.shown)
        os.write(self.terminal, keys)
        while not (found := re.search(until, self.shown[start:])):
            self.assertTrue(select.select([self.terminal], [], [], BOUND)[0], self.shown)
            self.shown += os.read(self.terminal, 4096)
        return found

    def start_reader(self, suffix=b""):
        """Returns the process ID of `syzygy run`."""
        return int(self.type(b"$SYZYGY run -- $PYTHON -u reader.py " + suffix + b"\n", rb"parent (\d+)\s")[1])

    def wait_for_reader(self, run):
        wait_until("the command reads from the terminal", lambda: (group := os.tcgetpgrp(self.terminal)) != run and state_of(group) == "S")

    def finish(self, run):
        """The shell must get its terminal back."""
        os.kill(run, signal.SIGTERM)
        self.type(b"echo code $?\n", b"code 7")

    def test_each_signal_arrives_once(self):
        run = self.start_reader()
        self.type(b"a line\n", b"read a line\\s+serving")
        self.type(b"\x03", b"SIGINT")
        os.killpg(run, signal.SIGRTMIN)  # unlike other signals, two of these are never merged into one
        self.type(b"", b"SIGRTMIN")
        os.kill(run, signal.SIGRTMAX)  # arrives after any repetition
        self.type(b"", b"SIGRTMAX")
        self.finish(run)
        self.assertEqual((self.shown.count(b"SIGINT"), self.shown.count(b"SIGRTMIN")), (1, 1))

    def test_it_is_suspended_and_continued_with_the_command(self):
        for suffix in (b"", b"| cat"):
            with self.subTest(suffix):
                run = self.start_reader(suffix)
                self.wait_for_reader(run)
                self.type(b"\x1a", b"Stopped")
                self.type(b"fg\n", b"reader.py")
                self.type(b"a line\n", b"read a line\\s+serving")
                self.finish(run)

    def test_a_command_that_reads_in_the_background_waits_for_the_foreground(self):
        run = self.start_reader(b"& wait")
        wait_until("it has stopped", lambda: state_of(run) == "T")
        self.type(b"fg\n", b"fg\\s[^$]*\\$SYZYGY")
        self.type(b"a line\n", b"read a line\\s+serving")
        self.finish(run)

    def test_ctrl_c_reaches_every_instance_of_a_script(self):
        self.type(b"sh -c 'for i in 1 2; do $SYZYGY run -- $PYTHON listener.py & echo run $!; done; wait'\n", rb"(?s)serving.*serving")
        self.type(b"\x03", rb"(?s)SIGINT.*SIGINT")
        for run in re.findall(rb"run (\d+)", self.shown):
            os.kill(int(run), signal.SIGTERM)
        wait_until("both have ended", lambda: not self.shop.running())
        self.assertEqual(self.shown.count(b"SIGINT"), 2)


class Supervision(ShopTest):
    def script(self, text, **more):
        instance = self.shop.start("eu", "v1", "run", "--", "sh", "-c", text, **more)
        says(instance, "serving")
        return instance

    def test_it_returns_the_exit_code_and_leaves_the_output_alone(self):
        for script, code in (("echo out; exit 3", 3), ("echo out; kill -KILL $$", 137)):
            self.assertEqual(self.ends(code, self.shop.run("eu", "v1", "run", "--", "sh", "-c", script)).out, "out\n")
        self.ends(127, self.shop.run("eu", "v1", "run", "--", "./missing"), "not found")
        self.ends(126, self.shop.run("eu", "v1", "run", "--", "./syzygy.toml"))
        self.assertEqual(self.shop.run("eu", "v1", "run", "--", "echo", "--help", "--", "abort").out, "--help -- abort\n")
        self.assertEqual(self.shop.running(), [])

    def test_it_forwards_signals(self):
        instance = self.shop.start("eu", "v1", "run", "--", sys.executable, "-c", LISTENER)
        says(instance, "serving")
        for sent in (signal.SIGHUP, signal.SIGINT, signal.SIGUSR1, signal.SIGWINCH):
            instance.popen.send_signal(sent)
            says(instance, f"\n{sent.name}\n")
            if sent in (signal.SIGHUP, signal.SIGUSR1):
                says(instance, f"forwarded {sent.name}, and still reporting release v1")
        self.assertEqual(instance.output().count("still reporting"), 2)
        self.assertEqual(self.shop.running(), [("eu", "v1")])
        self.stop(instance)
        self.assertEqual((instance.wait(), self.shop.running()), (7, []))

    def test_the_instance_ends_with_its_last_descendant(self):
        instance = self.script("setsid sh -c 'while [ ! -e stop ]; do sleep 0.05; done' & echo serving")
        says(instance, "waiting for the processes that it started")
        self.assertEqual(self.shop.running(), [("eu", "v1")])
        (self.shop.checkout("v1") / "stop").touch()
        self.assertEqual((instance.wait(), self.shop.running()), (0, []))

    def test_a_failure_stops_the_descendants_before_the_instance_ends(self):
        helper = "setsid sh -c 'trap \"echo asked to stop\" TERM; echo $$ >pid; while :; do sleep 0.05; done' &"
        instance = self.script(f"{helper} until [ -s pid ]; do sleep 0.05; done; echo serving; exit 3")
        self.assertEqual((instance.wait(), self.shop.running()), (3, []))
        self.assertEqual(instance.output().count("asked to stop"), 1)
        self.assertFalse(is_alive(int((self.shop.checkout("v1") / "pid").read_text())))

    def test_a_signal_to_its_group_cannot_reach_the_command_directly(self):
        instance = self.script("echo $$ >pid; echo serving; exec sleep 1000")
        command = int((self.shop.checkout("v1") / "pid").read_text())
        self.assertEqual(os.getpgid(command), command)
        os.killpg(instance.popen.pid, signal.SIGTERM)
        self.assertEqual((instance.wait(), self.shop.running()), (128 + signal.SIGTERM, []))

    def test_arguments_arrive_unchanged(self):
        words = ["[::]", "[]", '["mail","billing"]', "[%(asctime)s] [%(name)s]", "", "{}", "%%", "--", "++", "a,b"]
        wrappers = (("run", "--"), ("run",), ("exec", "--plan-hash", "1", "--quorum", "1", "--pre-deploy", "--"))
        for wrapper in wrappers:
            printed = self.ends(0, self.shop.run("eu", "v1", *wrapper, "printf", "<%s>", *words)).out
            self.assertEqual(printed, "".join(f"<{word}>" for word in words), wrapper)

    def test_a_stop_reaches_the_server_behind_a_script(self):
        instance = self.script("sh -c 'sleep 1000 & echo serving; wait' & wait")
        instance.popen.terminate()
        self.assertEqual((instance.wait(), self.shop.running()), (128 + signal.SIGTERM, []))

    def test_it_does_not_wait_for_a_child_that_it_inherited(self):
        instance = self.script("echo serving", prefix=("bash", "-c", 'exec > >(cat); exec "$@"', "entrypoint"))
        self.assertEqual(instance.wait(), 0)

    def test_it_waits_for_a_daemonised_server_beside_a_child_that_it_inherited(self):
        server = "setsid sh -c 'while [ ! -e stop ]; do sleep 0.05; done' &"
        instance = self.script(f"{server} echo serving", prefix=("bash", "-c", 'exec > >(cat); exec "$@"', "entrypoint"))
        wait_until("the command has exited", lambda: "waiting for the processes" in instance.output() or not instance.running())
        self.assertEqual(self.shop.running(), [("eu", "v1")], instance.output())
        (self.shop.checkout("v1") / "stop").touch()
        self.assertEqual((instance.wait(), self.shop.running()), (0, []))

    def test_a_crash_after_a_thread_dump_still_kills_the_descendants(self):
        helper = "setsid sh -c 'trap \"\" TERM; echo $$ >pid; while :; do sleep 0.05; done' &"
        until_dumped = "until [ -e dumped ]; do sleep 0.05; done"
        instance = self.script(
            f"trap 'touch dumped' QUIT; {helper} until [ -s pid ]; do sleep 0.05; done; echo serving; {until_dumped}; exit 3"
        )
        instance.popen.send_signal(signal.SIGQUIT)
        self.assertEqual((instance.wait(), self.shop.running()), (3, []))
        self.assertFalse(is_alive(int((self.shop.checkout("v1") / "pid").read_text())))

    def test_it_works_as_process_one(self):
        namespace = ("unshare", "--user", "--map-root-user", "--pid", "--fork", "--kill-child")
        if subprocess.run([*namespace, "true"], capture_output=True).returncode != 0:
            self.skipTest("this system does not allow PID namespaces")
        instance = self.script('sleep 1000 & echo "serving under $PPID"; wait', prefix=namespace)
        self.assertIn("serving under 1\n", instance.output())
        pid = instance.popen.pid
        os.kill(int(Path(f"/proc/{pid}/task/{pid}/children").read_text()), signal.SIGTERM)
        self.assertEqual((instance.wait(), self.shop.running()), (128 + signal.SIGTERM, []))

    def test_if_it_is_killed_the_gate_stays_closed(self):
        instance = self.script("echo $$ >pid; echo serving; exec sleep 1000")
        instance.stop(signal.SIGKILL)
        wait_until("the command is killed too", lambda: not is_alive(int((self.shop.checkout("v1") / "pid").read_text())))
        self.shop.configure("v2", regions=["eu"])
        self.pre_deploy("eu", "v2")
        self.shop.instance("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "v1 in eu")


class PidFile(ShopTest):
    def test_each_sidecar_ends_with_its_own_application(self):
        self.pre_deploy("eu", "v2")
        pid_file = Path(self.shop.site.path("pid"))
        old, new = (Process(["sleep", "1000"], self.shop.site.path(f"{name}.log")) for name in ("old", "new"))
        self.shop.site.runs.update(old=old, new=new)
        pid_file.write_text(str(old.popen.pid))
        sidecars = []
        for release in ("v1", "v2"):  # the second starts while the file still names the old process
            sidecars.append(self.shop.start("eu", release, "sidecar", "--pid-file", str(pid_file)))
            says(sidecars[-1], "reported")
        pid_file.write_text(str(new.popen.pid))
        self.stop(old)
        self.assertEqual((sidecars[0].wait(), self.shop.running()), (0, [("eu", "v2")]))


if __name__ == "__main__":
    unittest.main()
