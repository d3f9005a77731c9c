"""Without --scratch, a command starts a PostgreSQL of its own, and leaves nothing behind."""

import os
import signal
import subprocess
from pathlib import Path

from tests.e2e.schema.project import SchemaCase
from tests.e2e.support.processes import BOUND, wait_until


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


class TemporaryServerTest(SchemaCase):
    def setUp(self):
        super().setUp()
        self.root.chmod(0o755)
        self.temporary = self.root / "tmp"
        self.temporary.mkdir()
        path = f"{os.path.dirname(self.server.program('initdb'))}:{os.environ['PATH']}"
        self.env.update(SYZYGY_SCRATCH="", TMPDIR=str(self.temporary), PATH=path)

    def start_and_hold(self):
        """A command that is waiting in a migration, and the lines of its server's postmaster.pid."""
        self.migrations("SELECT pg_sleep(600);")
        before = set(self.temporary.iterdir())
        command = [os.environ["SYZYGY"], "schema"]
        process = subprocess.Popen(command, cwd=self.root, env={**os.environ, **self.env}, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def ready():
            for directory in set(self.temporary.iterdir()) - before:
                try:
                    lines = (directory / "data/postmaster.pid").read_text().split("\n")
                except OSError:
                    continue
                if any(line.startswith("ready") for line in lines):
                    return lines
            return None

        return process, wait_until("the server is ready", ready)

    def test_it_is_private_and_ends_with_the_command(self):
        killed, (pid, data, _, _, socket_directory, address, *_) = self.start_and_hold()
        self.assertEqual((socket_directory, address, os.stat(data).st_mode & 0o777), (data, "", 0o700))
        self.assertNotEqual(os.stat(f"/proc/{pid}").st_uid, 0)
        killed.kill()
        wait_until("the server ends", lambda: not is_running(pid))
        self.assertTrue(os.path.exists(data))

        interrupted, (pid, second_data, *_) = self.start_and_hold()
        self.assertFalse(os.path.exists(data), "the next run removes what a killed one has left")

        # Beside a running one, with variables that are meant for another server, and with what only a private server allows.
        self.migrations("-- syzygy:no-transaction\nDO $$ BEGIN CREATE TABLE t (); COMMIT; END $$;")
        variables = {"PGHOSTADDR": "127.0.0.1", "PGPORT": str(self.server.port), "PGUSER": "reader", "PGOPTIONS": "-c role=reader"}
        self.syzygy("schema", said=["table public.t"], PGSSLMODE="require", **variables)
        self.assertTrue(os.path.exists(second_data))

        interrupted.terminate()
        self.assertEqual(interrupted.wait(BOUND), 128 + signal.SIGTERM)
        self.assertEqual((is_running(pid), list(self.temporary.iterdir())), (False, []))

    def test_a_missing_version_says_what_to_install(self):
        self.migrations("SELECT 1;")
        self.commit()
        header = self.syzygy("schema", "--scratch", self.server.scratch_url).stdout.split("PostgreSQL")[0]
        (self.root / "schema.txt").write_text(header + "PostgreSQL 99\n")
        self.syzygy("check", "--schema-file", "schema.txt", code=2, said=["apt install postgresql-99", "--scratch"])
        self.syzygy("schema", "--write", "--schema-file", "schema.txt", code=2, said=["apt install postgresql-99"])

    def test_verify_needs_no_scratch_server(self):
        self.migrations("CREATE TABLE t (a int);", "-- syzygy:stage pre_deploy\nALTER TABLE t DROP a;")
        (self.root / "queries.sql").write_text("SELECT a FROM t;\n")
        self.syzygy("verify", "--workload", "queries.sql", "--from", "0001", code=1, said=["broken-query"])
        self.assertEqual(list(self.temporary.iterdir()), [])
