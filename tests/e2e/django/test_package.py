"""client/python can be installed as its README says, imports without Django, and is whole in wheel and sdist."""

import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile
from typing import Set

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "client", "python")


class PackageTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.directory)
        self.source = os.path.join(self.directory, "source")
        shutil.copytree(CLIENT, self.source, ignore=shutil.ignore_patterns("__pycache__"))

    def run_python(self, *arguments: str, cwd: str = "/", path: str = "") -> str:
        env = {**os.environ, "PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1"}
        done = subprocess.run([sys.executable, *arguments], capture_output=True, text=True, cwd=cwd, env=env)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def install(self, *what: str) -> str:
        """A directory of its own that holds it."""
        site = tempfile.mkdtemp(dir=self.directory)
        self.run_python("-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--target", site, *what)
        return site

    def files(self) -> Set[str]:
        return {os.path.join(where, name) for where, _, names in os.walk(self.source) for name in names}

    def test_it_installs_imports_alone_and_leaves_nothing_behind(self) -> None:
        before = self.files()
        site = self.install(self.source)
        self.assertEqual(self.files(), before)
        self.assertEqual(sorted(name for name in os.listdir(site) if not name.endswith(".dist-info")), ["syzygy_client"])
        for name in (
            "py.typed",
            "shared_sql/copies.sql",
            "shared_sql/ledger.sql",
            "shared_sql/locks.sql",
            "database/lock_wait.sql",
            "database/mysql.sql",
            "database/steps.sql",
            "management/commands/migrate.py",
            "management/commands/syzygylint.py",
            "authoring/lint/project.py",
            "daemon/presence.py",
            "serving.py",
        ):
            self.assertTrue(os.path.exists(os.path.join(site, "syzygy_client", name)), name)
        (about,) = [name for name in os.listdir(site) if name.endswith(".dist-info")]
        self.assertIn("LICENSE", [name for _, _, names in os.walk(os.path.join(site, about)) for name in names])
        self.run_python(
            "-I",
            "-c",
            f"import sys; sys.path = [p for p in sys.path if 'site-packages' not in p] + [{site!r}]; import syzygy_client.quorum",
        )

    def test_the_sdist_holds_the_licence_and_tests_that_run(self) -> None:
        build = f"from flit_core import buildapi; print(buildapi.build_sdist({self.directory!r}))"
        name = self.run_python("-c", build, cwd=self.source, path=self.install("flit_core>=3.11,<5")).strip()
        with tarfile.open(os.path.join(self.directory, name)) as archive:
            archive.extractall(self.directory)
        unpacked = os.path.join(self.directory, name[: -len(".tar.gz")])
        for wanted in ("LICENSE", "CHANGELOG.md", "README.md", "docs"):
            self.assertIn(wanted, os.listdir(unpacked))
        self.run_python("-m", "unittest", "discover", "-t", ".", "-s", "tests", cwd=unpacked)

    def test_a_release_brings_the_program(self) -> None:
        release, wheels = os.path.join(self.directory, "release"), os.path.join(self.directory, "wheels")
        self.run_python(os.path.join(self.source, "for_release.py"), release)
        self.run_python("-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--no-deps", "--wheel-dir", wheels, release)
        with zipfile.ZipFile(os.path.join(wheels, "syzygy_cli-99-py3-none-any.whl"), "w") as program:
            program.writestr("syzygy_cli-99.dist-info/METADATA", "Metadata-Version: 2.1\nName: syzygy-cli\nVersion: 99\n")
            program.writestr("syzygy_cli-99.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
            program.writestr("syzygy_cli-99.dist-info/RECORD", "")
        site = self.install("--no-index", "--find-links", wheels, "syzygy-client")
        self.assertIn("syzygy_cli-99.dist-info", os.listdir(site))
        macos = "{'sys_platform': 'darwin', 'extra': extra}"
        needs = (
            "from importlib.metadata import requires; from pip._vendor.packaging.requirements import Requirement\n"
            f"for extra in '', 'cli': print([one.name for one in map(Requirement, requires('syzygy-client')) if one.marker.evaluate({macos})])"
        )
        self.assertEqual(self.run_python("-c", needs, path=site).split(), ["[]", "['syzygy-cli']"])


if __name__ == "__main__":
    unittest.main()
