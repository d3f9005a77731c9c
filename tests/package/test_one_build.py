"""All packages hold one build, made from Debian 13's libraries, and it computes the plan hashes that earlier releases computed."""

import hashlib
import json
import re
import subprocess
import tempfile
import unittest
import zipfile
from pathlib import Path

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import BOUND
from tests.package.system import DIST, built

# Migration directories, and the hashes that the release or commit in each path computed for the target "t" and an empty PostgreSQL.
RELEASED = Path(__file__).parent / "released"


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=BOUND).stdout


def digests(directory):
    files = (path for path in directory.rglob("*") if path.is_file())
    return {str(path.relative_to(directory)): hashlib.sha256(path.read_bytes()).hexdigest() for path in files}


class OneBuildTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        work = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.tarball, cls.debs = work / "tarball", work / "debs" / "usr"
        cls.tarball.mkdir()
        output("tar", "-xzf", built("syzygy-*.tar.gz"), "-C", cls.tarball, "--strip-components=1")
        for package in ("syzygy", "syzygyd"):
            output("dpkg-deb", "--extract", built(f"{package}_*.deb"), cls.debs.parent)
        with zipfile.ZipFile(built("syzygy_cli-*linux*.whl")) as wheel:
            wheel.extractall(work / "wheel")
        (cls.wheel,) = work.glob("wheel/*.data/data")

    def test_all_packages_hold_the_same_programs_and_libraries(self):
        both = digests(self.tarball / "libexec/syzygy")
        client, daemon = digests(self.debs / "libexec/syzygy"), digests(self.debs / "libexec/syzygyd")
        self.assertLessEqual({"syzygy", "libpq.so.5", "libssl.so.3", "libc.so.6"}, client.keys())
        self.assertLessEqual({"syzygyd", "libcurl.so.4", "libpq.so.5", "libssl.so.3", "libc.so.6"}, daemon.keys())
        self.assertEqual(client.items() | daemon.items(), set(both.items()))
        self.assertEqual(digests(self.wheel / "libexec/syzygy"), client)
        self.assertEqual(digests(Path(DIST, "image/client/libexec/syzygy")), client)
        self.assertEqual(digests(Path(DIST, "image/both")), digests(self.tarball))

    def test_the_version_names_the_parser_and_libpq_17(self):
        for prefix in (self.tarball, self.debs):
            with self.subTest(prefix=prefix):
                client = output(prefix / "bin/syzygy", "--version")
                self.assertRegex(client, r"(?m)^PostgreSQL parser 18\.\d+$")
                self.assertRegex(client, r"(?m)^libpq 17\.\d+$")
                self.assertRegex(output(prefix / "bin/syzygyd", "--version"), r"(?m)^libpq 17\.\d+$")

    def test_no_library_comes_from_the_host(self):
        for program in (prefix / "bin" / name for prefix in (self.tarball, self.debs) for name in ("syzygy", "syzygyd")):
            with self.subTest(program=program):
                trace = subprocess.run([program, "--version"], env={"LD_DEBUG": "libs"}, check=True, capture_output=True, text=True)
                loaded = {Path(path).resolve() for path in re.findall(r"calling init: (\S+/lib\S+\.so\S*)", trace.stderr)}
                self.assertIn("libpq.so.5", {path.name for path in loaded})
                self.assertEqual({path.parent.parent for path in loaded}, {program.resolve().parents[1] / "libexec"})

    def test_the_plan_hashes_of_earlier_releases_are_unchanged(self):
        postgres = Postgres()
        self.addCleanup(postgres.close)
        expected = json.loads((RELEASED / "plan_hashes.json").read_text())
        plan = (self.tarball / "bin/syzygy", "plan", "--target", "t", "--database", postgres.url, "--output", "json")
        self.assertEqual({directory: json.loads(output(*plan, RELEASED / directory))["plan_hash"] for directory in expected}, expected)
