"""Ctrl-C and SIGTERM while files are read and a plan is made of them: heard at once, with the signal's exit code.

Run by ctest (e2e_cli_signals) through in_venv.py.
"""

import os
import resource
import signal
import unittest

from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.site import CliTest, Site

HEARD_WITHIN = 1.0 * SLOWNESS  # of processor time: what else runs on the machine does not count
# Each of these is analysed, unlike repeated VALUES. That takes far longer than dividing the file, which is not interrupted.
ROWS = "CREATE TABLE seats (id int, line text);\n" + "".join(f"INSERT INTO seats (id, line) SELECT {i}, 'a';\n" for i in range(20_000))


def status_of(process: Process, field: str) -> str:
    with open(f"/proc/{process.popen.pid}/status", encoding="ascii") as file:
        return next(line.split()[1] for line in file if line.startswith(field + ":"))


def hears(process: Process, number: signal.Signals) -> bool:
    return int(status_of(process, "SigCgt"), 16) >> (number - 1) & 1 == 1


def cpu_seconds(process: Process) -> float:
    with open(f"/proc/{process.popen.pid}/stat", encoding="ascii") as file:
        user, system = file.read().rsplit(")", 1)[1].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def cpu_seconds_of_the_ended() -> float:
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return ended.ru_utime + ended.ru_stime


class SignalTest(CliTest):
    def ends_on(self, process: Process, number: signal.Signals) -> None:
        self.assertTrue(process.running(), process.output())
        before = cpu_seconds_of_the_ended() + cpu_seconds(process)
        process.popen.send_signal(number)
        self.assertEqual(process.wait(), 128 + number, process.output())
        self.assertLess(cpu_seconds_of_the_ended() - before, HEARD_WITHIN)

    def site_of_rows(self) -> Site:
        return self.site(postgres=True, m0001_rows=ROWS)

    def test_while_a_command_reads(self) -> None:
        site = self.site_of_rows()
        for number in (signal.SIGINT, signal.SIGTERM):
            for command in (
                ["plan", site.dir],
                ["lint", site.dir],
                ["split", f"{site.dir}/0001_rows.sql", "--diff"],
                ["migrate", "--plan", *site.migrate("eu-west")[1:]],
            ):
                with self.subTest(command=command[0], signal=number.name):
                    process = site.start(*command, name=command[0])
                    wait_until("it listens", lambda process=process, number=number: hears(process, number), BOUND)
                    self.ends_on(process, number)

    def test_while_migrate_makes_its_plan(self) -> None:
        site = self.site_of_rows()
        process = site.start(*site.migrate("eu-west", quorum=1), name="eu-west")
        # gRPC's threads: the directory is read, and the daemon is being reached.
        wait_until("it has a client", lambda: int(status_of(process, "Threads")) > 4, BOUND)
        self.ends_on(process, signal.SIGTERM)
        self.assertEqual(self.tables(site), [], process.output())

    def test_while_sqlites_effect_is_told(self) -> None:
        there_and_back = "ALTER TABLE seats RENAME TO chairs;\nALTER TABLE chairs RENAME TO seats;\n"
        site = self.site(m0001_renames="CREATE TABLE seats (id int);\n" + there_and_back * 20_000)
        for wait in (0.0, 0.3, 0.6, 0.9):  # while it reads, and while it replays
            with self.subTest(wait=wait):
                process = site.start(*site.migrate("eu-west", quorum=1), name="eu-west")
                wait_until("it has a client", lambda process=process: int(status_of(process, "Threads")) > 4, BOUND)
                begun = cpu_seconds(process)
                wait_until("it has worked on", lambda process=process, begun=begun, wait=wait: cpu_seconds(process) >= begun + wait, BOUND)
                self.ends_on(process, signal.SIGTERM)


if __name__ == "__main__":
    unittest.main()
