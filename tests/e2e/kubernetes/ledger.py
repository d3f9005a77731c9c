"""An application whose pods write to PostgreSQL, and the record of every answer that they got. The record is kept outside the database."""

from pathlib import Path
from typing import Any

import psycopg

from tests.e2e.kubernetes import images
from tests.e2e.kubernetes.node import Node
from tests.e2e.support.postgres import Postgres

_SERVER = """
install -d -o nobody /run/postgres
exec setpriv --reuid=nobody --regid=nogroup --clear-groups sh -ec '
  cd /run/postgres
  "$0/initdb" -D data -U admin -A trust -E UTF8 --locale=C --no-sync
  echo "host all all 10.0.0.0/8 trust" >>data/pg_hba.conf
  "$0/pg_ctl" -D data -l log -w start -o "-h $1 -k /run/postgres -F -c dynamic_shared_memory_type=mmap"' "$@"
"""
_ROLES = """
GRANT USAGE ON SCHEMA public TO orders_app;
ALTER DEFAULT PRIVILEGES FOR ROLE orders IN SCHEMA public GRANT SELECT, INSERT ON TABLES TO orders_app;
"""


class Ledger:
    """Starts both servers on the node, with which they end. The role `orders` owns the database, and the pods use `orders_app`."""

    def __init__(self, node: Node) -> None:
        self._node = node
        node.sandbox.run(_SERVER, str(Path(Postgres.program("initdb")).parent), node.address)
        with self.connect("admin", "postgres") as server:
            for statement in ("CREATE ROLE orders LOGIN", "CREATE ROLE orders_app LOGIN", "CREATE DATABASE orders OWNER orders"):
                server.execute(statement)
        self.query(_ROLES)
        node.sandbox.run("mkdir /run/ledger")
        node.run("busybox", "nc", "-ll", "-p", "9000", "-e", "/bin/sh", "-c", "exec cat >/run/ledger/$$")
        tools = images.programs(Postgres.program("psql"), node.busybox, "bash", "sh", "cp", "sleep")
        self._base = images.layer({**tools, "/www/healthz": "", "/application.sh": Path(__file__).with_name("application.sh")})

    def image(self, name: str, columns: tuple[str, str], project: Path) -> images.Image:
        """A release that uses these columns of the table `orders`, with the project's files in /app."""
        files = {f"/app/{file.relative_to(project)}": file.read_text() for file in project.rglob("*") if file.is_file()}
        command = ["bash", "/application.sh", name.rpartition(":")[2], *columns]
        return images.Image(name, [self._base, images.layer(files)], WorkingDir="/app", Entrypoint=command)

    def connect(self, user: str = "orders", database: str = "orders") -> "psycopg.Connection[Any]":
        return psycopg.connect(host=str(self._node.sandbox.root / "run/postgres"), user=user, dbname=database, autocommit=True)

    def query(self, sql: str) -> list[Any]:
        with self.connect() as connection:
            cursor = connection.execute(sql)
            return [] if cursor.description is None else cursor.fetchall()

    def _lines(self) -> list[list[str]]:
        """The last line of a file may still be arriving."""
        files = (self._node.sandbox.root / "run/ledger").iterdir()
        return [line.split("|") for file in files for line in file.read_text().split("\n")[:-1]]

    def starts(self, pod: str) -> int:
        return sum(line[:2] == ["started", pod] for line in self._lines())

    def writes(self, pod: str = "") -> int:
        """How many writes were acknowledged to this pod; by default, to all."""
        return sum(line[0] == "written" and line[2].startswith(pod) for line in self._lines())

    def failures(self) -> list[str]:
        return ["|".join(line) for line in self._lines() if line[0] not in ("started", "written", "read")]

    def lost(self, column: str) -> list[list[str]]:
        """The acknowledged writes and the reads that differ from what the table has now."""
        answers = [line for line in self._lines() if line[0] in ("written", "read")]
        rows = dict(self.query(f"SELECT id::text, {column} FROM orders"))
        return [answer for answer in answers if rows.get(answer[1]) != answer[2]]
