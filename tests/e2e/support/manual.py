"""Reads the manual's pages, and runs their examples as a reader would."""

import os
import re
import signal
import subprocess
import unittest
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from .processes import BOUND, ScratchDirectory, free_port

ROOT = Path(__file__).resolve().parents[3]

GIT_SETTINGS = {
    "GIT_CONFIG_GLOBAL": os.devnull,
    "GIT_AUTHOR_NAME": "test",
    "GIT_COMMITTER_NAME": "test",
    "EMAIL": "test@example.com",
}


class Block(NamedTuple):
    language: str
    content: str


def page(name: str) -> str:
    return (ROOT / name).read_text()


def sections(text: str) -> dict[str, str]:
    """The text below each heading, by its title. The introduction has the title ""."""
    introduction, *rest = re.split(r"^##+ (.*)\n", text, flags=re.MULTILINE)
    return {"": introduction, **dict(zip(rest[::2], rest[1::2], strict=True))}


def code_blocks(text: str) -> list[Block]:
    """The fenced blocks that are not indented."""
    return [Block(*found) for found in re.findall(r"^```(\w*)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)]


def as_command(block: Block) -> Block:
    """An `sql` block becomes the command that writes it to the file that its first line names."""
    if block.language != "sql":
        return block
    name, text = block.content.removeprefix("-- ").split("\n", 1)
    return Block("sh", f"mkdir -p {Path(name).parent} && cat > {name} <<'END'\n{text}END\n")


def stable_lines(output: str) -> list[str]:
    """The lines of a command's output, without what differs between runs: times, durations, process IDs and a table's padding."""
    masked = re.sub(r"(\d{4}-\d\d-\d\d )?\d\d:[\d:]+ UTC| *\d[\d.]* m?s\b|(?<=session )\d+", "*", output)
    return re.sub(r" {2,}", "  ", masked).splitlines()


def shows(documented: str, printed: str) -> bool:
    """A page may shorten a line, and then ends it with " ..."."""
    return f"{printed} ".startswith(documented.removesuffix("...")) if documented.endswith(" ...") else printed == documented


class ExampleTest(unittest.TestCase):
    def empty_directory(self, **variables: str) -> tuple[Path, dict[str, str]]:
        """A new directory, and an environment with both programs on the PATH and free ports for the daemon."""
        scratch = ScratchDirectory("docs")
        self.addCleanup(scratch.close)
        here = Path(scratch.path, "empty")
        here.mkdir()
        for name in ("SYZYGY", "SYZYGYD"):
            Path(scratch.path, name.lower()).symlink_to(os.environ[name])
        http, grpc = (f"127.0.0.1:{free_port()}" for _ in range(2))
        addresses = {"SYZYGY_HTTP": http, "SYZYGY_GRPC": grpc, "SYZYGY_DAEMON": grpc}
        return here, {**os.environ, "PATH": f"{scratch.path}:{os.environ['PATH']}", **addresses, **GIT_SETTINGS, **variables}

    def follow(self, blocks: list[Block], **variables: str) -> Path:
        """Runs the `sh` blocks in one shell, and returns its first directory. The blocks must stop every process that they start.

        The lines of a `text` block must appear, in order, in the output of the block before it."""
        self.assertLessEqual({block.language for block in blocks}, {"sh", "text"})
        here, env = self.empty_directory(**variables)
        logs = {index: here.parent / f"output-{index}" for index, block in enumerate(blocks) if block.language == "sh"}
        script = "".join(f"exec > '{log}' 2>&1\n{blocks[index].content}" for index, log in logs.items())
        shell = subprocess.Popen(["bash", "-ec", script + "wait\n"], cwd=here, env=env, start_new_session=True)
        with suppress(subprocess.TimeoutExpired):
            shell.wait(BOUND * 3)
        with suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        outputs = {index: log.read_text().replace(env["SYZYGY_DAEMON"], "127.0.0.1:7411") for index, log in logs.items() if log.exists()}
        self.assertEqual(shell.wait(), 0, f"{blocks[max(outputs)].content}\n{outputs[max(outputs)]}")

        for index, block in enumerate(blocks):
            if block.language == "text":
                printed = iter(stable_lines(outputs[index - 1]))
                for line in stable_lines(block.content):
                    found = any(shows(line, candidate) for candidate in printed)
                    self.assertTrue(found, f"{line!r} is missing or out of order in:\n{outputs[index - 1]}")
        return here
