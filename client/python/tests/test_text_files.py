"""Text files as editors on Windows save them."""

import os
import tempfile
import unittest
from pathlib import Path

from syzygy_client.authoring.lint.options import SECTION, complete
from syzygy_client.authoring.lint.report import read_baseline
from syzygy_client.base.text_files import NotUtf8, edit_text, read_text

MARK = b"\xef\xbb\xbf"


class TextFiles(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(scratch.name)
        self.file = Path("file")

    def test_the_mark_and_the_line_ends_are_not_part_of_the_text(self):
        for content in (b"a\n\xc3\xa9\n", MARK + b"a\r\n\xc3\xa9\r\n", b"a\r\xc3\xa9\n"):
            self.file.write_bytes(content)
            self.assertEqual(read_text("file"), "a\n\xe9\n")

    def test_another_encoding_is_refused_without_quoting_the_file(self):
        for content in (
            b"\xff\xfe" + "secret".encode("utf-16-le"),
            b"\xfe\xff" + "secret".encode("utf-16-be"),
            b"secret\n" + "appended\r\n".encode("utf-16-le"),
            b"secret\xe9\n",
        ):
            self.file.write_bytes(content)
            with self.assertRaisesRegex(NotUtf8, "is not UTF-8 text; save it as UTF-8") as caught:
                read_text("file")
            self.assertEqual(caught.exception.filename, "file")
            self.assertNotIn("secret", str(caught.exception))

    def test_an_edit_keeps_the_mark_and_the_line_ends(self):
        for mark in (b"", MARK):
            for ending in (b"\n", b"\r\n"):
                self.file.write_bytes(mark + b"b" + ending)
                edit_text("file", lambda text: f"a\n{text}")
                self.assertEqual(self.file.read_bytes(), mark + b"a" + ending + b"b" + ending)

    def test_an_edit_that_changes_nothing_keeps_mixed_line_ends(self):
        self.file.write_bytes(b"a\r\nb\n")
        edit_text("file", lambda text: text)
        self.assertEqual(self.file.read_bytes(), b"a\r\nb\n")

    def test_a_baseline_may_begin_with_the_mark(self):
        self.file.write_bytes(MARK + b"# a comment\r\n0123456789abcdef create-index shop/0002.py\r\n")
        self.assertEqual(read_baseline("file"), ["0123456789abcdef"])

    def test_the_settings_of_the_linter_may_begin_with_the_mark_but_not_be_utf16(self):
        def baseline():
            return complete({"flag": [], "severity": [], "baseline": None}, {}, self.skipTest)["baseline"]

        for name, section in (("setup.cfg", SECTION), ("pyproject.toml", f"tool.{SECTION}"), ("syzygy.toml", "lint")):
            text = f'[{section}]\r\nbaseline = "known.txt"\r\n'
            Path(name).write_bytes(text.encode("utf-8-sig"))
            self.assertIn("known.txt", baseline())
            Path(name).write_bytes(text.encode("utf-16"))
            with self.assertRaisesRegex(NotUtf8, f"is not UTF-8 text.*{name}"):
                baseline()
            os.remove(name)
