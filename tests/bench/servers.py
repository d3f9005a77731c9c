"""What the rows start. Unlike the servers of the tests, these wait for their disk."""

import contextlib
import http.client
import os
import pwd
import re
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Self

from figures import Bench, Failed

OWNER, SUPERUSER = "bench", "admin"


def as_superuser(url: str) -> str:
    return url.replace(f"//{OWNER}@", f"//{SUPERUSER}@")


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def until(condition: Callable[[], object], what: str, seconds: float = 60) -> None:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise Failed(f"{what}: not within {seconds} s")
        time.sleep(0.005)


def environment() -> dict[str, str]:
    """Ours without what would steer the programs, and untranslated."""
    return {k: v for k, v in os.environ.items() if not k.startswith(("SYZYGY_", "PG"))} | {"LC_ALL": "C"}


def run(*command: object) -> str:
    """Returns the output. Raises Failed if the command fails."""
    done = subprocess.run([str(word) for word in command], env=environment(), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{command[0]}: {done.stdout}{done.stderr}")
    return done.stdout


class Process:
    """A child that is ended when its with-block is."""

    def __init__(self, *command: object, **more: Any) -> None:
        self.child = subprocess.Popen([str(word) for word in command], env=environment(), text=True, **more)
        self.pid = self.child.pid

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.child.poll() is None:
            self.child.send_signal(signal.SIGTERM)
            try:
                self.child.wait(20)
            except subprocess.TimeoutExpired:
                self.child.kill()
                self.child.wait()

    def line(self) -> str:
        text = self.child.stdout.readline().strip()
        if not text:
            raise Failed(f"{self.child.args[0]} ended with {self.child.wait()}")
        return text


def listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Daemon(Process):
    def __init__(self, bench: Bench, name: str, *more: str, store: str | None = None) -> None:
        self.root = bench.directory / name
        self.root.mkdir()
        ports = self.root / "ports"
        self.log = open(self.root / "log", "w")
        super().__init__(
            bench.programs.links.syzygyd,
            *("--http", "127.0.0.1:0"),
            *("--grpc", "127.0.0.1:0"),
            *("--store", store or f"sqlite:{self.root}/state"),
            *("--port-file", ports),
            *more,
            stderr=self.log,
        )
        until(lambda: ports.exists() or self.child.poll() is not None, "syzygyd starts")
        if not ports.exists():
            raise Failed((self.root / "log").read_text())
        found = dict(line.split("=", 1) for line in ports.read_text().splitlines())
        self.http, self.grpc = found["http"], found["grpc"]
        self.connection = http.client.HTTPConnection(self.http, timeout=60)

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.connection.close()
        self.log.close()
        shutil.rmtree(self.root)

    def get(self, path: str) -> str | None:
        self.connection.request("GET", path)
        response = self.connection.getresponse()
        body = response.read().decode()
        return body if response.status == 200 else None

    def metric(self, name: str) -> float:
        found = re.search(rf"^{name} (\S+)$", self.get("/metrics"), re.M)
        return float(found.group(1)) if found else 0.0

    def attempts(self) -> dict[float, float]:
        """How many commands were answered after at most so many attempts at their commit."""
        found = re.findall(r'^syzygy_commit_attempts_bucket\{le="([^"]+)"\} (\S+)$', self.get("/metrics"), re.M)
        return {float(bound): float(count) for bound, count in found}

    def settle(self) -> None:
        """Until it has had next to nothing to do for half a second: what came has been dealt with."""

        def rests() -> bool:
            before = self.processor_seconds()
            time.sleep(0.5)
            return self.processor_seconds() - before <= 0.02

        until(rests, "syzygyd comes to rest")

    def resident(self) -> int:
        status = Path(f"/proc/{self.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+) kB", status).group(1)) * 1024

    def processor_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Etcd(Process):
    def __init__(self, bench: Bench, name: str, peer: int | None = None, cluster: str | None = None) -> None:
        self.root = bench.directory / name
        self.port, peer = free_port(), peer or free_port()
        self.log = open(bench.directory / (name + ".log"), "w")
        super().__init__(
            "etcd",
            *("--name", name),
            *("--data-dir", self.root),
            *("--log-level", "error"),
            *("--listen-client-urls", f"http://127.0.0.1:{self.port}"),
            *("--advertise-client-urls", f"http://127.0.0.1:{self.port}"),
            *("--listen-peer-urls", f"http://127.0.0.1:{peer}"),
            *("--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}"),
            *("--initial-cluster", cluster or f"{name}=http://127.0.0.1:{peer}"),
            stdout=self.log,
            stderr=self.log,
        )
        if cluster is None:
            self.ready()

    def ready(self) -> None:
        until(lambda: listening(self.port) and self.healthy(), "etcd starts")

    def healthy(self) -> bool:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        with contextlib.closing(connection), contextlib.suppress(OSError):
            connection.request("GET", "/health")
            return b"true" in connection.getresponse().read()
        return False

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.log.close()
        shutil.rmtree(self.root, ignore_errors=True)


class Postgres:
    """A server of our own, as the user postgres where we are root: it refuses to run as root.

    `url` is that of an ordinary owner, who may also request the CHECKPOINT with which a measurement begins.
    """

    def __init__(self, bench: Bench, fsync: bool = True) -> None:
        finder = Path(__file__).parents[2] / "scripts/postgres.sh"
        self.bin = Path(subprocess.check_output(["bash", "-c", 'source "$0" && postgres_directory', finder], text=True).strip())
        self.root = bench.directory / "postgres"
        self.root.mkdir()
        self.port = free_port()
        self.copies = 0
        self.as_user = []
        if os.geteuid() == 0:
            user = pwd.getpwnam("postgres")
            os.chown(self.root, user.pw_uid, user.pw_gid)
            self.as_user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
        self.run("initdb", "-D", self.root, "-U", SUPERUSER, "-A", "trust", "-N")
        self.run(
            "pg_ctl",
            *("-D", self.root),
            "-s",
            "-w",
            *("-l", self.root / "log"),
            *("-o", f"-p {self.port} -c listen_addresses=127.0.0.1 -c unix_socket_directories='' -c fsync={fsync}"),
            "start",
        )
        self.url = f"postgresql://{OWNER}@127.0.0.1:{self.port}/postgres"
        self.administer(f"CREATE ROLE {OWNER} LOGIN CREATEDB IN ROLE pg_checkpoint", f"ALTER DATABASE postgres OWNER TO {OWNER}")

    def administer(self, *statements: str) -> None:
        for statement in statements:
            run(self.bin / "psql", "-X", "-c", statement, as_superuser(self.url))

    def run(self, program: str, *words: str | Path) -> None:
        done = subprocess.run(
            [*self.as_user, self.bin / program, *words],
            env=environment(),
            cwd=self.root,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
        )
        if done.returncode != 0:
            raise Failed(f"{program}: {done.stdout.decode()}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.run("pg_ctl", "-D", self.root, "-m", "immediate", "-s", "stop")
        shutil.rmtree(self.root)

    @contextlib.contextmanager
    def copy_of(self, template: str) -> Iterator[str]:
        """A database under a new name. It is dropped afterwards, so that autovacuum does not work on it during the next measurement."""
        self.copies += 1
        name = f"{template}_{self.copies}"
        run(self.bin / "psql", "-X", "-c", f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY file_copy", self.url)
        try:
            yield name
        finally:
            self.administer(f"DROP DATABASE {name} WITH (FORCE)")  # the owner cannot end an autovacuum worker

    def figure(self, query: str) -> int:
        done = subprocess.run(
            [self.bin / "psql", "-X", "-A", "-t", "-c", query, self.url], env=environment(), stdout=subprocess.PIPE, check=True
        )
        return int(done.stdout)

    def calls(self) -> int:
        """How many statements were committed: every one that a daemon sends is a transaction of its own."""
        return self.figure("select sum(xact_commit + xact_rollback) from pg_stat_database")


class Redis(Process):
    """A server of our own that writes every commit to its disk before it answers."""

    def __init__(self, bench: Bench) -> None:
        self.root = bench.directory / "redis"
        self.root.mkdir()
        self.port = free_port()
        super().__init__(
            "redis-server",
            *("--port", self.port),
            *("--bind", "127.0.0.1"),
            *("--dir", self.root),
            *("--save", ""),
            *("--appendonly", "yes"),
            *("--appendfsync", "always"),
            stdout=subprocess.DEVNULL,
        )
        self.url = f"redis://127.0.0.1:{self.port}/"
        until(lambda: listening(self.port), "redis-server starts")

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        shutil.rmtree(self.root)

    def calls(self) -> int:
        """How often it has read something from a connection: a round trip each, also of several commands at once."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=10) as connection:
            connection.sendall(b"*2\r\n$4\r\nINFO\r\n$5\r\nstats\r\n")
            said = b""
            while b"total_reads_processed:" not in said or not said.endswith(b"\r\n"):
                said += connection.recv(65536)
        return int(re.search(rb"total_reads_processed:(\d+)", said).group(1))


STORES = {"Redis, AOF always": Redis, "PostgreSQL": Postgres}
