"""`cmake --install`: each component where its users look for it, and a program of somebody else's that finds the C++ client there.

Run by ctest (e2e_tooling_install) through in_venv.py. $SYZYGY and $SYZYGYD name the binaries, $BUILD their build tree, $CXX and $CC its compilers.
"""

import contextlib
import ctypes
import glob
import os
import re
import shutil
import subprocess
import sys
import unittest

from ..support.cli import all_flags_of_syzygy, flags_in, help_of
from ..support.daemon import Daemon
from ..support.processes import ScratchDirectory

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))


def read(*path: str) -> str:
    with open(os.path.join(*path)) as file:
        return file.read()


def read_manual(*path: str) -> str:
    return re.sub(r"\\f[A-Z]", " ", read(*path)).replace("\\-", "-")


class InstallTest(unittest.TestCase):
    prefix: str

    @classmethod
    def setUpClass(cls) -> None:
        scratch = ScratchDirectory("install")
        cls.addClassCleanup(scratch.close)
        cls.prefix = os.path.join(scratch.path, "usr")
        for component in ("client", "daemon", "development"):
            command = ["cmake", "--install", os.environ["BUILD"], "--component", component, "--prefix", cls.prefix]
            done = subprocess.run(command, capture_output=True, text=True, timeout=120)
            assert done.returncode == 0, done.stdout + done.stderr

    def test_the_programs_run(self) -> None:
        for program in ("syzygy", "syzygyd"):
            said = subprocess.run([os.path.join(self.prefix, "bin", program), "--version"], capture_output=True, text=True, timeout=60)
            self.assertRegex(said.stdout, rf"^{program} \d+\.\d+\.\d+")

    def test_the_versions_of_the_parser_and_of_libpq_follow_the_first_line(self) -> None:
        def version(program: str) -> list[str]:
            return subprocess.check_output([os.path.join(self.prefix, "bin", program), "--version"], text=True, timeout=60).splitlines()

        libpq = "libpq {}.{}".format(*divmod(ctypes.CDLL("libpq.so.5").PQlibVersion(), 10_000))
        self.assertEqual(version("syzygyd")[1:], [libpq])
        self.assertRegex(
            "\n".join(version("syzygy")),
            rf"^syzygy \d+\.\d+\.\d+\nPostgreSQL parser \d\d\.\d+\n{re.escape(libpq)}\nSQLite 3\.\d+\.\d+(\ncommit \w+)?$",
        )
        commit = re.search(r"\(commit (\w+),", version("syzygyd")[0])[1]
        self.assertEqual(version("syzygy")[4:], [] if commit == "unknown" else [f"commit {commit}"])

    def test_the_unit_starts_what_was_installed(self) -> None:
        unit = read(self.prefix, "lib", "systemd", "system", "syzygyd.service")
        self.assertIn(f"\nExecStart={self.prefix}/bin/syzygyd", unit)

    def test_the_manual_has_every_flag(self) -> None:
        pages = "".join(read_manual(path) for path in glob.glob(os.path.join(self.prefix, "share", "man", "man1", "*")))
        self.assertEqual(all_flags_of_syzygy() - flags_in(pages), set())
        daemon = read_manual(self.prefix, "share", "man", "man8", "syzygyd.8")
        self.assertEqual(flags_in(help_of(os.environ["SYZYGYD"])) - flags_in(daemon), set())
        if shutil.which("groff"):
            for path in glob.glob(os.path.join(self.prefix, "share", "man", "*", "*")):
                said = subprocess.run(["groff", "-man", "-Tutf8", "-ww", "-z", path], capture_output=True, text=True)
                self.assertEqual(said.stderr, "", path)

    def test_completion(self) -> None:
        script = os.path.join(self.prefix, "share", "bash-completion", "completions", "syzygy")

        def offered(*words: str) -> "set[str]":
            ask = 'source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _syzygy; printf "%s\\n" "${COMPREPLY[@]}"'
            said = subprocess.run(["bash", "-c", ask, script, *words], check=True, capture_output=True, text=True, cwd=ROOT)
            return set(said.stdout.split())

        self.assertEqual(offered("syzygy", "mi"), {"migrate"})
        self.assertEqual(offered("syzygy", "migrate", "--on-d"), {"--on-divergence"})
        self.assertEqual(offered("syzygy", "migrate", "--on-divergence", ""), {"fail", "wait"})
        self.assertIn("--at", offered("syzygy", "history", "--output", "json", "adopt", "--a"))
        self.assertIn("--pre-deploy", offered("syzygy", "migrate", "--dir", "demo", "--pre"))
        self.assertIn("demo", offered("syzygy", "lint", "dem"))
        for shell, path in (("zsh", "zsh/site-functions/_syzygy"), ("fish", "fish/vendor_completions.d/syzygy.fish")):
            self.assertIn("--on-divergence" if shell == "zsh" else "-l on-divergence", read(self.prefix, "share", path))
            if shutil.which(shell):
                subprocess.run([shell, "-n", os.path.join(self.prefix, "share", path)], check=True)

    def test_a_program_outside_finds_the_client(self) -> None:
        with contextlib.closing(ScratchDirectory("example")) as scratch:
            source, build = os.path.join(scratch.path, "party"), os.path.join(scratch.path, "build")
            shutil.copytree(os.path.join(ROOT, "client", "cpp", "example"), source)
            for command in (
                ["cmake", "-S", source, "-B", build, "-G", "Ninja", "-D", f"CMAKE_PREFIX_PATH={self.prefix}"],
                ["cmake", "--build", build],
            ):
                done = subprocess.run(command, capture_output=True, text=True, timeout=300)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.two_meet(os.path.join(build, "party"))

    def test_another_language_needs_only_the_proto(self) -> None:
        proto = os.path.join(self.prefix, "share", "syzygy", "proto")
        with contextlib.closing(ScratchDirectory("example")) as scratch:
            example = shutil.copy(os.path.join(proto, "example", "party.py"), scratch.path)
            commands = read(example).split("pip install grpcio-tools\n")[1].split('"""')[0]
            env = {**os.environ, "PROTO": proto, "PATH": f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}"}
            subprocess.run(["sh", "-ec", commands], cwd=scratch.path, env=env, check=True, timeout=120)
            self.two_meet(sys.executable, example)

    def two_meet(self, *program: str) -> None:
        with contextlib.closing(Daemon()) as daemon:
            parties = [subprocess.Popen([*program, daemon.grpc, "orders", name], stdout=subprocess.PIPE, text=True) for name in "ab"]
            for party in parties:
                said, _ = party.communicate(timeout=60)
                self.assertEqual((party.returncode, said.splitlines()[-1]), (0, "left"))
                self.assertTrue({"a b came", "b a came"} & set(said.splitlines()), said)


class VersionTest(unittest.TestCase):
    def test_one_version_everywhere(self) -> None:
        """./dev version sets it."""
        (version,) = re.findall(r"^project\(syzygy VERSION ([0-9.]+)", read(ROOT, "CMakeLists.txt"), re.MULTILINE)
        self.assertIn(f'\n__version__ = "{version}"\n', read(ROOT, "client", "python", "syzygy_client", "__init__.py"))
        for path in [
            "deploy/compose.yaml",
            *(os.path.relpath(found, ROOT) for found in glob.glob(os.path.join(ROOT, "deploy", "*", "*.y*ml"))),
        ]:
            for named in re.findall(r"\bsyzygy:([0-9][0-9.]*)", read(ROOT, path)):
                self.assertEqual(named, version, path)


if __name__ == "__main__":
    unittest.main()
