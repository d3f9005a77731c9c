"""What scenarios cannot show: the packages' contents, terminals, pipes and the wheel's cache. Run by `python -m tests.wasm`."""

import hashlib
import json
import os
import pty
import shutil
import subprocess
import tarfile
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

from . import packages, scenarios
from .scenario import SECONDS_MAX, create_repository, environment, play

INSTALLED = Path(os.environ["SYZYGY_INSTALLED"])
PACKAGES = packages.programs_in(INSTALLED)
DAILY = scenarios.written_by_hand()[0]


class InstalledTest(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.scratch / "project"
        create_repository(DAILY, self.root)

    def run_program(self, program: str, *words: str, variables: dict[str, str] | None = None, **streams: object) -> tuple[int, str]:
        """The exit code and the standard error."""
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, **streams}
        env = environment() | (variables or {})
        done = subprocess.run([program, *words], cwd=self.root, env=env, text=True, timeout=SECONDS_MAX, **options)
        return done.returncode, done.stderr

    def assert_like_native(self, code: int, *words: str, **options: object) -> None:
        native = self.run_program(os.environ["SYZYGY"], *words, **options)
        self.assertEqual(native[0], code, native[1])
        for name, program in PACKAGES.items():
            self.assertEqual(self.run_program(program, *words, **options), native, name)

    def test_the_npm_package_has_no_scripts_or_dependencies(self) -> None:
        with tarfile.open(packages.built(packages.TARBALL)) as archive:
            manifest = json.load(archive.extractfile("package/package.json"))
        self.assertLessEqual(set(manifest), {"name", "version", "description", "license", "bin", "engines", "repository"})

    def test_both_have_the_notices_of_their_libraries(self) -> None:
        folders = [INSTALLED / "node_modules/syzygy-cli/licences", *INSTALLED.glob("venv/lib/*/site-packages/syzygy_cli-*/licences")]
        self.assertEqual(len(folders), 2)
        for folder in folders:
            for library in ("emscripten", "libpg_query", "libpq", "libsqlite", "libboost", "libfmt", "libcli11", "libtoml"):
                self.assertTrue(list(folder.glob(f"{library}*")), f"{folder} lacks {library}")

    def test_pip_prefers_the_native_wheel_only_on_linux(self) -> None:
        pure = Path(shutil.copy(packages.built(packages.WHEEL), self.scratch))
        native = Path(shutil.copy(pure, str(pure).replace("-any.", "-manylinux2014_x86_64.")))
        pip = [packages.scripts_of(INSTALLED) / "python", "-m", "pip", "download", "--quiet", "--no-deps", "--no-index"]
        for platform, chosen in (("manylinux2014_x86_64", native), ("macosx_14_0_arm64", pure), ("win_amd64", pure)):
            subprocess.run(
                [*pip, "--find-links", ".", "--platform", platform, "--dest", platform, "syzygy-cli"], cwd=self.scratch, check=True
            )
            self.assertEqual(os.listdir(self.scratch / platform), [chosen.name])

    def test_what_needs_a_database_names_the_container(self) -> None:
        for program in PACKAGES.values():
            for words in (
                ["migrate", "--local", "--database", "sqlite:app.db"],
                ["check", "--rows"],
                ["lint", "--database", "sqlite:app.db"],
            ):
                code, errors = self.run_program(program, *words)
                self.assertEqual(code, 2, errors)
                self.assertIn("container", errors)

    def test_a_crlf_checkout_changes_only_line_ends(self) -> None:
        for program in PACKAGES.values():
            for lf, crlf in zip(play(DAILY, program), play(replace(DAILY, crlf=True), program), strict=True):
                self.assertEqual(replace(crlf, written={name: data.replace("\r\n", "\n") for name, data in crlf.written.items()}), lf)

    def test_a_reader_that_has_left(self) -> None:
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        self.assert_like_native(141, "explain", "create-index", stdout=writer)

    def test_a_full_disk(self) -> None:
        with open("/dev/full", "w") as full:
            self.assert_like_native(2, "lint", stdout=full)

    def test_without_git(self) -> None:
        (self.scratch / "node").symlink_to(shutil.which("node"))
        self.assert_like_native(2, "check", variables={"PATH": str(self.scratch)})

    def test_settings_from_the_environment(self) -> None:
        self.assert_like_native(2, "lint", variables={"SYZYGY_DIR": "übrig"})

    def test_a_question_on_a_terminal(self) -> None:
        file = f"{scenarios.DIRECTORY}/0002_change.sql"

        def dialogue(program: str) -> bytes:
            controller, terminal = pty.openpty()
            os.write(controller, b"1\n4711\n\x04")  # Ctrl-D, so that an unexpected question does not wait
            code, _ = self.run_program(program, "split", file, "--diff", stdin=terminal, stdout=terminal, stderr=terminal)
            os.close(terminal)
            shown = b""
            with open(controller, "rb", buffering=0) as screen, self.assertRaises(OSError):  # the end of a terminal is an error
                while True:
                    shown += screen.read(4096)
            self.assertEqual(code, 0, shown)
            return shown

        native = dialogue(os.environ["SYZYGY"])
        self.assertIn(b"DEFAULT 4711", native)
        for name, program in PACKAGES.items():
            self.assertEqual(dialogue(program), native, name)

    def test_the_wheel_replaces_a_damaged_cache_and_then_uses_it(self) -> None:
        (module,) = INSTALLED.glob("venv/lib/*/site-packages/syzygy_cli/syzygy.wasm")
        cached = self.scratch / "syzygy/compiled" / f"{hashlib.sha256(module.read_bytes()).hexdigest()}.cwasm"
        cached.parent.mkdir(parents=True)
        cached.write_text("damaged")
        inodes = [cached.stat().st_ino]
        for _ in range(2):
            self.assertEqual(self.run_program(PACKAGES["wheel"], "--version", variables={"XDG_CACHE_HOME": str(self.scratch)}), (0, ""))
            inodes.append(cached.stat().st_ino)
        self.assertNotEqual(inodes[0], inodes[1])
        self.assertEqual(inodes[1], inodes[2])
