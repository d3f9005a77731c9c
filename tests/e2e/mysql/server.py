"""A MySQL or MariaDB server of a test's own, with the methods of support.postgres.Postgres that a Shop uses."""

import importlib
import os
import signal
import subprocess
import sys
from contextlib import closing, contextmanager

from ..support import tools
from ..support.processes import Process, ScratchDirectory, free_port, wait_until

sys.path.append(tools.mysql_drivers())
pymysql = importlib.import_module("pymysql")


class Session:
    def __init__(self, connection):
        self._cursor = connection.cursor()

    def execute(self, sql):
        self._cursor.execute(sql)
        return self

    def fetchall(self):
        return list(self._cursor.fetchall())


class Server:
    """Starts at construction, on the loopback. Its user is root, without a password."""

    def __init__(self, kind):
        self._directory = ScratchDirectory(kind)
        self.port = free_port()
        data = os.path.join(self._directory.path, "data")
        os.mkdir(data)
        program = tools.mysqld() if kind == "mysql" else "/usr/sbin/mariadbd"
        command = [program, "--no-defaults", f"--datadir={data}", "--innodb-buffer-pool-size=32M", "--performance-schema=OFF"]
        command += ["--user=root"] if os.getuid() == 0 else []
        if kind == "mysql":
            subprocess.run([*command, "--initialize-insecure"], check=True, capture_output=True)
        command += ["--mysqlx=OFF"] if kind == "mysql" else ["--skip-grant-tables", "--character-set-server=utf8mb4"]
        command += ["--bind-address=127.0.0.1", f"--port={self.port}", f"--socket={self._directory.path}/socket"]
        self._process = Process(command, os.path.join(self._directory.path, "log"))
        wait_until(f"{kind} takes connections or ends", lambda: self._answers() or not self._process.running())
        assert self._process.running(), f"{kind} does not start:\n{self._process.output()}"

    def _answers(self):
        try:
            with self.connect(None):
                return True
        except pymysql.OperationalError:
            return False

    @contextmanager
    def connect(self, database):
        with closing(pymysql.connect(host="127.0.0.1", port=self.port, user="root", database=database, autocommit=True)) as connection:
            yield Session(connection)

    def create_database(self, name):
        with self.connect(None) as session:
            session.execute(f"CREATE DATABASE `{name}`")

    def close(self):
        self._process.stop(signal.SIGKILL)
        self._directory.close()
