"""Which ``syzygy`` program the Django commands run."""

import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from syzygy_client.base.program import Failed, run


class FindingTheProgram(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.root = Path(scratch.name)
        self.path, self.beside, self.site = (self.root / name for name in ("path", "my venv", "site"))
        for directory in (self.path, self.beside, self.site):
            directory.mkdir()
        self.script(self.beside / "python", f'exec "{sys.executable}" "$@"')
        for patch in (
            mock.patch.dict(os.environ, PATH=str(self.path), PYTHONPATH=str(self.site)),
            mock.patch.object(sys, "executable", str(self.beside / "python")),
            mock.patch.object(sys, "path", [str(self.site)]),
        ):
            patch.start()
            self.addCleanup(patch.stop)

    def script(self, path, line):
        path.write_text(f"#!/bin/sh\n{line}\n")
        path.chmod(0o755)

    def install_portable_wheel(self):
        (self.site / "syzygy_cli").mkdir()
        (self.site / "syzygy_cli" / "__init__.py").write_text("")
        (self.site / "syzygy_cli" / "__main__.py").write_text("import sys; print('portable', *sys.argv[1:])")

    def output(self, program="syzygy"):
        return run(program, ["plan", "."], str(self.root)).strip()

    def test_the_portable_wheel_is_the_last_choice(self):
        self.install_portable_wheel()
        self.assertEqual(self.output(), "portable plan .")
        self.script(self.beside / "syzygy", 'echo beside "$@"')
        self.assertEqual(self.output(), "beside plan .")
        self.script(self.path / "syzygy", 'echo path "$@"')
        self.assertEqual(self.output(), "path plan .")

    def test_a_program_that_was_named_is_never_replaced(self):
        self.install_portable_wheel()
        with self.assertRaisesRegex(Failed, "/nowhere/syzygy was not found"):
            self.output("/nowhere/syzygy")

    def test_without_any_it_names_the_wheel(self):
        with self.assertRaisesRegex(Failed, "syzygy was not found; install a syzygy_cli wheel"):
            self.output()
