"""Runs each inline command of the README, docs/ and Django's pages, and fails on a usage error.

Commands check their required flags only when they run, so each gets a project, a database and a daemon of its own."""

import os
import re
import shlex
import signal
import subprocess
import unittest
from contextlib import closing
from functools import cache
from pathlib import Path

from ..support.cli import commands_of, flags_in, help_of
from ..support.daemon import Daemon
from ..support.manual import GIT_SETTINGS, ROOT
from ..support.postgres import Postgres
from ..support.processes import BOUND, Process, ScratchDirectory, free_port, wait_until

PROGRAMS = ("syzygy", "syzygyd")
EXIT_USAGE = 2

# Prose uses these as names, without their arguments.
NAMES = {"syzygy run", "syzygy exec", "syzygy migrate --revert-to"}
BENCHMARKS = {"new database", "history commands"}

PLACEHOLDERS = {
    "COMMAND": "true",
    "FILE": "empty",
    "HASH": "0" * 64,
    "ID": "0001",
    "OLD": "sqlite:state",
    "PROCESS": "0" * 32,
    "REASON": "a test",
    "REGION": "eu",
    "RULE": "create-index",
    "TABLE.COLUMN": "users.fax",
    "TARGET": "shop",
}

# These flags take only a placeholder, so that no page can direct the test to a server that it has not started.
ADDRESS_FLAGS = {"--daemon", "--database", "--grpc", "--http", "--replica", "--scratch", "--store"}
OWN_ADDRESSES = {"URL", "OLD", "memory:"}

# These errors also exit 2, but only after the arguments were accepted: the new project is not in the state that the command needs.
STATE_ERRORS = (
    r"no process \w+ is in a round",
    r"target shop has no (active round|silent instance|region|waiting plan)",
    r"target \w+ not found",
    r"has no current vote",
    r"knows no post-deploy backfill",
    r"no migration of target shop is waiting",
    r"capture needs status, run and history",
    r"syzygy.toml already exists",
)

SETTINGS = 'dir = "migrations"\nsteps_files = true\ntarget = "shop"\nregions = ["eu"]\n'
PROJECT = """\
mkdir migrations && echo 'CREATE TABLE users (id int PRIMARY KEY, fax text);' > migrations/0001_users.sql
touch empty && git init -qb main && git add . && git commit -qm shop
"$0" migrate --pre-deploy
"""


@cache
def complete_help(program, *command):
    return help_of(os.environ[program.upper()], *command)


def command_and_arguments(span):
    """Splits `backfill cancel ID` into ["syzygy", "backfill", "cancel"] and ["ID"]."""
    arguments = shlex.split(span)
    command = [arguments.pop(0) if arguments[0] in PROGRAMS else "syzygy"]
    while arguments and arguments[0] in commands_of(complete_help(*command)):
        command.append(arguments.pop(0))
    return command, arguments


def inline_commands(text):
    """The code spans of several words that start with a program or a command."""
    prose = re.sub(r"^ *```.*?^ *```", "", text, flags=re.MULTILINE | re.DOTALL)
    starts = {*PROGRAMS, *commands_of(complete_help("syzygy"))}
    spans = [span.split() for span in re.findall(r"`([^`]+)`", prose)]
    return {" ".join(words) for words in spans if len(words) > 1 and words[0] in starts and words[1] != "="} - BENCHMARKS


def commands_on(path):
    """The inline commands of a page. On Django's pages, a bare `migrate` or `check` belongs to manage.py."""
    is_django = path.is_relative_to(ROOT / "client/python")
    return {span for span in inline_commands(path.read_text()) if span.startswith(PROGRAMS) or not is_django}


def is_name(span):
    """Whether the span only names a command or its flags, as `split --stage` does."""
    _, arguments = command_and_arguments(span)
    return span in NAMES or (not span.startswith(PROGRAMS) and all(word.startswith("--") for word in arguments))


def foreign_addresses(arguments):
    words = [part for word in arguments for part in word.split("=", 1)]
    return {word for flag, word in zip(["", *words], words, strict=False) if flag in ADDRESS_FLAGS or ":" in word} - OWN_ADDRESSES


class InlineCommands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(closing(Postgres()))

    def usage_error(self, span):
        """What is wrong with the command line, or an empty string."""
        command, arguments = command_and_arguments(span)
        if is_name(span):
            return ", ".join(f"unknown flag {flag}" for flag in flags_in(span) - flags_in(complete_help(*command)))
        if addresses := foreign_addresses(arguments):
            return f"write a placeholder for {', '.join(addresses)}"
        code, output = self.run_in_new_project(*command, *arguments)
        return output if code == EXIT_USAGE and not any(re.search(error, output) for error in STATE_ERRORS) else ""

    def run_in_new_project(self, program, *arguments):
        """The exit code and the output. A daemon that starts serving has no exit code."""
        self.server.drop_database("shop")
        self.server.create_database("shop")
        url = self.server.url.removesuffix("postgres") + "shop"
        with closing(ScratchDirectory("docs")) as scratch, closing(Daemon(store="memory:")) as daemon:
            here, ports, log = (Path(scratch.path, name) for name in ("shop", "ports", "log"))
            env = {
                **{name: value for name, value in os.environ.items() if not re.match(r"SYZYGY_|PG|GIT_|\w+_PROXY", name.upper())},
                **GIT_SETTINGS,
                "DATABASE_URL": url,
                "SYZYGY_SCRATCH": self.server.scratch_url,
                "SYZYGY_DAEMON": daemon.grpc,
                "SYZYGY_REGION": "eu",
                "SYZYGY_RELEASE": "v1",
                "SYZYGY_HTTP": f"127.0.0.1:{free_port()}",
                "SYZYGY_GRPC": f"127.0.0.1:{free_port()}",
                "SYZYGY_PORT_FILE": str(ports),
            }
            here.mkdir()
            (here / "syzygy.toml").write_text(SETTINGS)
            subprocess.run(["sh", "-ec", PROJECT, os.environ["SYZYGY"]], cwd=here, env=env, check=True, capture_output=True, timeout=BOUND)
            values = {**PLACEHOLDERS, "URL": url}
            words = [values.get(word, word) for word in arguments]
            process = Process(["env", "-C", str(here), os.environ[program.upper()], *words], str(log), env=env)
            try:
                wait_until("the command ends or serves", lambda: not process.running() or ports.exists())
                return process.popen.poll(), process.output()
            finally:
                process.stop(signal.SIGTERM)

    def test_every_inline_command_is_accepted(self):
        pages = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
        pages += [ROOT / "client/python/README.md", *sorted((ROOT / "client/python/docs").glob("*.md"))]
        found = {span: path.name for path in pages if path.name != "reference.md" for span in commands_on(path)}
        self.assertGreater(len(found), 50)
        for span, name in sorted(found.items()):
            with self.subTest(span, page=name):
                self.assertFalse(self.usage_error(span))

    def test_wrong_commands_are_found(self):
        for text, error in {
            "Run `syzygy presence gate\n--pause`.": "--reason",
            "| `backfill cancel ID` |": "--reason",
            "[`syzygy target archive`](recipes.md)": "required",
            "`syzygyd store check --quorum 3`": "--quorum",
            "`split --rows`": "unknown flag --rows",
        }.items():
            with self.subTest(text):
                (span,) = inline_commands(text)
                self.assertIn(error, self.usage_error(span))

    def test_addresses_must_be_placeholders(self):
        self.assertEqual(foreign_addresses(["--daemon=one", "--to", "redis://two", "--database", "URL"]), {"one", "redis://two"})


if __name__ == "__main__":
    unittest.main()
