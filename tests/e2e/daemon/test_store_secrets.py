"""Password and certificate files as they are deployed: readable by a group, replaced while the daemon runs, or expired.

Run by ctest (e2e_daemon_store_secrets) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import itertools
import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from ..support.certificates import self_signed
from ..support.daemon import Daemon
from ..support.postgres import OWNER, SUPERUSER, Postgres
from ..support.processes import BOUND, Process, ScratchDirectory, free_port, listens, wait_until
from ..support.redis import Redis
from ..support.site import nobody, syzygy


class Secrets(unittest.TestCase):
    def setUp(self) -> None:
        scratch = ScratchDirectory("secrets")
        self.addCleanup(scratch.close)
        self.directory = Path(scratch.path)
        self.quorums = itertools.count(2)

    def mount(self, name: str, text: str, mode: int = 0o440) -> Path:
        """Replaces the file atomically, with the mode of a Kubernetes secret under an fsGroup."""
        draft = self.directory / "draft"
        draft.write_text(text)
        draft.chmod(mode)
        return draft.replace(self.directory / name)

    def serve(self, store: str) -> Daemon:
        daemon = Daemon(store=store)
        self.addCleanup(daemon.close)
        self.assert_writes(daemon)
        return daemon

    def assert_writes(self, daemon: Daemon) -> None:
        def writes() -> bool:
            quorum = str(next(self.quorums))
            return syzygy("target", "set", "orders", "--quorum", quorum, "--reason", "x", "--daemon", daemon.grpc).code == 0

        wait_until("the daemon writes to its store", writes)

    def postgres(self, method: str) -> Postgres:
        """With a role keeper that logs in by `method`, after the next restart."""
        postgres = Postgres()
        self.addCleanup(postgres.close)
        postgres.administer("CREATE ROLE keeper LOGIN PASSWORD 'spring'; GRANT CREATE ON DATABASE postgres TO keeper")
        Path(postgres.data, "pg_hba.conf").write_text(f"host all {OWNER},{SUPERUSER} 127.0.0.1/32 trust\n{method}\n")
        return postgres

    def test_a_postgresql_password_file(self) -> None:
        postgres = self.postgres("host all keeper 127.0.0.1/32 scram-sha-256")
        postgres.restart(signal.SIGINT)
        passfile = self.mount("pgpass", "*:*:*:keeper:spring\n")
        store = f"postgresql://keeper@127.0.0.1:{postgres.port}/postgres?passfile={passfile}"
        daemon = self.serve(store)

        with postgres.connect("postgres", SUPERUSER) as connection:
            connection.execute("ALTER ROLE keeper PASSWORD 'summer'")
        check = [os.environ["SYZYGYD"], "store", "check", "--store", store]
        stale = subprocess.run(check, capture_output=True, text=True, timeout=BOUND)
        self.assertIn(f'file "{passfile}"', stale.stdout + stale.stderr)
        self.mount("pgpass", "*:*:*:keeper:summer\n", 0o666)
        self.assertEqual(subprocess.run(check, capture_output=True, timeout=BOUND).returncode, 69)

        self.mount("pgpass", "*:*:*:keeper:summer\n")
        postgres.restart(signal.SIGINT)
        self.assert_writes(daemon)
        self.assertNotRegex(daemon.log(), "spring|summer")

    def test_a_postgresql_client_key(self) -> None:
        postgres = self.postgres("hostssl all keeper 127.0.0.1/32 cert")
        owner = os.stat(postgres.data)
        for file in self_signed(f"{postgres.data}/server", "localhost"):
            os.chown(file, owner.st_uid, owner.st_gid)
        with open(f"{postgres.data}/postgresql.conf", "a", encoding="utf-8") as settings:
            settings.write("ssl = on\nssl_ca_file = 'clients.crt'\n")

        def renew() -> None:
            certificate, key = self_signed(f"{self.directory}/keeper", "keeper")
            self.mount("key", Path(key).read_text(), 0o444)  # libpq itself allows 0440 if the test runs as root
            shutil.copy(certificate, f"{postgres.data}/clients.crt")
            postgres.restart(signal.SIGINT)

        renew()
        files = f"sslcert={self.directory}/keeper.crt&sslkey={self.directory}/key"
        daemon = self.serve(f"postgresql://keeper@127.0.0.1:{postgres.port}/postgres?sslmode=require&{files}")
        renew()
        self.assert_writes(daemon)

    def test_a_redis_password_file(self) -> None:
        redis = Redis()
        self.addCleanup(redis.close)
        redis.ask("ACL", "SETUSER", "keeper", "on", ">spring", "~*", "&*", "+@all")
        password = self.mount("password", "spring\n")
        daemon = self.serve(f"redis://keeper@127.0.0.1:{redis.port}/?password-file={password}")

        password.unlink()
        redis.ask("ACL", "SETUSER", "keeper", ">summer", "<spring")
        redis.ask("CLIENT", "KILL", "USER", "keeper")
        wait_until("the missing file is reported", lambda: f"{password} cannot be read" in daemon.log())
        self.mount("password", "summer\n")
        self.assert_writes(daemon)
        self.assertNotRegex(daemon.log(), "spring|summer")

    def test_redis_certificates(self) -> None:
        port = free_port()

        def start_with_new_certificates() -> Process:
            certificate, key = self_signed(f"{self.directory}/tls", "localhost")  # the server's, the client's and the CA
            command = ["redis-server", "--port", "0", "--bind", "127.0.0.1", "--tls-port", str(port), "--dir", str(self.directory)]
            command += ["--appendonly", "yes", "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file", certificate]
            server = Process(command, f"{self.directory}/redis.log")
            self.addCleanup(server.stop, signal.SIGTERM)
            wait_until("Redis listens", lambda: listens(port))
            return server

        server = start_with_new_certificates()
        tls = f"{self.directory}/tls"
        daemon = self.serve(f"rediss://127.0.0.1:{port}/?tls-name=localhost&ca={tls}.crt&cert={tls}.crt&key={tls}.key")
        server.stop(signal.SIGTERM)
        start_with_new_certificates()
        self.assert_writes(daemon)

    def test_an_expired_client_certificate_is_named(self) -> None:
        certificate, key = self_signed(f"{self.directory}/pipeline", "pipeline", issued="2020-01-01 12:00:00 UTC")
        run = syzygy("status", "--daemon", nobody(), "--ca-file", certificate, "--cert-file", certificate, "--key-file", key)
        self.assertEqual(run.code, 2, run)
        self.assertIn(f"{certificate}: the client certificate expired at 2020-01-03 ", run.err)


if __name__ == "__main__":
    unittest.main()
