"""What both hosts of the WebAssembly build do for Windows, imitated on Linux. Needs no module and no wasmtime."""

import json
import os
import pty
import subprocess
import sys
import tempfile
import termios
import unittest
from itertools import count
from pathlib import Path
from unittest import mock

from client.wasm.python.syzygy_cli import operations
from tests.wasm.packages import type_npm_command

from ..support.manual import ROOT

TOOLS = Path(sys.executable).parent  # has node and npx


def node(before, operation, terminal=False, **options):
    """The output of a script that calls one of the Node host's operations."""
    script = f"""
        import fs from "node:fs";
        {before}
        const {{ createOperations }} = await import("{ROOT}/client/wasm/node/operations.mjs");
        const operations = createOperations({{ terminals: [{json.dumps(terminal)}] }});
        {operation}"""
    return subprocess.check_output([TOOLS / "node", "--input-type=module", "--eval", script], **options)


class LineEnds(unittest.TestCase):
    def assert_both_read(self, writer, reader, expected):
        self.addCleanup(os.close, writer)
        self.addCleanup(os.close, reader)
        os.write(writer, "'Zoë'\r\n".encode())
        self.assertEqual(operations.Operations([]).read(b"%d" % reader, b"100"), [expected.encode()])
        os.write(writer, "'Zoë'\r\n".encode())
        self.assertEqual(node("", "fs.writeSync(1, operations.read(0, 100)[0]);", os.isatty(reader), stdin=reader), expected.encode())

    def test_an_answer_ends_with_a_line_feed(self):
        controller, terminal = pty.openpty()
        settings = termios.tcgetattr(terminal)
        settings[0] &= ~termios.ICRNL
        termios.tcsetattr(terminal, termios.TCSANOW, settings)
        self.assert_both_read(controller, terminal, "'Zoë'\n")

    def test_other_input_is_unchanged(self):
        reader, writer = os.pipe()
        self.assert_both_read(writer, reader, "'Zoë'\r\n")


class Renames(unittest.TestCase):
    """The system refuses the first attempts, and each look at the clock takes a second."""

    def in_python(self, platform, refusals):
        with (
            mock.patch.object(operations, "_WINDOWS", platform == "win32"),
            mock.patch("time.monotonic", side_effect=count()),
            mock.patch("os.replace", side_effect=[PermissionError] * refusals + [None]) as replace,
        ):
            try:
                operations.Operations([]).rename(b"old", b"new")
            except PermissionError:
                return f"refused {replace.call_count}"
            return f"renamed {replace.call_count}"

    def in_node(self, platform, refusals):
        system = f"""
            Object.defineProperty(process, "platform", {{ value: "{platform}" }});
            let attempts = 0, seconds = 0;
            fs.renameSync = () => {{ if (attempts++ < {refusals}) throw {{ code: "EPERM" }}; }};"""
        rename = """
            Date.now = () => 1000 * seconds++;
            try { operations.rename("old", "new"); console.log(`renamed ${attempts}`); } catch { console.log(`refused ${attempts}`); }"""
        return node(system, rename, text=True).strip()

    def test_only_windows_retries_and_only_for_five_seconds(self):
        for platform, refusals, expected in (("win32", 2, "renamed 3"), ("win32", 100, "refused 5"), ("linux", 2, "refused 1")):
            for host in (self.in_python, self.in_node):
                self.assertEqual(host(platform, refusals), expected, host.__name__)


class Npm(unittest.TestCase):
    def test_the_manuals_command_passes_flags_on_without_a_separator(self):
        project = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (project / "package.json").write_text("{}")
        program = project / "node_modules/.bin/syzygy"
        program.parent.mkdir(parents=True)
        program.write_text('#!/bin/sh\necho "$@"\n')
        program.chmod(0o755)
        shell = project / "sh"  # removes the separator, as PowerShell does
        shell.write_text('#!/bin/bash\nexec /bin/sh -c "${2/ -- / }"\n')
        shell.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=f"{project}:{TOOLS}:{os.environ['PATH']}", npm_config_offline="true"):
            self.assertEqual(type_npm_command(project, "split --since main --diff"), {"sh": "split --since main --diff\n"})


if __name__ == "__main__":
    unittest.main()
